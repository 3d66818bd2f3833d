/** Objects that the server cannot read. They exist, so no controller may act on their absence from an informer. */
import type { ControllerContext, Informer } from '../kit/index.js';
import { splitKey } from '../kit/index.js';

/** Interval in ms at which work that waits for an unreadable object looks again. */
export const UNREADABLE_RECHECK_MS = 2000;

const SOURCES_OF_RESOURCES = [
  { group: 'apiextensions.k8s.io', version: 'v1', plural: 'customresourcedefinitions' },
  { group: 'apiregistration.k8s.io', version: 'v1', plural: 'apiservices' },
];

/** Whether the informer lacks an object that exists. @param namespace '' for all */
export function lacksSome(informer: Informer, namespace: string): boolean {
  return (informer.unreadable?.(namespace) ?? []).some((key) => {
    const at = splitKey(key);
    return informer.get(at.namespace, at.name) === undefined;
  });
}

/** Names the unreadable definitions and APIServices, whose resources may be missing from discovery. */
export async function hiddenResources({ informers }: ControllerContext): Promise<string[]> {
  const sources = SOURCES_OF_RESOURCES.map((gvr) => informers.of(gvr));
  await Promise.all(sources.map((informer) => informer.whenSynced()));
  return sources.flatMap((informer) =>
    (informer.unreadable?.() ?? []).map((name) => `${informer.gvr.plural} "${name}" cannot be read`),
  );
}

/**
 * Finds the parts of a pod that violate a rule, and names them in messages: the pod itself, some containers, or both.
 */
import type {
  Container,
  EphemeralContainer,
  PodSecurityContext,
  PodSpec,
  SecurityContext,
} from '../../../api/api-types.js';

/** Security context of a pod or of a container. */
export type Context = PodSecurityContext & SecurityContext;

/** Containers of all kinds, in the order in which messages name them. */
export function allContainers(spec: PodSpec): (Container | EphemeralContainer)[] {
  const { initContainers = [], containers = [], ephemeralContainers = [] } = spec;
  return [...initContainers, ...containers, ...ephemeralContainers];
}

export function quotedList(names: Iterable<string>): string {
  return Array.from(names, (name) => JSON.stringify(name)).join(', ');
}

/** Formats a list with its noun: `container "a"`, `containers "a", "b"`. */
export function quotedWithNoun(noun: string, names: readonly string[]): string {
  return `${noun}${names.length === 1 ? '' : 's'} ${quotedList(names)}`;
}

export interface Found {
  /** `pod and container "a"`, or undefined if nothing was found. */
  readonly who: string | undefined;
  /** Security contexts that were found, the pod's first. */
  readonly contexts: readonly Context[];
}

/** Checks the security contexts of the pod and of each container. */
export function offenders(spec: PodSpec, offends: (context: Context) => boolean): Found {
  const pod = offends(spec.securityContext ?? {});
  const containers = allContainers(spec).filter((container) => offends(container.securityContext ?? {}));
  const names = containers.map(({ name }) => name);
  const words = [...(pod ? ['pod'] : []), ...(names.length === 0 ? [] : [quotedWithNoun('container', names)])];
  return {
    who: words.length === 0 ? undefined : words.join(' and '),
    contexts: [...(pod ? [spec] : []), ...containers].map(({ securityContext }) => securityContext ?? {}),
  };
}

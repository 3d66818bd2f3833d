/** Default of the classes (storage, ingress, priority) for objects that name none. */
import type { KubeObject } from './object.js';

export const DEFAULT_STORAGE_CLASS = 'storageclass.kubernetes.io/is-default-class';
export const DEFAULT_INGRESS_CLASS = 'ingressclass.kubernetes.io/is-default-class';

/** Returns the newest class marked as default, as Kubernetes does. @param mark annotation that marks a default */
export function defaultAmong(classes: readonly KubeObject[], mark: string): KubeObject | undefined {
  return classes.filter(({ metadata }) => metadata.annotations?.[mark] === 'true').sort(newestFirst)[0];
}

function newestFirst(a: KubeObject, b: KubeObject): number {
  const [made, other] = [a.metadata.creationTimestamp ?? '', b.metadata.creationTimestamp ?? ''];
  if (made !== other) return made > other ? -1 : 1;
  return (a.metadata.name ?? '') < (b.metadata.name ?? '') ? -1 : 1;
}

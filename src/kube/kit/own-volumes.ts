/** Recognizes the volumes that Keel provisions, for the controllers, the scheduler and the nodes. */
import type { PersistentVolume, Pod } from '../api/api-types.js';
import { OWN_PROVISIONER } from '../api/own-nodes.js';
import { BOUND_BY } from './volume-match.js';

export const PROVISIONED_BY = 'pv.kubernetes.io/provisioned-by';
/** Our provisioner, and those of other small clusters, for which it stands in so that their manifests work. */
export const PROVISIONERS = new Set([
  OWN_PROVISIONER,
  'kubernetes.io/host-path',
  'k8s.io/minikube-hostpath',
  'docker.io/hostpath',
  'rancher.io/local-path',
]);

/**
 * Whether Keel provisioned the volume. The provisioner's name does not tell, since the real one may run too. Those
 * name their directories in other ways, or leave the binding to the control plane.
 */
export function isOwnVolume({ metadata: { name, annotations = {} }, spec }: PersistentVolume): boolean {
  return (
    PROVISIONERS.has(annotations[PROVISIONED_BY] ?? '') &&
    annotations[BOUND_BY] !== undefined &&
    spec.hostPath?.path.endsWith(`/${name}`) === true
  );
}

/** Whether Keel lets only one node at a time use the volume. For other volumes that is up to their drivers. */
export function servesOneNode(volume: PersistentVolume): boolean {
  const { accessModes = [] } = volume.spec;
  return isOwnVolume(volume) && !accessModes.includes('ReadWriteMany') && !accessModes.includes('ReadOnlyMany');
}

/** Whether the pod's node has given it its volumes. A pod gets its address only after that. */
export function hasItsVolumes({ status }: Pod): boolean {
  return Boolean(status.podIP);
}

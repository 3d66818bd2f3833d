/** Provisions volumes as directories of the node, for classes that name one of our provisioners. */
import { trimEnd } from '../../../base/util/trim-end.js';
import type { PersistentVolume, PersistentVolumeClaim, StorageClass } from '../../api/api-types.js';
import type { Draft } from '../../kit/index.js';
import { classOf, sizeOf } from './match.js';

export const PROVISIONED_BY = 'pv.kubernetes.io/provisioned-by';
export const BOUND_BY = 'pv.kubernetes.io/bound-by-controller';
/** Default parent directory of volumes. A class can set another with `parameters.path`. */
const FOLDER = '/var/lib/keel/volumes';
/** Our provisioner, and those named in manifests for other small clusters. All provide a directory of the node. */
const OURS = new Set([
  'keel.dev/host-path',
  'kubernetes.io/host-path',
  'k8s.io/minikube-hostpath',
  'docker.io/hostpath',
  'rancher.io/local-path',
]);

export function isOurs(provisioner: string | undefined): boolean {
  return provisioner !== undefined && OURS.has(provisioner);
}

/** Returns the reference to a claim for a volume's claimRef. */
export function claimReference(claim: PersistentVolumeClaim) {
  const { namespace = '', name = '', uid = '', resourceVersion = '' } = claim.metadata;
  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace, name, uid, resourceVersion };
}

/** Makes the volume for a claim. Its name contains the claim's uid, so that a retry cannot create a second volume. */
export function volumeFor(claim: PersistentVolumeClaim, storageClass: StorageClass): Draft<PersistentVolume> {
  const name = `pvc-${claim.metadata.uid}`;
  const { provisioner, reclaimPolicy = 'Delete', mountOptions, parameters } = storageClass;
  const path = `${trimEnd(String(parameters?.path ?? FOLDER), '/')}/${name}`;
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name, annotations: { [PROVISIONED_BY]: provisioner, [BOUND_BY]: 'yes' } },
    spec: {
      capacity: { storage: sizeOf(claim) },
      accessModes: [...(claim.spec.accessModes ?? [])],
      persistentVolumeReclaimPolicy: reclaimPolicy,
      storageClassName: classOf(claim),
      volumeMode: claim.spec.volumeMode ?? 'Filesystem',
      ...(mountOptions === undefined ? {} : { mountOptions: [...mountOptions] }),
      claimRef: claimReference(claim),
      hostPath: { path, type: 'DirectoryOrCreate' },
    },
  };
}

/** Keeps deleted volumes, claims and classes of attributes while they are in use, by a finalizer that a controller removes. */
import { qualifiedResource } from '../../api/object.js';
import type { AdmissionPlugin } from '../rest/admission.js';

export const STORAGE_FINALIZERS: Readonly<Record<string, string>> = {
  persistentvolumeclaims: 'kubernetes.io/pvc-protection',
  persistentvolumes: 'kubernetes.io/pv-protection',
  'volumeattributesclasses.storage.k8s.io': 'kubernetes.io/vac-protection',
};

export const storageProtection = {
  name: 'StorageObjectInUseProtection',
  async admit({ kind, operation, subresource, object }) {
    const finalizer = subresource === '' ? STORAGE_FINALIZERS[qualifiedResource(kind.group, kind.plural)] : undefined;
    if (finalizer === undefined || operation !== 'CREATE' || object === null) return;
    const finalizers = object.metadata.finalizers ?? [];
    if (!finalizers.includes(finalizer)) object.metadata.finalizers = [...finalizers, finalizer];
  },
} satisfies AdmissionPlugin;

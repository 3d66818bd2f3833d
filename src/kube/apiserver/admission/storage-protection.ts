/** Keeps deleted volumes and claims until they are no longer in use, by a finalizer that StorageInUse removes. */
import type { AdmissionPlugin } from '../rest/admission.js';

export const STORAGE_FINALIZERS: Readonly<Record<string, string>> = {
  persistentvolumeclaims: 'kubernetes.io/pvc-protection',
  persistentvolumes: 'kubernetes.io/pv-protection',
};

export const storageProtection = {
  name: 'StorageObjectInUseProtection',
  async admit({ kind, operation, subresource, object }) {
    const finalizer = kind.group === '' && subresource === '' ? STORAGE_FINALIZERS[kind.plural] : undefined;
    if (finalizer === undefined || operation !== 'CREATE' || object === null) return;
    const finalizers = object.metadata.finalizers ?? [];
    if (!finalizers.includes(finalizer)) object.metadata.finalizers = [...finalizers, finalizer];
  },
} satisfies AdmissionPlugin;

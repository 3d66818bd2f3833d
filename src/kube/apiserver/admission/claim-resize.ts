/** Refuses to enlarge claims whose StorageClass does not allow it: they would wait for ever. */

import { forbidden } from '../../api/api-error.js';
import type { KubeObject } from '../../api/object.js';
import { compareQuantities, parseQuantity } from '../../api/quantity.js';
import type { ObjectReader } from '../kinds/kind.js';
import type { AdmissionPlugin } from '../rest/admission.js';

export function claimResize(objects: ObjectReader) {
  return {
    name: 'PersistentVolumeClaimResize',
    async validate({ kind, name, subresource, object, oldObject }) {
      if (kind.group !== '' || kind.plural !== 'persistentvolumeclaims' || subresource !== '') return;
      if (object === null || oldObject === null) return;
      if (compareQuantities(storageOf(object), storageOf(oldObject)) <= 0) return;
      if (oldObject.status?.phase !== 'Bound') {
        throw forbidden(kind, name, 'Only bound persistent volume claims can be expanded');
      }
      const className: string = oldObject.spec?.storageClassName ?? '';
      const found = className === '' ? undefined : await objects.get('storage.k8s.io', 'storageclasses', '', className);
      if (found?.allowVolumeExpansion === true) return;
      const why =
        'only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize';
      throw forbidden(kind, name, why);
    },
  } satisfies AdmissionPlugin;
}

function storageOf(claim: KubeObject) {
  return parseQuantity(String(claim.spec?.resources?.requests?.storage ?? '0'));
}

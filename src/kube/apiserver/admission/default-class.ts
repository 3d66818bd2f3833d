/** Gives claims and ingresses without a class the default class. */

import type { ResourceName } from '../../api/api-error.js';
import { DEFAULT_INGRESS_CLASS, DEFAULT_STORAGE_CLASS, defaultAmong } from '../../api/default-class.js';
import type { ObjectReader } from '../kinds/kind.js';
import type { AdmissionPlugin } from '../rest/admission.js';

/** Makes a plug-in for one resource. */
function defaultClass(
  name: string,
  /** Receives the class in its `spec`. */
  of: ResourceName & { readonly field: 'storageClassName' | 'ingressClassName' },
  /** Older annotation that names a class. */
  annotation: string,
  classes: ResourceName & { readonly defaultMark: string },
) {
  return (objects: ObjectReader): AdmissionPlugin => ({
    name,
    async admit({ kind, operation, subresource, object }) {
      if (kind.group !== of.group || kind.plural !== of.plural || subresource !== '') return;
      if (operation !== 'CREATE' || object === null) return;
      // An empty name means no class, so it stays.
      if (object.spec?.[of.field] !== undefined && object.spec[of.field] !== null) return;
      if (object.metadata.annotations?.[annotation] !== undefined) return;
      const marked = defaultAmong(await objects.list(classes.group, classes.plural, ''), classes.defaultMark);
      if (marked === undefined) return;
      object.spec ??= {};
      object.spec[of.field] = marked.metadata.name;
    },
  });
}

export const defaultStorageClass = defaultClass(
  'DefaultStorageClass',
  { group: '', plural: 'persistentvolumeclaims', field: 'storageClassName' },
  'volume.beta.kubernetes.io/storage-class',
  { group: 'storage.k8s.io', plural: 'storageclasses', defaultMark: DEFAULT_STORAGE_CLASS },
);

export const defaultIngressClass = defaultClass(
  'DefaultIngressClass',
  { group: 'networking.k8s.io', plural: 'ingresses', field: 'ingressClassName' },
  'kubernetes.io/ingress.class',
  { group: 'networking.k8s.io', plural: 'ingressclasses', defaultMark: DEFAULT_INGRESS_CLASS },
);

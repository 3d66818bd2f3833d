/** Rules of claims, also in the templates of pods and StatefulSets, and those that PersistentVolumes share. */
import type { PersistentVolumeClaimSpec, TypedObjectReference } from '../../../api/api-types.js';
import { checkDnsLabel, checkDnsSubdomain } from '../../../api/names.js';
import type { KubeObject } from '../../../api/object.js';
import { validateLabelSelector } from '../../../api/selectors/label-selector.js';
import type { Field } from '../field.js';
import { oneOf, optional, REQUIRED, struct } from '../field-rules.js';
import { nanosOf, warnOfFraction } from '../quantities.js';

const SHORT: Readonly<Record<string, string>> = {
  ReadWriteOnce: 'RWO',
  ReadOnlyMany: 'ROX',
  ReadWriteMany: 'RWX',
  ReadWriteOncePod: 'RWOP',
};
const MODES = Object.keys(SHORT).sort();

export const VOLUME_MODES = ['Block', 'Filesystem'];
export const POSITIVE = 'must be greater than zero';
export const CLASS_ANNOTATION = 'volume.beta.kubernetes.io/storage-class';

/** `RWO,ROX` */
export function accessModesText(modes: readonly string[] = []): string {
  return Object.keys(SHORT)
    .flatMap((mode) => (modes.includes(mode) ? [SHORT[mode]] : []))
    .join(',');
}

/** Class of a claim or a volume. The deprecated annotation comes before the field. */
export function classOf({ metadata, spec }: KubeObject): string {
  return metadata.annotations?.[CLASS_ANNOTATION] ?? spec.storageClassName ?? '';
}

export function validateAccessModes(modes: Field<string[] | undefined>, need?: string): void {
  const { value = [] } = modes;
  modes.notEmpty(need);
  for (const mode of value) if (!MODES.includes(mode)) modes.notSupported(MODES, mode);
  if (value.includes('ReadWriteOncePod') && value.some((mode) => mode !== 'ReadWriteOncePod' && MODES.includes(mode))) {
    modes.forbidden('may not use ReadWriteOncePod with other access modes');
  }
}

const SOURCE = struct<TypedObjectReference>(
  { name: REQUIRED, kind: REQUIRED, apiGroup: optional(checkDnsSubdomain), namespace: optional(checkDnsLabel) },
  (source) => {
    const { apiGroup, kind } = source.value;
    if (apiGroup || kind === 'PersistentVolumeClaim') return;
    source.invalid("must be 'PersistentVolumeClaim' when referencing the default apiGroup", kind);
  },
);

export const validateClaimSpec = struct<PersistentVolumeClaimSpec>(
  {
    accessModes: (modes) => validateAccessModes(modes, 'at least 1 access mode is required'),
    selector: (selector) => selector.run(validateLabelSelector),
    resources(resources) {
      const request = resources.with(resources.value.requests).entry('storage');
      if (request.value === undefined) request.required();
      else if (nanosOf(request.value) <= 0n) request.invalid(POSITIVE);
    },
    storageClassName: optional(checkDnsSubdomain),
    volumeMode: oneOf(...VOLUME_MODES),
    dataSource: SOURCE,
    dataSourceRef: SOURCE,
    volumeAttributesClassName: optional(checkDnsSubdomain),
  },
  (spec) => {
    const { dataSource: source, dataSourceRef: ref } = spec.value;
    if (!source || !ref) return;
    if (ref.namespace) spec.invalid('may not be specified when dataSourceRef.namespace is specified', source);
    else if (source.apiGroup !== ref.apiGroup || source.kind !== ref.kind || source.name !== ref.name) {
      spec.invalid('must match dataSourceRef', source);
    }
  },
);

export function warnOfClaimSpec(spec: Field<PersistentVolumeClaimSpec | undefined>): void {
  for (const part of ['requests', 'limits'] as const) warnOfFraction(spec.at('resources').at(part).entry('storage'));
}

export function warnOfClassAnnotation(object: Field<KubeObject>): void {
  const annotation = object.at('metadata').at('annotations').entry(CLASS_ANNOTATION);
  if (annotation.value !== undefined)
    annotation.warn('deprecated since v1.8; use "storageClassName" attribute instead');
}

import type { PersistentVolume, PersistentVolumeSpec } from '../../../api/api-types.js';
import { equalJson } from '../../../api/json-value.js';
import { checkDnsSubdomain } from '../../../api/names.js';
import { AGE, NAME, text, UNSET, wide } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { IMMUTABLE } from '../field.js';
import { checkNoBacksteps } from '../local-path.js';
import { nanosOf } from '../quantities.js';
import { OLD_VOLUMES } from './pod/pod-warnings.js';
import { validateNodeSelector } from './pod/scheduling-validation.js';
import { COMMON_SOURCES, validateSources } from './pod/volume-validation.js';
import { accessModesText, POSITIVE, VOLUME_MODES, validateAccessModes } from './volume-claim-rules.js';

/** Fields of the spec that are no volume source. */
const PLAIN = new Set([
  'capacity',
  'accessModes',
  'claimRef',
  'persistentVolumeReclaimPolicy',
  'storageClassName',
  'mountOptions',
  'volumeMode',
  'nodeAffinity',
  'volumeAttributesClassName',
]);

const RECYCLE_WARNING =
  'spec.persistentVolumeReclaimPolicy: The Recycle reclaim policy is deprecated. Instead, the recommended approach is to use dynamic provisioning.';
/** Volume sources in a spec. A valid one has exactly one. */
export function persistentVolumeSources(spec: PersistentVolumeSpec): [string, unknown][] {
  return Object.entries(spec).filter(([property, value]) => !PLAIN.has(property) && value);
}

function validateCapacity(capacity: Field<Record<string, string> | undefined>): void {
  const { storage, ...others } = capacity.value ?? {};
  if (capacity.entries().length === 0) capacity.required();
  else if (storage === undefined || Object.keys(others).length > 0) capacity.notSupported(['storage']);
  else if (nanosOf(storage) <= 0n) capacity.entry('storage').invalid(POSITIVE);
}

function validateSpec(spec: Field<PersistentVolumeSpec>): void {
  const { csi, hostPath, local, nodeAffinity } = spec.value;
  const policy = spec.at('persistentVolumeReclaimPolicy');
  validateAccessModes(spec.at('accessModes'));
  validateCapacity(spec.at('capacity'));
  policy.oneOf(['Delete', 'Recycle', 'Retain']);
  spec.at('storageClassName').optional(checkDnsSubdomain);
  spec.at('volumeMode').oneOf(VOLUME_MODES);
  const sources = persistentVolumeSources(spec.value).map(([name]) => name);
  if (sources.length === 0) spec.required('must specify a volume type');
  validateSources(spec, sources, {
    ...COMMON_SOURCES,
    local: (source) => source.at('path').mandatory(checkNoBacksteps),
  });
  if (csi) spec.at('csi').at('volumeHandle').mandatory();
  if (hostPath?.path === '/' && policy.value === 'Recycle') {
    policy.forbidden("may not be 'recycle' for a hostPath mount of '/'");
  }
  const affinity = spec.at('nodeAffinity');
  if (nodeAffinity && !nodeAffinity.required)
    affinity.at('required').required('must specify required node constraints');
  if (local && !nodeAffinity?.required) affinity.required('Local volume requires node affinity');
  if (nodeAffinity?.required) validateNodeSelector(affinity.at('required').with(nodeAffinity.required));
}

export const persistentVolumeKind = defineKind<PersistentVolume>({
  kind: 'PersistentVolume',
  shortNames: ['pv'],
  namespaced: false,
  deleteReturnsObject: true,
  setDefaults({ spec }) {
    spec.persistentVolumeReclaimPolicy ||= 'Retain';
    spec.volumeMode ??= 'Filesystem';
  },
  prepareForCreate({ metadata, status }) {
    if (metadata.creationTimestamp) status.lastPhaseTransitionTime = metadata.creationTimestamp;
  },
  prepareForStatusUpdate({ status }, old, now) {
    if (status.phase !== old.status.phase) status.lastPhaseTransitionTime = now;
  },
  validate: (object) => validateSpec(object.at('spec')),
  validateUpdate(object, { spec: then }) {
    const now = object.value.spec;
    if (
      !equalJson(Object.fromEntries(persistentVolumeSources(now)), Object.fromEntries(persistentVolumeSources(then)))
    ) {
      const field = 'spec.persistentvolumesource';
      object.as(field).forbidden(`${field} is immutable after creation`);
    }
    // Kubernetes reports these without `spec`.
    if (then.nodeAffinity) {
      const why = `${IMMUTABLE}, except for updating from beta label to GA`;
      object.as('nodeAffinity').with(now.nodeAffinity).unchanged(then.nodeAffinity, why);
    }
    object.as('volumeMode').with(now.volumeMode).unchanged(then.volumeMode);
  },
  warnings: ({ spec }) => [
    ...(spec.persistentVolumeReclaimPolicy === 'Recycle' ? [RECYCLE_WARNING] : []),
    ...['cephfs', 'glusterfs', 'rbd']
      .filter((property) => property in spec)
      .map((property) => `spec.${property}: ${OLD_VOLUMES[property]}`),
  ],
  columns: [
    NAME,
    text('Capacity', 'How much it holds.', ({ spec }) => spec.capacity?.storage ?? ''),
    text('Access Modes', 'Who may use it at the same time.', ({ spec }) => accessModesText(spec.accessModes)),
    text(
      'Reclaim Policy',
      'What becomes of it after its claim.',
      ({ spec }) => spec.persistentVolumeReclaimPolicy ?? '',
    ),
    text('Status', 'Whether it is free or taken.', ({ metadata, status }) => {
      return metadata.deletionTimestamp === undefined ? (status.phase ?? '') : 'Terminating';
    }),
    text('Claim', 'Whose it is.', ({ spec: { claimRef } }) =>
      claimRef ? `${claimRef.namespace}/${claimRef.name}` : '',
    ),
    text('StorageClass', 'Of which class.', ({ spec }) => spec.storageClassName ?? ''),
    text('VolumeAttributesClass', 'With which attributes.', ({ spec }) => spec.volumeAttributesClassName || UNSET),
    text('Reason', 'Why it failed.', ({ status }) => status.reason ?? ''),
    AGE,
    wide(text('VolumeMode', 'Files or a bare device.', ({ spec }) => spec.volumeMode ?? UNSET)),
  ],
});

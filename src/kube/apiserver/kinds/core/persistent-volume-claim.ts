import type {
  PersistentVolumeClaim,
  PersistentVolumeClaimSpec,
  TypedLocalObjectReference,
  TypedObjectReference,
} from '../../../api/api-types.js';
import { copyJson, equalJson } from '../../../api/json-value.js';
import { checkDnsSubdomain } from '../../../api/names.js';
import { validateLabelSelector } from '../../../api/selectors/label-selector.js';
import { changedFields } from '../changed-fields.js';
import { AGE, NAME, text, UNSET, wide } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { compareQuantities, isWhole, nanosOf } from '../quantities.js';
import { accessModesText, POSITIVE, VOLUME_MODES, validateAccessModes } from './volume-claim-rules.js';

const IMMUTABLE =
  'spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims';
const CLASS_ANNOTATION = 'volume.beta.kubernetes.io/storage-class';
const CLASS_WARNING = `metadata.annotations[${CLASS_ANNOTATION}]: deprecated since v1.8; use "storageClassName" attribute instead`;
const SNAPSHOT_GROUP = 'snapshot.storage.k8s.io';

function isOldSource({ apiGroup, kind }: TypedLocalObjectReference): boolean {
  return apiGroup ? apiGroup === SNAPSHOT_GROUP && kind === 'VolumeSnapshot' : kind === 'PersistentVolumeClaim';
}

/**
 * Keeps `dataSource` and `dataSourceRef` equal. `dataSource` only supports claims and snapshots, and other kinds in it
 * are ignored.
 */
function pairSources(spec: PersistentVolumeClaimSpec, was?: PersistentVolumeClaimSpec): void {
  if (!was?.dataSource && spec.dataSource && !spec.dataSourceRef && !isOldSource(spec.dataSource))
    delete spec.dataSource;
  // Sources in other namespaces are an alpha feature of Kubernetes, which is off.
  if (!was?.dataSourceRef && spec.dataSourceRef?.namespace) delete spec.dataSourceRef;
  if (spec.dataSource) spec.dataSourceRef ??= { ...spec.dataSource };
  else if (spec.dataSourceRef) spec.dataSource = { ...spec.dataSourceRef };
}

function validateSource(source: Field<TypedLocalObjectReference | TypedObjectReference | undefined>): void {
  if (!source.value) return;
  const { apiGroup, kind } = source.value;
  source.at('name').mandatory();
  source.at('kind').mandatory();
  if (!apiGroup && kind !== 'PersistentVolumeClaim') {
    source.invalid("must be 'PersistentVolumeClaim' when referencing the default apiGroup", kind);
  }
  source.at('apiGroup').optional(checkDnsSubdomain);
}

function validateSpec(spec: Field<PersistentVolumeClaimSpec>): void {
  const { dataSource, dataSourceRef } = spec.value;
  validateAccessModes(spec.at('accessModes'), 'at least 1 access mode is required');
  spec.at('selector').run(validateLabelSelector);
  spec.at('storageClassName').optional(checkDnsSubdomain);
  spec.at('volumeMode').oneOf(VOLUME_MODES);
  validateSource(spec.at('dataSource'));
  validateSource(spec.at('dataSourceRef'));
  if (dataSource && dataSourceRef && !equalJson(dataSource, dataSourceRef)) {
    spec.invalid('must match dataSourceRef', dataSource);
  }
  const request = spec.value.resources.requests?.storage;
  const field = spec.as('spec.resources[storage]');
  if (request === undefined) field.required();
  else if (nanosOf(request) <= 0n) field.invalid(POSITIVE, request);
}

/** Refuses all changes but those of the bound volume and, for a bound claim, of its size. */
function validateChange(
  spec: Field<PersistentVolumeClaimSpec>,
  then: PersistentVolumeClaimSpec,
  isBound: boolean,
): void {
  const bare = copyJson(spec.value);
  if (!then.volumeName) delete bare.volumeName;
  // A claim without a class may get one later.
  if (then.storageClassName === undefined) delete bare.storageClassName;
  const request = bare.resources.requests?.storage;
  const before = then.resources.requests?.storage;
  const mayGrow = isBound && request !== undefined && before !== undefined;
  if (mayGrow) {
    bare.resources.requests!.storage = before;
    if (then.volumeAttributesClassName === undefined) delete bare.volumeAttributesClassName;
    else bare.volumeAttributesClassName = then.volumeAttributesClassName;
  }
  const changed = changedFields('spec', then, bare);
  if (changed !== '') spec.forbidden(`${IMMUTABLE}${changed}`);
  else if (mayGrow && compareQuantities(request, before) < 0) {
    spec.as('spec.resources.requests.storage').forbidden('field can not be less than status.capacity');
  }
}

export const persistentVolumeClaimKind = defineKind<PersistentVolumeClaim>({
  kind: 'PersistentVolumeClaim',
  shortNames: ['pvc'],
  deleteReturnsObject: true,
  prepareForCreate: ({ spec }) => pairSources(spec),
  prepareForUpdate: ({ spec }, old) => pairSources(spec, old.spec),
  validate: (object) => validateSpec(object.at('spec')),
  validateUpdate: (object, { spec, status }) => validateChange(object.at('spec'), spec, status.phase === 'Bound'),
  warnings({ metadata, spec: { resources } }) {
    const fractions = (['requests', 'limits'] as const).filter((property) => !isWhole(resources[property]?.storage));
    return [
      ...(metadata.annotations?.[CLASS_ANNOTATION] === undefined ? [] : [CLASS_WARNING]),
      ...fractions.map((property) => {
        const amount = JSON.stringify(resources[property]?.storage);
        return `spec.resources.${property}[storage]: fractional byte value ${amount} is invalid, must be an integer`;
      }),
    ];
  },
  columns: [
    NAME,
    text('Status', 'Whether it has its volume.', ({ metadata, status }) => {
      return metadata.deletionTimestamp === undefined ? (status.phase ?? '') : 'Terminating';
    }),
    text('Volume', 'Which.', ({ spec }) => spec.volumeName ?? ''),
    text('Capacity', 'How much that holds.', ({ spec, status }) => {
      return (spec.volumeName && status.capacity?.storage) || '';
    }),
    text('Access Modes', 'Who may use it at the same time.', ({ spec, status }) => {
      return spec.volumeName ? accessModesText(status.accessModes) : '';
    }),
    text('StorageClass', 'Of which class.', ({ spec }) => spec.storageClassName ?? ''),
    text('VolumeAttributesClass', 'With which attributes.', ({ spec }) => spec.volumeAttributesClassName || UNSET),
    AGE,
    wide(text('VolumeMode', 'Files or a bare device.', ({ spec }) => spec.volumeMode ?? UNSET)),
  ],
});

import type {
  PersistentVolumeClaim,
  PersistentVolumeClaimSpec,
  TypedLocalObjectReference,
} from '../../../api/api-types.js';
import { copyJson } from '../../../api/json-value.js';
import { checkQualifiedName } from '../../../api/names.js';
import { changedFields, putBack } from '../changed-fields.js';
import { AGE, NAME, text, UNSET, wide } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { warningsOf } from '../field.js';
import { nanosOf, validateNotNegative } from '../quantities.js';
import { isNative } from '../resource-names.js';
import {
  accessModesText,
  CLASS_ANNOTATION,
  classOf,
  validateClaimSpec,
  warnOfClaimSpec,
  warnOfClassAnnotation,
} from './volume-claim-rules.js';

const IMMUTABLE =
  'spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims';
const SNAPSHOT_GROUP = 'snapshot.storage.k8s.io';

function isOldSource({ apiGroup, kind }: TypedLocalObjectReference): boolean {
  return apiGroup ? apiGroup === SNAPSHOT_GROUP && kind === 'VolumeSnapshot' : kind === 'PersistentVolumeClaim';
}

/**
 * Keeps `dataSource` and `dataSourceRef` equal. `dataSource` only supports claims and snapshots, and other kinds in it
 * are ignored.
 */
function pairSources(spec: PersistentVolumeClaimSpec, was?: PersistentVolumeClaimSpec): void {
  // Sources in other namespaces are an alpha feature of Kubernetes, which is off.
  if (!was?.dataSourceRef && spec.dataSourceRef?.namespace) delete spec.dataSourceRef;
  if (!was?.dataSource && spec.dataSource && !spec.dataSourceRef && !isOldSource(spec.dataSource))
    delete spec.dataSource;
  if (spec.dataSource) spec.dataSourceRef ??= { ...spec.dataSource };
  else if (spec.dataSourceRef && !spec.dataSourceRef.namespace) {
    const { namespace: _, ...source } = spec.dataSourceRef;
    spec.dataSource = source;
  }
}

/** Refuses all changes but those of the bound volume, of a missing class and, for a bound claim, of size and attributes. */
function validateChange(
  claim: Field<PersistentVolumeClaim>,
  { metadata, spec: then, status }: PersistentVolumeClaim,
): void {
  const spec = claim.at('spec');
  const bare = copyJson(spec.value);
  if (!then.volumeName) delete bare.volumeName;
  // A claim without a class may get one later, which must be that of its annotation.
  const annotated = metadata.annotations?.[CLASS_ANNOTATION];
  const annotation = claim.at('metadata').at('annotations').at(CLASS_ANNOTATION);
  const getsClass = then.storageClassName === undefined && bare.storageClassName !== undefined;
  const isMoved = getsClass && bare.storageClassName === annotated;
  if (isMoved || (getsClass && annotated === undefined)) delete bare.storageClassName;
  if (!isMoved || annotation.value !== undefined) annotation.with(annotation.value ?? '').unchanged(annotated ?? '');
  if (status.phase === 'Bound') {
    if (bare.resources.requests) putBack(bare.resources.requests, then.resources.requests ?? {}, 'storage');
    putBack(bare, then, 'volumeAttributesClassName');
  }
  const changed = changedFields('spec', then, bare);
  if (changed !== '') spec.forbidden(`${IMMUTABLE}${changed}`);
  // An expansion that failed may be taken back in part.
  const request = spec.at('resources').at('requests').at('storage');
  const size = nanosOf(request.value);
  if (size < nanosOf(then.resources.requests?.storage) && size <= nanosOf(status.capacity?.storage)) {
    request.forbidden('field can not be less than status.capacity');
  }
  spec.at('volumeMode').as('volumeMode').unchanged(then.volumeMode);
  const attributes = spec.at('volumeAttributesClassName');
  const isTakenAway = !attributes.value && attributes.value !== then.volumeAttributesClassName;
  if (isTakenAway && status.currentVolumeAttributesClassName !== undefined) {
    const to = attributes.value === undefined ? 'nil' : 'empty string';
    attributes.forbidden(`update to ${to} is forbidden when status.currentVolumeAttributesClassName is not nil`);
  }
}

const RESIZE_STATES = [
  'ControllerResizeInProgress',
  'ControllerResizeInfeasible',
  'NodeResizeInProgress',
  'NodeResizeInfeasible',
  'NodeResizePending',
];

function validateStatus(claim: Field<PersistentVolumeClaim>): void {
  const status = claim.at('status');
  const states = status.at('allocatedResourceStatuses');
  const allocated = status.at('allocatedResources');
  for (const [, amount] of status.at('capacity').entries()) validateNotNegative(amount);
  for (const [name, state] of states.entries()) {
    validateResourceName(states.with(name));
    if (!RESIZE_STATES.includes(state.value)) states.notSupported(RESIZE_STATES, name);
  }
  for (const [name, amount] of allocated.entries()) {
    const { errorCount } = status;
    validateResourceName(allocated.with(name));
    if (status.errorCount === errorCount) validateNotNegative(amount);
  }
}

function validateResourceName(name: Field<string>): void {
  if (checkQualifiedName(name.value).length > 0) name.matches(checkQualifiedName);
  else if (isNative(name.value)) name.oneOf(['storage']);
}

export const persistentVolumeClaimKind = defineKind<PersistentVolumeClaim>({
  kind: 'PersistentVolumeClaim',
  shortNames: ['pvc'],
  deleteReturnsObject: true,
  prepareForCreate: ({ spec }) => pairSources(spec),
  prepareForUpdate: ({ spec }, old) => pairSources(spec, old.spec),
  // The health of a volume is alpha.
  prepareForStatusUpdate: ({ status }) => void delete status.healthStatus,
  validate: (claim) => validateClaimSpec(claim.at('spec')),
  validateUpdate: validateChange,
  validateStatusUpdate: validateStatus,
  warnings: (object) =>
    warningsOf(object, (claim) => {
      warnOfClassAnnotation(claim);
      warnOfClaimSpec(claim.at('spec'));
    }),
  columns: [
    NAME,
    text('Status', 'Whether it has its volume.', ({ metadata, status }) => {
      return metadata.deletionTimestamp === undefined ? (status.phase ?? '') : 'Terminating';
    }),
    text('Volume', 'Which.', ({ spec }) => spec.volumeName ?? ''),
    text('Capacity', 'How much that holds.', ({ spec, status }) => {
      return spec.volumeName ? (status.capacity?.storage ?? '0') : '';
    }),
    text('Access Modes', 'Who may use it at the same time.', ({ spec, status }) => {
      return spec.volumeName ? accessModesText(status.accessModes) : '';
    }),
    text('StorageClass', 'Of which class.', classOf),
    text('VolumeAttributesClass', 'With which attributes.', ({ spec }) => spec.volumeAttributesClassName ?? UNSET),
    AGE,
    wide(text('VolumeMode', 'Files or a bare device.', ({ spec }) => spec.volumeMode ?? UNSET)),
  ],
});

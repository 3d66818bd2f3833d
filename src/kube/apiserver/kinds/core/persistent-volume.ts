import { posix } from 'node:path';
import { getOwn } from '../../../../base/util/objects/own.js';
import type { PersistentVolume, PersistentVolumeSpec, VolumeNodeAffinity } from '../../../api/api-types.js';
import { copyJson, equalJson } from '../../../api/json-value.js';
import { checkDnsSubdomain } from '../../../api/names.js';
import { isUntied } from '../../../api/own-nodes.js';
import { AGE, NAME, text, UNSET, wide } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { IMMUTABLE, warningsOf } from '../field.js';
import { exactlyOne, ifSet, mandatory, oneOf, optional, struct } from '../field-rules.js';
import { nanosOf } from '../quantities.js';
import { warnOfNodeTerm, warnOfSource } from './pod/pod-warnings.js';
import { validateNodeSelector } from './pod/scheduling-validation.js';
import {
  accessModesText,
  classOf,
  POSITIVE,
  VOLUME_MODES,
  validateAccessModes,
  warnOfClassAnnotation,
} from './volume-claim-rules.js';
import { hasLongPortal, LONG_PORTAL, MISSPELLED, PERSISTENT_SOURCES } from './volume-sources.js';

const MOUNT_OPTIONS = 'volume.beta.kubernetes.io/mount-options';
/** Sources that take the deprecated annotation with mount options. */
const MOUNTED = [
  ...['gcePersistentDisk', 'awsElasticBlockStore', 'glusterfs', 'nfs', 'rbd', 'quobyte', 'iscsi', 'cinder', 'cephfs'],
  ...['azureFile', 'vsphereVolume', 'azureDisk', 'photonPersistentDisk'],
];
/** Labels of nodes, by the beta names that they replace. */
const RENAMED_LABELS: Readonly<Record<string, string>> = {
  'failure-domain.beta.kubernetes.io/zone': 'topology.kubernetes.io/zone',
  'failure-domain.beta.kubernetes.io/region': 'topology.kubernetes.io/region',
  'beta.kubernetes.io/os': 'kubernetes.io/os',
  'beta.kubernetes.io/arch': 'kubernetes.io/arch',
  'beta.kubernetes.io/instance-type': 'node.kubernetes.io/instance-type',
};

/** Volume sources in a spec. A valid one has exactly one. */
export function persistentVolumeSources(spec: PersistentVolumeSpec): [string, unknown][] {
  return Object.entries(spec).filter(([property, value]) => Object.hasOwn(PERSISTENT_SOURCES, property) && value);
}

/** Kubernetes does not count a flexVolume as a second source. */
const validateSource = exactlyOne(PERSISTENT_SOURCES, 'volume type', {
  ...MISSPELLED,
  flexVolume: PERSISTENT_SOURCES.flexVolume!,
});

/** Rules that also hold for the spec inside a VolumeAttachment. */
export function validateVolumeSpec(spec: Field<PersistentVolumeSpec>, name = ''): void {
  const { csi, hostPath, iscsi, volumeAttributesClassName } = spec.value;
  const policy = spec.at('persistentVolumeReclaimPolicy');
  validateAccessModes(spec.at('accessModes'));
  validateSource(spec);
  if (hasLongPortal(name, iscsi)) spec.at('iscsi').at('targetPortal').named('targetportal').invalid(LONG_PORTAL);
  if (hostPath && posix.normalize(hostPath.path) === '/' && policy.value === 'Recycle') {
    policy.forbidden("may not be 'recycle' for a hostPath mount of '/'");
  }
  ifSet(mandatory(checkDnsSubdomain, 'an empty string is disallowed'))(spec.at('volumeAttributesClassName'));
  if (volumeAttributesClassName === undefined || csi) return;
  spec.at('csi').required('has to be specified when using volumeAttributesClassName');
}

const OWN_SPEC = struct<PersistentVolumeSpec>({
  capacity(capacity) {
    const amounts = capacity.entries();
    if (amounts.length === 0) capacity.required();
    if (amounts.length !== 1 || amounts[0]![0] !== 'storage') capacity.notSupported(['storage']);
    for (const [, amount] of amounts) if (nanosOf(amount.value) <= 0n) amount.invalid(POSITIVE);
  },
  persistentVolumeReclaimPolicy: oneOf('Delete', 'Recycle', 'Retain'),
  nodeAffinity: struct({
    required: (selector) =>
      selector.value
        ? validateNodeSelector(selector.with(selector.value))
        : selector.required('must specify required node constraints'),
  }),
  storageClassName: optional(checkDnsSubdomain),
  volumeMode: oneOf(...VOLUME_MODES),
});

function validateVolume(volume: Field<PersistentVolume>): void {
  const { metadata, spec } = volume.value;
  validateVolumeSpec(volume.at('spec'), metadata.name);
  OWN_SPEC(volume.at('spec'));
  if (spec.local && !spec.nodeAffinity && persistentVolumeSources(spec).length === 1) {
    volume.at('spec').at('nodeAffinity').required('Local volume requires node affinity');
  }
  const options = volume.at('metadata').at('annotations').at(MOUNT_OPTIONS);
  if (options.value === undefined || MOUNTED.some((source) => source in spec)) return;
  options.forbidden('may not specify mount options for this volume type');
}

/** Copies an affinity, with the new names of labels where `now` has them. */
function withRenamedLabels(then: VolumeNodeAffinity, now: VolumeNodeAffinity | undefined): VolumeNodeAffinity {
  const copy = copyJson(then);
  for (const [i, term] of (copy.required?.nodeSelectorTerms ?? []).entries()) {
    for (const [j, requirement] of (term.matchExpressions ?? []).entries()) {
      const key = now?.required?.nodeSelectorTerms?.[i]?.matchExpressions?.[j]?.key;
      if (key !== undefined && key === getOwn(RENAMED_LABELS, requirement.key)) requirement.key = key;
    }
  }
  return copy;
}

function validateChange(volume: Field<PersistentVolume>, { spec: then }: PersistentVolume): void {
  const spec = volume.at('spec');
  const now = copyJson(spec.value);
  // A volume may become expandable.
  if (!then.csi?.controllerExpandSecretRef) delete now.csi?.controllerExpandSecretRef;
  const [sources, before] = [now, then].map((one) => Object.fromEntries(persistentVolumeSources(one)));
  const source = spec.below('persistentvolumesource', sources);
  if (!equalJson(sources, before)) source.forbidden(`${source.path} is immutable after creation`);
  // Kubernetes reports these without `spec`.
  spec.at('volumeMode').as('volumeMode').unchanged(then.volumeMode);
  // A process node ties a volume to its machine, if the provisioner could not.
  if (then.nodeAffinity && !isUntied(then.nodeAffinity)) {
    const why = `${IMMUTABLE}, except for updating from beta label to GA`;
    spec.at('nodeAffinity').as('nodeAffinity').unchanged(withRenamedLabels(then.nodeAffinity, now.nodeAffinity), why);
  }
  if (then.volumeAttributesClassName === undefined || now.volumeAttributesClassName !== undefined) return;
  spec.at('volumeAttributesClassName').forbidden('update from non-nil value to nil is forbidden');
}

function warnOfVolume(volume: Field<PersistentVolume>): void {
  const spec = volume.at('spec');
  const options = volume.at('metadata').at('annotations').entry(MOUNT_OPTIONS);
  const policy = spec.at('persistentVolumeReclaimPolicy');
  warnOfClassAnnotation(volume);
  if (options.value !== undefined) options.warn('deprecated since v1.31; use "mountOptions" attribute instead');
  if (policy.value === 'Recycle') {
    policy.warn(
      'The Recycle reclaim policy is deprecated. Instead, the recommended approach is to use dynamic provisioning.',
    );
  }
  for (const term of spec.at('nodeAffinity').at('required').at('nodeSelectorTerms').items()) warnOfNodeTerm(term);
  // Kubernetes warns of these two in pods only.
  if (!spec.value.flocker && !spec.value.quobyte) warnOfSource(spec);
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
  /** A time that the client has chosen stays. */
  prepareForStatusUpdate({ status }, { status: before }, now) {
    if (status.lastPhaseTransitionTime && status.lastPhaseTransitionTime !== before.lastPhaseTransitionTime) return;
    const since = status.phase === before.phase ? before.lastPhaseTransitionTime : now;
    if (since) status.lastPhaseTransitionTime = since;
  },
  validate: validateVolume,
  validateUpdate: validateChange,
  warnings: (volume) => warningsOf(volume, warnOfVolume),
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
      claimRef ? `${claimRef.namespace ?? ''}/${claimRef.name ?? ''}` : '',
    ),
    text('StorageClass', 'Of which class.', classOf),
    text('VolumeAttributesClass', 'With which attributes.', ({ spec }) => spec.volumeAttributesClassName ?? UNSET),
    text('Reason', 'Why it failed.', ({ status }) => status.reason ?? ''),
    AGE,
    wide(text('VolumeMode', 'Files or a bare device.', ({ spec }) => spec.volumeMode ?? UNSET)),
  ],
});

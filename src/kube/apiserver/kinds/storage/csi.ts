/** Kinds for storage drivers and the attach controller. */

import type {
  CSIDriver,
  CSINode,
  CSINodeDriver,
  CSIStorageCapacity,
  PersistentVolumeSpec,
  StorageTokenRequest,
  VolumeAttachment,
} from '../../../api/api-types.js';
import { equalJson } from '../../../api/json-value.js';
import { checkDnsSubdomain, checkQualifiedName } from '../../../api/names.js';
import { validateLabelSelector } from '../../../api/selectors/label-selector.js';
import { AGE, CREATED_AT, flag, integer, NAME, text, UNSET } from '../columns.js';
import { validateVolumeSpec } from '../core/persistent-volume.js';
import { labelWarnings } from '../core/pod/pod-warnings.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { IMMUTABLE } from '../field.js';
import { validateNotNegative } from '../quantities.js';

const DRIVER_BYTES_MAX = 63;
const NODE_ID_BYTES_MAX = 256;
const ERROR_BYTES_MAX = 1024;
const METADATA_BYTES_MAX = 256 * 1024;

/** Driver names are compared in lower case. */
function validateDriver(name: Field<string>): void {
  name.mandatory((text) => checkDnsSubdomain(text.toLowerCase()));
  if (name.value.length > DRIVER_BYTES_MAX) name.tooLong(DRIVER_BYTES_MAX);
}

const common = { group: 'storage.k8s.io', allowUnconditionalUpdate: false };
const ofCluster = { ...common, namespaced: false, deleteReturnsObject: true };

/** Validates a volume that a pod names without a claim. */
function validateInline(spec: Field<PersistentVolumeSpec>): void {
  const where = 'in the context of inline volumes';
  validateVolumeSpec(spec);
  if (!spec.value.csi) spec.at('csi').required(`has to be specified ${where}`);
  for (const name of ['claimRef', 'capacity', 'nodeAffinity', 'storageClassName'] as const) {
    if (spec.value[name]) spec.at(name).forbidden(`may not be specified ${where}`);
  }
  for (const [name, only] of [
    ['persistentVolumeReclaimPolicy', 'Retain'],
    ['volumeMode', 'Filesystem'],
  ] as const) {
    if ((spec.value[name] ?? only) !== only) spec.at(name).forbidden(`may only be ${only} ${where}`);
  }
}

export const volumeAttachmentKind = defineKind<VolumeAttachment>({
  ...ofCluster,
  kind: 'VolumeAttachment',
  validate(object) {
    const spec = object.at('spec');
    validateDriver(spec.at('attacher'));
    spec.at('nodeName').matches(checkDnsSubdomain);
    const source = spec.at('source');
    const { inlineVolumeSpec, persistentVolumeName } = source.value;
    const why = 'must specify exactly one of inlineVolumeSpec and persistentVolumeName';
    if (persistentVolumeName === undefined && !inlineVolumeSpec) source.required(why);
    else if (persistentVolumeName !== undefined && inlineVolumeSpec) source.forbidden(why);
    else if (inlineVolumeSpec) validateInline(source.at('inlineVolumeSpec').with(inlineVolumeSpec));
    else source.at('persistentVolumeName').mandatory();
    if (persistentVolumeName !== undefined) source.at('persistentVolumeName').matches(checkDnsSubdomain);
  },
  validateUpdate: (object, old) => object.at('spec').unchanged(old.spec),
  validateStatusUpdate(object) {
    const status = object.at('status');
    const texts = Object.entries(status.value.attachmentMetadata ?? {}).flat();
    if (Buffer.byteLength(texts.join('')) > METADATA_BYTES_MAX)
      status.at('attachmentMetadata').tooLong(METADATA_BYTES_MAX);
    for (const error of [status.at('attachError'), status.at('detachError')]) {
      const message = error.at('message');
      error.at('errorCode').inRange(0);
      if (Buffer.byteLength(message.value ?? '') > ERROR_BYTES_MAX) message.tooLong(ERROR_BYTES_MAX);
    }
  },
  columns: [
    NAME,
    text('Attacher', 'Who attaches it.', ({ spec }) => spec.attacher),
    text('PV', 'The volume.', ({ spec }) => spec.source.persistentVolumeName ?? ''),
    text('Node', 'The node.', ({ spec }) => spec.nodeName),
    flag('Attached', 'Whether that is done.', ({ status }) => status.attached),
    AGE,
  ],
});

/** A driver may report how many more volumes fit, and change nothing else. */
const fixedPart = (driver: CSINodeDriver) => ({
  ...driver,
  topologyKeys: driver.topologyKeys ?? [],
  allocatable: undefined,
});

/** The status has only fields that are alpha. */
function dropStatus(node: CSINode): void {
  node.status = {};
}

export const csiNodeKind = defineKind<CSINode>({
  ...ofCluster,
  kind: 'CSINode',
  hasStatus: false,
  prepareForCreate: dropStatus,
  prepareForUpdate: dropStatus,
  validate(object) {
    const names = new Set();
    for (const driver of object.at('spec').at('drivers').items()) {
      driver.at('allocatable').notNegative('count');
      validateDriver(driver.at('name'));
      driver.at('name').once(names);
      driver
        .at('nodeID')
        .mandatory((id) => (id.length > NODE_ID_BYTES_MAX ? [`must be ${NODE_ID_BYTES_MAX} characters or less`] : []));
      const keys = new Set();
      // Kubernetes reports the keys at their driver.
      for (const key of (driver.value.topologyKeys ?? []).map((text) => driver.with(text))) {
        key.mandatory();
        key.matches(checkQualifiedName);
        key.once(keys);
      }
    }
  },
  validateUpdate(object, old) {
    const drivers = object.at('spec').at('drivers');
    for (const driver of drivers.value ?? []) {
      const before = old.spec.drivers?.find(({ name }) => name === driver.name);
      if (before !== undefined && !equalJson(fixedPart(driver), fixedPart(before))) drivers.invalid(IMMUTABLE, driver);
    }
  },
  columns: [NAME, integer('Drivers', 'How many it has.', ({ spec }) => spec.drivers?.length ?? 0), AGE],
});

const TOKEN_SECONDS_MIN = 600;
const PERIOD_SECONDS_MIN = 10;
const TOKENS_IN_ATTRIBUTES =
  'spec.serviceAccountTokenInSecrets is unset; if supported by this CSI driver, set to true to prevent possible logging of tokens in volume attributes';

function validateTokenRequests(requests: Field<StorageTokenRequest[] | undefined>): void {
  const audiences = new Set();
  for (const request of requests.items()) {
    const seconds = request.at('expirationSeconds');
    request.at('audience').once(audiences);
    if (seconds.value !== undefined && seconds.value < TOKEN_SECONDS_MIN) {
      seconds.invalid('may not specify a duration less than 10 minutes');
    }
    if (seconds.value !== undefined && seconds.value > 2 ** 32)
      seconds.invalid('may not specify a duration larger than 2^32 seconds');
  }
}

export const csiDriverKind = defineKind<CSIDriver>({
  ...ofCluster,
  kind: 'CSIDriver',
  setDefaults({ spec }) {
    if (!spec.volumeLifecycleModes?.length) spec.volumeLifecycleModes = ['Persistent'];
  },
  // Kubernetes counts the changes of this kind from 0.
  hasGeneration: true,
  prepareForCreate({ metadata }) {
    delete metadata.generation;
  },
  validate(object) {
    const spec = object.at('spec');
    const modes = spec.at('volumeLifecycleModes');
    spec.at('fsGroupPolicy').oneOf(['File', 'None', 'ReadWriteOnceWithFSType']);
    for (const mode of modes.value ?? []) modes.with(mode).oneOf(['Persistent', 'Ephemeral']);
    validateTokenRequests(spec.at('tokenRequests'));
    const [period, inSecrets] = [
      spec.at('nodeAllocatableUpdatePeriodSeconds'),
      spec.at('serviceAccountTokenInSecrets'),
    ];
    if (period.value! < PERIOD_SECONDS_MIN)
      period.invalid(`must be greater than or equal to ${PERIOD_SECONDS_MIN} seconds`);
    if (inSecrets.value !== undefined && !spec.value.tokenRequests?.length) {
      inSecrets.invalid('serviceAccountTokenInSecrets is set but no tokenRequests are specified');
    }
  },
  validateUpdate(object, { spec: then }) {
    const spec = object.at('spec');
    // Kubernetes misspells this field.
    spec.at('attachRequired').as('spec.attachedRequired').unchanged(then.attachRequired);
    spec.at('volumeLifecycleModes').unchanged(then.volumeLifecycleModes);
  },
  warnings: ({ spec }, old) =>
    spec.tokenRequests &&
    spec.serviceAccountTokenInSecrets === undefined &&
    !equalJson(spec.tokenRequests, old?.spec.tokenRequests)
      ? [TOKENS_IN_ATTRIBUTES]
      : [],
  columns: [
    NAME,
    flag(
      'AttachRequired',
      'Volumes are attached before they are mounted.',
      ({ spec }) => spec.attachRequired !== false,
    ),
    flag('PodInfoOnMount', 'It is told of the pod.', ({ spec }) => spec.podInfoOnMount === true),
    flag('StorageCapacity', 'Its free space counts for scheduling.', ({ spec }) => spec.storageCapacity === true),
    text('TokenRequests', 'For whom it wants tokens.', ({ spec: { tokenRequests = [] } }) => {
      return tokenRequests.length === 0 ? UNSET : tokenRequests.map(({ audience }) => audience).join(',');
    }),
    flag('RequiresRepublish', 'It is called again and again.', ({ spec }) => spec.requiresRepublish === true),
    text('Modes', 'Which volumes it has.', ({ spec }) => (spec.volumeLifecycleModes ?? []).join(',')),
    AGE,
  ],
});

export const csiStorageCapacityKind = defineKind<CSIStorageCapacity>({
  ...common,
  kind: 'CSIStorageCapacity',
  validate(object) {
    object.at('storageClassName').matches(checkDnsSubdomain);
    validateNotNegative(object.at('capacity'));
    object.at('nodeTopology').run(validateLabelSelector);
  },
  validateUpdate(object, old) {
    object.at('nodeTopology').unchanged(old.nodeTopology);
    object.at('storageClassName').unchanged(old.storageClassName);
  },
  warnings: ({ nodeTopology: { matchExpressions = [], matchLabels = {} } = {} }) => [
    ...matchExpressions.flatMap(({ key }, i) =>
      labelWarnings(`nodeTopology.matchExpressions[${i}].key`, key, `${key} is `),
    ),
    ...Object.keys(matchLabels).flatMap((key) => labelWarnings(`nodeTopology.matchLabels.${key}`, key)),
  ],
  columns: [NAME, CREATED_AT],
});

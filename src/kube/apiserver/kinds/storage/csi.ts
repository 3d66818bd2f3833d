/** Kinds for storage drivers and the attach controller. */
import type {
  CSIDriver,
  CSINode,
  CSIStorageCapacity,
  StorageTokenRequest,
  VolumeAttachment,
} from '../../../api/api-types.js';
import { equalJson } from '../../../api/json-value.js';
import { checkDnsSubdomain } from '../../../api/names.js';
import { validateLabelSelector } from '../../../api/selectors/label-selector.js';
import { AGE, flag, integer, NAME, text, UNSET } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { IMMUTABLE } from '../field.js';
import { validateNotNegative } from '../quantities.js';

/** Driver names are compared in lower case. */
function checkDriver(name: string): string[] {
  return checkDnsSubdomain(name.toLowerCase());
}

const group = 'storage.k8s.io';

export const volumeAttachmentKind = defineKind<VolumeAttachment>({
  group,
  kind: 'VolumeAttachment',
  namespaced: false,
  validate(object) {
    const spec = object.at('spec');
    spec.at('attacher').mandatory(checkDriver);
    spec.at('nodeName').mandatory(checkDnsSubdomain);
    const { inlineVolumeSpec, persistentVolumeName } = spec.value.source;
    const why = 'must specify exactly one of inlineVolumeSpec and persistentVolumeName';
    if (!inlineVolumeSpec && !persistentVolumeName) spec.at('source').required(why);
    if (inlineVolumeSpec && persistentVolumeName) spec.at('source').forbidden(why);
  },
  validateUpdate: (object, old) => object.at('spec').unchanged(old.spec),
  columns: [
    NAME,
    text('Attacher', 'Who attaches it.', ({ spec }) => spec.attacher),
    text('PV', 'The volume.', ({ spec }) => spec.source.persistentVolumeName ?? ''),
    text('Node', 'The node.', ({ spec }) => spec.nodeName),
    flag('Attached', 'Whether that is done.', ({ status }) => status.attached),
    AGE,
  ],
});

export const csiNodeKind = defineKind<CSINode>({
  group,
  kind: 'CSINode',
  namespaced: false,
  validate(object) {
    const names = new Set();
    for (const driver of object.at('spec').at('drivers').items()) {
      driver.at('allocatable').notNegative('count');
      driver.at('name').mandatory(checkDriver);
      driver.at('nodeID').mandatory();
      driver.at('name').once(names);
    }
  },
  validateUpdate(object, old) {
    const drivers = object.at('spec').at('drivers');
    for (const driver of drivers.value ?? []) {
      const before = old.spec.drivers?.find(({ name }) => name === driver.name);
      if (before !== undefined && !equalJson(driver, before)) drivers.invalid(IMMUTABLE, driver);
    }
  },
  columns: [NAME, integer('Drivers', 'How many it has.', ({ spec }) => spec.drivers?.length ?? 0), AGE],
});

const TOKEN_SECONDS_MIN = 600;

function validateTokenRequests(requests: Field<StorageTokenRequest[] | undefined>): void {
  const audiences = new Set();
  for (const request of requests.items()) {
    const seconds = request.at('expirationSeconds');
    request.at('audience').once(audiences);
    if (seconds.value !== undefined && seconds.value < TOKEN_SECONDS_MIN) {
      seconds.invalid('may not specify a duration less than 10 minutes');
    }
  }
}

export const csiDriverKind = defineKind<CSIDriver>({
  group,
  kind: 'CSIDriver',
  namespaced: false,
  setDefaults({ spec }) {
    if (!spec.volumeLifecycleModes?.length) spec.volumeLifecycleModes = ['Persistent'];
  },
  validate(object) {
    const spec = object.at('spec');
    const modes = spec.at('volumeLifecycleModes');
    spec.at('fsGroupPolicy').oneOf(['File', 'None', 'ReadWriteOnceWithFSType']);
    for (const mode of modes.value ?? []) modes.with(mode).oneOf(['Persistent', 'Ephemeral']);
    validateTokenRequests(spec.at('tokenRequests'));
  },
  validateUpdate(object, { spec: then }) {
    const spec = object.at('spec');
    // Kubernetes misspells this field.
    spec.at('attachRequired').as('spec.attachedRequired').unchanged(then.attachRequired);
    spec.at('volumeLifecycleModes').unchanged(then.volumeLifecycleModes);
  },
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
  group,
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
  columns: [
    NAME,
    text('StorageClassName', 'For which class.', ({ storageClassName }) => storageClassName),
    text('Capacity', 'How much there is.', ({ capacity }) => capacity ?? UNSET),
  ],
});

import type { Device, DeviceAttribute, ResourceSlice, ResourceSliceSpec } from '../../../api/api-types.js';
import { checkDnsSubdomain } from '../../../api/names.js';
import { AGE, NAME, text } from '../columns.js';
import { validateNodeSelector } from '../core/pod/scheduling-validation.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { struct } from '../field-rules.js';
import {
  byName,
  bytesAtMost,
  drop,
  GROUP,
  ITEMS_MAX,
  LABEL,
  set,
  validateAttributeName,
  validateDriver,
  validatePool,
} from './device-rules.js';

const DEVICES_MAX = 128;
const VALUE = bytesAtMost(64);

function isSemanticVersion(version: string): boolean {
  const [whole, stage, build] = /^(?:(?:0|[1-9]\d*)\.){2}(?:0|[1-9]\d*)(?:-([^+]*))?(?:\+(.*))?$/.exec(version) ?? [];
  if (whole === undefined) return false;
  const isWord = (word: string): boolean => /^[-0-9A-Za-z]+$/.test(word);
  const isStage = (word: string): boolean => isWord(word) && !/^0\d+$/.test(word);
  return (stage?.split('.') ?? []).every(isStage) && (build?.split('.') ?? []).every(isWord);
}

function validateAttribute(attribute: Field<DeviceAttribute>): void {
  const { version } = attribute.value;
  VALUE(attribute.at('string'));
  if (version !== undefined && !isSemanticVersion(version)) {
    attribute.at('version').invalid('must be a string compatible with semver.org spec 2.0.0');
  }
  VALUE(attribute.at('version'));
  const { length } = Object.keys(attribute.value);
  if (length === 0) attribute.required('exactly one value must be specified');
  if (length > 1) attribute.invalid('exactly one value must be specified');
}

function validateDevice(device: Field<Device>): void {
  LABEL(device.at('name'));
  const [attributes, capacities] = [device.at('attributes').entries(), device.at('capacity').entries()];
  const count = attributes.length + capacities.length;
  if (count > ITEMS_MAX) {
    device.invalid(`the total number of attributes and capacities must not exceed ${ITEMS_MAX}`, count);
  }
  for (const [name, attribute] of attributes) {
    validateAttributeName(attribute.with(name));
    validateAttribute(attribute);
  }
  for (const [name, capacity] of capacities) validateAttributeName(capacity.with(name));
}

/** Validates the nodes that can reach the devices. */
function validateNodes(spec: Field<ResourceSliceSpec>): void {
  const { nodeName, nodeSelector, allNodes } = spec.value;
  if (nodeName === '') spec.at('nodeName').invalid('must be either unset or set to a non-empty string');
  spec.at('nodeName').optional(checkDnsSubdomain);
  if (nodeSelector !== undefined) {
    const selector = spec.at('nodeSelector').with(nodeSelector);
    validateNodeSelector(selector);
    const terms = selector.at('nodeSelectorTerms');
    if (terms.value?.length !== 1) terms.invalid('must have exactly one node selector term');
  }
  if (allNodes === false) spec.at('allNodes').invalid('must be either unset or set to true');
  const given = (['nodeName', 'nodeSelector', 'allNodes'] as const).filter((name) => spec.value[name]);
  const why = 'exactly one of `nodeName`, `nodeSelector`, `allNodes`, `perDeviceNodeSelection` is required';
  if (given.length === 0) spec.required(why);
  if (given.length > 1) spec.invalid(`${why}, but multiple fields are set`, `{\`${given.join('`, `')}\`}`);
}

function prepare({ spec }: ResourceSlice): void {
  drop([spec], 'sharedCounters', 'perDeviceNodeSelection');
  drop(spec.devices, 'taints', 'consumesCounters', 'nodeName', 'nodeSelector', 'allNodes', 'allowMultipleAllocations');
  drop(spec.devices, 'bindsToNode', 'bindingConditions', 'bindingFailureConditions');
  for (const { capacity = {} } of spec.devices ?? []) drop(Object.values(capacity), 'requestPolicy');
}

export const resourceSliceKind = defineKind<ResourceSlice>({
  group: GROUP,
  kind: 'ResourceSlice',
  namespaced: false,
  hasGeneration: true,
  deleteReturnsObject: true,
  prepareForCreate: prepare,
  prepareForUpdate: prepare,
  validate: struct<ResourceSlice>({
    spec: struct<ResourceSliceSpec>(
      {
        driver: validateDriver,
        pool: struct<ResourceSliceSpec['pool']>({
          name: validatePool,
          resourceSliceCount: (count) => count.value <= 0 && count.invalid('must be greater than zero'),
          generation: (count) => count.value < 0 && count.invalid('must be greater than or equal to zero'),
        }),
        devices: set(DEVICES_MAX, validateDevice, byName),
      },
      validateNodes,
    ),
  }),
  validateUpdate(object, old) {
    const spec = object.at('spec');
    spec.at('pool').at('name').unchanged(old.spec.pool.name);
    for (const name of ['driver', 'nodeName'] as const) spec.at(name).unchanged(old.spec[name]);
  },
  fieldSelectors: { 'spec.nodeName': ({ spec }) => spec.nodeName ?? '', 'spec.driver': ({ spec }) => spec.driver },
  columns: [
    NAME,
    text('Node', 'Node that has the devices.', ({ spec }) => spec.nodeName ?? ''),
    text('Driver', 'Driver that publishes them.', ({ spec }) => spec.driver),
    text('Pool', 'Pool that they belong to.', ({ spec }) => spec.pool.name),
    AGE,
  ],
});

import type {
  CounterSet,
  Device,
  DeviceAttribute,
  DeviceCounterConsumption,
  DeviceTaint,
  ResourceSlice,
  ResourceSliceSpec,
} from '../../../api/api-types.js';
import { equalJson } from '../../../api/json-value.js';
import { checkDnsLabel, checkDnsSubdomain } from '../../../api/names.js';
import { AGE, NAME, text } from '../columns.js';
import { validateNodeSelector } from '../core/pod/scheduling-validation.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { ifSet, mandatory, struct } from '../field-rules.js';
import {
  byName,
  bytesAtMost,
  drop,
  GROUP,
  ITEMS_MAX,
  LABEL,
  list,
  set,
  validateAttributeName,
  validateBinding,
  validateDriver,
  validatePool,
} from './device-rules.js';
import { setTaintTime, TAINT } from './device-taint.js';
import { validateRequestPolicy } from './request-policy.js';

const DEVICES_MAX = 128;
const TAINTS_MAX = 16;
const COUNTER_SETS_MAX = 8;
const CONSUMPTIONS_MAX = 2;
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
  if (length === 0) attribute.invalid('exactly one value must be specified', '');
  if (length > 1) attribute.invalid('exactly one value must be specified');
}

function validateCounters(counters: Field<Record<string, unknown> | undefined>): void {
  const names = Object.keys(counters.value ?? {});
  counters.with(names).notEmpty();
  list<string>(ITEMS_MAX, (name) => LABEL(counters.with(name.value)))(counters.with(names));
}

const COUNTER_SET = struct<CounterSet>({ name: mandatory(checkDnsLabel), counters: validateCounters });

const DEVICE = struct<Device>(
  {
    name: LABEL,
    taints: list<DeviceTaint>(TAINTS_MAX, TAINT),
    consumesCounters: set<DeviceCounterConsumption>(
      CONSUMPTIONS_MAX,
      struct({ counterSet: mandatory(checkDnsLabel), counters: validateCounters }),
      ({ counterSet }) => counterSet,
    ),
  },
  validateBinding,
);

/** @param hasOwnNodes each device of the slice names its nodes */
function validateDevice(device: Field<Device>, hasOwnNodes = false): void {
  DEVICE(device);
  const [attributes, capacities] = [device.at('attributes'), device.at('capacity')];
  const count = attributes.entries().length + capacities.entries().length;
  if (count > ITEMS_MAX) {
    device.invalid(`the total number of attributes and capacities must not exceed ${ITEMS_MAX}`, count);
  }
  for (const [name, attribute] of attributes.entries()) {
    validateAttributeName(attributes.with(name));
    validateAttribute(attribute);
  }
  for (const [name] of capacities.entries()) validateAttributeName(capacities.with(name));
  if (hasOwnNodes) validateNodes(device, NODE_FIELDS);
  else if (NODE_FIELDS.some((name) => device.value[name] !== undefined)) {
    device.invalid(
      '`nodeName`, `nodeSelector` and `allNodes` can only be set if `perDeviceNodeSelection` is true',
      null,
    );
  }
}

type Nodes = Pick<ResourceSliceSpec, 'nodeName' | 'nodeSelector' | 'allNodes' | 'perDeviceNodeSelection'>;
const NODE_FIELDS = ['nodeName', 'nodeSelector', 'allNodes'] as const;

/** Validates the nodes that can reach devices. @param ways fields of which exactly one must be set */
function validateNodes(holder: Field<Nodes>, ways: readonly (keyof Nodes)[]): void {
  if (holder.value.nodeName === '') holder.at('nodeName').invalid('must be either unset or set to a non-empty string');
  holder.at('nodeName').optional(checkDnsSubdomain);
  ifSet(validateNodeSelector)(holder.at('nodeSelector'));
  for (const name of ways)
    if (holder.value[name] === false) holder.at(name).invalid('must be either unset or set to true');
  const given = ways.filter((name) => holder.value[name]);
  const why = `exactly one of \`${ways.join('`, `')}\` is required`;
  if (given.length === 0) holder.required(why);
  if (given.length > 1) holder.invalid(`${why}, but multiple fields are set`, `{\`${given.join('`, `')}\`}`);
}

function validateSpec(spec: Field<ResourceSliceSpec>): void {
  const { devices, sharedCounters, nodeSelector, perDeviceNodeSelection } = spec.value;
  validateNodes(spec, [...NODE_FIELDS, 'perDeviceNodeSelection']);
  const terms = spec.at('nodeSelector').at('nodeSelectorTerms');
  if (nodeSelector && terms.value?.length !== 1) terms.invalid('must have exactly one node selector term');
  if (devices && sharedCounters) spec.invalid('only one of `sharedCounters` or `devices` is allowed', '');
  const most = devices?.some((each) => each.taints || each.consumesCounters) ? DEVICES_MAX / 2 : DEVICES_MAX;
  set<Device>(most, (device) => validateDevice(device, perDeviceNodeSelection), byName)(spec.at('devices'));
}

/** As in Kubernetes, a device whose capacities are unchanged is not checked again. */
function validatePolicies(slice: Field<ResourceSlice>, old?: ResourceSlice): void {
  const before = new Map(old?.spec.devices?.map(({ name, capacity }) => [name, capacity]));
  for (const device of slice.at('spec').at('devices').items()) {
    if (equalJson(device.value.capacity, before.get(device.value.name))) continue;
    for (const [, capacity] of device.at('capacity').entries()) {
      if (device.value.allowMultipleAllocations) validateRequestPolicy(capacity);
      else if (capacity.value.requestPolicy)
        capacity.at('requestPolicy').forbidden('allowMultipleAllocations must be true');
    }
  }
}

function prepare({ spec }: ResourceSlice): void {
  drop([spec], 'partitionTypeAttribute', 'skipNodeOperations');
  drop(spec.devices, 'nodeAllocatableResources');
  for (const { attributes = {}, consumesCounters } of spec.devices ?? []) {
    drop(Object.values(attributes), 'ints', 'bools', 'strings', 'versions');
    drop(consumesCounters, 'compatibilityGroups');
  }
}

export const resourceSliceKind = defineKind<ResourceSlice>({
  group: GROUP,
  kind: 'ResourceSlice',
  namespaced: false,
  hasGeneration: true,
  deleteReturnsObject: true,
  setDefaults({ spec }) {
    for (const { taints = [] } of spec.devices ?? []) taints.forEach(setTaintTime);
  },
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
        sharedCounters: set<CounterSet>(COUNTER_SETS_MAX, COUNTER_SET, byName),
      },
      validateSpec,
    ),
  }),
  validateCreate: validatePolicies,
  validateUpdate(object, old) {
    validatePolicies(object, old);
    const spec = object.at('spec');
    spec.at('pool').at('name').unchanged(old.spec.pool.name);
    for (const name of ['driver', 'nodeName'] as const) spec.at(name).unchanged(old.spec[name]);
  },
  warnings: ({ spec: { driver } }) =>
    driver === driver.toLowerCase()
      ? []
      : [`spec.driver: driver names should be lowercase; ${JSON.stringify(driver)} contains uppercase characters`],
  fieldSelectors: {
    'spec.pool.name': ({ spec }) => spec.pool.name,
    'spec.nodeName': ({ spec }) => spec.nodeName ?? '',
    'spec.driver': ({ spec }) => spec.driver,
  },
  columns: [
    NAME,
    text('Node', 'Node that has the devices.', ({ spec }) => spec.nodeName ?? ''),
    text('Driver', 'Driver that publishes them.', ({ spec }) => spec.driver),
    text('Pool', 'Pool that they belong to.', ({ spec }) => spec.pool.name),
    AGE,
  ],
});

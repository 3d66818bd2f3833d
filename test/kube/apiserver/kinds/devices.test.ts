/** Kinds of resource.k8s.io, and VolumeAttributesClass. Source: answers of a kube-apiserver 1.37. */
import { expect, test } from 'vitest';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import { created, DEVICE_WISH, kindOf, refusals, SLICE, stored, updateRefusals, withPaths } from './samples.js';

const CLAIM = { spec: DEVICE_WISH };
const BODIES: Record<string, Record<string, unknown>> = {
  DeviceClass: { spec: { selectors: [{ cel: { expression: 'device.driver == "a"' } }] } },
  ResourceClaim: CLAIM,
  ResourceClaimTemplate: { spec: CLAIM },
  ResourceSlice: SLICE,
  VolumeAttributesClass: { driverName: 'csi.example.com', parameters: { speed: 'high' } },
};
const WISH = 'spec.devices.requests.0.exactly';
const EXPRESSION = 'spec.selectors.0.cel.expression';
const fieldsOf = (errors: readonly string[]) => errors.map((error) => error.split(': ', 2).join(': '));

test.each([
  ['DeviceClass', { [EXPRESSION]: 'device.model' }, 'spec.selectors[0].cel.expression: Invalid value'],
  ['DeviceClass', { [EXPRESSION]: 'device.driver' }, 'spec.selectors[0].cel.expression: Invalid value'],
  [
    'DeviceClass',
    { 'spec.config': [{ opaque: { driver: 'a', parameters: [] } }] },
    'spec.config[0].opaque.parameters: Invalid value',
  ],
  ['ResourceClaim', { [WISH]: undefined }, 'spec.devices.requests[0]: Required value'],
  ['ResourceClaim', { [`${WISH}.count`]: -1 }, 'spec.devices.requests[0].exactly.count: Invalid value'],
  [
    'ResourceClaim',
    { 'spec.devices.constraints': [{ requests: ['other'], matchAttribute: 'a.b/c' }] },
    'spec.devices.constraints[0].requests[0]: Invalid value',
  ],
  ['ResourceClaimTemplate', { 'spec.metadata.name': 'a' }, 'spec.metadata.name: Forbidden'],
  ['ResourceSlice', { 'spec.allNodes': true }, 'spec: Invalid value'],
  ['ResourceSlice', { 'spec.devices.1': { name: 'gpu-0' } }, 'spec.devices[1]: Duplicate value'],
  [
    'ResourceSlice',
    { 'spec.devices.0.attributes.model': { version: '1.02.3' } },
    'spec.devices[0].attributes[model].version: Invalid value',
  ],
  ['VolumeAttributesClass', { parameters: undefined }, 'parameters: Required value'],
])('a %s with %j is refused', (kind, fields, cause) => {
  expect(refusals(kind, BODIES[kind]!)).toEqual([]);
  expect(fieldsOf(refusals(kind, withPaths(BODIES[kind]!, fields)))).toEqual([cause]);
});

test.each([
  ['ResourceClaim', `${WISH}.deviceClassName`, 'spec: Invalid value'],
  ['ResourceSlice', 'spec.driver', 'spec.driver: Invalid value'],
  ['VolumeAttributesClass', 'parameters.speed', 'parameters: Forbidden'],
])('a %s keeps its %s', (kind, path, cause) => {
  const body = BODIES[kind]!;
  expect(fieldsOf(updateRefusals(kind, body, withPaths(body, { [path]: 'other' })))).toEqual([cause]);
});

test('duplicates are reported even in a list of binding conditions that is too long', () => {
  const slice = withPaths(SLICE, {
    'spec.devices.0.bindingConditions': ['a', 'b', 'c', 'd', 'a'],
    'spec.devices.0.bindingFailureConditions': ['e'],
  });
  expect(fieldsOf(refusals('ResourceSlice', slice))).toEqual([
    'spec.devices[0].bindingConditions: Too many',
    'spec.devices[0].bindingConditions[4]: Duplicate value',
  ]);
});

test('a device may be shared only in the steps of its policy', () => {
  const shared = (usual: string) =>
    withPaths(SLICE, {
      'spec.devices.0.allowMultipleAllocations': true,
      'spec.devices.0.capacity.memory.requestPolicy': { default: usual, validRange: { min: '1Gi', step: '2Gi' } },
    });
  expect(refusals('ResourceSlice', shared('3Gi'))).toEqual([]);
  expect(refusals('ResourceSlice', shared('2Gi'))).toEqual([expect.stringContaining('not a multiple of a given step')]);
});

test('a request is for one device by default, and fields of alpha features are dropped', () => {
  const claim = created(
    'ResourceClaim',
    withPaths(CLAIM, { [`${WISH}.derivedAttributes`]: [{ name: 'a', expression: '1' }] }),
  );
  expect(claim.spec.devices.requests[0].exactly).toEqual({
    deviceClassName: 'gpu',
    allocationMode: 'ExactCount',
    count: 1,
  });
});

const DEVICE = { driver: 'gpu.example.com', pool: 'a', device: 'gpu-0' };
const ALLOCATED = { allocation: { devices: { results: [{ request: 'gpu', ...DEVICE }] } } };
const USER = { resource: 'pods', name: 'p', uid: 'u' };

function writeStatus(before: object, status: object): { claim: KubeObject; causes: string[] } {
  const kind = kindOf('ResourceClaim');
  const old = stored('ResourceClaim', { ...CLAIM, status: before });
  const claim = stored('ResourceClaim', { ...CLAIM, status });
  kind.prepareForStatusUpdate?.(claim, old, '');
  return { claim, causes: (kind.validateStatusUpdate?.(claim, old) ?? []).map(({ field }) => field) };
}

test('a claim is reserved, and its devices are reported on, only while it is allocated', () => {
  const used = { reservedFor: [USER], devices: [DEVICE] };
  expect(writeStatus({}, used).causes).toEqual(['status.devices[0]', 'status.reservedFor']);
  const { claim, causes } = writeStatus({}, { ...ALLOCATED, ...used });
  expect(causes).toEqual([]);
  expect(kindOf('ResourceClaim').cells?.(claim, 0)[1]).toBe('allocated,reserved');
  expect(writeStatus(claim.status, { devices: [DEVICE] })).toMatchObject({ causes: [] });
  const moved = withPaths(ALLOCATED, { 'allocation.devices.results.0.device': 'gpu-1' });
  expect(writeStatus(ALLOCATED, moved).causes).toEqual(['status.allocation']);
});

test('admin access to devices needs the label of the namespace', async () => {
  const claim = created('ResourceClaim', withPaths(CLAIM, { [`${WISH}.adminAccess`]: true }));
  const create = (labels: Record<string, string>) =>
    kindOf('ResourceClaim').hooks?.beforeCreate?.(
      claim,
      { get: async () => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { labels } }), list: async () => [] },
      false,
    );
  await expect(create({})).rejects.toMatchObject({ code: 422 });
  await expect(create({ 'resource.kubernetes.io/admin-access': 'true' })).resolves.toBeUndefined();
});

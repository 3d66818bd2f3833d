// @module-tag extended
/** Simulated nodes in a whole control plane: what pods wait for, and Nodes that a test creates. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { hasCondition } from '../../../src/kube/api/conditions.js';
import type { KubeObject } from '../../../src/kube/api/object.js';
import type { Gvr } from '../../../src/kube/kit/index.js';
import {
  CONFIG_MAPS,
  EVENTS,
  NAMESPACES,
  NODES,
  PERSISTENT_VOLUME_CLAIMS,
  PODS,
  RESOURCE_CLAIMS,
  SECRETS,
  SERVICE_ACCOUNTS,
  VOLUME_ATTRIBUTES_CLASSES,
} from '../../../src/kube/kit/index.js';
import { KubeWorld } from '../support/kube-world.js';

let world: KubeWorld;
let atStart: (KubeObject | undefined)[];
beforeAll(async () => {
  world = await KubeWorld.start([], { plane: { controllers: ['*'], nodes: 1 } });
  atStart = await Promise.all([
    world.get(SERVICE_ACCOUNTS, 'default', 'default'),
    world.get(CONFIG_MAPS, 'default', 'kube-root-ca.crt'),
  ]);
});
afterAll(() => world?.stop());

function make(gvr: Gvr, kind: string, name: string, body: Record<string, any> = {}): Promise<KubeObject> {
  const apiVersion = [gvr.group, gvr.version].filter(Boolean).join('/');
  const isGlobal = [NODES, NAMESPACES, VOLUME_ATTRIBUTES_CLASSES].some((other) => other === gvr);
  const metadata = { name, ...(!isGlobal && { namespace: 'default' }), ...body.metadata };
  return world.create(gvr, { apiVersion, kind, ...body, metadata });
}
const pod = (name: string, container: object, spec: object = {}) =>
  make(PODS, 'Pod', name, { spec: { containers: [{ name: 'c', image: 'x', ...container }], ...spec } });
const until = (gvr: Gvr, name: string, holds: (object: KubeObject) => unknown) =>
  world.until(`${name}: ${holds}`, async () => {
    const found = await world.get(gvr, gvr === NODES ? '' : 'default', name);
    return found !== undefined && Boolean(holds(found)) && found;
  });
const running = (name: string) => until(PODS, name, ({ status }) => status.phase === 'Running');
const event = (name: string, reason: string): Promise<string> =>
  world.until(`event ${reason} of ${name}`, async () => {
    const all = await world.list(EVENTS, 'default');
    return all.find((one) => one.involvedObject.name === name && one.reason === reason)?.message;
  });
const mounting = (name: string, volume: object, spec: object = {}) =>
  pod(name, { volumeMounts: [{ name: 'v', mountPath: '/v' }] }, { volumes: [{ name: 'v', ...volume }], ...spec });

test('the default service account and the root certificate exist when the server is ready', () => {
  expect(atStart).not.toContain(undefined);
});

test("a pod's events are listed in their order, and name their container", async () => {
  await pod('story', { image: 'story' }, { initContainers: [{ name: 'i', image: 'prologue' }] });
  const listed = await world.until('both containers have started', async () => {
    const all = await world.list(EVENTS, 'default');
    const own = all.filter((one) => one.involvedObject.name === 'story' && one.source.component === 'kubelet');
    return own.length === 8 && own.map((one) => `${one.involvedObject.fieldPath} ${one.reason}`);
  });
  const story = (path: string) => ['Pulling', 'Pulled', 'Created', 'Started'].map((reason) => `${path} ${reason}`);
  expect(listed).toEqual([...story('spec.initContainers{i}'), ...story('spec.containers{c}')]);
});

test.each([
  ['all', { envFrom: [{ secretRef: { name: 'none' } }] }, 'secret "none" not found'],
  [
    'one',
    { env: [{ name: 'A', valueFrom: { configMapKeyRef: { name: 'none', key: 'a' } } }] },
    'configmap "none" not found',
  ],
  ['root', { securityContext: { runAsNonRoot: true, runAsUser: 0 } }, 'breaks non-root policy'],
])('a simulated container is not created if its configuration is wrong: %s', async (name, container, message) => {
  await pod(name, container);
  const waiting = ({ status }: KubeObject) => status.containerStatuses?.[0].state.waiting;
  const found = await until(PODS, name, (one) => waiting(one)?.reason === 'CreateContainerConfigError');
  expect(waiting(found).message).toContain(message);
});

test('a simulated pod waits for the Secret of a volume, and starts when that comes', async () => {
  await mounting('late', { projected: { sources: [{ secret: { name: 'late' } }] } });
  expect(await event('late', 'FailedMount')).toBe('MountVolume.SetUp failed for volume "v" : secret "late" not found');
  await make(SECRETS, 'Secret', 'late');
  await running('late');
});

test('a simulated pod waits for a key of a ConfigMap and for a claim, but not for optional or unmounted volumes', async () => {
  await make(CONFIG_MAPS, 'ConfigMap', 'empty');
  await mounting('key', { configMap: { name: 'empty', items: [{ key: 'a', path: 'a' }] } });
  await mounting('claim', { persistentVolumeClaim: { claimName: 'none' } }, { nodeName: 'node-1' });
  await mounting('optional', { secret: { secretName: 'none', optional: true } });
  await pod('unmounted', {}, { volumes: [{ name: 'v', secret: { secretName: 'none' } }] });
  expect(await event('key', 'FailedMount')).toContain('non-existent config key: a');
  expect(await event('claim', 'FailedMount')).toContain('persistentvolumeclaim "none" not found');
  await Promise.all(['optional', 'unmounted'].map(running));
});

test('a pod waits for its ResourceClaim, and an event names the fields that have no effect', async () => {
  await pod('gpu', {}, { hostUsers: false, resourceClaims: [{ name: 'gpu', resourceClaimName: 'gpu' }] });
  expect(await event('gpu', 'FailedScheduling')).toContain('could not find ResourceClaim "default/gpu"');
  await make(RESOURCE_CLAIMS, 'ResourceClaim', 'gpu', { spec: {} });
  expect(await event('gpu', 'FieldsIgnored')).toMatch(/: spec.hostUsers, spec.resourceClaims$/);
  expect((await running('gpu')).status.observedGeneration).toBe(1);
});

test('a resource that is added to the capacity of a node is allocatable until it is removed', async () => {
  const card = 'example.com/card';
  await until(NODES, 'node-1', (node) => hasCondition(node, 'Ready'));
  await world.setStatus(NODES, '', 'node-1', { capacity: { [card]: '4' } });
  await pod('card', { resources: { limits: { [card]: '1' } } });
  await running('card');
  await world.setStatus(NODES, '', 'node-1', { capacity: { [card]: null } });
  await until(NODES, 'node-1', ({ status }) => status.allocatable[card] === undefined);
});

test('a labelled Node is simulated with its own size and labels, also for more pods than its range holds', async () => {
  const labels = { 'node.keel/simulate': 'true', 'kubernetes.io/arch': 'riscv64' };
  const status = { capacity: { cpu: '512', pods: '900' } };
  await make(NODES, 'Node', 'large', { metadata: { labels }, spec: { podCIDR: '10.250.0.0/30' }, status });
  const names = ['large-1', 'large-2', 'large-3', 'large-4'];
  for (const name of names) await pod(name, { resources: { requests: { cpu: '100' } } });
  const pods = await Promise.all(names.map(running));
  expect(new Set(pods.map((one) => one.status.podIP)).size).toBe(names.length);
  expect(await world.get(NODES, '', 'large')).toMatchObject({
    metadata: { labels },
    status: { allocatable: { cpu: '512', pods: '900', memory: '8Gi' } },
  });
});

test('a labelled Node that is deleted and created again is simulated again', async () => {
  for (const cpu of ['1', '2']) {
    const metadata = { labels: { 'node.keel/simulate': 'true' } };
    const taints = [{ key: 'test', effect: 'NoSchedule' }];
    await make(NODES, 'Node', 'again', { metadata, spec: { taints }, status: { capacity: { cpu } } });
    const { status } = await until(NODES, 'again', (node) => hasCondition(node, 'Ready'));
    expect(status.capacity.cpu).toBe(cpu);
    await world.client.resource(NODES).delete('', 'again');
  }
});

test('a deleted VolumeAttributesClass stays while a claim names it', async () => {
  await make(VOLUME_ATTRIBUTES_CLASSES, 'VolumeAttributesClass', 'gold', { driverName: 'a', parameters: { a: 'b' } });
  await make(VOLUME_ATTRIBUTES_CLASSES, 'VolumeAttributesClass', 'idle', { driverName: 'a', parameters: { a: 'b' } });
  const size = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1' } } };
  const spec = { ...size, storageClassName: '', volumeAttributesClassName: 'gold' };
  await make(PERSISTENT_VOLUME_CLAIMS, 'PersistentVolumeClaim', 'golden', { spec });
  const isGone = async (name: string) => (await world.get(VOLUME_ATTRIBUTES_CLASSES, '', name)) === undefined;
  for (const name of ['gold', 'idle']) await world.client.resource(VOLUME_ATTRIBUTES_CLASSES).delete('', name);
  await world.until('the idle class to go', () => isGone('idle'));
  expect(await isGone('gold')).toBe(false);
  await world.client.resource(PERSISTENT_VOLUME_CLAIMS).delete('default', 'golden');
  await world.until('the other class to go', () => isGone('gold'));
});

test('a deleted namespace keeps its other objects until its pods are gone', async () => {
  const namespace = 'ordered';
  await make(NAMESPACES, 'Namespace', namespace);
  await make(CONFIG_MAPS, 'ConfigMap', 'needed', { metadata: { namespace } });
  await world.until('its account', () => world.get(SERVICE_ACCOUNTS, namespace, 'default'));
  const metadata = { namespace, finalizers: ['example.com/hold'] };
  await make(PODS, 'Pod', 'held', { metadata, spec: { containers: [{ name: 'c', image: 'x' }] } });
  await world.client.resource(NAMESPACES).delete('', namespace);
  await world.until('its conditions', async () => (await world.get(NAMESPACES, '', namespace))?.status.conditions);
  expect(await world.get(CONFIG_MAPS, namespace, 'needed')).toBeDefined();
  await world.client.resource(PODS).patch(namespace, 'held', 'merge', { metadata: { finalizers: null } });
  await world.until('its end', async () => (await world.get(NAMESPACES, '', namespace)) === undefined);
});

test('a simulated pod starts without a Secret that another simulated pod may have been about to create', async () => {
  const rbac = (plural: string): Gvr => ({ group: 'rbac.authorization.k8s.io', version: 'v1', plural });
  const metadata = { namespace: 'chart' };
  await make(NAMESPACES, 'Namespace', 'chart');
  for (const name of ['maker', 'other']) await make(SERVICE_ACCOUNTS, 'ServiceAccount', name, { metadata });
  const rules = [{ apiGroups: [''], resources: ['secrets'], verbs: ['create'] }];
  await make(rbac('roles'), 'Role', 'maker', { metadata, rules });
  const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'maker' };
  const subjects = [{ kind: 'ServiceAccount', name: 'maker' }];
  await make(rbac('rolebindings'), 'RoleBinding', 'maker', { metadata, roleRef, subjects });
  const start = (name: string, serviceAccountName: string, container = {}, volumes: object[] = []) =>
    make(PODS, 'Pod', name, {
      metadata,
      spec: { serviceAccountName, volumes, containers: [{ name: 'c', image: 'x', ...container }] },
    });
  const has = (name: string, reason: string) =>
    world.until(`${reason} of ${name}`, async () =>
      (await world.list(EVENTS, 'chart')).some((one) => one.involvedObject.name === name && one.reason === reason),
    );
  await start('first', 'other');
  await has('first', 'Started');
  const uses = { volumeMounts: [{ name: 'v', mountPath: '/v' }], envFrom: [{ secretRef: { name: 'made' } }] };
  await start('user', 'other', uses, [{ name: 'v', secret: { secretName: 'made' } }]);
  await has('user', 'FailedMount');
  await start('job', 'maker');
  await has('user', 'SecretAssumed');
  await has('user', 'Started');
});

test('a pod keeps its size while its node has no room for a resize, and grows when room is made', async () => {
  const labels = { 'node.keel/simulate': 'true' };
  await make(NODES, 'Node', 'tight', { metadata: { labels }, status: { capacity: { cpu: '4', memory: '1Gi' } } });
  for (const name of ['grows', 'neighbour']) {
    await pod(name, { resources: { requests: { cpu: '2' } } }, { nodeName: 'tight' });
    await running(name);
  }
  const pods = world.client.resource(PODS);
  const body = { spec: { containers: [{ name: 'c', resources: { requests: { cpu: '3' } } }] } };
  const cpusOf = ({ status }: KubeObject) => status.containerStatuses[0].resources.requests.cpu;
  await pods.patch('default', 'grows', 'strategic', body, { subresource: 'resize' });
  expect(cpusOf(await until(PODS, 'grows', (one) => hasCondition(one, 'PodResizePending')))).toBe('2');
  await pods.delete('default', 'neighbour', { gracePeriodSeconds: 0 });
  expect(hasCondition(await until(PODS, 'grows', (one) => cpusOf(one) === '3'), 'PodResizePending')).toBe(false);
});

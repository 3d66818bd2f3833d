// @module-tag extended
/** An object whose writes a policy rejects holds up no other work of the scheduler, the nodes and the binder of volumes. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { KubeObject } from '../../../src/kube/api/object.js';
import type { Gvr, StartController } from '../../../src/kube/kit/index.js';
import {
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  CONFIG_MAPS,
  claim,
  LEASES,
  NODES,
  PODS,
  PERSISTENT_VOLUMES as VOLUMES,
} from '../../../src/kube/kit/index.js';
import { startSimNodes } from '../../../src/kube/node/index.js';
import { KubeWorld } from '../support/kube-world.js';

const FROZEN = { frozen: 'yes' };
let world: KubeWorld;

function make(gvr: Gvr, kind: string, metadata: KubeObject['metadata'], more: object = {}): Promise<KubeObject> {
  const apiVersion = [gvr.group, gvr.version].filter(Boolean).join('/');
  return world.create(gvr, { apiVersion, kind, metadata, ...more });
}
const inDefault = (name: string, labels = {}) => ({ name, namespace: 'default', labels });
const freeze = (gvr: Gvr, namespace: string, name: string) =>
  world.client.resource(gvr).patch(namespace, name, 'merge', { metadata: { labels: FROZEN } });
const until = (gvr: Gvr, namespace: string, name: string, holds: (object: KubeObject) => unknown) =>
  world.until(`${name}: ${holds}`, async () => {
    const found = await world.get(gvr, namespace, name);
    return Boolean(found && holds(found)) && found;
  });

beforeAll(async () => {
  const nodes: StartController = (context) => ({
    name: 'nodes',
    ...startSimNodes(context, { count: 2, cpu: '2', leaseMs: 100 }),
  });
  world = await KubeWorld.start([nodes], { plane: { controllers: ['*'] } });
  const policies = { group: 'admissionregistration.k8s.io', version: 'v1', plural: 'validatingadmissionpolicies' };
  const rule = { apiGroups: [''], apiVersions: ['*'], operations: ['UPDATE', 'DELETE'], resources: ['*/*'] };
  const spec = {
    matchConstraints: { resourceRules: [rule], objectSelector: { matchLabels: FROZEN } },
    validations: [{ expression: "!('frozen' in oldObject.metadata.?labels.orValue({}))", reason: 'Forbidden' }],
  };
  await make(policies, 'ValidatingAdmissionPolicy', { name: 'frozen' }, { spec });
  const bindings = { ...policies, plural: 'validatingadmissionpolicybindings' };
  const bound = { spec: { policyName: 'frozen', validationActions: ['Deny'] } };
  await make(bindings, 'ValidatingAdmissionPolicyBinding', { name: 'frozen' }, bound);
  await make(CONFIG_MAPS, 'ConfigMap', inDefault('frozen', FROZEN));
  const remove = () => world.client.resource(CONFIG_MAPS).delete('default', 'frozen', { dryRun: true });
  await world.until('the policy', () => remove().then(() => false, Boolean));
  for (const name of ['node-1', 'node-2'])
    await until(NODES, '', name, (n) => n.spec.podCIDR && !n.spec.taints?.length);
});
afterAll(() => world?.stop());

test('a pod preempts another pod if its first victim cannot be deleted', async () => {
  const classes = { group: 'scheduling.k8s.io', version: 'v1', plural: 'priorityclasses' };
  for (const value of [1, 2]) await make(classes, 'PriorityClass', { name: `p${value}` }, { value });
  const containers = [{ name: 'c', image: 'x', resources: { requests: { cpu: '2' } } }];
  const pod = (name: string, spec: object) => make(PODS, 'Pod', inDefault(name), { spec: { containers, ...spec } });
  await pod('least', { nodeName: 'node-1' });
  await pod('less', { nodeName: 'node-2', priorityClassName: 'p1' });
  for (const name of ['least', 'less']) await until(PODS, 'default', name, (one) => one.status.phase === 'Running');
  await freeze(PODS, 'default', 'least');
  await pod('most', { priorityClassName: 'p2' });
  expect((await until(PODS, 'default', 'most', (one) => one.spec.nodeName))?.spec.nodeName).toBe('node-2');
});

test('a claim gets the next best volume if the best one cannot be reserved', async () => {
  const common = { accessModes: ['ReadWriteOnce'], storageClassName: 'disks' };
  for (const [name, storage] of Object.entries({ best: '1Gi', next: '2Gi' })) {
    const spec = { ...common, capacity: { storage }, hostPath: { path: `/${name}` } };
    await make(VOLUMES, 'PersistentVolume', { name }, { spec });
    await until(VOLUMES, '', name, (one) => one.status.phase === 'Available');
  }
  await freeze(VOLUMES, '', 'best');
  const spec = { ...common, resources: { requests: { storage: '1Gi' } } };
  await make(CLAIMS, 'PersistentVolumeClaim', inDefault('data'), { spec });
  expect((await until(CLAIMS, 'default', 'data', (one) => one.spec.volumeName))?.spec.volumeName).toBe('next');
});

test('an owner adopts its other children if one cannot be adopted, and then reports that one', async () => {
  const owner = await make(CONFIG_MAPS, 'ConfigMap', inDefault('owner'));
  const childClient = world.client.resource(CONFIG_MAPS);
  const children = [
    await childClient.get('default', 'frozen'),
    await make(CONFIG_MAPS, 'ConfigMap', inDefault('free')),
  ];
  const claiming = claim({ owner, children, childClient, matches: () => true, readOwner: async () => owner });
  await expect(claiming).rejects.toMatchObject({ code: 403 });
  expect((await childClient.get('default', 'free')).metadata.ownerReferences).toHaveLength(1);
});

test('a node goes on renewing its Lease while its status is rejected', async () => {
  // A resource that the node must make allocatable, in the same write that freezes the Node.
  const change = { metadata: { labels: FROZEN }, status: { capacity: { 'example.com/gpu': '1' } } };
  await world.client.resource(NODES).patch('', 'node-1', 'merge', change, { subresource: 'status' });
  await world.until('a rejected status', () => world.log.some(({ msg }) => msg === 'a heartbeat of the node failed'));
  const before = await world.get(LEASES, 'kube-node-lease', 'node-1');
  await until(LEASES, 'kube-node-lease', 'node-1', ({ spec }) => spec.renewTime !== before?.spec.renewTime);
});

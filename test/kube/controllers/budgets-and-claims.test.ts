/** Controllers on a real server, without nodes: the tests write what a kubelet would report. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startDisruption } from '../../../src/kube/controllers/disruption.js';
import { startStatefulSets } from '../../../src/kube/controllers/stateful-set/index.js';
import {
  controllerRef,
  DISRUPTION_BUDGETS,
  PERSISTENT_VOLUME_CLAIMS,
  PODS,
  REPLICA_SETS,
  STATEFUL_SETS,
} from '../../../src/kube/kit/index.js';
import { KubeWorld } from '../support/kube-world.js';

let world: KubeWorld;
beforeAll(async () => {
  world = await KubeWorld.start([startDisruption, startStatefulSets]);
});
afterAll(() => world?.stop());

const namespace = 'default';
const spec = { nodeName: 'n', containers: [{ name: 'c', image: 'c' }] };
const selector = (app: string) => ({ matchLabels: { app } });
const workload = (kind: string, app: string, more: object) => ({
  apiVersion: 'apps/v1',
  kind,
  metadata: { name: app, namespace },
  spec: { selector: selector(app), template: { metadata: { labels: { app } }, spec }, ...more },
});

async function readyPod(name: string, app: string, more: object = {}): Promise<void> {
  await world.create(PODS, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace, labels: { app }, ...more },
    spec,
  });
  await world.setStatus(PODS, namespace, name, { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] });
}

function addBudget(name: string, numbers: object) {
  const head = { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata: { name, namespace } };
  return world.create(DISRUPTION_BUDGETS, { ...head, spec: { selector: selector(name), ...numbers } });
}

const budgetHas = (name: string, field: string, value: number) =>
  world.until(
    `${field} to be ${value}`,
    async () => (await world.get(DISRUPTION_BUDGETS, namespace, name))?.status[field] === value,
  );

async function evict(name: string): Promise<number> {
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } };
  return (await world.client.raw('POST', `/api/v1/namespaces/default/pods/${name}/eviction`, eviction)).status;
}

test('of simultaneous evictions, exactly as many are granted as the budget allows', async () => {
  const names = Array.from({ length: 22 }, (_, i) => `many-${i}`);
  await Promise.all(names.map((name) => readyPod(name, 'many')));
  await addBudget('many', { minAvailable: 2 });
  await budgetHas('many', 'disruptionsAllowed', 20);
  expect((await Promise.all(names.map(evict))).sort()).toEqual([...Array(20).fill(201), 429, 429]);
});

test('a budget without numbers allows no eviction', async () => {
  await readyPod('plain', 'plain');
  await addBudget('plain', {});
  await budgetHas('plain', 'currentHealthy', 1);
  expect(await evict('plain')).toBe(429);
});

test('a budget follows the replicas of a workload whose pods do not change', async () => {
  const set = await world.create(REPLICA_SETS, workload('ReplicaSet', 'web', { replicas: 1 }));
  await readyPod('web', 'web', { ownerReferences: [controllerRef(set)] });
  await addBudget('web', { maxUnavailable: 1 });
  await budgetHas('web', 'disruptionsAllowed', 1);
  await world.client.resource(REPLICA_SETS).patch(namespace, 'web', 'merge', { spec: { replicas: 3 } });
  await budgetHas('web', 'expectedPods', 3);
  expect(await evict('web')).toBe(429);
});

test('a pending pod of a StatefulSet gets a new claim after its claim was deleted by force', async () => {
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const volumeClaimTemplates = [{ metadata: { name: 'data' }, spec: claim }];
  await world.create(STATEFUL_SETS, workload('StatefulSet', 'db', { volumeClaimTemplates }));
  await world.until('the pod', async () => (await world.get(STATEFUL_SETS, namespace, 'db'))?.status.replicas === 1);
  const claims = world.client.resource(PERSISTENT_VOLUME_CLAIMS);
  const { metadata } = await claims.get(namespace, 'data-db-0');
  await claims.delete(namespace, 'data-db-0');
  await claims.patch(namespace, 'data-db-0', 'json', [{ op: 'remove', path: '/metadata/finalizers' }]);
  const next = await world.until('a new claim', () => claims.get(namespace, 'data-db-0'));
  expect(next.metadata.uid).not.toBe(metadata.uid);
});

import { beforeEach, expect, test } from 'vitest';
import { startResourceQuotas } from '../../../src/kube/controllers/resource-quota.js';
import type { ControllerContext } from '../../../src/kube/kit/index.js';
import { PODS, RESOURCE_QUOTAS } from '../../../src/kube/kit/index.js';
import { HandWorld } from '../support/hand-world.js';

const WRITE = 'update resourcequotas default/q';
let world: HandWorld;
let context: ControllerContext;

const pod = (name: string) => {
  const metadata = { name, namespace: 'default', uid: name, resourceVersion: '1' };
  world.tell(PODS, { apiVersion: 'v1', kind: 'Pod', metadata, spec: {}, status: {} });
};
const used = () => world.there(RESOURCE_QUOTAS, 'default/q')?.status.used.pods;

/** Two pods are charged, and only one of them is written so far. */
beforeEach(() => {
  world = new HandWorld();
  const resources = [{ name: 'pods', kind: 'Pod', namespaced: true, verbs: ['list'] }];
  const answers: Record<string, unknown> = { '/apis': { groups: [] }, '/api/v1': { resources } };
  const raw = async (_method: string, path: string) => ({ status: 200, body: answers[path] });
  context = { ...world.context, client: { ...world.context.client, raw } };
  world.tell(RESOURCE_QUOTAS, {
    apiVersion: 'v1',
    kind: 'ResourceQuota',
    metadata: { name: 'q', namespace: 'default', resourceVersion: '7' },
    spec: { hard: { pods: '2' } },
    status: { hard: { pods: '2' }, used: { pods: '2' } },
  });
  pod('a');
});

test('a quota keeps what it was charged for an object that is written a moment later', async () => {
  const controller = startResourceQuotas(context);
  await world.clock.pass(50);
  pod('b');
  await world.clock.pass(5000);
  expect(world.writes).toEqual([]);
  await controller.stop();
});

test('a quota is refunded for an object that was never written', async () => {
  const controller = startResourceQuotas(context);
  await world.clock.pass(50);
  expect(world.writes).toEqual([]);
  await world.clock.pass(100);
  expect([world.writes, used()]).toEqual([[WRITE], '1']);
  await controller.stop();
});

test('an object written after its quota charge was refunded is counted again', async () => {
  const controller = startResourceQuotas(context);
  await world.clock.pass(500);
  world.tell(RESOURCE_QUOTAS, world.there(RESOURCE_QUOTAS, 'default/q')!);
  pod('b');
  await world.clock.pass(1000);
  expect([world.writes, used()]).toEqual([[WRITE, WRITE], '2']);
  await controller.stop();
});

test('a limit that is removed from a quota leaves its status at once', async () => {
  const controller = startResourceQuotas(context);
  await world.clock.pass(500);
  const status = { hard: { pods: '2', cpu: '1' }, used: { pods: '1', cpu: '0' } };
  const quota = { ...world.there(RESOURCE_QUOTAS, 'default/q')!, status };
  await world.apply(RESOURCE_QUOTAS, { ...quota, spec: { hard: status.hard } });
  await world.clock.pass(5000);
  await world.apply(RESOURCE_QUOTAS, quota);
  expect(world.there(RESOURCE_QUOTAS, 'default/q')?.status).toEqual({ hard: { pods: '2' }, used: { pods: '1' } });
  await controller.stop();
});

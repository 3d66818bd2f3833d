// @module-tag extended
/** Volumes that serve one node at a time, in a whole control plane with simulated nodes. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { KubeObject } from '../../../src/kube/api/object.js';
import type { StartController } from '../../../src/kube/kit/index.js';
import {
  ApiEventRecorder,
  EVENTS,
  NODES,
  PERSISTENT_VOLUME_CLAIMS,
  PERSISTENT_VOLUMES,
  PODS,
} from '../../../src/kube/kit/index.js';
import { offerStorageClass, startSimNodes } from '../../../src/kube/node/index.js';
import { KubeWorld } from '../support/kube-world.js';

const simNodes: StartController = (context) => ({ name: 'nodes', ...startSimNodes(context, { count: 3 }) });

let world: KubeWorld;
beforeAll(async () => {
  world = await KubeWorld.start([simNodes], { plane: { controllers: ['*'] } });
  offerStorageClass(world.context);
  await world.until('three ready nodes', async () => {
    const nodes = await world.list(NODES);
    return nodes.filter(({ spec }) => spec.podCIDR && !spec.taints?.length).length === 3;
  });
});
afterAll(() => world?.stop());

/** @returns the name of the claim's volume */
async function claim(name: string, mode = 'ReadWriteOnce'): Promise<string> {
  const spec = { accessModes: [mode], resources: { requests: { storage: '1Gi' } } };
  const metadata = { name, namespace: 'default' };
  await world.create(PERSISTENT_VOLUME_CLAIMS, { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec });
  return world.until(`claim ${name} is bound`, async () => {
    const found = await world.get(PERSISTENT_VOLUME_CLAIMS, 'default', name);
    return found?.status.phase === 'Bound' && found.spec.volumeName;
  });
}

function pod(name: string, claims: string[], spec: object = {}, annotations = {}): Promise<KubeObject> {
  const volumes = claims.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } }));
  const volumeMounts = claims.map((one) => ({ name: one, mountPath: `/${one}` }));
  return world.create(PODS, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'default', annotations },
    spec: { containers: [{ name: 'c', image: 'x', volumeMounts }], volumes, ...spec },
  });
}

const on = (node: number) => ({ nodeName: `node-${node}` });
const remove = (name: string, query = {}) => world.client.resource(PODS).delete('default', name, query);
const eventsOf = async (name: string) =>
  (await world.list(EVENTS, 'default')).filter((one) => one.involvedObject.name === name);

/** @returns the node on which the pod has started, or else the warning with which it waits */
function outcome(name: string): Promise<string> {
  return world.until(`pod ${name} starts or waits`, async () => {
    const events = await eventsOf(name);
    const started = events.find(({ reason }) => reason === 'Started');
    const warning = events.find(({ reason }) => ['FailedAttachVolume', 'FailedMount'].includes(reason));
    return started?.source.host ?? (warning && `${warning.reason}: ${warning.message}`);
  });
}
const reaches = (name: string, phase: string) =>
  world.until(`pod ${name} is ${phase}`, async () => (await world.get(PODS, 'default', name))?.status.phase === phase);

test('a pod on another node waits until the last user has ended, even a terminating one', async () => {
  const volume = await claim('data');
  await pod('first', ['data'], on(1), { 'sim.keel/stop-delay': 'never' });
  await reaches('first', 'Running');
  await remove('first', { gracePeriodSeconds: 3600 });
  await pod('second', ['data'], on(2));
  expect(await outcome('second')).toBe(
    `FailedAttachVolume: Waiting for detach for volume "${volume}" Volume is already used by pod(s) first`,
  );
  await remove('first', { gracePeriodSeconds: 0 });
  await reaches('second', 'Running');
});

test('a finished pod holds no volume', async () => {
  await claim('results');
  await pod('task', ['results'], { ...on(1), restartPolicy: 'Never' }, { 'sim.keel/run-for': '10ms' });
  await reaches('task', 'Succeeded');
  await pod('reader', ['results'], on(2));
  expect(await outcome('reader')).toBe('node-2');
});

test.each([
  ['ReadWriteOnce', 2, 1],
  ['ReadWriteOncePod', 1, 1],
  ['ReadWriteMany', 6, 3],
  ['ReadOnlyMany', 6, 3],
])('of six pods that are bound to three nodes at once, %s starts %i on %i', async (mode, pods, nodes) => {
  const claims = ['a', 'b'].map((one) => `${mode.toLowerCase()}-${one}`);
  for (const one of claims) await claim(one, mode);
  const names = [0, 1, 2, 3, 4, 5].map((i) => `${mode.toLowerCase()}-${i}`);
  // Pods that name their claims in opposite orders must not wait for each other.
  await Promise.all(names.map((name, i) => pod(name, i % 2 ? claims : [...claims].reverse(), on((i % 3) + 1))));
  const started = (await Promise.all(names.map(outcome))).filter((one) => one.startsWith('node-'));
  expect([started.length, new Set(started).size]).toEqual([pods, nodes]);
});

test('the scheduler puts pods that are created at once on one node', async () => {
  await claim('shared');
  const names = ['shared-1', 'shared-2', 'shared-3'];
  await Promise.all(names.map((name) => pod(name, ['shared'])));
  expect([...new Set(await Promise.all(names.map(outcome)))]).toEqual([expect.stringMatching(/^node-/)]);
});

test("the scheduler prefers the volume's node, and after it a node where pods wait for the volume", async () => {
  await claim('moved');
  await pod('holder', ['moved'], on(1));
  await reaches('holder', 'Running');
  await pod('waiter', ['moved'], on(2));
  const preferring = (node: string) => {
    const preference = { matchFields: [{ key: 'metadata.name', operator: 'In', values: [node] }] };
    const preferredDuringSchedulingIgnoredDuringExecution = [{ weight: 100, preference }];
    return { affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution } } };
  };
  await pod('update', ['moved'], preferring('node-2'));
  expect(await outcome('update')).toBe('node-1');
  await pod('drained', ['moved'], {
    affinity: {
      nodeAffinity: {
        ...preferring('node-3').affinity.nodeAffinity,
        requiredDuringSchedulingIgnoredDuringExecution: {
          nodeSelectorTerms: [{ matchFields: [{ key: 'metadata.name', operator: 'NotIn', values: ['node-1'] }] }],
        },
      },
    },
  });
  expect(await outcome('drained')).toMatch(/^FailedAttachVolume/);
  await Promise.all([remove('holder'), remove('update')]);
  await reaches('drained', 'Running');
  expect(await outcome('drained')).toBe('node-2');
});

test('pods that already share a volume across nodes outlive a restart, and no third node joins them', async () => {
  const volume = await claim('old', 'ReadWriteMany');
  await Promise.all([pod('old-1', ['old'], on(1)), pod('old-2', ['old'], on(2))]);
  await Promise.all([reaches('old-1', 'Running'), reaches('old-2', 'Running')]);
  await world.stopControllers();
  await world.client
    .resource(PERSISTENT_VOLUMES)
    .patch('', volume, 'merge', { spec: { accessModes: ['ReadWriteOnce'] } });
  world.startControllers([simNodes]);
  await Promise.all([1, 2, 3].map((node) => pod(`new-${node}`, ['old'], on(node))));
  const outcomes = await Promise.all(['new-1', 'new-2', 'new-3'].map(outcome));
  expect(outcomes).toEqual(['node-1', 'node-2', expect.stringMatching(/^FailedAttachVolume/)]);
  for (const name of ['old-1', 'old-2']) {
    expect((await eventsOf(name)).filter(({ type }) => type === 'Warning')).toEqual([]);
    const [status] = (await world.get(PODS, 'default', name))!.status.containerStatuses;
    expect(status).toMatchObject({ restartCount: 0, state: { running: {} } });
  }
});

test('the warnings of a long wait do not use up the limit for the events of the start', async () => {
  const recorder = new ApiEventRecorder({ ...world.context, component: 'kubelet' });
  const patient = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'patient', namespace: 'default' } };
  for (let i = 0; i < 30; i++) recorder.event(patient, 'Warning', 'FailedAttachVolume', 'waits');
  recorder.event(patient, 'Normal', 'Started', 'started');
  await recorder.flush();
  expect((await eventsOf('patient')).map(({ reason }) => reason)).toEqual(['FailedAttachVolume', 'Started']);
});

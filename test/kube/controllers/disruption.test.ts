// @module-tag extended
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Pod } from '../../../src/kube/api/api-types.js';
import type { KubeObject } from '../../../src/kube/api/object.js';
import { budgetNumbers, startDisruption } from '../../../src/kube/controllers/disruption.js';
import { DEPLOYMENTS, DISRUPTION_BUDGETS, EVENTS, PODS, REPLICA_SETS } from '../../../src/kube/kit/index.js';
import { KubeWorld } from '../support/kube-world.js';

function pods(ready: number, unready = 0): Pod[] {
  return Array.from({ length: ready + unready }, (_, i) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: `p${i}` },
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: i < ready ? 'True' : 'False' }] },
  })) as Pod[];
}

describe('disruption budget arithmetic', () => {
  test.each<[object, number, Pod[], string[], [number, number, number]]>([
    [{ minAvailable: 2 }, 3, pods(3), [], [2, 3, 1]],
    [{ minAvailable: 2 }, 3, pods(1, 2), [], [2, 1, 0]],
    [{ minAvailable: '50%' }, 3, pods(3), [], [2, 3, 1]],
    [{ maxUnavailable: 1 }, 4, pods(4), ['p0'], [3, 3, 0]],
    [{ maxUnavailable: '30%' }, 4, pods(4), [], [2, 4, 2]],
    [{ maxUnavailable: 9 }, 2, pods(2), [], [0, 2, 2]],
    [{ minAvailable: 0 }, 0, [], [], [0, 0, 0]],
  ])('%j of %i', (spec, expected, list, going, [desired, healthy, allowed]) => {
    expect(budgetNumbers(spec, expected, list, new Set(going))).toEqual({ expected, desired, healthy, allowed });
  });
});

describe('the disruption controller', () => {
  let world: KubeWorld;
  beforeAll(async () => {
    world = await KubeWorld.start([startDisruption]);
  });
  afterAll(() => world?.stop());

  const labels = { app: 'db' };
  const status = async (name: string) => (await world.get(DISRUPTION_BUDGETS, 'default', name))?.status ?? {};
  const budget = (name: string, spec: object) =>
    world.create(DISRUPTION_BUDGETS, {
      apiVersion: 'policy/v1',
      kind: 'PodDisruptionBudget',
      metadata: { name, namespace: 'default' },
      spec: { selector: { matchLabels: labels }, ...spec },
    });

  test('updates a budget after pod changes, evictions and scaling', async () => {
    const template = { metadata: { labels }, spec: { containers: [{ name: 'c', image: 'x' }] } };
    const meta = { name: 'db', namespace: 'default', labels };
    const apiVersion = 'apps/v1';
    const spec = { replicas: 4, selector: { matchLabels: labels }, template };
    const deploy = await world.create(DEPLOYMENTS, { apiVersion, kind: 'Deployment', metadata: meta, spec });
    const ref = (owner: KubeObject) => [
      { apiVersion, kind: owner.kind, name: 'db', uid: owner.metadata.uid!, controller: true },
    ];
    const metadata = { ...meta, ownerReferences: ref(deploy) };
    const set = await world.create(REPLICA_SETS, { apiVersion, kind: 'ReplicaSet', metadata, spec });
    await budget('count', { minAvailable: 1 });
    await budget('share', { maxUnavailable: '50%' });
    for (const name of ['a', 'b']) {
      const own = { name, namespace: 'default', labels, ownerReferences: ref(set) };
      await world.create(PODS, { apiVersion: 'v1', kind: 'Pod', metadata: own, spec: template.spec });
      const conditions = [{ type: 'Ready', status: 'True' }];
      await world.setStatus(PODS, 'default', name, { phase: 'Running', conditions });
    }
    await world.until('one may go', async () => (await status('count')).disruptionsAllowed === 1);
    expect(await status('count')).toMatchObject({ expectedPods: 2, desiredHealthy: 1, currentHealthy: 2 });
    await world.until('scales', async () => {
      const { expectedPods, currentHealthy } = await status('share');
      return expectedPods === 4 && currentHealthy === 2;
    });
    expect(await status('share')).toMatchObject({ desiredHealthy: 2, currentHealthy: 2 });
    expect((await status('share')).disruptionsAllowed ?? 0).toBe(0);
    await world.client.resource(DISRUPTION_BUDGETS).delete('default', 'share');
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: 'a', namespace: 'default' } };
    await world.client.resource(PODS).post('default', 'a', 'eviction', eviction);
    await world.until('none may go', async () => {
      const now = await status('count');
      return now.currentHealthy === 1 && (now.disruptionsAllowed ?? 0) === 0 && now;
    });
    const refused = { ...eviction, metadata: { name: 'b', namespace: 'default' } };
    await expect(world.client.resource(PODS).post('default', 'b', 'eviction', refused)).rejects.toMatchObject({
      code: 429,
    });
  });

  test('marks an evicted pod with the reason, whatever its resourceVersion was', async () => {
    const pod = { apiVersion: 'v1', kind: 'Pod', spec: { containers: [{ name: 'c', image: 'x' }] } };
    const metadata = { name: 'held', namespace: 'default', finalizers: ['example.com/hold'] };
    const { resourceVersion = '' } = (await world.create(PODS, { ...pod, metadata })).metadata;
    const evict = (preconditions: object) =>
      world.client.resource(PODS).post('default', 'held', 'eviction', {
        apiVersion: 'policy/v1',
        kind: 'Eviction',
        metadata: { name: 'held', namespace: 'default' },
        deleteOptions: { preconditions },
      } as never);
    await expect(evict({ resourceVersion: '1' })).rejects.toMatchObject({ code: 409 });
    await evict({ resourceVersion });
    const held = await world.get(PODS, 'default', 'held');
    expect(held?.metadata.deletionTimestamp).toBeDefined();
    expect(held?.status.conditions).toMatchObject([{ type: 'DisruptionTarget', reason: 'EvictionByEvictionAPI' }]);
    await world.client.resource(PODS).patch('default', 'held', 'merge', { metadata: { finalizers: null } });
  });

  test('reports a budget whose pods cannot be counted', async () => {
    const told = async (name: string) =>
      (await world.list(EVENTS, 'default'))
        .filter((event) => event.involvedObject.name === name)
        .map(({ type, reason, message }) => `${type} ${reason} ${message}`);
    const condition = (name: string) =>
      world.until('a condition', async () => (await status(name)).conditions?.[0] as object | undefined);
    const pod = (name: string, owner: object = {}) =>
      world.create(PODS, {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name, namespace: 'default', labels: { app: name }, ...owner },
        spec: { containers: [{ name: 'c', image: 'x' }] },
      });
    const share = (name: string) => budget(name, { selector: { matchLabels: { app: name } }, maxUnavailable: 1 });

    await share('none');
    expect(await condition('none')).toMatchObject({ status: 'False', reason: 'InsufficientPods' });
    await world.until('an event', async () => (await told('none')).includes('Normal NoPods No matching pods found'));

    // A pod of nobody is in no scale.
    await world.heard(PODS, await pod('lone'));
    await share('lone');
    expect(await condition('lone')).toMatchObject({ status: 'False', reason: 'InsufficientPods' });
    const [unmanaged] = await world.until('an event', async () => (await told('lone')).length > 0 && told('lone'));
    expect(unmanaged).toMatch(
      /^Warning UnmanagedPods Pods selected by .* \(selector: &LabelSelector\{MatchLabels:map\[string\]string\{app: lone,\},MatchExpressions:\[\]LabelSelectorRequirement\{\},\}\) were found/,
    );

    // One of a Job is in none either, as a Job has no scale.
    const ref = { apiVersion: 'batch/v1', kind: 'Job', name: 'task', uid: 'u', controller: true };
    await world.heard(PODS, await pod('task', { ownerReferences: [ref] }));
    await share('task');
    const why = 'jobs.batch does not implement the scale subresource';
    expect(await condition('task')).toMatchObject({ status: 'False', reason: 'SyncFailed', message: why });
    await world.until('an event', async () =>
      (await told('task')).includes(
        `Warning CalculateExpectedPodCountFailed Failed to calculate the number of expected pods: ${why}`,
      ),
    );
  });
});

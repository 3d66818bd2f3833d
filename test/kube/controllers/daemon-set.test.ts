// @module-tag extended
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { DaemonSet, Node, Pod } from '../../../src/kube/api/api-types.js';
import { daemonPod, eligibility, nodeOf } from '../../../src/kube/controllers/daemon-set/eligible.js';
import { startDaemonSets } from '../../../src/kube/controllers/daemon-set/index.js';
import { daemonStatus, placement, rolling } from '../../../src/kube/controllers/daemon-set/plan.js';
import { CONTROLLER_REVISIONS, DAEMON_SETS, EVENTS, NODES, PODS } from '../../../src/kube/kit/index.js';
import { KubeWorld } from '../support/kube-world.js';
import { TestKubelet } from '../support/test-kubelet.js';

const node = (name: string, labels: Record<string, string> = {}, taints: object[] = []) =>
  ({
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels: { 'kubernetes.io/hostname': name, ...labels } },
    spec: { taints },
  }) as unknown as Node;
const set = (name: string, template: object = {}, more: object = {}, image = 'agent:1') =>
  ({
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name, namespace: 'default', uid: 'u' },
    spec: {
      selector: { matchLabels: { app: name } },
      updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 1, maxSurge: 0 } },
      template: { metadata: { labels: { app: name } }, spec: { containers: [{ name: 'c', image }], ...template } },
      ...more,
    },
  }) as unknown as DaemonSet;

describe('DaemonSet planning', () => {
  const taint = (key: string, effect: string, value?: string) => ({ key, effect, ...(value && { value }) });
  const affinity = (key: string, operator: string, values: string[]) => ({
    affinity: {
      nodeAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: {
          nodeSelectorTerms: [{ matchExpressions: [{ key, operator, values }] }],
        },
      },
    },
  });
  test.each<[string, object, Node, boolean, boolean]>([
    ['any', {}, node('a'), true, true],
    ['by name', { nodeName: 'a' }, node('a'), true, true],
    ['by another name', { nodeName: 'b' }, node('a'), false, false],
    ['by a label', { nodeSelector: { disk: 'ssd' } }, node('a', { disk: 'ssd' }), true, true],
    ['without the label', { nodeSelector: { disk: 'ssd' } }, node('a'), false, false],
    ['by affinity', affinity('zone', 'In', ['x', 'y']), node('a', { zone: 'y' }), true, true],
    ['against affinity', affinity('zone', 'NotIn', ['y']), node('a', { zone: 'y' }), false, false],
    ['NoSchedule', {}, node('a', {}, [taint('k', 'NoSchedule')]), false, true],
    ['NoExecute', {}, node('a', {}, [taint('k', 'NoExecute')]), false, false],
    ['PreferNoSchedule', {}, node('a', {}, [taint('k', 'PreferNoSchedule')]), true, true],
    [
      'tolerated',
      { tolerations: [{ key: 'k', operator: 'Equal', value: 'v' }] },
      node('a', {}, [taint('k', 'NoExecute', 'v')]),
      true,
      true,
    ],
    [
      'taints of node conditions',
      {},
      node('a', {}, [
        taint('node.kubernetes.io/unschedulable', 'NoSchedule'),
        taint('node.kubernetes.io/not-ready', 'NoExecute'),
        taint('node.kubernetes.io/disk-pressure', 'NoSchedule'),
      ]),
      true,
      true,
    ],
    ['no network', {}, node('a', {}, [taint('node.kubernetes.io/network-unavailable', 'NoSchedule')]), false, true],
    [
      'no network, with hostNetwork',
      { hostNetwork: true },
      node('a', {}, [taint('node.kubernetes.io/network-unavailable', 'NoSchedule')]),
      true,
      true,
    ],
  ])('%s', (_, template, at, run, stay) => {
    expect(eligibility(set('d', template), at)).toEqual({ run, stay });
  });

  const pod = (at: string, hash: string, ready = true) =>
    ({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: `${at}${hash}`, labels: { 'controller-revision-hash': hash } },
      spec: { nodeName: at },
      status: { phase: 'Running', conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }] },
    }) as unknown as Pod;
  const SURGING = { updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } } };

  test.each([
    ['without', {}],
    ['with', SURGING],
  ])('an update %s surge removes the old pod from a node that gets no new one', (_, strategy) => {
    const nodes = [node('a'), node('b', {}, [taint('k', 'NoSchedule')])];
    const step = (...pods: Pod[]) => rolling({ set: set('d', {}, strategy), nodes, pods, hash: '2', now: 0 });
    const old = pod('b', '1');
    expect(step(pod('a', '2'), old)).toMatchObject({ create: [], remove: [old] });
    expect(step(pod('a', '2', false), old)).toMatchObject({ create: [], remove: [] });
  });

  test('a terminating pod holds its node until it has ended, unless the set may surge', () => {
    const going = pod('a', '1');
    going.metadata.deletionTimestamp = '2026-01-01T00:00:00Z';
    const input = { set: set('d'), nodes: [node('a')], pods: [going], hash: '1', now: 0 };
    expect(placement(input).create).toEqual([]);
    expect(placement({ ...input, set: set('d', {}, SURGING) }).create).toEqual(['a']);
    expect(daemonStatus(input, 0).currentNumberScheduled).toBe(1);
    going.status.phase = 'Failed';
    expect(placement(input).create).toEqual(['a']);
  });

  test('a daemon pod tolerates an unreachable node for ever, whatever its template says', () => {
    const always = { key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoExecute' };
    const { spec } = daemonPod(set('d', { tolerations: [{ ...always, tolerationSeconds: 30 }] }), 'a', '1');
    expect(spec.tolerations?.filter(({ key }) => key === always.key)).toEqual([always]);
  });

  test('plans one step of a rolling update', () => {
    const nodes = ['a', 'b', 'c', 'd'].map((name) => node(name));
    const step = (rollingUpdate: object, ...pods: Pod[]) => {
      const daemon = set('d', {}, { updateStrategy: { type: 'RollingUpdate', rollingUpdate } });
      const { create, remove } = rolling({ set: daemon, nodes, pods, hash: '2', now: 0 });
      return { create, remove: remove.map((one) => one.metadata.name) };
    };
    const all = (...states: [string, boolean?][]) => states.map(([h, r], i) => pod('abcd'[i]!, h, r));
    const one = { maxUnavailable: 1, maxSurge: 0 };
    expect(step(one, ...all(['1'], ['1'], ['1'], ['1'])).remove).toEqual(['a1']);
    expect(step(one, ...all(['2', false], ['1'], ['1'], ['1'])).remove).toEqual([]);
    expect(step(one, ...all(['2'], ['1'], ['1'], ['1', false])).remove).toEqual(['d1']);
    expect(step(one, ...all(['2'], ['1'], ['1'])).remove).toEqual([]);
    expect(step({ maxUnavailable: '50%', maxSurge: 0 }, ...all(['1'], ['1'], ['1'], ['1'])).remove).toHaveLength(2);
    const surge = { maxUnavailable: 0, maxSurge: 1 };
    expect(step(surge, ...all(['1'], ['1'], ['1'], ['1']))).toEqual({ create: ['a'], remove: [] });
    expect(step(surge, ...all(['1'], ['1'], ['1'], ['1']), pod('a', '2', false)).create).toEqual([]);
  });
});

describe('DaemonSets', () => {
  let world: KubeWorld;
  let kubelet: TestKubelet;
  beforeAll(async () => {
    world = await KubeWorld.start([startDaemonSets]);
    kubelet = new TestKubelet(world.context);
    for (const name of ['n1', 'n2', 'n3']) await addNode(name);
  });
  afterAll(async () => {
    await kubelet?.stop();
    await world?.stop();
  });
  afterEach(async () => {
    await world.clear(DAEMON_SETS, PODS);
  });
  /** Nodes come with a taint until they are ready; here they are at once. */
  const addNode = async (name: string) => {
    await world.create(NODES, node(name));
    await world.client.resource(NODES).patch('', name, 'merge', { spec: { taints: null } });
  };
  const pods = async (name: string) =>
    (await world.list(PODS, 'default', `app=${name}`)).filter((pod) => pod.metadata.deletionTimestamp === undefined);
  const where = async (name: string) => (await pods(name)).map((pod) => pod.spec.nodeName ?? '?').sort();
  const settled = (name: string, count: number, updated = count) =>
    world.until(`${name} on ${count}, ${updated} updated`, async () => {
      const found = await world.get(DAEMON_SETS, 'default', name);
      const { observedGeneration, updatedNumberScheduled = 0 } = found?.status ?? {};
      const { desiredNumberScheduled, currentNumberScheduled, numberReady, numberAvailable = 0 } = found!.status;
      const seen = observedGeneration === found!.metadata.generation && updatedNumberScheduled === updated;
      return seen &&
        [desiredNumberScheduled, currentNumberScheduled, numberReady, numberAvailable].every((n) => n === count)
        ? found!
        : false;
    });

  test('run a pod on every node, new ones included, but not on tainted ones', async () => {
    await world.create(DAEMON_SETS, set('log'));
    await settled('log', 3);
    expect(await where('log')).toEqual(['n1', 'n2', 'n3']);
    const [pod] = await pods('log');
    expect(pod!.metadata.name).toMatch(/^log-.{5}$/);
    expect(pod!.metadata.labels).toMatchObject({ 'pod-template-generation': '1' });
    expect(nodeOf({ ...pod!, spec: { ...pod!.spec, nodeName: '' } } as Pod)).toBe(pod!.spec.nodeName);
    const [revision] = await world.list(CONTROLLER_REVISIONS, 'default', 'app=log');
    expect(revision!.metadata.name).toBe(`log-${pod!.metadata.labels!['controller-revision-hash']}`);

    await addNode('n4');
    await settled('log', 4);
    await world.client.resource(NODES).patch('', 'n4', 'merge', {
      spec: { taints: [{ key: 'k', effect: 'NoExecute' }] },
    });
    await settled('log', 3);
    expect(await where('log')).toEqual(['n1', 'n2', 'n3']);
    await world.client.resource(NODES).delete('', 'n4');
    await world.client.resource(PODS).delete('default', pod!.metadata.name!);
    await world.until('another', async () => !(await pods('log')).some((p) => p.metadata.uid === pod!.metadata.uid));
    await settled('log', 3);
  });

  test('follow a node selector as labels are added and removed', async () => {
    await world.create(DAEMON_SETS, set('ssd', { nodeSelector: { disk: 'ssd' } }));
    await settled('ssd', 0);
    const label = (value: string | null) =>
      world.client.resource(NODES).patch('', 'n2', 'merge', { metadata: { labels: { disk: value } } });
    await label('ssd');
    await settled('ssd', 1);
    expect(await where('ssd')).toEqual(['n2']);
    await label(null);
    await settled('ssd', 0);
    expect(await where('ssd')).toEqual([]);
  });

  test('an update goes node by node, and its revisions are numbered', async () => {
    await world.create(DAEMON_SETS, set('roll'));
    await settled('roll', 3);
    kubelet.watchFloor();
    await world.client.resource(DAEMON_SETS).patch('default', 'roll', 'strategic', {
      spec: { template: { spec: { containers: [{ name: 'c', image: 'agent:2' }] } } },
    });
    await settled('roll', 3);
    expect((await pods('roll')).map((pod) => pod.spec.containers[0].image)).toEqual(Array(3).fill('agent:2'));
    expect(kubelet.fewestReady).toBe(2);
    const revisions = await world.list(CONTROLLER_REVISIONS, 'default', 'app=roll');
    expect(revisions.map((one) => one.revision).sort()).toEqual([1, 2]);
  });

  test('with maxSurge start the new pod before deleting the old one', async () => {
    const updateStrategy = { type: 'RollingUpdate', rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } };
    await world.create(DAEMON_SETS, set('surge', {}, { updateStrategy }));
    await settled('surge', 3);
    kubelet.watchFloor();
    await world.client.resource(DAEMON_SETS).patch('default', 'surge', 'strategic', {
      spec: { template: { spec: { containers: [{ name: 'c', image: 'agent:2' }] } } },
    });
    await settled('surge', 3);
    await world.until('three', async () => (await pods('surge')).length === 3);
    expect((await pods('surge')).map((pod) => pod.spec.containers[0].image)).toEqual(Array(3).fill('agent:2'));
    expect(kubelet.fewestReady).toBeGreaterThanOrEqual(3);
  });

  test('with OnDelete keep old pods, and replace a failed one', async () => {
    await world.create(DAEMON_SETS, set('keep', {}, { updateStrategy: { type: 'OnDelete' } }));
    await settled('keep', 3);
    await world.client.resource(DAEMON_SETS).patch('default', 'keep', 'strategic', {
      spec: { template: { spec: { containers: [{ name: 'c', image: 'agent:2' }] } } },
    });
    await settled('keep', 3, 0);
    const [first] = await pods('keep');
    await world.setStatus(PODS, 'default', first!.metadata.name!, { phase: 'Failed' });
    await settled('keep', 3, 1);
    expect((await pods('keep')).map((pod) => pod.spec.containers[0].image).sort()).toEqual([
      'agent:1',
      'agent:1',
      'agent:2',
    ]);
    const message = `Found failed daemon pod default/${first!.metadata.name} on node ${first!.spec.nodeName}, will try to kill it`;
    await world.until('the event', async () =>
      (await world.list(EVENTS, 'default')).some((e) => e.reason === 'FailedDaemonPod' && e.message === message),
    );
  });
});

// @module-tag extended
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Node, Pod } from '../../../src/kube/api/api-types.js';
import type { KubeObject } from '../../../src/kube/api/object.js';
import { startTaintEviction } from '../../../src/kube/controllers/node-lifecycle/eviction.js';
import { nodeLifecycle } from '../../../src/kube/controllers/node-lifecycle/index.js';
import { isEvicting, tolerationSecondsOf, wantedTaints } from '../../../src/kube/controllers/node-lifecycle/taints.js';
import { startPodGc } from '../../../src/kube/controllers/pod-gc.js';
import { LEASES, NODES, PODS } from '../../../src/kube/kit/index.js';
import { HandWorld } from '../support/hand-world.js';
import { KubeWorld } from '../support/kube-world.js';
import { SkipClock } from '../support/skip-clock.js';

function node(conditions: Record<string, string>, spec: object = {}): Node {
  const list = Object.entries(conditions).map(([type, status]) => ({ type, status }));
  return { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n' }, spec, status: { conditions: list } } as Node;
}

describe('node taints', () => {
  test.each<[Node, boolean, string[]]>([
    [node({ Ready: 'True' }), true, []],
    [node({}), true, ['not-ready NoSchedule']],
    [node({ Ready: 'False' }), true, ['not-ready NoSchedule', 'not-ready NoExecute']],
    [node({ Ready: 'Unknown' }), true, ['unreachable NoSchedule', 'unreachable NoExecute']],
    [node({ Ready: 'Unknown' }), false, ['unreachable NoSchedule']],
    [
      node({ Ready: 'True', MemoryPressure: 'True' }, { unschedulable: true }),
      true,
      ['memory-pressure NoSchedule', 'unschedulable NoSchedule'],
    ],
    [
      node(
        { Ready: 'True' },
        {
          taints: [
            { key: 'gpu', effect: 'NoExecute' },
            { key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' },
          ],
        },
      ),
      true,
      ['gpu NoExecute'],
    ],
  ])("follow the node's conditions: case %#", (of, evict, expected) => {
    const taints = wantedTaints(of, evict, 'now').map(
      ({ key, effect }) => `${key.replace('node.kubernetes.io/', '')} ${effect}`,
    );
    expect(taints).toEqual(expected);
  });

  test('determine how long a pod may stay', () => {
    const taints = [{ key: 'a', effect: 'NoExecute', value: 'x' }];
    const stay = (tolerations: object[]) =>
      tolerationSecondsOf({ apiVersion: '', kind: '', metadata: {}, spec: { tolerations } } as Pod, taints);
    expect(stay([])).toBe(0);
    expect(stay([{ operator: 'Exists' }])).toBe(Number.POSITIVE_INFINITY);
    expect(stay([{ key: 'a', value: 'x', tolerationSeconds: 5 }])).toBe(5);
    expect(stay([{ operator: 'Exists' }, { key: 'a', value: 'x', tolerationSeconds: 5 }])).toBe(
      Number.POSITIVE_INFINITY,
    );
    expect(stay([{ key: 'a', value: 'y' }])).toBe(0);
    expect(stay([{ key: 'a', operator: 'Exists', effect: 'NoSchedule' }])).toBe(0);
    expect(stay([{ key: 'a', operator: 'Exists', tolerationSeconds: -1 }])).toBe(0);
  });
});

describe('the pace of eviction', () => {
  type Zone = [ready: number, lost: number, labels?: Record<string, string>];

  /** Runs the controller on these zones, and counts the nodes that evict after each time. */
  async function evictingAfter(zones: Zone[], ...seconds: number[]): Promise<number[]> {
    const world = new HandWorld();
    const names: string[] = [];
    for (const [zone, [ready, lost, labels]] of zones.entries()) {
      for (let i = 0; i < ready + lost; i++) {
        const metadata = { name: `${zone}-${i}`, labels: { 'topology.kubernetes.io/zone': `${zone}`, ...labels } };
        world.tell(NODES, { ...node({ Ready: i < ready ? 'True' : 'Unknown' }), metadata });
        names.push(`/${metadata.name}`);
      }
    }
    const controller = nodeLifecycle(3_600_000)(world.context);
    const counts: number[] = [];
    const written = () => names.flatMap((name) => world.there(NODES, name) ?? []);
    for (let second = 1; counts.length < seconds.length; second++) {
      await world.clock.pass(1000);
      for (const each of written()) world.tell(NODES, each);
      if (seconds.includes(second)) counts.push(written().filter((each) => isEvicting(each as Node)).length);
    }
    await controller.stop();
    return counts;
  }

  test.each<[string, Zone[], number[]]>([
    ['is one node in 10 s in a healthy zone', [[4, 4]], [1, 2, 4]],
    ['is zero when most of a small zone is lost', [[1, 4]], [0, 0, 0]],
    ['is not reduced for two lost nodes', [[1, 2]], [1, 2, 2]],
    ['is one node in 100 s when most of a large zone is lost', [[20, 31]], [1, 1, 2]],
    [
      'is not reduced for a zone that is lost as a whole',
      [
        [1, 0],
        [0, 4],
      ],
      [1, 2, 4],
    ],
    [
      'is counted for each zone',
      [
        [2, 2],
        [2, 2],
      ],
      [2, 4, 4],
    ],
    [
      'is zero when all zones are lost',
      [
        [0, 2],
        [0, 1],
      ],
      [0, 0, 0],
    ],
    [
      'ignores nodes that are excluded',
      [
        [0, 2],
        [1, 0, { 'node.kubernetes.io/exclude-disruption': '' }],
      ],
      [0, 0, 0],
    ],
  ])('%s', async (_, zones, expected) => {
    expect(await evictingAfter(zones, 8, 18, 110)).toEqual(expected);
  });
});

describe('the pod garbage collector', () => {
  test('removes a terminating pod only from a node that is both out of service and not ready', async () => {
    const world = new HandWorld();
    const taints = [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }];
    const nodes = {
      dead: node({ Ready: 'Unknown' }, { taints }),
      alive: node({ Ready: 'True' }, { taints }),
      silent: node({ Ready: 'Unknown' }),
    };
    for (const [name, each] of Object.entries(nodes)) {
      world.tell(NODES, { ...each, metadata: { name } });
      const pod = { apiVersion: 'v1', kind: 'Pod', spec: { nodeName: name }, status: { phase: 'Failed' } };
      world.tell(PODS, { ...pod, metadata: { name, namespace: 'a', deletionTimestamp: '2024-01-01T00:00:00Z' } });
      world.tell(PODS, { ...pod, metadata: { name: `tolerant-${name}`, namespace: 'a' } });
    }
    const controller = startPodGc(world.context);
    await world.clock.pass(21_000);
    expect(world.writes).toEqual(['delete pods a/dead']);
    await controller.stop();
  });
});

test('a node is not lost while only the informer of Leases is silent, but is once its Lease stands still', async () => {
  const world = new HandWorld();
  const lease = (second: number): KubeObject => {
    const metadata = { name: 'n', namespace: 'kube-node-lease' };
    return { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata, spec: { renewTime: `${second}` } };
  };
  world.tell(NODES, node({ Ready: 'True' }));
  world.tell(LEASES, lease(0));
  const controller = nodeLifecycle()(world.context);
  for (let second = 10; second <= 200; second += 10) {
    world.put(LEASES, lease(second));
    await world.clock.pass(10_000);
  }
  expect(world.writes).toEqual([]);
  await world.clock.pass(110_000);
  expect(world.writes[0]).toBe('update nodes /n');
  await controller.stop();
});

describe('a clock that jumps forward', () => {
  const HOUR = 3_600_000;

  test('marks no node as lost', async () => {
    const world = new HandWorld();
    world.tell(NODES, node({ Ready: 'True' }));
    const controller = nodeLifecycle()(world.context);
    await world.clock.pass(6000);
    world.clock.set(HOUR);
    await world.clock.pass(43_000);
    expect(world.writes).toEqual([]);
    await world.clock.pass(10_000);
    expect(world.writes[0]).toBe('update nodes /n');
    await controller.stop();
  });

  test('evicts no pod early', async () => {
    const world = new HandWorld();
    world.tell(NODES, node({}, { taints: [{ key: 'x', effect: 'NoExecute' }] }));
    const stays = (tolerationSeconds: number): KubeObject => {
      const spec = { nodeName: 'n', tolerations: [{ key: 'x', operator: 'Exists', tolerationSeconds }] };
      return { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'p', namespace: 'a', uid: 'u' }, spec, status: {} };
    };
    world.tell(PODS, stays(300));
    const controller = startTaintEviction(world.context);
    await world.clock.pass(1000);
    world.clock.set(HOUR);
    world.tell(PODS, stays(200));
    await world.clock.pass(198_000);
    expect(world.writes).toEqual([]);
    await world.clock.pass(1000);
    expect(world.writes).toContain('delete pods a/p');
    await controller.stop();
  });
});

describe('the node lifecycle controller', () => {
  let world: KubeWorld;
  const clock = new SkipClock();
  beforeAll(async () => {
    world = await KubeWorld.start([nodeLifecycle(), startTaintEviction, startPodGc], { clock });
  });
  afterAll(() => world?.stop());

  /** Heard of when it returns: what counts is when a sign is seen. */
  const beat = async (name: string) => {
    const metadata = { name, namespace: 'kube-node-lease' };
    const spec = { holderIdentity: name, renewTime: new Date().toISOString().replace('Z', '000Z') };
    const leases = world.client.resource(LEASES);
    const lease = { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata, spec };
    const again = () => leases.patch('kube-node-lease', name, 'merge', { spec });
    await world.heard(LEASES, await leases.create('kube-node-lease', lease).catch(again));
  };
  const ready = (name: string) =>
    world.setStatus(NODES, '', name, { conditions: [{ type: 'Ready', status: 'True', reason: 'KubeletReady' }] });
  const makeNode = async (name: string) => {
    await world.create(NODES, { apiVersion: 'v1', kind: 'Node', metadata: { name } });
    await ready(name);
    await beat(name);
  };
  const taintsOf = async (name: string) =>
    ((await world.get(NODES, '', name))?.spec?.taints ?? [])
      .map((t: any) => `${t.key.split('/')[1]} ${t.effect}`)
      .join();
  const createPod = (name: string, nodeName: string, tolerations: object[] = []) => {
    const spec = { nodeName, tolerations, terminationGracePeriodSeconds: 0, containers: [{ name: 'c', image: 'x' }] };
    return world.create(PODS, { apiVersion: 'v1', kind: 'Pod', metadata: { name, namespace: 'default' }, spec });
  };
  const makePod = async (...pod: Parameters<typeof createPod>) => {
    await createPod(...pod);
    const [name] = pod;
    await world.setStatus(PODS, 'default', name, { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] });
  };
  const gone = (name: string) =>
    world.until(`${name} to go`, async () => (await world.get(PODS, 'default', name)) === undefined);

  test('handles a node that goes silent and returns, and one that is deleted', async () => {
    await makeNode('good');
    await makeNode('bad');
    await world.until('no taints', async () => (await taintsOf('bad')) === '' && (await taintsOf('good')) === '');
    await makePod('patient', 'bad');
    await makePod('long', 'bad', [{ operator: 'Exists' }]);
    await world.until(
      'pods',
      () => world.context.informers.of(PODS).get('default', 'long')?.status?.phase === 'Running',
    );
    // A round sees the last sign of both, from which their time runs.
    clock.skip(5000);
    await new Promise((resolve) => setTimeout(resolve, 1000));
    clock.skip(30_000);
    await beat('good');
    clock.skip(5000);
    // Its round has seen the sign before more time passes.
    await new Promise((resolve) => setTimeout(resolve, 1000));
    clock.skip(20_000);
    await world.until('taints', async () => (await taintsOf('bad')) === 'unreachable NoSchedule,unreachable NoExecute');
    expect(await taintsOf('good')).toBe('');
    const ofReady = (object: KubeObject) => object.status.conditions.find((c: any) => c.type === 'Ready');
    expect(ofReady((await world.get(NODES, '', 'bad'))!)).toMatchObject({
      status: 'Unknown',
      reason: 'NodeStatusUnknown',
      message: 'Kubelet stopped posting node status.',
    });
    await world.until(
      'unready pods',
      async () => ofReady((await world.get(PODS, 'default', 'long'))!).status === 'False',
    );
    // By the default toleration it stays for five minutes.
    expect(await world.get(PODS, 'default', 'patient')).toBeDefined();
    // It may be gone before its status could be set.
    await createPod('hasty', 'bad', [
      { key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 0 },
    ]);
    await gone('hasty');
    await beat('bad');
    await ready('bad');
    await world.until('no taints', async () => (await taintsOf('bad')) === '');
    await world.client.resource(NODES).delete('', 'bad');
    await world.until('it to be seen', () => world.context.informers.of(NODES).get('', 'bad') === undefined);
    clock.skip(21_000);
    await new Promise((resolve) => setTimeout(resolve, 200));
    clock.skip(41_000);
    await gone('patient');
    await gone('long');
  });

  test('keeps the beta labels for the operating system and the architecture in step with the stable ones', async () => {
    const labels = { 'kubernetes.io/os': 'linux', 'kubernetes.io/arch': 'arm64', 'beta.kubernetes.io/arch': 'amd64' };
    await world.create(NODES, { apiVersion: 'v1', kind: 'Node', metadata: { name: 'labelled', labels } });
    await expect
      .poll(async () => (await world.get(NODES, '', 'labelled'))!.metadata.labels)
      .toEqual({ ...labels, 'beta.kubernetes.io/os': 'linux', 'beta.kubernetes.io/arch': 'arm64' });
  });

  test('evicts a pod when its toleration expires', async () => {
    await makeNode('tainted');
    const toleration = { key: 'x', operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 100 };
    await makePod('some', 'tainted', [toleration]);
    await makePod('none', 'tainted');
    const spec = { taints: [{ key: 'x', effect: 'NoExecute' }] };
    await world.client.resource(NODES).patch('', 'tainted', 'merge', { spec });
    await gone('none');
    expect(await world.get(PODS, 'default', 'some')).toBeDefined();
    clock.skip(101_000);
    await gone('some');
  });
});

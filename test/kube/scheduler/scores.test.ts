import { expect, test } from 'vitest';
import { feasibleNodesToFind } from '../../../src/kube/scheduler/placement.js';
import { podInfo } from '../../../src/kube/scheduler/pod-info.js';
import { choosePreemption } from '../../../src/kube/scheduler/preemption.js';
import { SchedulingQueue } from '../../../src/kube/scheduler/queue.js';
import { decide, node, outcome, pod, viewOf } from './world.js';

test('the scheduler prefers the emptier node', () => {
  expect(
    outcome(pod('p', { cpu: '1' }), viewOf([node('a'), node('b')], { a: [pod('o', { cpu: '2', memory: '4Gi' })] })),
  ).toBe('b');
});

test('the scheduler weighs preferred labels against free resources', () => {
  const preferred = [
    { weight: 50, preference: { matchExpressions: [{ key: 'disk', operator: 'In', values: ['ssd'] }] } },
  ];
  const spec = { affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: preferred } } };
  const view = viewOf([node('a', { labels: { disk: 'ssd' } }), node('b')], {
    a: [pod('o', { cpu: '1', memory: '2Gi' })],
  });
  expect(outcome(pod('p', { spec }), view)).toBe('a');
});

test('the scheduler avoids PreferNoSchedule taints that are not tolerated', () => {
  const taints = [{ key: 'k', value: 'v', effect: 'PreferNoSchedule' }];
  const view = viewOf([node('a', { spec: { taints } }), node('b')], { b: [pod('o', { cpu: '1', memory: '2Gi' })] });
  expect(outcome(pod('p'), view)).toBe('b');
  expect(outcome(pod('p', { spec: { tolerations: [{ key: 'k', operator: 'Exists' }] } }), view)).toBe('a');
});

test('the scheduler follows preferred affinity and anti-affinity between pods', () => {
  const preferred = [
    {
      weight: 100,
      podAffinityTerm: { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: { app: 'db' } } },
    },
  ];
  const view = () =>
    viewOf([node('a'), node('b')], { a: [pod('db', { labels: { app: 'db' }, cpu: '500m', memory: '1Gi' })] });
  const spec = (kind: string) => ({
    affinity: { [kind]: { preferredDuringSchedulingIgnoredDuringExecution: preferred } },
  });
  expect(outcome(pod('p', { spec: spec('podAffinity') }), view())).toBe('a');
  expect(outcome(pod('p', { spec: spec('podAntiAffinity') }), view())).toBe('b');
});

test('the scheduler spreads the pods of a Service over hosts', () => {
  const web = (name: string) => pod(name, { labels: { app: 'web' } });
  const service: any = { metadata: { name: 'web', namespace: 'default' }, spec: { selector: { app: 'web' } } };
  expect(outcome(web('p'), viewOf([node('a'), node('b')], { a: [web('w')] }, { 'services/web': service }))).toBe('b');
});

const WEB = { app: 'web' };

test.each([
  ['apps/v1', 'ReplicaSet', { matchLabels: WEB }],
  ['apps/v1', 'StatefulSet', { matchLabels: WEB }],
  ['v1', 'ReplicationController', WEB],
])('the scheduler spreads the pods of a %s %s without a Service', (apiVersion, kind, selector) => {
  const replica = pod('p', { labels: WEB });
  replica.metadata.ownerReferences = [{ apiVersion, kind, name: 'web', uid: 'web', controller: true }];
  const placed = { a: [pod('w', { labels: WEB })], b: [pod('other', { cpu: '1', memory: '2Gi' })] };
  const owners = { [`${kind.toLowerCase()}s/web`]: { spec: { selector } } };
  expect(outcome(replica, viewOf([node('a'), node('b')], placed, owners))).toBe('b');
});

test('default spreading yields to a preferred node, and uses nodes without a zone', () => {
  const nodes = [node('a', { labels: { 'topology.kubernetes.io/zone': 'z', disk: 'ssd' } }), node('b')];
  const view = viewOf(nodes, { a: [pod('w', { labels: WEB })] }, { 'services/web': { spec: { selector: WEB } } });
  expect(outcome(pod('p', { labels: WEB }), view)).toBe('b');
  const preferred = [{ weight: 1, preference: { matchExpressions: [{ key: 'disk', operator: 'Exists' }] } }];
  const spec = { affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: preferred } } };
  expect(outcome(pod('p', { labels: WEB, spec }), view)).toBe('a');
});

test('the scheduler scores how a pod changes the balance of cpu and memory, not the balance itself', () => {
  const placed = { a: [pod('x', { cpu: '3', memory: '1Mi' })], b: [pod('y', { cpu: '2', memory: '4Gi' })] };
  expect(outcome(pod('p', { cpu: '100m', memory: '1Gi' }), viewOf([node('a'), node('b')], placed))).toBe('a');
});

test('a pod goes to its nominated node if it fits there', () => {
  const view = viewOf([node('a'), node('b')], { a: [pod('o', { cpu: '2', memory: '4Gi' })] });
  expect(outcome(pod('p', { cpu: '1', status: { nominatedNodeName: 'a' } }), view)).toBe('a');
  expect(outcome(pod('p', { cpu: '3', status: { nominatedNodeName: 'a' } }), view)).toBe('b');
});

test('the scheduler prefers nodes that have the image', () => {
  const images = [{ names: ['x:latest'], sizeBytes: 500 * 1024 * 1024 }];
  expect(outcome(pod('p'), viewOf([node('a', { status: { images } }), node('b'), node('c')]))).toBe('a');
});

test('the scheduler checks all of a hundred nodes, and a sample of thousands', () => {
  expect([10, 100, 200, 1000, 5000, 10_000].map(feasibleNodesToFind)).toEqual([10, 100, 100, 420, 500, 500]);
});

const prio = (name: string, priority: number, cpu: string, more: object = {}) =>
  pod(name, { cpu, spec: { priority }, ...more });
function preempt(one: any, view: any, budgets: any[] = []) {
  const decision = decide(one, view);
  if ('node' in decision) throw new Error('there is room');
  const chosen = choosePreemption(podInfo(one), decision.resolvable, view, budgets);
  return chosen === null ? null : { node: chosen.node, victims: chosen.victims.map((v) => v.pod.metadata.name) };
}

test('preemption takes the fewest pods of the lowest priority', () => {
  const view = viewOf([node('a'), node('b')], {
    a: [prio('a1', 1, '2'), prio('a2', 5, '2')],
    b: [prio('b1', 20, '4')],
  });
  expect(preempt(prio('p', 10, '2'), view)).toEqual({ node: 'a', victims: ['a1'] });
  expect(preempt(prio('p', 10, '4'), view)).toEqual({ node: 'a', victims: ['a2', 'a1'] });
  expect(preempt(prio('p', 1, '2'), view)).toBeNull();
  expect(preempt(prio('p', 30, '5'), view)).toBeNull();
});

test('preemption respects disruption budgets where it can', () => {
  const kept = { labels: { app: 'kept' } };
  const view = viewOf([node('a'), node('b')], { a: [prio('a1', 1, '4', kept)], b: [prio('b1', 5, '4')] });
  const budget = {
    metadata: { namespace: 'default' },
    spec: { selector: { matchLabels: { app: 'kept' } } },
    status: { disruptionsAllowed: 0 },
  };
  expect(preempt(prio('p', 10, '4'), view)).toEqual({ node: 'a', victims: ['a1'] });
  expect(preempt(prio('p', 10, '4'), view, [budget])).toEqual({ node: 'b', victims: ['b1'] });
});

test('a node with preempted pods is reserved for the nominated pod', () => {
  const view = viewOf([node('a')]);
  view.nominate(podInfo(prio('first', 10, '4')), 'a');
  expect(outcome(prio('p', 5, '1'), view)).toEqual(['1 Insufficient cpu']);
  expect(outcome(prio('q', 20, '1'), view)).toBe('a');
});

test('the queue orders by priority and age, and waits for backoff and cluster events', () => {
  let now = 0;
  const timers: { at: number; fn: () => void }[] = [];
  const clock = {
    // Nobody looks at the wall.
    now: () => 0,
    elapsed: () => now,
    setTimeout: (fn: () => void, ms: number) => {
      const timer = { at: now + ms, fn };
      timers.push(timer);
      return timer;
    },
    clearTimeout: (timer: any) => void (timers.includes(timer) && timers.splice(timers.indexOf(timer), 1)),
  };
  const pass = (ms: number) => {
    now += ms;
    for (const timer of timers.filter((one) => one.at <= now)) {
      timers.splice(timers.indexOf(timer), 1);
      timer.fn();
    }
  };
  const queue = new SchedulingQueue(clock, () => {});
  const at = (name: string, priority: number, second: number) => {
    const one = prio(name, priority, '1');
    one.metadata.creationTimestamp = `2026-01-01T00:00:0${second}Z`;
    return podInfo(one);
  };
  for (const one of [at('c', 0, 3), at('a', 0, 1), at('top', 9, 5), at('b', 0, 2)]) queue.put(one);
  queue.remove('c');
  expect([queue.pop(), queue.pop(), queue.pop(), queue.pop()].map((one) => one?.uid)).toEqual([
    'top',
    'a',
    'b',
    undefined,
  ]);
  queue.addUnschedulable('a', new Set(['node']));
  queue.addUnschedulable('b', new Set(['pod-deleted']));
  queue.retry('top');
  expect(queue.pop()).toBeUndefined();
  pass(1000);
  expect(queue.pop()?.uid).toBe('top');
  queue.onClusterEvent('pod-deleted');
  expect(queue.pop()?.uid).toBe('b');
  queue.addUnschedulable('b', new Set(['node']));
  queue.onClusterEvent('node');
  expect(queue.pop()?.uid).toBe('a');
  // A second attempt waits 2 s.
  pass(1999);
  expect(queue.pop()).toBeUndefined();
  pass(1);
  expect(queue.pop()?.uid).toBe('b');
  // What happens while it is tried is not lost.
  queue.onClusterEvent('node');
  queue.addUnschedulable('b', new Set(['node']));
  pass(4000);
  expect(queue.pop()?.uid).toBe('b');
  queue.addUnschedulable('b', new Set(['volume']));
  pass(300_000);
  expect(queue.pop()?.uid).toBe('b');
});

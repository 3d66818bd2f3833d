/** A simulated pod succeeds without running, so it must not stand in for a pod that could really run. */
import { expect, test } from 'vitest';
import { node, outcome, pod, viewOf } from './world.js';

const SIM = { 'node.keel/runtime': 'sim' };
const sim = node('sim', { labels: SIM });
/** These nodes are cordoned, so a pod has only the simulated node to go to. */
const cordoned = (more: object) => node('other', { spec: { unschedulable: true }, ...more });
const real = cordoned({ status: { nodeInfo: { kubeletVersion: 'v1.37.0' } } });
const ready = { conditions: [{ type: 'Ready', status: 'True' }] };

test.each([
  ['a kubelet, even if it is down', real, false],
  ['a Node that is ready', cordoned({ status: ready }), false],
  ['a process node', cordoned({ labels: { 'node.keel/runtime': 'process' } }), false],
  ['a Node that nobody runs', cordoned({}), true],
  ['a Node that is about to be simulated', cordoned({ labels: { 'node.keel/simulate': 'true' }, status: ready }), true],
])('whether any pod may be simulated beside %s', (_, other, isSimulated) => {
  expect(outcome(pod('p'), viewOf([sim, other])) === 'sim').toBe(isSimulated);
});

const requiring = (...nodeSelectorTerms: object[]) => ({
  affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } },
});
const host = (operator: string, name: string) => ({
  matchExpressions: [{ key: 'kubernetes.io/hostname', operator, values: [name] }],
});

test.each([
  [{ nodeSelector: SIM }, true],
  [{ nodeSelector: { 'kubernetes.io/hostname': 'sim' } }, true],
  [requiring({ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['sim'] }] }), true],
  [requiring(host('In', 'sim')), true],
  [requiring(host('NotIn', 'third')), false],
  [requiring(host('In', 'other'), host('NotIn', 'third')), false],
])('beside a real node, the pod %j is simulated: %s', (spec, isSimulated) => {
  expect(outcome(pod('p', { spec }), viewOf([sim, real])) === 'sim').toBe(isSimulated);
});

test('a pod asks for a simulated node by tolerating its taint, but not by tolerating all taints', () => {
  const taints = [{ key: 'keel', value: 'simulated', effect: 'NoSchedule' }];
  const full = node('other', { status: { ...ready, allocatable: { pods: '0' } } });
  const view = viewOf([node('sim', { labels: SIM, spec: { taints } }), full]);
  expect(outcome(pod('p', { spec: { tolerations: taints } }), view)).toBe('sim');
  expect(outcome(pod('p', { spec: { tolerations: [{ operator: 'Exists' }] } }), view)).not.toBe('sim');
});

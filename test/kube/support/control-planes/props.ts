/** Objects and steps that scenarios share. Nodes have no kubelet: the scenario writes what one would report. */
import type { Loose } from '../../../../src/kube/api/object.js';
import type { Stage } from './stage.js';

export const HOSTNAME = 'kubernetes.io/hostname';
export const ZONE = 'topology.kubernetes.io/zone';

export const readiness = (status: string) => ({ conditions: [{ type: 'Ready', status }] });
export const running = (podIP: string, ready = 'True') => ({ phase: 'Running', podIP, ...readiness(ready) });
export const inPhase = (phase: string) => (object: Loose) => object.status.phase === phase;
export const isPlaced = (pod: Loose): boolean => pod.spec.nodeName !== undefined;
export const isRefused = (pod: Loose): boolean =>
  pod.status.conditions?.some(({ reason }: Loose) => reason === 'Unschedulable') === true;
export const isEvicting = (node: Loose): boolean =>
  node.spec.taints?.some(({ effect }: Loose) => effect === 'NoExecute') === true;

/** Creates a node, by default in a zone of its own. @param ready undefined: the node has not reported yet */
export function addNode(stage: Stage, name: string, ready: string | undefined, labels: Loose = {}): Promise<void> {
  const own = stage.own(name);
  const size = { cpu: '4', memory: '8Gi', pods: '110' };
  return stage.create('Node', {
    metadata: { name: own, labels: { stage: stage.name, [HOSTNAME]: own, [ZONE]: own, ...labels } },
    status: { capacity: size, allocatable: size, ...(ready && readiness(ready)) },
  });
}

export async function readyNodes(stage: Stage, ...names: string[]): Promise<void> {
  for (const name of names) await addNode(stage, name, 'True');
  for (const name of names) await stage.waitFor('Node', stage.own(name), (node) => node.spec.taints === undefined);
}

/** The spec of a pod that keeps to the scenario's nodes. */
export function podSpec(stage: Stage, more: Loose = {}): Loose {
  const nodeSelector = { stage: stage.name, ...more.nodeSelector };
  return { automountServiceAccountToken: false, containers: [{ name: 'c', image: 'c' }], ...more, nodeSelector };
}

export function addPod(stage: Stage, name: string, more: Loose = {}, labels: Loose = {}): Promise<void> {
  return stage.create('Pod', { metadata: { name, labels }, spec: podSpec(stage, more) });
}

export const onNode = (stage: Stage, name: string) => ({
  matchExpressions: [{ key: HOSTNAME, operator: 'In', values: [stage.own(name)] }],
});

/** Draws a pod to a node, if nothing forbids it. */
export function prefers(stage: Stage, name: string): Loose {
  const preferred = [{ weight: 100, preference: onNode(stage, name) }];
  return { affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: preferred } } };
}

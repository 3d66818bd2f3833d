/** Chooses the pods to delete when there are too many: those whose loss matters least (Kubernetes ReplicaSet). */
import type { Pod } from '../../api/api-types.js';
import { createdAt, isActive, isReady, podPhase, readySince, restartsOf } from '../pods.js';

const DELETION_COST = 'controller.kubernetes.io/pod-deletion-cost';
const PHASES = ['Pending', 'Unknown', 'Running'];

/** Returns for each pod how many active pods of `family` are on its node. */
export function nodeRanks(pods: readonly Pod[], family: readonly Pod[]): Map<Pod, number> {
  const perNode = new Map<string, number>();
  for (const pod of family) {
    const node = pod.spec.nodeName;
    if (node && isActive(pod)) perNode.set(node, (perNode.get(node) ?? 0) + 1);
  }
  return new Map(pods.map((pod) => [pod, perNode.get(pod.spec.nodeName ?? '') ?? 0]));
}

/** Returns the order of magnitude of an age (log2): seconds make no difference after days. */
function magnitude(since: number, now: number): number {
  const seconds = Math.floor((now - since) / 1000);
  return seconds <= 0 ? 0 : Math.floor(Math.log2(seconds)) + 1;
}

function costOf(pod: Pod): number {
  const text = pod.metadata.annotations?.[DELETION_COST] ?? '';
  return /^[+-]?\d+$/.test(text) ? Number(text) : 0;
}

/** @returns a comparison: less than 0 if `a` is deleted before `b` */
export function deletionOrder(ranks: ReadonlyMap<Pod, number>, now: number): (a: Pod, b: Pod) => number {
  const keys = [
    (pod: Pod) => (pod.spec.nodeName ? 1 : 0),
    (pod: Pod) => PHASES.indexOf(podPhase(pod) || 'Pending'),
    (pod: Pod) => (isReady(pod) ? 1 : 0),
    costOf,
    (pod: Pod) => -(ranks.get(pod) ?? 0),
    // The shortest time of readiness first. An unknown time comes before all others.
    (pod: Pod) => (!isReady(pod) || readySince(pod) === 0 ? -1 : magnitude(readySince(pod), now)),
    (pod: Pod) => -restartsOf(pod),
    (pod: Pod) => magnitude(createdAt(pod), now),
  ];
  return (a, b) => {
    for (const key of keys) {
      const difference = key(a) - key(b);
      if (difference !== 0) return difference;
    }
    return (a.metadata.uid ?? '') < (b.metadata.uid ?? '') ? -1 : 1;
  };
}

/** Returns the `count` pods to delete. */
export function podsToDelete(pods: readonly Pod[], family: readonly Pod[], count: number, now: number): Pod[] {
  if (count >= pods.length) return [...pods];
  return [...pods].sort(deletionOrder(nodeRanks(pods, family), now)).slice(0, count);
}

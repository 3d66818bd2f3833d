/**
 * Taints that follow from a node's conditions, and how long pods tolerate them. Source: Kubernetes taints and
 * tolerations.
 */

import type { Node, Pod, Taint } from '../../api/api-types.js';
import { conditionOf } from '../../api/conditions.js';
import { tolerates } from '../../kit/tolerations.js';

const PREFIX = 'node.kubernetes.io/';
const NOT_READY = `${PREFIX}not-ready`;
const UNREACHABLE = `${PREFIX}unreachable`;
const PRESSURES: Readonly<Record<string, string>> = {
  MemoryPressure: `${PREFIX}memory-pressure`,
  DiskPressure: `${PREFIX}disk-pressure`,
  PIDPressure: `${PREFIX}pid-pressure`,
  NetworkUnavailable: `${PREFIX}network-unavailable`,
};
const UNSCHEDULABLE = `${PREFIX}unschedulable`;
const OURS = new Set([NOT_READY, UNREACHABLE, UNSCHEDULABLE, ...Object.values(PRESSURES)]);

/**
 * Returns the taints that the node should have, including those set by others.
 * @param evict whether pods may be evicted
 */
export function wantedTaints(node: Node, evict: boolean, time: string): Taint[] {
  const old = node.spec.taints ?? [];
  const wanted: Taint[] = [];
  const add = (key: string, effect: string) => {
    const before = old.find((taint) => taint.key === key && taint.effect === effect);
    wanted.push(before ?? { key, effect, timeAdded: time });
  };
  const ready = conditionOf(node, 'Ready')?.status;
  const down = ready === 'False' ? NOT_READY : ready === 'Unknown' ? UNREACHABLE : undefined;
  // A node that has never sent a heartbeat is not ready, but has no pods to evict.
  if (down !== undefined || ready === undefined) add(down ?? NOT_READY, 'NoSchedule');
  for (const [type, key] of Object.entries(PRESSURES)) {
    if (conditionOf(node, type)?.status === 'True') add(key, 'NoSchedule');
  }
  if (node.spec.unschedulable === true) add(UNSCHEDULABLE, 'NoSchedule');
  if (down !== undefined && evict) add(down, 'NoExecute');
  const others = old.filter(({ key, effect }) => !isOurs(key, effect));
  return [...others, ...wanted];
}

/** Whether the node has one of our taints that evict pods. */
export function isEvicting({ spec }: Node): boolean {
  return (spec.taints ?? []).some(({ key, effect }) => effect === 'NoExecute' && isOurs(key, effect));
}

function isOurs(key: string, effect: string): boolean {
  return (
    OURS.has(key) && (effect === 'NoSchedule' || (effect === 'NoExecute' && (key === NOT_READY || key === UNREACHABLE)))
  );
}

/** Returns how many seconds a pod tolerates the taints: Infinity if for ever, 0 if not at all. */
export function tolerationSecondsOf(pod: Pod, taints: readonly Taint[]): number {
  const tolerations = pod.spec.tolerations ?? [];
  let least = Number.POSITIVE_INFINITY;
  for (const taint of taints) {
    if (taint.effect !== 'NoExecute') continue;
    // The first toleration that matches counts, also if a later one is shorter.
    const matching = tolerations.find((toleration) => tolerates(toleration, taint));
    if (matching === undefined) return 0;
    least = Math.min(least, Number(matching.tolerationSeconds ?? least));
  }
  return Math.max(0, least);
}

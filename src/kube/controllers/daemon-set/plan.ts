/** Plans the next actions of a DaemonSet as values: pods to delete, and nodes that get one (Kubernetes DaemonSet). */
import type { DaemonSet, Node, Pod } from '../../api/api-types.js';
import { scaledValue } from '../int-or-percent.js';
import { byAge, isActive, isAvailable, isFinished, isReady, isTerminating } from '../pods.js';
import { REVISION_HASH } from '../revisions/history.js';
import { eligibility, nodeOf } from './eligible.js';

export interface PlanInput {
  readonly set: DaemonSet;
  readonly nodes: readonly Node[];
  /** All pods of the set, in any state. */
  readonly pods: readonly Pod[];
  /** Hash of the current revision. */
  readonly hash: string;
  readonly now: number;
}

export interface Plan {
  /** Names of the nodes that get a pod. */
  readonly create: string[];
  readonly remove: Pod[];
  /** Pods that have ended: reported in an Event, and deleted with backoff. */
  readonly ended: Pod[];
}

export function byNode(pods: readonly Pod[]): Map<string, Pod[]> {
  const map = new Map<string, Pod[]>();
  for (const pod of pods) {
    const node = nodeOf(pod);
    if (node === undefined || (isFinished(pod) && isTerminating(pod))) continue;
    const there = map.get(node);
    if (there === undefined) map.set(node, [pod]);
    else there.push(pod);
  }
  return map;
}

const isNew = (pod: Pod, hash: string) => pod.metadata.labels?.[REVISION_HASH] === hash;

/** Plans one pod on each eligible node, and none elsewhere. */
export function placement(input: PlanInput): Plan {
  const { set, nodes, pods, hash, now } = input;
  const plan: Plan = { create: [], remove: [], ended: [] };
  const map = byNode(pods);
  const surge = bounds(input).surge > 0;
  for (const node of nodes) {
    const name = node.metadata.name ?? '';
    const there = map.get(name) ?? [];
    map.delete(name);
    const { run, stay } = eligibility(set, node);
    if (!stay) {
      plan.remove.push(...there.filter((pod) => !isTerminating(pod)));
      continue;
    }
    const ended = there.filter((pod) => isFinished(pod) && !isTerminating(pod));
    plan.ended.push(...ended);
    const living = there.filter((pod) => !isFinished(pod) && !isTerminating(pod));
    // Without surge, a terminating pod keeps its place until it has ended: two daemons on one node may conflict.
    if (surge ? there.every(isTerminating) : there.length === 0) {
      if (run) plan.create.push(name);
      continue;
    }
    if (living.length <= 1) continue;
    living.sort(oldestFirst);
    if (!surge) {
      plan.remove.push(...living.slice(1));
      continue;
    }
    const fresh = living.find((pod) => isNew(pod, hash));
    const old = living.find((pod) => !isNew(pod, hash));
    plan.remove.push(...living.filter((pod) => pod !== fresh && pod !== old));
    if (fresh === undefined || old === undefined) continue;
    // The old pod has a working replacement, or does not work itself.
    if (!isReady(old) || isAvailable(fresh, set.spec.minReadySeconds, now)) plan.remove.push(old);
  }
  // Delete pods that wait for nodes that no longer exist. Pods that ran on one are left to the pod garbage collector.
  for (const there of map.values()) {
    plan.remove.push(...there.filter((pod) => !pod.spec.nodeName && !isTerminating(pod)));
  }
  return plan;
}

/** Scheduled pods before unscheduled ones, then by age. */
function oldestFirst(a: Pod, b: Pod): number {
  const placed = (pod: Pod) => (pod.spec.nodeName ? 0 : 1);
  return placed(a) - placed(b) || byAge(a, b);
}

function bounds({ set, nodes }: PlanInput): { surge: number; unavailable: number } {
  const rolling = set.spec.updateStrategy?.rollingUpdate ?? {};
  if (set.spec.updateStrategy?.type === 'OnDelete') return { surge: 0, unavailable: 0 };
  const wanted = nodes.filter((node) => eligibility(set, node).run).length;
  const surge = scaledValue(rolling.maxSurge, wanted, 'up', 0);
  const unavailable = scaledValue(rolling.maxUnavailable, wanted, 'up', 1);
  return { surge, unavailable: surge === 0 && unavailable === 0 ? 1 : unavailable };
}

/** Plans the next step of a rolling update. Nodes without a pod are left to placement(), but count as unavailable. */
export function rolling(input: PlanInput): Plan {
  const { set, nodes, pods, hash, now } = input;
  const plan: Plan = { create: [], remove: [], ended: [] };
  if (set.spec.updateStrategy?.type === 'OnDelete') return plan;
  const { surge, unavailable } = bounds(input);
  const map = byNode(pods);
  const well = (pod: Pod) => isAvailable(pod, set.spec.minReadySeconds, now);
  let down = 0;
  let doubled = 0;
  /** Old pods: unavailable ones, then available ones. */
  const dead: Pod[] = [];
  const candidates: Pod[] = [];
  /** Old pods on nodes that get no new one, such as nodes with a NoSchedule taint. */
  const stranded: Pod[] = [];
  for (const node of nodes) {
    const there = map.get(node.metadata.name ?? '') ?? [];
    const { run } = eligibility(set, node);
    if (!run && there.length === 0) continue;
    const living = there.filter(isActive);
    const fresh = living.find((pod) => isNew(pod, hash));
    const old = living.find((pod) => !isNew(pod, hash));
    if (fresh !== undefined && old !== undefined) doubled++;
    else if (old !== undefined && !run && surge > 0) stranded.push(old);
    else if (old !== undefined) (well(old) ? candidates : dead).push(old);
    else if (fresh === undefined || !well(fresh)) down++;
  }
  if (surge > 0) {
    const start = [...dead, ...candidates.slice(0, Math.max(0, surge - doubled))];
    plan.create.push(...start.map((pod) => nodeOf(pod) as string));
    // Each unavailable pod elsewhere keeps one available stranded pod running.
    plan.remove.push(...stranded.filter((pod) => !well(pod)), ...stranded.filter(well).slice(down + dead.length));
    return plan;
  }
  // Unavailable pods can be replaced at no cost; of the others, only as many as may be unavailable.
  const spare = Math.max(0, unavailable - down - dead.length);
  plan.remove.push(...dead, ...candidates.slice(0, spare));
  return plan;
}

export function daemonStatus({ set, nodes, pods, hash, now }: PlanInput, collisions: number | undefined) {
  const map = byNode(pods);
  const status = {
    desiredNumberScheduled: 0,
    currentNumberScheduled: 0,
    numberMisscheduled: 0,
    numberReady: 0,
    updatedNumberScheduled: 0,
    numberAvailable: 0,
    numberUnavailable: 0,
    observedGeneration: set.metadata.generation ?? 0,
    ...(collisions === undefined ? {} : { collisionCount: collisions }),
  };
  for (const node of nodes) {
    // While two pods overlap during an update, the older one counts.
    const [pod] = (map.get(node.metadata.name ?? '') ?? []).sort(oldestFirst);
    if (!eligibility(set, node).run) {
      if (pod !== undefined) status.numberMisscheduled++;
      continue;
    }
    status.desiredNumberScheduled++;
    if (pod === undefined) continue;
    status.currentNumberScheduled++;
    if (isReady(pod)) status.numberReady++;
    if (isAvailable(pod, set.spec.minReadySeconds, now)) status.numberAvailable++;
    if (isNew(pod, hash)) status.updatedNumberScheduled++;
  }
  status.numberUnavailable = Math.max(0, status.desiredNumberScheduled - status.numberAvailable);
  return status;
}

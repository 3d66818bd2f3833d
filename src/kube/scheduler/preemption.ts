/** Chooses the pods to preempt for one that fits no node (kube-scheduler, DefaultPreemption). Pure. */
import type { PodDisruptionBudget } from '../api/api-types.js';
import { labelSelectorOf, matchesLabels } from '../api/selectors/selectors.js';
import type { SchedulerCache } from './cache.js';
import type { NodeInfo } from './node-info.js';
import { checkChanged } from './placement.js';
import type { PodInfo } from './pod-info.js';

export interface Preemption {
  readonly node: string;
  /** The most important first. */
  readonly victims: readonly PodInfo[];
  /** Number of victims whose eviction violates a PodDisruptionBudget. */
  readonly violations: number;
}

/** Preemption is simulated on at most this many nodes that can make room. */
const CANDIDATES_MAX = 100;

/**
 * @param nodes nodes where preemption may help
 * @param budgets PodDisruptionBudgets
 * @param isSpared whether a pod must stay, whatever its priority
 * @returns null if preemption helps nowhere
 */
export function choosePreemption(
  pod: PodInfo,
  nodes: readonly NodeInfo[],
  cache: SchedulerCache,
  budgets: readonly PodDisruptionBudget[],
  isSpared: (other: PodInfo) => boolean = () => false,
): Preemption | null {
  const mayGo = (other: PodInfo): boolean => other.priority < pod.priority && !isSpared(other);
  const candidates: Preemption[] = [];
  for (const node of nodes) {
    const candidate = preemptionOn(pod, node, cache, budgets, mayGo);
    if (candidate !== null) candidates.push(candidate);
    if (candidates.length >= CANDIDATES_MAX) break;
  }
  return candidates.sort(byHarm)[0] ?? null;
}

/**
 * Finds the fewest victims on a node: removes all pods of lower priority, then puts back each that still fits, the most
 * important first.
 */
function preemptionOn(
  pod: PodInfo,
  node: NodeInfo,
  cache: SchedulerCache,
  budgets: readonly PodDisruptionBudget[],
  mayGo: (other: PodInfo) => boolean,
): Preemption | null {
  const lower = [...node.pods].filter(mayGo).sort(byImportance);
  const others = [...node.pods].filter((one) => !mayGo(one));
  const changed = node.copy([...others, ...cache.nominatedOn(node.name, pod)]);
  const fits = (): boolean => checkChanged(pod, cache, changed) === null;
  if (lower.length === 0 || !fits()) return null;
  const violating = violatingOf(lower, budgets);
  // Pods that a budget protects are put back first.
  const order = [...lower.filter((one) => violating.has(one)), ...lower.filter((one) => !violating.has(one))];
  const victims = order.filter((one) => {
    changed.add(one);
    if (fits()) return false;
    changed.remove(one.uid);
    return true;
  });
  if (victims.length === 0) return null;
  const violations = victims.filter((one) => violating.has(one)).length;
  return { node: node.name, victims: victims.sort(byImportance), violations };
}

/** Pods whose eviction would violate a budget. Each pod uses up allowance, in the order of the list. */
function violatingOf(pods: readonly PodInfo[], budgets: readonly PodDisruptionBudget[]): Set<PodInfo> {
  const violating = new Set<PodInfo>();
  for (const { metadata, spec, status } of budgets) {
    const selector = labelSelectorOf(spec.selector);
    const covered = pods.filter((pod) => pod.namespace === metadata.namespace && matchesLabels(selector, pod.labels));
    for (const pod of covered.slice(Math.max(0, status.disruptionsAllowed))) violating.add(pod);
  }
  return violating;
}

const startOf = ({ pod }: PodInfo): string => pod.status.startTime ?? pod.metadata.creationTimestamp ?? '';

/** Higher priority first, then the one that runs longer. */
function byImportance(a: PodInfo, b: PodInfo): number {
  return b.priority - a.priority || compare(startOf(a), startOf(b));
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/**
 * Fewer budget violations first, then a lower highest priority, a lower sum of priorities, fewer victims, and victims
 * that started later.
 */
function byHarm(a: Preemption, b: Preemption): number {
  const top = ({ victims }: Preemption): PodInfo => victims[0] as PodInfo;
  // Priorities may be negative: shifted, so that each victim adds to the sum.
  const sum = ({ victims }: Preemption): number => victims.reduce((total, one) => total + one.priority + 2 ** 31, 0);
  return (
    a.violations - b.violations ||
    top(a).priority - top(b).priority ||
    sum(a) - sum(b) ||
    a.victims.length - b.victims.length ||
    compare(startOf(top(b)), startOf(top(a)))
  );
}

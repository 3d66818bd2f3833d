/** Filters and scores the nodes for one pod. Pure. */
import type { SchedulerCache, Snapshot } from './cache.js';
import { withNode } from './cache.js';
import type { NodeInfo } from './node-info.js';
import type { ClusterEvent, FilterPlugin, Refusal } from './plugin.js';
import { FILTERS, SCORES } from './plugins/index.js';
import { nodesOfVolumes } from './plugins/volumes.js';
import type { PodInfo } from './pod-info.js';

/** Refusals of the first filter that rejects a node. */
interface Rejection {
  readonly plugin: FilterPlugin;
  readonly refusals: readonly Refusal[];
}

export interface Unschedulable {
  readonly nodes: number;
  /** Reason that rules out all nodes at once; '' for none. */
  readonly reason: string;
  /** Number of nodes for each other reason. */
  readonly reasons: ReadonlyMap<string, number>;
  /** Nodes where preemption may help. */
  readonly resolvable: readonly NodeInfo[];
  readonly requeueOn: ReadonlySet<ClusterEvent>;
}

/**
 * Clusters up to this size are checked whole; in larger ones the search ends once this many nodes fit, or 50 % of all
 * (falling to 5 % as the cluster grows) if that is more.
 */
const ALL_NODES = 100;

export function feasibleNodesToFind(nodes: number): number {
  if (nodes <= ALL_NODES) return nodes;
  const percent = Math.max(5, 50 - Math.floor(nodes / 125));
  return Math.max(ALL_NODES, Math.floor((nodes * percent) / 100));
}

/**
 * @param random returns a number in [0, 1), to choose among the best nodes
 * @param start index of the first node to check. Move it on for each pod, since large clusters are not checked whole
 */
export function placePod(
  pod: PodInfo,
  cache: SchedulerCache,
  random: () => number,
  start = 0,
): { readonly node: string } | Unschedulable {
  const { nodes } = cache;
  const reasons = new Map<string, number>();
  const resolvable: NodeInfo[] = [];
  const requeueOn = new Set<ClusterEvent>(['node']);
  const check = prepareFilters(pod, cache);
  if ('reason' in check) {
    for (const event of check.plugin.requeueOn) requeueOn.add(event);
    return { nodes: nodes.length, reason: check.reason, reasons, resolvable, requeueOn };
  }
  const rejectionBy = (node: NodeInfo): Rejection | null => check(node) ?? checkWithNominated(pod, cache, node);
  const nominated = cache.node(pod.pod.status.nominatedNodeName ?? '');
  if (nominated !== undefined && rejectionBy(nominated) === null) return { node: nominated.name };
  // This is no score, because other scores could outweigh it, and a large cluster is not searched whole.
  for (const preferred of nodesOfVolumes(pod, cache)) {
    const fitting = preferred.filter((node) => rejectionBy(node) === null);
    if (fitting.length > 0) return { node: bestOf(pod, fitting, cache, random) };
  }
  const fitting: NodeInfo[] = [];
  const enough = feasibleNodesToFind(nodes.length);
  for (let i = 0; i < nodes.length && fitting.length < enough; i++) {
    const node = nodes[(start + i) % nodes.length] as NodeInfo;
    const rejection = rejectionBy(node);
    if (rejection === null) {
      fitting.push(node);
      continue;
    }
    for (const { reason } of rejection.refusals) reasons.set(reason, (reasons.get(reason) ?? 0) + 1);
    for (const event of rejection.plugin.requeueOn) requeueOn.add(event);
    if (!rejection.refusals.some((one) => one.unresolvable)) resolvable.push(node);
  }
  if (fitting.length === 0) return { nodes: nodes.length, reason: '', reasons, resolvable, requeueOn };
  return { node: bestOf(pod, fitting, cache, random) };
}

function bestOf(pod: PodInfo, fitting: readonly NodeInfo[], snapshot: Snapshot, random: () => number): string {
  const scores = scoresOf(pod, fitting, snapshot);
  const highest = Math.max(...scores);
  const best = fitting.filter((_, i) => scores[i] === highest);
  return (best[Math.floor(random() * best.length)] as NodeInfo).name;
}

/** @returns the check of a single node, or the reason why none fits */
function prepareFilters(
  pod: PodInfo,
  snapshot: Snapshot,
): ((node: NodeInfo) => Rejection | null) | { readonly plugin: FilterPlugin; readonly reason: string } {
  const checks: [FilterPlugin, (node: NodeInfo) => readonly Refusal[] | null][] = [];
  for (const plugin of FILTERS) {
    const check = plugin.prepare(pod, snapshot);
    if (typeof check === 'string') return { plugin, reason: check };
    if (check !== null) checks.push([plugin, check]);
  }
  return (node) => {
    for (const [plugin, check] of checks) {
      const refusals = check(node);
      if (refusals !== null) return { plugin, refusals };
    }
    return null;
  };
}

/** Checks a changed node, with the cluster as it would be. @returns null if the pod fits */
export function checkChanged(pod: PodInfo, snapshot: Snapshot, node: NodeInfo): Rejection | null {
  const check = prepareFilters(pod, withNode(snapshot, node));
  return 'reason' in check ? { plugin: check.plugin, refusals: [] } : check(node);
}

/** Checks the node again with the pods added that are nominated for it. */
function checkWithNominated(pod: PodInfo, cache: SchedulerCache, node: NodeInfo): Rejection | null {
  const nominated = cache.nominatedOn(node.name, pod);
  return nominated.length === 0 ? null : checkChanged(pod, cache, node.copy([...node.pods, ...nominated]));
}

/** Sums the weighted scores of each node. Each score is rounded down first, as in kube-scheduler. */
function scoresOf(pod: PodInfo, nodes: readonly NodeInfo[], snapshot: Snapshot): number[] {
  const sums = nodes.map(() => 0);
  if (nodes.length === 1) return sums;
  for (const plugin of SCORES) {
    plugin.score(pod, nodes, snapshot)?.forEach((score, i) => {
      sums[i] = (sums[i] as number) + plugin.weight * Math.floor(score);
    });
  }
  return sums;
}

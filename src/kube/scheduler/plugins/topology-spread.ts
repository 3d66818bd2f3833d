import { getOwn } from '../../../base/util/objects/own.js';
import type { LabelSelector } from '../../api/selectors/selectors.js';
import { labelSelectorOf, labelSelectorOfMap, matchesLabels } from '../../api/selectors/selectors.js';
import {
  controllerOf,
  isTolerated,
  REPLICA_SETS,
  REPLICATION_CONTROLLERS,
  SERVICES,
  STATEFUL_SETS,
  tolerationsOf,
  wantsNode,
} from '../../kit/index.js';
import type { Snapshot } from '../cache.js';
import type { NodeInfo } from '../node-info.js';
import type { FilterPlugin, ScorePlugin } from '../plugin.js';
import { refusal, SCORE_MAX } from '../plugin.js';
import type { PodInfo } from '../pod-info.js';

const MISSING = refusal("node(s) didn't match pod topology spread constraints (missing required label)", true);
const SKEWED = refusal("node(s) didn't match pod topology spread constraints");

interface Constraint {
  readonly topologyKey: string;
  readonly maxSkew: number;
  readonly minDomains: number;
  readonly selector: LabelSelector;
  readonly honoursAffinity: boolean;
  readonly honoursTaints: boolean;
}

/**
 * Rejects nodes where the pod would exceed a DoNotSchedule constraint: no topology domain may have more than maxSkew
 * matching pods above the domain with the fewest.
 */
export const topologySpread: FilterPlugin = {
  name: 'PodTopologySpread',
  requeueOn: ['node', 'pod-deleted', 'pod-assigned'],
  prepare(pod, snapshot) {
    const constraints = constraintsOf(pod, 'DoNotSchedule');
    if (constraints.length === 0) return null;
    const counts = constraints.map((constraint) => countPods(pod, constraint, constraints, snapshot.nodes));
    const least = counts.map((domains, i) =>
      domains.size < (constraints[i] as Constraint).minDomains ? 0 : Math.min(...domains.values()),
    );
    return (node) => {
      for (const [i, constraint] of constraints.entries()) {
        const value = getOwn(node.labels, constraint.topologyKey);
        if (value === undefined) return MISSING;
        const self = matchesLabels(constraint.selector, pod.labels) ? 1 : 0;
        const found = counts[i]?.get(value) ?? 0;
        if (found + self - (least[i] as number) > constraint.maxSkew) return SKEWED;
      }
      return null;
    };
  },
};

/** Scores ScheduleAnyway constraints. Without any constraint, the pods of a workload are spread over hosts and zones. */
export const topologyPreference: ScorePlugin = {
  name: 'PodTopologySpread',
  weight: 2,
  score(pod, nodes, snapshot) {
    const own = pod.pod.spec.topologySpreadConstraints ?? [];
    const constraints = own.length > 0 ? constraintsOf(pod, 'ScheduleAnyway') : defaultConstraints(pod, snapshot);
    if (constraints.length === 0) return null;
    // Many clusters have no zones, so the default constraints also score nodes that lack a topology key.
    const required = own.length > 0 ? constraints : [];
    const sums = new Map(nodes.filter((node) => hasKeys(node, required)).map((node) => [node, 0]));
    for (const constraint of constraints) {
      const counts = countPods(pod, constraint, required, snapshot.nodes);
      const domainOf = (node: NodeInfo) => getOwn(node.labels, constraint.topologyKey);
      // The more domains, the more each pod counts.
      const weight = Math.log(new Set([...sums.keys()].map(domainOf)).size + 2);
      for (const [node, sum] of sums) {
        const domain = domainOf(node);
        if (domain !== undefined) sums.set(node, sum + (counts.get(domain) ?? 0) * weight + constraint.maxSkew - 1);
      }
    }
    // Relative to the worst sum, so that a larger maxSkew weakens the preference against those of other plug-ins.
    const best = Math.round(Math.min(...sums.values()));
    const worst = Math.round(Math.max(1, ...sums.values()));
    return nodes.map((node) => {
      const sum = sums.get(node);
      return sum === undefined ? 0 : SCORE_MAX - (SCORE_MAX * (Math.round(sum) - best)) / worst;
    });
  },
};

function constraintsOf(pod: PodInfo, when: string): Constraint[] {
  const constraints = pod.pod.spec.topologySpreadConstraints ?? [];
  return constraints
    .filter((one) => one.whenUnsatisfiable === when)
    .map((one) => ({
      topologyKey: one.topologyKey,
      maxSkew: one.maxSkew,
      minDomains: one.minDomains ?? 1,
      selector: withKeys(labelSelectorOf(one.labelSelector), one.matchLabelKeys, pod),
      honoursAffinity: one.nodeAffinityPolicy !== 'Ignore',
      honoursTaints: one.nodeTaintsPolicy === 'Honor',
    }));
}

/** Adds the pod's own values of the matchLabelKeys labels to the selector. */
function withKeys(selector: LabelSelector, keys: readonly string[] | undefined, pod: PodInfo): LabelSelector {
  const more = (keys ?? []).filter((key) => getOwn(pod.labels, key) !== undefined);
  if (more.length === 0) return selector;
  const requirements = more.map((key) => ({ key, operator: 'In' as const, values: [pod.labels[key] as string] }));
  return { ...selector, requirements: [...selector.requirements, ...requirements] };
}

/** Returns the selector of the pod's controller, if that is one whose pods are spread by default. */
function controllerSelector({ pod, namespace }: PodInfo, { informers }: Snapshot): LabelSelector | undefined {
  const { apiVersion, kind, name = '' } = controllerOf(pod) ?? {};
  switch (`${apiVersion}/${kind}`) {
    case 'apps/v1/ReplicaSet':
      return labelSelectorOf(informers.of(REPLICA_SETS).get(namespace, name)?.spec.selector);
    case 'apps/v1/StatefulSet':
      return labelSelectorOf(informers.of(STATEFUL_SETS).get(namespace, name)?.spec.selector);
    case 'v1/ReplicationController':
      return labelSelectorOfMap(informers.of(REPLICATION_CONTROLLERS).get(namespace, name)?.spec.selector);
    default:
      return undefined;
  }
}

/** Spreads the pods that share this pod's controller and all its Services. */
function defaultConstraints(pod: PodInfo, snapshot: Snapshot): Constraint[] {
  const services = snapshot.informers.of(SERVICES).list(pod.namespace);
  const requirements = [
    ...services.map(({ spec }) => labelSelectorOfMap(spec.selector)),
    controllerSelector(pod, snapshot),
  ].flatMap((selector) => (selector !== undefined && matchesLabels(selector, pod.labels) ? selector.requirements : []));
  if (requirements.length === 0) return [];
  const selector = { ...labelSelectorOf({}), requirements };
  const common = { minDomains: 1, selector, honoursAffinity: true, honoursTaints: false };
  return [
    { topologyKey: 'kubernetes.io/hostname', maxSkew: 3, ...common },
    { topologyKey: 'topology.kubernetes.io/zone', maxSkew: 5, ...common },
  ];
}

function hasKeys(node: NodeInfo, constraints: readonly Constraint[]): boolean {
  return constraints.every(({ topologyKey }) => getOwn(node.labels, topologyKey) !== undefined);
}

/**
 * Counts the pods that the constraint selects, by topology domain, on nodes where this pod could run and that have the
 * topology keys of the required constraints.
 */
function countPods(
  pod: PodInfo,
  constraint: Constraint,
  required: readonly Constraint[],
  nodes: readonly NodeInfo[],
): Map<string, number> {
  const counts = new Map<string, number>();
  const tolerations = tolerationsOf(pod.pod);
  for (const node of nodes) {
    const value = getOwn(node.labels, constraint.topologyKey);
    if (value === undefined || !hasKeys(node, required)) continue;
    if (constraint.honoursAffinity && !wantsNode(pod.pod, node.node)) continue;
    if (constraint.honoursTaints) {
      const barred = node.taints.some((t) => t.effect !== 'PreferNoSchedule' && !isTolerated(tolerations, t));
      if (barred) continue;
    }
    let found = counts.get(value) ?? 0;
    for (const other of node.pods) {
      if (other.namespace !== pod.namespace || other.pod.metadata.deletionTimestamp !== undefined) continue;
      if (matchesLabels(constraint.selector, other.labels)) found++;
    }
    counts.set(value, found);
  }
  return counts;
}

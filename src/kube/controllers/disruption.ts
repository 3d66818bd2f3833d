/** Keeps the status of PodDisruptionBudgets, which decides on evictions. Source: Kubernetes disruptions. */

import { getOwn } from '../../base/util/objects/own.js';
import type { LabelSelector, Pod, PodDisruptionBudget } from '../api/api-types.js';
import { withCondition } from '../api/conditions.js';
import { equalJson } from '../api/json-value.js';
import type { KubeObject, OwnerReference } from '../api/object.js';
import { parseApiVersion } from '../api/object.js';
import { labelSelectorOf, matchesLabels } from '../api/selectors/label-selector.js';
import { discoverKind } from '../kit/discovery.js';
import type { ApiClient, ControllerContext, EventRecorder, Gvr, StartController } from '../kit/index.js';
import {
  controllerOf,
  DEPLOYMENTS,
  DISRUPTION_BUDGETS,
  keyOf,
  lookUp,
  on,
  orNull,
  PODS,
  REPLICA_SETS,
  REPLICATION_CONTROLLERS,
  runController,
  STATEFUL_SETS,
  soonest,
} from '../kit/index.js';
import { scaledValue } from './int-or-percent.js';
import { isFinished, isReady, isTerminating } from './pods.js';
import { sameStatus } from './semantic-equality.js';

/** A granted eviction expires after this time if the pod was not deleted. */
const DISRUPTED_MS = 120_000;
const WORKLOADS: Readonly<Record<string, Gvr>> = {
  Deployment: DEPLOYMENTS,
  ReplicaSet: REPLICA_SETS,
  ReplicationController: REPLICATION_CONTROLLERS,
  StatefulSet: STATEFUL_SETS,
};

export interface Numbers {
  readonly expected: number;
  readonly desired: number;
  readonly healthy: number;
  readonly allowed: number;
}

/**
 * @param expected number of pods that should exist
 * @param going names of pods whose eviction was granted
 */
export function budgetNumbers(
  { minAvailable, maxUnavailable }: PodDisruptionBudget['spec'],
  expected: number,
  pods: readonly Pod[],
  going: ReadonlySet<string>,
): Numbers {
  const desired =
    maxUnavailable !== undefined && maxUnavailable !== null
      ? Math.max(0, expected - scaledValue(maxUnavailable, expected, 'up', 0))
      : scaledValue(minAvailable, expected, 'up', 0);
  const healthy = pods.filter(
    (pod) => !isTerminating(pod) && !isFinished(pod) && isReady(pod) && !going.has(pod.metadata.name ?? ''),
  ).length;
  const allowed = expected <= 0 ? 0 : Math.max(0, healthy - desired);
  return { expected, desired, healthy, allowed };
}

export const startDisruption: StartController = (context) => {
  const budgets = context.informers.of(DISRUPTION_BUDGETS);
  const pods = context.informers.of(PODS);
  const client = context.client.resource(DISRUPTION_BUDGETS);
  const events = context.recorder('controllermanager');
  const covers = (budget: PodDisruptionBudget, pod: Pod) =>
    matchesLabels(labelSelectorOf(budget.spec.selector), pod.metadata.labels);
  return runController(context, {
    name: 'disruption-controller',
    sources: [
      on(budgets),
      on(pods, (pod, { old = pod }) =>
        budgets
          .list(pod.metadata.namespace)
          .filter((budget) => covers(budget, pod) || covers(budget, old))
          .map(keyOf),
      ),
      // The expected pods may change without any pod, for example if a quota rejects the new ones.
      ...Object.values(WORKLOADS).map((gvr) =>
        on(context.informers.of(gvr), (workload, { old }) => {
          const facts = (one: KubeObject) => [one.spec?.replicas, controllerOf(one)?.uid];
          return old && equalJson(facts(old), facts(workload))
            ? []
            : budgets.list(workload.metadata.namespace).map(keyOf);
        }),
      ),
    ],
    workers: 2,
    async sync(key) {
      const budget = lookUp(budgets, key);
      if (budget === undefined) return undefined;
      const now = context.clock.now();
      const mine = pods.list(budget.metadata.namespace).filter((pod) => covers(budget, pod));
      if (mine.length === 0) events.event(budget, 'Normal', 'NoPods', 'No matching pods found');
      const { granted, late } = evictionsOf(budget, mine, now);
      for (const pod of late) {
        events.event(pod, 'Warning', 'NotDeleted', `Pod was expected by PDB ${key} to be deleted but it wasn't`);
      }
      const status = await statusOf(context, events, budget, mine, granted);
      // Conflicts are not retried here, because evictions change the status as well and rely on it.
      if (!sameStatus(budget.status, status)) {
        await client.update(budget.metadata.namespace ?? '', { ...budget, status }, 'status');
      }
      return soonest(Object.values(granted).map((at) => Date.parse(at) + DISRUPTED_MS - now));
    },
  });
};

/** Returns the evictions that were granted and still count, and the pods that were not deleted in time. */
function evictionsOf({ status }: PodDisruptionBudget, pods: readonly Pod[], now: number) {
  const granted: Record<string, string> = {};
  const late: Pod[] = [];
  for (const [name, at] of Object.entries(status?.disruptedPods ?? {})) {
    const pod = pods.find(({ metadata }) => metadata.name === name);
    if (pod === undefined || isTerminating(pod)) continue;
    if (Date.parse(at) + DISRUPTED_MS > now) granted[name] = at;
    else late.push(pod);
  }
  return { granted, late };
}

async function statusOf(
  context: ControllerContext,
  events: EventRecorder,
  budget: PodDisruptionBudget,
  pods: readonly Pod[],
  granted: Readonly<Record<string, string>>,
): Promise<PodDisruptionBudget['status']> {
  const { disruptedPods, conditions = [], ...rest } = budget.status;
  const observedGeneration = budget.metadata.generation ?? 0;
  const withAllowed = (isAllowed: boolean, reason: string, message = '') => {
    const status = isAllowed ? 'True' : 'False';
    const condition = { type: 'DisruptionAllowed', status, reason, message, observedGeneration };
    return withCondition(conditions, condition, context.clock.now());
  };
  try {
    const expected = await expectedPods(context, budget, pods);
    if (expected.unmanaged) events.event(budget, 'Warning', 'UnmanagedPods', unmanagedText(budget));
    const numbers = budgetNumbers(budget.spec, expected.count, pods, new Set(Object.keys(granted)));
    return {
      ...rest,
      observedGeneration,
      ...(Object.keys(granted).length === 0 ? {} : { disruptedPods: granted }),
      expectedPods: numbers.expected,
      desiredHealthy: numbers.desired,
      currentHealthy: numbers.healthy,
      disruptionsAllowed: numbers.allowed,
      conditions: withAllowed(numbers.allowed > 0, numbers.allowed > 0 ? 'SufficientPods' : 'InsufficientPods'),
    };
  } catch (err) {
    if (!(err instanceof ScaleNotFoundError)) throw err;
    // Allow no evictions while the expected number of pods is unknown.
    const { message } = err;
    const what = `Failed to calculate the number of expected pods: ${message}`;
    events.event(budget, 'Warning', 'CalculateExpectedPodCountFailed', what);
    const common = { ...budget.status, observedGeneration, disruptionsAllowed: 0 };
    return { ...common, conditions: withAllowed(false, 'SyncFailed', message) };
  }
}

class ScaleNotFoundError extends Error {}

/**
 * Counts the pods that should exist: the replicas of their controllers if the budget has a percentage or
 * maxUnavailable, else the existing pods.
 * @returns also whether there are pods without a controller, which no scale counts
 */
async function expectedPods(
  context: ControllerContext,
  budget: PodDisruptionBudget,
  pods: readonly Pod[],
): Promise<{ count: number; unmanaged: boolean }> {
  const { minAvailable, maxUnavailable } = budget.spec;
  const usesShare = (maxUnavailable !== undefined && maxUnavailable !== null) || typeof minAvailable === 'string';
  // A budget without either number expects no pods, and so allows no eviction.
  if (!usesShare) return { count: typeof minAvailable === 'number' ? pods.length : 0, unmanaged: false };
  const scales = new Map<string, number>();
  let unmanaged = false;
  for (const pod of pods) {
    const ref = controllerOf(pod);
    if (ref === undefined) unmanaged = true;
    if (ref === undefined || scales.has(ref.uid)) continue;
    const { uid, replicas } = await scaleOf(context.client, pod, ref);
    scales.set(ref.uid, 0);
    scales.set(uid, replicas);
  }
  return { count: [...scales.values()].reduce((sum, replicas) => sum + replicas, 0), unmanaged };
}

/**
 * Reads the replicas of a pod's controller. For a ReplicaSet these are its Deployment's, which has two sets during a
 * rollout. Kinds not in WORKLOADS are read through their scale subresource.
 */
async function scaleOf(client: ApiClient, pod: Pod, ref: OwnerReference): Promise<{ uid: string; replicas: number }> {
  const namespace = pod.metadata.namespace ?? '';
  const { group, version } = parseApiVersion(ref.apiVersion);
  const plural = getOwn(WORKLOADS, ref.kind)?.plural;
  const found =
    plural === undefined ? await discoverKind(client, group, ref.kind) : { gvr: { group, version, plural } };
  if (found === undefined)
    throw new ScaleNotFoundError(`no matches for kind "${ref.kind}" in version "${ref.apiVersion}"`);
  const { gvr } = found;
  const isOther = 'subresources' in found;
  if (isOther && !found.subresources.includes('scale')) {
    throw new ScaleNotFoundError(`${gvr.plural}.${gvr.group} does not implement the scale subresource`);
  }
  const owner = await orNull(client.resource(gvr).get(namespace, ref.name, isOther ? 'scale' : undefined));
  if (owner?.metadata.uid !== ref.uid)
    throw new ScaleNotFoundError(`found no controllers for pod "${pod.metadata.name}"`);
  const above = controllerOf(owner);
  if (ref.kind === 'ReplicaSet' && above?.kind === 'Deployment') return scaleOf(client, pod, above);
  return { uid: ref.uid, replicas: owner.spec?.replicas ?? (isOther ? 0 : 1) };
}

function unmanagedText(budget: PodDisruptionBudget): string {
  return (
    `Pods selected by this PodDisruptionBudget (selector: ${selectorText(budget.spec.selector)}) were found to be unmanaged. ` +
    'As a result, the status of the PDB cannot be calculated correctly, which may result in undefined behavior. To account ' +
    'for these pods please set ".spec.minAvailable" field of the PDB to an integer value.'
  );
}

/** Formats a selector as Go does, like Kubernetes in this event. */
function selectorText({ matchLabels = {}, matchExpressions = [] }: LabelSelector = {}): string {
  const labels = Object.keys(matchLabels).sort();
  const terms = matchExpressions.map(
    ({ key, operator, values = [] }) =>
      `LabelSelectorRequirement{Key:${key},Operator:${operator},Values:[${values.join(' ')}],}`,
  );
  return (
    `&LabelSelector{MatchLabels:map[string]string{${labels.map((key) => `${key}: ${matchLabels[key]},`).join('')}},` +
    `MatchExpressions:[]LabelSelectorRequirement{${terms.map((term) => `${term},`).join('')}},}`
  );
}

/** Conditions of a Deployment's status. */
import type { Deployment, DeploymentCondition, DeploymentStatus, ReplicaSet } from '../../api/api-types.js';
import { conditionOf, withCondition } from '../../api/conditions.js';
import { timeText } from '../../api/time-text.js';
import { availableOf, maxUnavailable, replicasOf, totalOf } from './numbers.js';

type CountedStatus = ReturnType<typeof countedStatus>;

type ConditionUpdate = readonly [status: string, reason: string, message: string];

/** Sets a condition. It stays unchanged if status and reason are the same. */
export function setCondition(
  conditions: readonly DeploymentCondition[],
  type: string,
  news: ConditionUpdate,
  now: number,
): DeploymentCondition[] {
  const known = conditions.find((condition) => condition.type === type);
  const isSame = known?.status === news[0] && known.reason === news[1];
  return isSame ? [...conditions] : renewCondition(conditions, type, news, now);
}

function renewCondition(
  conditions: readonly DeploymentCondition[],
  type: string,
  [status, reason, message]: ConditionUpdate,
  now: number,
): DeploymentCondition[] {
  const known = conditions.filter((condition) => condition.type === type);
  const wanted = { type, status, reason, message, lastUpdateTime: timeText(now) };
  return [...conditions.filter((condition) => condition.type !== type), ...withCondition(known, wanted, now)];
}

export function hasDeadline(deployment: Deployment): boolean {
  const seconds = deployment.spec.progressDeadlineSeconds;
  return seconds !== undefined && seconds !== null && seconds !== 2 ** 31 - 1;
}

export function isComplete(deployment: Deployment, status: DeploymentStatus | undefined): boolean {
  const wanted = replicasOf(deployment);
  return (
    (status?.updatedReplicas ?? 0) === wanted &&
    (status?.replicas ?? 0) === wanted &&
    (status?.availableReplicas ?? 0) === wanted &&
    (status?.observedGeneration ?? 0) >= (deployment.metadata.generation ?? 0)
  );
}

/** Whether more pods are updated, ready or available than before, or fewer are old. */
function hasProgressed(before: DeploymentStatus, now: CountedStatus): boolean {
  const { updatedReplicas = 0, replicas = 0, readyReplicas = 0, availableReplicas = 0 } = before;
  return (
    now.updatedReplicas > updatedReplicas ||
    now.replicas - now.updatedReplicas < replicas - updatedReplicas ||
    now.readyReplicas > readyReplicas ||
    now.availableReplicas > availableReplicas
  );
}

/** Returns the progress deadline in ms since the epoch, or undefined if none applies. */
export function deadlineAt(deployment: Deployment, conditions: readonly DeploymentCondition[]): number | undefined {
  const progressing = conditions.find((condition) => condition.type === 'Progressing');
  if (!hasDeadline(deployment) || progressing === undefined) return undefined;
  if (progressing.reason === 'NewReplicaSetAvailable' || progressing.reason === 'ProgressDeadlineExceeded') {
    return undefined;
  }
  return Date.parse(progressing.lastUpdateTime ?? '') + deployment.spec.progressDeadlineSeconds! * 1000;
}

/** Counts the replicas and sets the condition Available. */
export function countedStatus(
  deployment: Deployment,
  newSet: ReplicaSet | undefined,
  oldSets: readonly ReplicaSet[],
  now: number,
) {
  const all = newSet === undefined ? oldSets : [newSet, ...oldSets];
  const available = totalOf(all, availableOf);
  const { collisionCount, conditions = [] } = deployment.status;
  const enough = available >= replicasOf(deployment) - maxUnavailable(deployment);
  const availability = enough
    ? (['True', 'MinimumReplicasAvailable', 'Deployment has minimum availability.'] as const)
    : (['False', 'MinimumReplicasUnavailable', 'Deployment does not have minimum availability.'] as const);
  return {
    observedGeneration: deployment.metadata.generation ?? 0,
    replicas: totalOf(all, (set) => set.status.replicas ?? 0),
    updatedReplicas: newSet?.status.replicas ?? 0,
    readyReplicas: totalOf(all, (set) => set.status.readyReplicas ?? 0),
    availableReplicas: available,
    unavailableReplicas: Math.max(0, totalOf(all, replicasOf) - available),
    ...(collisionCount === undefined ? {} : { collisionCount }),
    conditions: setCondition(conditions, 'Available', availability, now),
  };
}

/** Returns the status during a rollout: countedStatus with the conditions Progressing and ReplicaFailure. */
export function rolloutStatus(
  deployment: Deployment,
  newSet: ReplicaSet | undefined,
  oldSets: readonly ReplicaSet[],
  now: number,
): CountedStatus {
  const status = countedStatus(deployment, newSet, oldSets, now);
  const without = (type: string) => status.conditions.filter((condition) => condition.type !== type);
  const subject =
    newSet === undefined ? `Deployment "${deployment.metadata.name}"` : `ReplicaSet "${newSet.metadata.name}"`;
  const progressing = conditionOf(deployment, 'Progressing');
  if (!hasDeadline(deployment)) status.conditions = without('Progressing');
  const done = status.replicas === status.updatedReplicas && progressing?.reason === 'NewReplicaSetAvailable';
  if (hasDeadline(deployment) && !done) {
    if (isComplete(deployment, status)) {
      const news = ['True', 'NewReplicaSetAvailable', `${subject} has successfully progressed.`] as const;
      status.conditions = setCondition(status.conditions, 'Progressing', news, now);
    } else if (hasProgressed(deployment.status, status)) {
      // The deadline counts from lastUpdateTime, so each progress renews it.
      const news = ['True', 'ReplicaSetUpdated', `${subject} is progressing.`] as const;
      status.conditions = renewCondition(status.conditions, 'Progressing', news, now);
    } else if ((deadlineAt(deployment, status.conditions) ?? Number.POSITIVE_INFINITY) < now) {
      const news = ['False', 'ProgressDeadlineExceeded', `${subject} has timed out progressing.`] as const;
      status.conditions = setCondition(status.conditions, 'Progressing', news, now);
    }
  }
  const failure = [newSet, ...oldSets]
    .flatMap((set) => set?.status.conditions ?? [])
    .find((condition) => condition.type === 'ReplicaFailure' && condition.status === 'True');
  status.conditions =
    failure === undefined
      ? without('ReplicaFailure')
      : setCondition(status.conditions, 'ReplicaFailure', ['True', failure.reason ?? '', failure.message ?? ''], now);
  return status;
}

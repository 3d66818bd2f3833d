/** Bounds for the number of a Deployment's pods, and the numbers noted on its ReplicaSets (Kubernetes Deployment). */

import type { Deployment, ReplicaSet } from '../../api/api-types.js';
import type { Draft } from '../../kit/index.js';
import { scaledValue } from '../int-or-percent.js';

export const REVISION = 'deployment.kubernetes.io/revision';
export const REVISION_HISTORY = 'deployment.kubernetes.io/revision-history';
export const DESIRED_REPLICAS = 'deployment.kubernetes.io/desired-replicas';
export const MAX_REPLICAS = 'deployment.kubernetes.io/max-replicas';

export function replicasOf(object: Deployment | ReplicaSet): number {
  return object.spec.replicas ?? 0;
}

export function availableOf(set: ReplicaSet): number {
  return set.status.availableReplicas ?? 0;
}

export function totalOf(sets: readonly ReplicaSet[], count: (set: ReplicaSet) => number): number {
  return sets.reduce((sum, set) => sum + count(set), 0);
}

export function isRolling(deployment: Deployment): boolean {
  return deployment.spec.strategy?.type !== 'Recreate';
}

function bounds(deployment: Deployment): { surge: number; unavailable: number } {
  const rolling = deployment.spec.strategy?.rollingUpdate ?? {};
  const replicas = replicasOf(deployment);
  const surge = scaledValue(rolling.maxSurge, replicas, 'up', 0);
  const unavailable = scaledValue(rolling.maxUnavailable, replicas, 'down', 0);
  // Both may round to 0, which would block the rollout for ever.
  return { surge, unavailable: surge === 0 && unavailable === 0 ? 1 : unavailable };
}

export function maxSurge(deployment: Deployment): number {
  return isRolling(deployment) ? bounds(deployment).surge : 0;
}

export function maxUnavailable(deployment: Deployment): number {
  const replicas = replicasOf(deployment);
  if (!isRolling(deployment) || replicas === 0) return 0;
  return Math.min(bounds(deployment).unavailable, replicas);
}

/** Returns the integer in an annotation, or undefined. */
export function numberIn(set: Draft<ReplicaSet>, annotation: string): number | undefined {
  const integer = integerIn(set, annotation);
  return integer === undefined ? undefined : Number(integer);
}

/** Returns the set's revision, an integer of 64 bits; 0 if it has none. */
export function revisionOf(set: Draft<ReplicaSet>): bigint {
  return integerIn(set, REVISION) ?? 0n;
}

function integerIn(set: Draft<ReplicaSet>, annotation: string): bigint | undefined {
  const text = set.metadata.annotations?.[annotation];
  return text !== undefined && /^-?\d+$/.test(text) ? BigInt(text) : undefined;
}

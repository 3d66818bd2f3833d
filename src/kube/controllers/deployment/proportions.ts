/**
 * Shares a change of replicas during a rollout among the ReplicaSets, in proportion to their sizes (Kubernetes
 * Deployment).
 */
import type { Deployment, ReplicaSet } from '../../api/api-types.js';
import { byAge } from '../pods.js';
import { MAX_REPLICAS, maxSurge, numberIn, replicasOf, totalOf } from './numbers.js';

/**
 * @param sets all sets with replicas, new and old
 * @returns the new size of each
 */
export function shares(deployment: Deployment, sets: readonly ReplicaSet[]): Map<ReplicaSet, number> {
  const replicas = replicasOf(deployment);
  const max = replicas + maxSurge(deployment);
  const missing = (replicas > 0 ? max : 0) - totalOf(sets, replicasOf);
  // The largest first, where rounding matters least. Among equals, the newest grows first and the oldest shrinks first.
  const order = [...sets].sort((a, b) => replicasOf(b) - replicasOf(a) || (missing > 0 ? byAge(b, a) : byAge(a, b)));
  const sizes = new Map<ReplicaSet, number>();
  let given = 0;
  for (const set of order) {
    const share = missing === 0 ? 0 : shareOf(set, deployment, max, missing - given);
    sizes.set(set, replicasOf(set) + share);
    given += share;
  }
  const first = order[0];
  if (first !== undefined && missing !== 0) {
    sizes.set(first, Math.max(0, (sizes.get(first) as number) + missing - given));
  }
  return sizes;
}

/** @param left replicas still to share, negative when scaling down */
function shareOf(set: ReplicaSet, deployment: Deployment, max: number, left: number): number {
  const size = replicasOf(set);
  if (size === 0 || left === 0) return 0;
  const share = replicasOf(deployment) === 0 ? -size : Math.round((size * max) / before(set, deployment, max)) - size;
  return left > 0 ? Math.min(share, left) : Math.max(share, left);
}

/** Returns the maximum of replicas for which the set was last sized. */
function before(set: ReplicaSet, deployment: Deployment, max: number): number {
  return numberIn(set, MAX_REPLICAS) || deployment.status.replicas || max;
}

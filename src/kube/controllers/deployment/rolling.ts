/**
 * Sizes in a rolling update: how far the new ReplicaSet may grow, and how far the old ones may shrink (Kubernetes
 * Deployment).
 */
import type { Deployment, ReplicaSet } from '../../api/api-types.js';
import { byAge } from '../pods.js';
import { availableOf, isRolling, maxSurge, maxUnavailable, replicasOf, totalOf } from './numbers.js';

/** Returns the size that the new set should have now. @param sets all sets, including the new one if it exists */
export function newSize(deployment: Deployment, sets: readonly ReplicaSet[], current: number): number {
  const replicas = replicasOf(deployment);
  if (!isRolling(deployment) || current > replicas) return replicas;
  const room = replicas + maxSurge(deployment) - totalOf(sets, replicasOf);
  return room <= 0 ? current : current + Math.min(room, replicas - current);
}

/** After a scale-down, the status of a set still counts the pods that are about to be deleted. */
function stayingAvailable(set: ReplicaSet): number {
  return Math.min(availableOf(set), replicasOf(set));
}

/**
 * Returns the sizes that old sets should have now, without unchanged ones. Unavailable pods are removed first, which
 * costs nothing; then available ones, as long as enough remain.
 */
export function oldSizes(
  deployment: Deployment,
  newSet: ReplicaSet,
  oldSets: readonly ReplicaSet[],
): Map<ReplicaSet, number> {
  const sizes = new Map<ReplicaSet, number>();
  const all = [newSet, ...oldSets];
  const floor = replicasOf(deployment) - maxUnavailable(deployment);
  // Unavailable pods of the new set cannot replace old ones yet.
  const most = totalOf(all, replicasOf) - floor - (replicasOf(newSet) - stayingAvailable(newSet));
  if (totalOf(oldSets, replicasOf) === 0 || most <= 0) return sizes;
  const order = [...oldSets].sort(byAge);
  let down = 0;
  for (const set of order) {
    if (down >= most) break;
    const dead = replicasOf(set) - stayingAvailable(set);
    if (replicasOf(set) === 0 || dead <= 0) continue;
    const count = Math.min(most - down, dead);
    sizes.set(set, replicasOf(set) - count);
    down += count;
  }
  let spare = totalOf(all, stayingAvailable) - floor;
  for (const set of order) {
    if (spare <= 0) break;
    const size = sizes.get(set) ?? replicasOf(set);
    if (size === 0) continue;
    const count = Math.min(size, spare);
    sizes.set(set, size - count);
    spare -= count;
  }
  return sizes;
}

/** State of pods, as controllers need it. Source: Kubernetes pod life cycle. */

import type { Pod } from '../api/api-types.js';
import { conditionOf, hasCondition } from '../api/conditions.js';
import type { KubeObject } from '../api/object.js';
import { soonest } from '../kit/index.js';

export function podPhase(pod: Pod): string {
  return pod.status.phase ?? '';
}

export function isTerminating(object: KubeObject): boolean {
  return object.metadata.deletionTimestamp !== undefined;
}

/** Whether the pod has ended, with or without success. */
export function isFinished(pod: Pod): boolean {
  return podPhase(pod) === 'Succeeded' || podPhase(pod) === 'Failed';
}

/** Whether the pod counts as a replica of its controller. */
export function isActive(pod: Pod): boolean {
  return !isFinished(pod) && !isTerminating(pod);
}

export function isReady(pod: Pod): boolean {
  return hasCondition(pod, 'Ready');
}

/** Returns when the pod became ready in ms, or 0 if that is unknown. */
export function readySince(pod: Pod): number {
  return Date.parse(conditionOf(pod, 'Ready')?.lastTransitionTime ?? '') || 0;
}

export function isRunningAndReady(pod: Pod): boolean {
  return podPhase(pod) === 'Running' && isReady(pod);
}

/**
 * Returns the ms until the pod has been ready for `minReadySeconds`: 0 if it is available, Infinity if it is not ready.
 */
export function availableIn(pod: Pod, minReadySeconds: number | undefined, now: number): number {
  if (!isReady(pod)) return Number.POSITIVE_INFINITY;
  if (!minReadySeconds) return 0;
  const since = readySince(pod);
  // Timestamps are in whole seconds, so the result may be up to a second early.
  return since === 0 ? Number.POSITIVE_INFINITY : Math.max(0, since + minReadySeconds * 1000 - now);
}

export function isAvailable(pod: Pod, minReadySeconds: number | undefined, now: number): boolean {
  return availableIn(pod, minReadySeconds, now) === 0;
}

/** Returns the ms until the next ready pod becomes available, or undefined if none is due. */
export function nextAvailable(
  pods: readonly Pod[],
  minReadySeconds: number | undefined,
  now: number,
): number | undefined {
  return soonest(pods.map((pod) => availableIn(pod, minReadySeconds, now)));
}

export function createdAt(object: KubeObject): number {
  return Date.parse(object.metadata.creationTimestamp ?? '') || 0;
}

/** Oldest first; by name if created in the same second. */
export function byAge(a: KubeObject, b: KubeObject): number {
  return createdAt(a) - createdAt(b) || ((a.metadata.name ?? '') < (b.metadata.name ?? '') ? -1 : 1);
}

/** Returns the highest restart count of the pod's containers. */
export function restartsOf(pod: Pod): number {
  const { containerStatuses = [], initContainerStatuses = [] } = pod.status;
  return Math.max(0, ...[...containerStatuses, ...initContainerStatuses].map(({ restartCount = 0 }) => restartCount));
}

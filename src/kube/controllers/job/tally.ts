/**
 * Counts the succeeded and failed pods of a Job, each exactly once, though pods may be deleted at any time:
 *
 *   pod ends --its uid is in the status--> our finalizer is removed --informer shows that--> the uid becomes a count
 *
 * Source: Kubernetes Jobs, tracking with finalizers.
 */
import type { Job, Pod } from '../../api/api-types.js';
import { conditionOf } from '../../api/conditions.js';
import { isFinished, isTerminating, podPhase } from '../pods.js';
import { judge } from './failure-policy.js';
import { Indexes, indexOf } from './indexes.js';

export const TRACKING = 'batch.kubernetes.io/job-tracking';
export const INDEX_FAILURES = 'batch.kubernetes.io/job-index-failure-count';

export interface Tally {
  /** Values for status.succeeded and status.failed. */
  readonly counted: { succeeded: number; failed: number };
  readonly uncounted: { succeeded: string[]; failed: string[] };
  readonly completed: Indexes;
  readonly failedIndexes: Indexes;
  /** Totals, including pods that are only listed by uid so far. */
  readonly succeeded: number;
  readonly failed: number;
  /** Pods whose finalizer may be removed once the status is written. */
  readonly release: Pod[];
  /** Message of the failure policy rule that fails the Job, if one matches. */
  readonly fails: string | undefined;
}

export function isIndexed(job: Job): boolean {
  return job.spec.completionMode === 'Indexed';
}

export function isTracked(pod: Pod): boolean {
  return (pod.metadata.finalizers ?? []).includes(TRACKING);
}

/** Whether the pod has failed, or is being deleted before it could succeed. */
export function hasFailed(job: Job, pod: Pod): boolean {
  const phase = podPhase(pod);
  if (phase === 'Failed') return true;
  if (!isTerminating(pod) || phase === 'Succeeded') return false;
  return job.spec.podReplacementPolicy !== 'Failed' || phase === 'Pending';
}

/** Returns how often the pod's index has failed, including this pod. */
export function failuresOf(pod: Pod): number {
  return Number(pod.metadata.annotations?.[INDEX_FAILURES] ?? 0) + 1;
}

export function tally(job: Job, pods: readonly Pod[]): Tally {
  const { status } = job;
  const indexed = isIndexed(job);
  const limit = indexed ? (job.spec.completions ?? 0) : 0;
  const tracked = new Map(pods.filter(isTracked).map((pod) => [pod.metadata.uid ?? '', pod]));
  const counted = { succeeded: indexed ? 0 : (status.succeeded ?? 0), failed: status.failed ?? 0 };
  const uncounted = { succeeded: [] as string[], failed: [] as string[] };
  for (const how of ['succeeded', 'failed'] as const) {
    for (const uid of status.uncountedTerminatedPods?.[how] ?? []) {
      if (tracked.has(uid)) uncounted[how].push(uid);
      else counted[how]++;
    }
  }
  const completed = Indexes.parse(status.completedIndexes, limit);
  const failedIndexes = Indexes.parse(status.failedIndexes, limit);
  const known = new Set([...uncounted.succeeded, ...uncounted.failed]);
  const release: Pod[] = [];
  let fails: string | undefined;
  for (const [uid, pod] of tracked) {
    const index = indexOf(pod);
    if (known.has(uid)) release.push(pod);
    else if (podPhase(pod) === 'Succeeded') {
      if (!indexed) uncounted.succeeded.push(uid);
      else if (index >= 0 && index < limit) completed.add(index);
      release.push(pod);
    } else if (hasFailed(job, pod)) {
      const verdict = judge(job, pod);
      if (verdict.action === 'FailJob') fails ??= verdict.message;
      if (verdict.action !== 'Ignore') {
        uncounted.failed.push(uid);
        const perIndex = job.spec.backoffLimitPerIndex;
        const isTooMuch = perIndex !== undefined && failuresOf(pod) > perIndex;
        const isIndexLost = verdict.action === 'FailIndex' || isTooMuch;
        if (isIndexLost && index >= 0 && index < limit && !completed.has(index)) failedIndexes.add(index);
      }
      release.push(pod);
    }
  }
  if (indexed) counted.succeeded = completed.size;
  return {
    counted,
    uncounted,
    completed,
    failedIndexes: failedIndexes.without(completed),
    succeeded: counted.succeeded + uncounted.succeeded.length,
    failed: counted.failed + uncounted.failed.length,
    release,
    fails,
  };
}

/** Returns when a pod ended, in ms. */
export function endedAt(pod: Pod, now: number): number {
  const statuses = pod.status.containerStatuses ?? [];
  const ends = statuses.map(({ state }) => Date.parse(state?.terminated?.finishedAt ?? '')).filter((at) => at > 0);
  if (ends.length > 0) return Math.max(...ends);
  const told = pod.metadata.deletionTimestamp ?? conditionOf(pod, 'Ready')?.lastTransitionTime;
  return Math.min(now, Date.parse(told ?? '') || now);
}

/** Returns the number of failures since the last success, and the time of the latest. */
export function recentFailures(job: Job, pods: readonly Pod[], now: number): { count: number; last: number } {
  const over = pods.filter((pod) => isFinished(pod) || hasFailed(job, pod));
  const ends = over.map((pod) => ({ at: endedAt(pod, now), failed: hasFailed(job, pod) }));
  const success = Math.max(0, ...ends.filter((end) => !end.failed).map(({ at }) => at));
  const failures = ends.filter((end) => end.failed && end.at > success);
  return { count: failures.length, last: Math.max(0, ...failures.map(({ at }) => at)) };
}

/**
 * Counts the succeeded and failed pods of a Job, each exactly once, though pods may be deleted at any time:
 *
 *   pod ends --its uid is in the status--> our finalizer is removed --informer shows that--> the uid becomes a count
 *
 * Source: Kubernetes Jobs, tracking with finalizers.
 */
import type { Job, Pod } from '../../api/api-types.js';
import { isActive, isTerminating, podPhase } from '../pods.js';
import { judge } from './failure-policy.js';
import { Indexes, indexOf } from './indexes.js';

export const TRACKING = 'batch.kubernetes.io/job-tracking';
const INDEX_FAILURES = 'batch.kubernetes.io/job-index-failure-count';
const INDEX_IGNORED_FAILURES = 'batch.kubernetes.io/job-index-ignored-failure-count';

export interface Tally {
  /** Values for status.succeeded and status.failed. */
  readonly counted: { succeeded: number; failed: number };
  readonly uncounted: { succeeded: string[]; failed: string[] };
  readonly completed: Indexes;
  readonly failedIndexes: Indexes;
  /** Totals, including pods that are only listed by uid so far, or that await their replacement. */
  readonly succeeded: number;
  readonly failed: number;
  /** Pods whose finalizer may be removed once the status is written. */
  readonly release: Pod[];
  /**
   * With backoffLimitPerIndex, the last failed pod of each index that awaits a retry. Only its annotations record the
   * failures of the index, so it keeps our finalizer, and stays out of the status, until its replacement exists.
   */
  readonly unreplaced: ReadonlyMap<number, Pod>;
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
  return job.spec.podReplacementPolicy !== 'Failed' || (phase === 'Pending' && !pod.spec.nodeName);
}

function countIn(pod: Pod, annotation: string): number {
  return Number(pod.metadata.annotations?.[annotation]) || 0;
}

/** Returns which attempt at its index the pod is, from 1. */
export function attemptOf(pod: Pod): number {
  return countIn(pod, INDEX_FAILURES) + countIn(pod, INDEX_IGNORED_FAILURES) + 1;
}

/** Returns the annotations that pass the failures of an index on to its next pod. */
export function failureAnnotations(job: Job, replaced: Pod | undefined): Record<string, string> {
  if (replaced === undefined) return { [INDEX_FAILURES]: '0' };
  const isIgnored = judge(job, replaced).action === 'Ignore';
  const failures = countIn(replaced, INDEX_FAILURES) + (isIgnored ? 0 : 1);
  const ignored = attemptOf(replaced) - failures;
  return { [INDEX_FAILURES]: String(failures), ...(ignored > 0 && { [INDEX_IGNORED_FAILURES]: String(ignored) }) };
}

interface Ending {
  /** Whether the pods that have not finished count as failed. */
  readonly failsUnfinished: boolean;
}

/** @param ending is given once the Job's outcome is decided. From then on, no pod awaits a replacement. */
export function tally(job: Job, pods: readonly Pod[], ending?: Ending): Tally {
  const { status } = job;
  const indexed = isIndexed(job);
  const tracked = new Map(pods.filter(isTracked).map((pod) => [pod.metadata.uid ?? '', pod]));
  const counted = { succeeded: indexed ? 0 : (status.succeeded ?? 0), failed: status.failed ?? 0 };
  const uncounted = { succeeded: [] as string[], failed: [] as string[] };
  for (const how of ['succeeded', 'failed'] as const) {
    for (const uid of status.uncountedTerminatedPods?.[how] ?? []) {
      if (tracked.has(uid)) uncounted[how].push(uid);
      else counted[how]++;
    }
  }
  const known = new Set([...uncounted.succeeded, ...uncounted.failed]);
  const unlisted = [...tracked].filter(([uid]) => !known.has(uid)).map(([, pod]) => pod);
  const { completed, failedIndexes } = endedIndexes(job, unlisted);
  const unreplaced = ending === undefined ? lastFailures(job, pods, [completed, failedIndexes]) : new Map();
  const release: Pod[] = [];
  let fails: string | undefined;
  let unlistedFailures = 0;
  for (const [uid, pod] of tracked) {
    const hasSucceeded = podPhase(pod) === 'Succeeded';
    if (!hasSucceeded && !hasFailed(job, pod) && !known.has(uid) && !ending?.failsUnfinished) continue;
    const isKept = unreplaced.get(indexOf(pod)) === pod;
    if (!isKept) release.push(pod);
    if (known.has(uid) || (indexed && !hasValidIndex(job, pod))) continue;
    if (hasSucceeded) {
      if (!indexed) uncounted.succeeded.push(uid);
      continue;
    }
    const verdict = judge(job, pod);
    if (verdict.action === 'FailJob') fails ??= verdict.message;
    if (verdict.action === 'Ignore') continue;
    if (isKept) unlistedFailures++;
    else uncounted.failed.push(uid);
  }
  if (indexed) counted.succeeded = completed.size;
  const succeeded = counted.succeeded + uncounted.succeeded.length;
  const failed = counted.failed + uncounted.failed.length + unlistedFailures;
  return { counted, uncounted, completed, failedIndexes, succeeded, failed, release, unreplaced, fails };
}

export function hasValidIndex(job: Job, pod: Pod): boolean {
  return isIndexed(job) && indexOf(pod) >= 0 && indexOf(pod) < (job.spec.completions ?? 0);
}

function endedIndexes(job: Job, tracked: readonly Pod[]): Pick<Tally, 'completed' | 'failedIndexes'> {
  const { completions = 0, backoffLimitPerIndex } = job.spec;
  const completed = Indexes.parse(job.status.completedIndexes, completions);
  const failed = Indexes.parse(job.status.failedIndexes, completions);
  for (const pod of tracked.filter((each) => hasValidIndex(job, each))) {
    if (podPhase(pod) === 'Succeeded') completed.add(indexOf(pod));
    if (backoffLimitPerIndex === undefined || !hasFailed(job, pod)) continue;
    const { action } = judge(job, pod);
    const isPastLimit = action !== 'Ignore' && countIn(pod, INDEX_FAILURES) >= backoffLimitPerIndex;
    if (action === 'FailIndex' || isPastLimit) failed.add(indexOf(pod));
  }
  return { completed, failedIndexes: failed.without(completed) };
}

/** Returns the last failed pod of each index that has not ended and has no active pod. */
function lastFailures(job: Job, pods: readonly Pod[], ended: readonly Indexes[]): Map<number, Pod> {
  if (job.spec.backoffLimitPerIndex === undefined) return new Map();
  const active = new Set(pods.filter(isActive).map(indexOf));
  const failed = pods
    .filter((pod) => isTracked(pod) && hasFailed(job, pod) && hasValidIndex(job, pod))
    .filter((pod) => !active.has(indexOf(pod)) && !ended.some((indexes) => indexes.has(indexOf(pod))))
    .sort((a, b) => attemptOf(a) - attemptOf(b));
  return new Map(failed.map((pod) => [indexOf(pod), pod]));
}

/** Decides whether a Job has ended and, if not, how many pods it needs. Source: Kubernetes Jobs. */
import type { Job, Pod } from '../../api/api-types.js';
import { conditionOf } from '../../api/conditions.js';
import { secondsToMs } from '../../api/encoding/whole-json.js';
import { podPhase } from '../pods.js';
import { Indexes } from './indexes.js';
import type { Tally } from './tally.js';
import { isIndexed } from './tally.js';

export interface Outcome {
  readonly type: 'Complete' | 'Failed';
  readonly reason: string;
  readonly message: string;
}

const failed = (reason: string, message: string): Outcome => ({ type: 'Failed', reason, message });
const complete = (reason: string, message: string): Outcome => ({ type: 'Complete', reason, message });

/** @param active pods that have not ended and are not being deleted */
export function decide(job: Job, sum: Tally, active: readonly Pod[], now: number): Outcome | null {
  for (const [interim, type] of [['FailureTarget', 'Failed'] as const, ['SuccessCriteriaMet', 'Complete'] as const]) {
    const said = conditionOf(job, interim);
    if (said?.status === 'True') return { type, reason: said.reason ?? '', message: said.message ?? '' };
  }
  const { spec } = job;
  if (sum.fails !== undefined) return failed('PodFailurePolicy', sum.fails);
  const limit = spec.backoffLimit ?? 6;
  if (sum.failed > limit || isPastLimitByRestarts(job, active, limit)) {
    return failed('BackoffLimitExceeded', 'Job has reached the specified backoff limit');
  }
  if (deadlineIn(job, now) === 0) {
    return failed('DeadlineExceeded', 'Job was active longer than specified deadline');
  }
  if (isIndexed(job) && spec.backoffLimitPerIndex !== undefined) {
    const lost = sum.failedIndexes.size;
    if (spec.maxFailedIndexes !== undefined && lost > spec.maxFailedIndexes) {
      const why = 'Job has exceeded the specified maximal number of failed indexes';
      return failed('MaxFailedIndexesExceeded', why);
    }
    if (lost > 0 && sum.completed.size + lost >= spec.completions!)
      return failed('FailedIndexes', 'Job has failed indexes');
  }
  const byPolicy = matchesSuccessPolicy(job, sum);
  if (byPolicy !== undefined) return complete('SuccessPolicy', `Matched rules at index ${byPolicy}`);
  const isDone =
    spec.completions === undefined || spec.completions === null
      ? sum.succeeded > 0 && active.length === 0
      : sum.succeeded >= spec.completions;
  return isDone ? complete('CompletionsReached', 'Reached expected number of succeeded pods') : null;
}

/** With restartPolicy OnFailure, restarts of containers count as failures. */
function isPastLimitByRestarts(job: Job, pods: readonly Pod[], limit: number): boolean {
  if (job.spec.template.spec.restartPolicy !== 'OnFailure') return false;
  let restarts = 0;
  for (const pod of pods) {
    if (podPhase(pod) !== 'Running' && podPhase(pod) !== 'Pending') continue;
    const { initContainerStatuses = [], containerStatuses = [] } = pod.status;
    for (const { restartCount = 0 } of [...initContainerStatuses, ...containerStatuses]) restarts += restartCount;
  }
  return limit === 0 ? restarts > 0 : restarts >= limit;
}

function matchesSuccessPolicy(job: Job, { completed }: Tally): number | undefined {
  const { rules = [] } = job.spec.successPolicy ?? {};
  const index = rules.findIndex(({ succeededIndexes, succeededCount }) => {
    const wanted = succeededIndexes === undefined ? null : Indexes.parse(succeededIndexes, job.spec.completions ?? 0);
    const met = wanted === null ? completed.size : wanted.size - wanted.without(completed).size;
    return met >= (succeededCount ?? wanted?.size ?? Number.POSITIVE_INFINITY);
  });
  return index < 0 ? undefined : index;
}

/** Returns the ms until the Job's deadline: 0 if it has passed, undefined if there is none. */
export function deadlineIn(job: Job, now: number): number | undefined {
  const { activeDeadlineSeconds, suspend } = job.spec;
  const started = Date.parse(job.status.startTime ?? '');
  if (activeDeadlineSeconds === undefined || suspend === true || Number.isNaN(started)) return undefined;
  return Math.max(0, started + secondsToMs(activeDeadlineSeconds) - now);
}

/** Returns how many pods should run at once. */
export function wantedActive(job: Job, sum: Tally, active: number): number {
  const { completions, parallelism = 1 } = job.spec;
  if (completions === undefined || completions === null) return sum.succeeded > 0 ? active : parallelism;
  return Math.max(0, Math.min(parallelism, completions - sum.succeeded - sum.failedIndexes.size));
}

/** Delays the replacement of a Job's failed pods. Source: Kubernetes Jobs, pod backoff failure policy. */
import type { Job, Pod } from '../../api/api-types.js';
import { conditionOf } from '../../api/conditions.js';
import { secondsToMs } from '../../api/encoding/whole-json.js';
import { createdAt, podPhase } from '../pods.js';
import { attemptOf, hasFailed, isTracked } from './tally.js';

/** Backoff before the next pod after a failure. It doubles with each failure. */
const BACKOFF_MS = 10_000;
const BACKOFF_MAX_MS = 600_000;
/** More failures than this do not lengthen the backoff. */
const FAILURES_MAX = 7;

/** Returns the ms until the next pod may be created. */
export function backoffIn(failures: { count: number; last: number }, now: number): number {
  if (failures.count === 0) return 0;
  const wait = Math.min(BACKOFF_MAX_MS, BACKOFF_MS * 2 ** (failures.count - 1));
  return Math.max(0, failures.last + wait - now);
}

/** Returns the ms until a failed pod may be replaced in a Job with backoffLimitPerIndex. */
export function indexBackoffIn(failed: Pod | undefined, now: number): number {
  return failed === undefined ? 0 : backoffIn({ count: attemptOf(failed), last: endedAt(failed) }, now);
}

/** The failures of a Job since its last success. They are kept in memory, because a counted pod may be deleted. */
export class RecentFailures {
  /** When each failed pod ended, by uid. */
  #ends = new Map<string, number>();
  #lastSuccess = 0;

  record(job: Job, pods: readonly Pod[]): void {
    for (const pod of pods.filter(isTracked)) {
      if (hasFailed(job, pod)) this.#ends.set(pod.metadata.uid ?? '', endedAt(pod));
      else if (podPhase(pod) === 'Succeeded') this.#lastSuccess = Math.max(this.#lastSuccess, endedAt(pod));
    }
    this.#ends = new Map([...this.#ends].filter(([, at]) => at > this.#lastSuccess).slice(-FAILURES_MAX));
  }

  backoffIn(now: number): number {
    return backoffIn({ count: this.#ends.size, last: Math.max(...this.#ends.values()) }, now);
  }
}

/** Returns when a pod ended, in ms. It must not depend on the present time, or the backoff would never pass. */
function endedAt(pod: Pod): number {
  const statuses = pod.status.containerStatuses ?? [];
  const lastExit = Math.max(0, ...statuses.map(({ state }) => Date.parse(state?.terminated?.finishedAt ?? '')));
  const ready = conditionOf(pod, 'Ready');
  const unreadyAt = ready?.status === 'False' ? Date.parse(ready.lastTransitionTime ?? '') : 0;
  const { deletionTimestamp = '', deletionGracePeriodSeconds = 0 } = pod.metadata;
  const deletedAt = Date.parse(deletionTimestamp) - secondsToMs(deletionGracePeriodSeconds);
  return lastExit || unreadyAt || deletedAt || createdAt(pod);
}

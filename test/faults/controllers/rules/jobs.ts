import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { History } from '../history.js';
import {
  conditionOf,
  hasEnded,
  hasFinalizer,
  holds,
  isActive,
  isDeleting,
  isFinished,
  isOwnedBy,
  titleOf,
  uidOf,
} from '../objects.js';
import type { Rule } from './rule.js';
import { NOT_APPLICABLE, victimOf, wrongStatus } from './rule.js';

const TRACKING = 'batch.kubernetes.io/job-tracking';
const actor = 'job-controller';

const isIndexed = (job: KubeObject): boolean => job.spec.completionMode === 'Indexed';
const indexOf = (pod: KubeObject) => pod.metadata.annotations?.['batch.kubernetes.io/job-completion-index'];
const uncounted = (job: KubeObject, how: string): string[] => job.status.uncountedTerminatedPods?.[how] ?? [];

/** Returns the uids of all pods that the Job has ever listed as `succeeded`, or as `failed`. */
function listed(job: KubeObject, how: string, history: History): Set<string> {
  return new Set(history.versionsOf(uidOf(job)).flatMap((version) => uncounted(version, how)));
}

/** Counts the pods that have ever succeeded, or their indexes. */
function successes(job: KubeObject, history: History): number {
  const pods = history.timeline.flatMap((entry) =>
    'object' in entry && isOwnedBy(entry.object, job) ? [entry.object] : [],
  );
  return new Set(pods.filter(({ status }) => status.phase === 'Succeeded').map(isIndexed(job) ? indexOf : uidOf)).size;
}

/**
 * Whether the pod is the last failed one of its index, in a Job that may start no pod. Only its annotations count the failures of the
 * index, so Kubernetes keeps it until it is replaced (job: canRemoveFinalizer and getPodsWithDelayedDeletionPerIndex).
 */
export function awaitsReplacement(pod: KubeObject, history: History): boolean {
  const job = history.controllerOf(pod);
  if (job?.spec.backoffLimitPerIndex === undefined || job.spec.parallelism > 0) return false;
  if (isDeleting(job) || isFinished(job) || pod.status.phase === 'Succeeded') return false;
  const kept = history
    .ownedBy(job, 'Pod')
    .filter((other) => hasFinalizer(other, TRACKING) && indexOf(other) === indexOf(pod));
  return kept.length === 1 && uidOf(kept[0]!) === uidOf(pod);
}

export const JOB_RULES: Rule[] = [
  {
    says: 'A Job counts each pod once',
    upstream: 'job: trackJobStatusAndRemoveFinalizers and cleanUncountedPodsWithoutFinalizers',
    kind: 'Job',
    actor,
    onWrite({ object: job }, history) {
      const succeeded = listed(job, 'succeeded', history);
      const failed = listed(job, 'failed', history);
      if ([...succeeded].some((uid) => failed.has(uid)))
        return `${titleOf(job)} counts a pod as succeeded and as failed`;
      if (job.status.succeeded > successes(job, history))
        return `${titleOf(job)} counts more successes than there were`;
      return wrongStatus(job, {
        failed: failed.size - uncounted(job, 'failed').length,
        ...(!isIndexed(job) && { succeeded: succeeded.size - uncounted(job, 'succeeded').length }),
      });
    },
  },
  {
    says: 'A running Job records a pod that has ended before it removes its finalizer',
    upstream: 'job: flushUncountedAndRemoveFinalizers',
    kind: 'Pod',
    actor,
    onWrite({ before, after, object: pod }, history) {
      const job = history.controllerOf(pod);
      const known = history.atRest(pod);
      if (!hasFinalizer(before, TRACKING) || hasFinalizer(after, TRACKING)) return NOT_APPLICABLE;
      // A pod that is no longer needed loses its finalizer uncounted, and may end just before that.
      if (!known || !hasEnded(known) || !job || isDeleting(job) || isFinished(job)) return NOT_APPLICABLE;
      if (history.all('Namespace').some(isDeleting)) return NOT_APPLICABLE;
      if (job.spec.podFailurePolicy && holds(pod, 'DisruptionTarget')) return NOT_APPLICABLE;
      if (isIndexed(job) && pod.status.phase === 'Succeeded') return NOT_APPLICABLE;
      const isListed = ['succeeded', 'failed'].some((how) => listed(job, how, history).has(uidOf(pod)));
      return !isListed && `${titleOf(job)} has not recorded ${titleOf(pod)}`;
    },
  },
  {
    says: 'A Job creates no pod above its parallelism, for a busy index, while it is suspended, or after its end',
    upstream: 'job: manageJob',
    kind: 'Pod',
    actor,
    needsCalm: true,
    onWrite({ before, object: pod }, history) {
      const job = history.controllerOf(pod);
      if (before !== undefined || job === undefined) return NOT_APPLICABLE;
      const pods = history.ownedBy(job, 'Pod').filter(isActive);
      const limits = history
        .viewsOf(job)
        .map((view) => (view.spec.suspend || isFinished(view) ? 0 : view.spec.parallelism));
      if (pods.length > Math.max(...limits)) return `${titleOf(job)} has ${pods.length} active pods`;
      const twin = isIndexed(job) && pods.find((other) => other !== pod && indexOf(other) === indexOf(pod));
      return twin && `${titleOf(twin)} has the same index`;
    },
  },
  {
    says: 'A Job completes only with enough successes, and fails only beyond one of its limits',
    upstream: 'job: syncJob and pastActiveDeadline',
    kind: 'Job',
    actor,
    onWrite({ object: job }, history) {
      const {
        completions = 1,
        backoffLimit,
        backoffLimitPerIndex = Infinity,
        activeDeadlineSeconds = Infinity,
      } = job.spec;
      if (holds(job, 'Complete'))
        return successes(job, history) < completions && `${titleOf(job)} is complete too early`;
      if (!holds(job, 'Failed')) return NOT_APPLICABLE;
      const isLate = Date.now() >= Date.parse(job.metadata.creationTimestamp!) + activeDeadlineSeconds * 1000;
      const mayFail = isLate || job.status.failed > Math.min(backoffLimit, backoffLimitPerIndex);
      return !mayFail && `${titleOf(job)} fails after ${job.status.failed ?? 0} failed pods`;
    },
  },
  {
    says: 'A Job has a start time and counts its pods, even while new pods are rejected',
    upstream: 'job: syncJob, which writes the status before it returns the error of manageJob',
    kind: 'Job',
    afterFaults(job, history) {
      if (isDeleting(job) || isFinished(job) || job.spec.suspend || history.isProtected(job)) return NOT_APPLICABLE;
      if (job.status.startTime === undefined) return `${titleOf(job)} has no start time`;
      const waiting = history
        .ownedBy(job, 'Pod')
        .find((pod) => pod.status.phase === 'Succeeded' && hasFinalizer(pod, TRACKING) && !history.isProtected(pod));
      return waiting && `${titleOf(job)} has not counted ${titleOf(waiting)}`;
    },
  },
  {
    says: 'A Job finishes, with all pods counted',
    upstream: 'job: syncJob and enactJobFinished',
    kind: 'Job',
    atEnd(job) {
      if (!isFinished(job) && job.spec.parallelism > 0) return `${titleOf(job)} has not finished`;
      if (['succeeded', 'failed'].some((how) => uncounted(job, how).length > 0))
        return `${titleOf(job)} has uncounted pods`;
      return wrongStatus(job, { active: 0, ready: 0, terminating: 0 });
    },
  },
  {
    says: 'No pod keeps the finalizer of a Job that has finished or is gone',
    upstream: 'job: syncOrphanPod',
    kind: 'Pod',
    atEnd(pod, history) {
      const job = history.controllerOf(pod);
      return (
        hasFinalizer(pod, TRACKING) && (job === undefined || isFinished(job)) && `${titleOf(pod)} has the finalizer`
      );
    },
  },
  {
    says: 'A finished Job is deleted when its TTL has passed, and no earlier',
    upstream: 'ttlafterfinished: processJob and processTTL',
    kind: 'Job',
    actor: 'ttl-after-finished-controller',
    onWrite(write) {
      const job = victimOf(write);
      if (job === undefined) return NOT_APPLICABLE;
      const end = conditionOf(job, 'Complete') ?? conditionOf(job, 'Failed');
      const isDue = Date.parse(end?.lastTransitionTime) + job.spec.ttlSecondsAfterFinished * 1000 <= Date.now();
      return !isDue && `${titleOf(job)} is deleted too early`;
    },
    atEnd(job) {
      if (job.spec.ttlSecondsAfterFinished === undefined) return NOT_APPLICABLE;
      return isFinished(job) && `${titleOf(job)} is left`;
    },
  },
];

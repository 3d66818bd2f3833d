import type { Job, Pod } from '../../api/api-types.js';
import { conditionOf, hasCondition, withCondition } from '../../api/conditions.js';
import { timeText } from '../../api/time-text.js';
import type { ControllerContext, Draft, EventRecorder, Source, WorkQueue } from '../../kit/index.js';
import { controllerOf, JOBS, keyOf, NAMESPACES, on, orNull, PODS, soonest } from '../../kit/index.js';
import { Children } from '../children.js';
import { PodControl, RECHECK_MS } from '../pod-control.js';
import { isActive, isFinished, isReady, isTerminating } from '../pods.js';
import { sameStatus } from '../semantic-equality.js';
import { Written } from '../written-objects.js';
import { indexBackoffIn, RecentFailures } from './backoff.js';
import type { Outcome } from './decide.js';
import { deadlineIn, decide, wantedActive } from './decide.js';
import { excessPods, leastProgressFirst, missingIndexes, newPod } from './job-pods.js';
import type { Tally } from './tally.js';
import { hasFailed, isIndexed, isTracked, TRACKING, tally } from './tally.js';

/** Limit for pods created or deleted in one sync. */
const BURST = 500;
const MANAGER = 'kubernetes.io/job-controller';

interface PodChanges {
  readonly create?: readonly Draft<Pod>[];
  /** These pods are not needed, so they do not count as failed. */
  readonly remove?: readonly Pod[];
}

export function isJobFinished(job: Job): boolean {
  return hasCondition(job, 'Complete') || hasCondition(job, 'Failed');
}

export class JobSync {
  /** Queue the Jobs to sync. */
  readonly sources: readonly Source[];
  readonly #context: ControllerContext;
  readonly #queue: WorkQueue;
  readonly #recorder: EventRecorder;
  readonly #control: PodControl;
  readonly #pods: Children<Job, Pod>;
  /** With an older status, pods would be counted again. */
  readonly #jobs: Written<Job>;
  /** By uid of the Job. */
  readonly #failures = new Map<string, RecentFailures>();

  constructor(context: ControllerContext, queue: WorkQueue) {
    this.#context = context;
    const owners = context.informers.of(JOBS);
    this.#jobs = new Written(owners);
    this.#queue = queue;
    this.#recorder = context.recorder('job-controller');
    this.#control = new PodControl(context, this.#recorder);
    const { expectations } = this.#control;
    const children = context.informers.of(PODS);
    this.#pods = new Children(context, { children, owners, kind: 'Job', expectations });
    const deletedJobs = on(owners, (job, { isDeleted }) => {
      if (isDeleted) this.#failures.delete(job.metadata.uid ?? '');
      return [];
    });
    const deletedNamespaces = on(context.informers.of(NAMESPACES), (namespace) =>
      isTerminating(namespace) ? owners.list(namespace.metadata.name).map(keyOf) : [],
    );
    this.sources = [this.#control.ownersFrom(owners), this.#jobs, this.#pods, deletedJobs, deletedNamespaces];
  }

  async sync(key: string): Promise<void> {
    const job = this.#jobs.get(key);
    if (job === undefined || (job.spec.managedBy ?? MANAGER) !== MANAGER) return;
    const fulfilled = this.#control.expectations.fulfilled(key);
    const { namespace = '', uid = '' } = job.metadata;
    const failures = this.#failures.get(uid) ?? new RecentFailures();
    this.#failures.set(uid, failures);
    const pods = await this.#claim(job);
    // A terminating namespace deletes its Jobs only when all its pods are gone.
    const within = this.#context.informers.of(NAMESPACES).get('', namespace);
    if (isTerminating(job) || isJobFinished(job) || (within !== undefined && isTerminating(within))) {
      // Our finalizer would block the deletion of these pods, which no longer need to be counted.
      await Promise.all(pods.filter((pod) => isTracked(pod)).map((pod) => this.release(pod)));
      return;
    }
    const now = this.#context.clock.now();
    failures.record(job, pods);
    let sum = tally(job, pods);
    const active = pods.filter(isActive);
    const outcome = decide(job, sum, active, now);
    if (outcome !== null) {
      await this.#stopPods(job, outcome, pods);
      // The outcome is final, so the write that records it must list every failed pod. Later, such a pod may succeed or vanish.
      sum = tally(job, pods, { failsUnfinished: fulfilled && outcome.type === 'Failed' });
    }
    const { create = [], remove = [] } = outcome === null && fulfilled ? this.#plan(job, sum, pods, failures) : {};
    const { created, error } = await this.#control.change(job, create, remove, (pod) => this.release(pod));
    const removed = error === null ? remove.length : 0;
    const running = outcome === null ? active.length + created - removed : 0;
    const status = this.#status(job, sum, pods, running, outcome, fulfilled);
    const changed = { ...job, status };
    if (!sameStatus(job.status, status)) {
      const written = await this.#context.client.resource(JOBS).update(namespace, changed, 'status');
      this.#jobs.put(written);
      this.#recordEvents(job, written);
    }
    await Promise.all(sum.release.map((pod) => this.release(pod)));
    const deadline = deadlineIn(changed, now);
    if (deadline !== undefined && outcome === null) this.#queue.addAfter(key, deadline + 1);
    if (!fulfilled || !this.#control.expectations.fulfilled(key)) this.#queue.addAfter(key, RECHECK_MS);
    // Thrown last: a Job whose pods are rejected still has to count its finished pods and to meet its deadline.
    if (error !== null) throw error;
  }

  /** Removes our finalizer from a pod. */
  async release(pod: Pod): Promise<void> {
    const { namespace = '', name = '', uid = '' } = pod.metadata;
    const metadata = { uid, '$deleteFromPrimitiveList/finalizers': [TRACKING] };
    await orNull(this.#context.client.resource(PODS).patch(namespace, name, 'strategic', { metadata }));
  }

  async #claim(job: Job): Promise<Pod[]> {
    const orphans = new Set(
      this.#pods
        .candidates(job)
        .filter((pod) => controllerOf(pod) === undefined)
        .map(keyOf),
    );
    const client = this.#context.client.resource(PODS);
    const pods = await this.#pods.claim(job);
    for (const [i, pod] of pods.entries()) {
      if (!orphans.has(keyOf(pod)) || isTracked(pod)) continue;
      // Track adopted pods, so that they are counted from now on.
      const { namespace = '', name = '', uid = '' } = pod.metadata;
      pods[i] = await client.patch(namespace, name, 'strategic', { metadata: { uid, finalizers: [TRACKING] } });
    }
    return pods;
  }

  /** Decides which pods to create or delete now, and queues the Job for the end of each backoff. */
  #plan(job: Job, sum: Tally, pods: readonly Pod[], failures: RecentFailures): PodChanges {
    const active = pods.filter(isActive);
    if (job.spec.suspend === true) return { remove: active };
    const wanted = wantedActive(job, sum, active.length);
    const surplus = isIndexed(job) ? excessPods(job, sum, active) : [];
    const rest = active.filter((pod) => !surplus.includes(pod));
    surplus.push(...leastProgressFirst(rest).slice(0, Math.max(0, rest.length - wanted)));
    if (surplus.length > 0) return { remove: surplus.slice(0, BURST) };
    // With podReplacementPolicy Failed, a terminating pod is replaced only when it has ended.
    const going = pods.filter((pod) => isTerminating(pod) && !isFinished(pod));
    const busy = job.spec.podReplacementPolicy === 'Failed' ? [...active, ...going] : active;
    const missing = Math.min(BURST, wanted - busy.length);
    if (missing <= 0) return {};
    const now = this.#context.clock.now();
    const indexes = isIndexed(job)
      ? missingIndexes(job, sum, busy, missing)
      : Array<undefined>(missing).fill(undefined);
    const isPerIndex = job.spec.backoffLimitPerIndex !== undefined;
    const waits = indexes.map((index) =>
      isPerIndex ? indexBackoffIn(sum.unreplaced.get(index!), now) : failures.backoffIn(now),
    );
    const next = soonest(waits);
    if (next !== undefined) this.#queue.addAfter(keyOf(job), next);
    return { create: indexes.filter((_, i) => waits[i] === 0).map((index) => newPod(job, index, sum)) };
  }

  /** Stops the remaining pods of a Job that has ended. A Job that succeeded releases them first, uncounted. */
  async #stopPods(job: Job, outcome: Outcome, pods: readonly Pod[]): Promise<void> {
    if (outcome.type === 'Complete') {
      const unneeded = pods.filter((pod) => isTracked(pod) && !isFinished(pod) && !hasFailed(job, pod));
      await Promise.all(unneeded.map((pod) => this.release(pod)));
    }
    await Promise.all(pods.filter(isActive).map((pod) => this.#control.delete(job, pod)));
  }

  /**
   * @param isAllKnown whether the informer shows all pods that we created. Before that the Job must not end, or a late
   * pod would never be stopped.
   */
  #status(job: Job, sum: Tally, pods: readonly Pod[], active: number, outcome: Outcome | null, isAllKnown: boolean) {
    const now = this.#context.clock.now();
    const { suspend = false } = job.spec;
    const old = job.status;
    let conditions = old.conditions ?? [];
    const status = {
      ...old,
      active,
      ready: pods.filter((pod) => isActive(pod) && isReady(pod)).slice(0, active).length,
      terminating: pods.filter((pod) => isTerminating(pod) && !isFinished(pod)).length,
      succeeded: sum.counted.succeeded,
      failed: sum.counted.failed,
      uncountedTerminatedPods: sum.uncounted,
    };
    if (isIndexed(job)) {
      status.completedIndexes = String(sum.completed);
      // The count may fall only while the Job can be scaled.
      if (job.spec.completions !== job.spec.parallelism)
        status.succeeded = Math.max(status.succeeded, old.succeeded ?? 0);
      if (job.spec.backoffLimitPerIndex !== undefined) status.failedIndexes = String(sum.failedIndexes);
    }
    if (outcome !== null) {
      const { type, reason, message } = outcome;
      status.startTime ??= timeText(now);
      const interim = type === 'Failed' ? 'FailureTarget' : 'SuccessCriteriaMet';
      conditions = withProbe(conditions, { type: interim, status: 'True', reason, message }, now);
      const isSettled =
        isAllKnown &&
        sum.uncounted.succeeded.length + sum.uncounted.failed.length + sum.release.length === 0 &&
        pods.every(isFinished);
      if (isSettled) {
        conditions = withProbe(conditions, { type, status: 'True', reason, message }, now);
        if (type === 'Complete') status.completionTime = timeText(Math.max(now, Date.parse(status.startTime)));
      }
    } else if (suspend) {
      const paused = { type: 'Suspended', status: 'True', reason: 'JobSuspended', message: 'Job suspended' };
      conditions = withProbe(conditions, paused, now);
      delete status.startTime;
    } else {
      if (conditionOf(job, 'Suspended')?.status === 'True') {
        const resumed = { type: 'Suspended', status: 'False', reason: 'JobResumed', message: 'Job resumed' };
        conditions = withProbe(conditions, resumed, now);
      }
      status.startTime ??= timeText(now);
    }
    if (conditions.length > 0) status.conditions = conditions;
    return status;
  }

  #recordEvents(old: Job, job: Job): void {
    const turned = (type: string, status = 'True') =>
      conditionOf(job, type)?.status === status && conditionOf(old, type)?.status !== status;
    if (turned('Complete')) this.#recorder.event(job, 'Normal', 'Completed', 'Job completed');
    const failure = conditionOf(job, 'Failed');
    if (turned('Failed')) this.#recorder.event(job, 'Warning', failure?.reason ?? '', failure?.message ?? '');
    if (turned('Suspended')) this.#recorder.event(job, 'Normal', 'Suspended', 'Job suspended');
    if (turned('Suspended', 'False')) this.#recorder.event(job, 'Normal', 'Resumed', 'Job resumed');
  }
}

function withProbe(...[conditions, wanted, now]: Parameters<typeof withCondition>): ReturnType<typeof withCondition> {
  const made = withCondition(conditions, wanted, now);
  return made.map((each) => (each.type === wanted.type ? { ...each, lastProbeTime: each.lastTransitionTime! } : each));
}

import type { Job, Pod } from '../../api/api-types.js';
import { conditionOf, hasCondition, withCondition } from '../../api/conditions.js';
import { timeText } from '../../api/time-text.js';
import type { ControllerContext, Draft, EventRecorder, Source, WorkQueue } from '../../kit/index.js';
import { controllerOf, JOBS, keyOf, NAMESPACES, on, PODS, soonest } from '../../kit/index.js';
import { Children } from '../children.js';
import type { Failures } from '../failures.js';
import { tryAll } from '../failures.js';
import { PodControl, RECHECK_MS } from '../pod-control.js';
import { isActive, isFinished, isReady, isTerminating } from '../pods.js';
import { patchSeen } from '../seen-objects.js';
import { sameStatus } from '../semantic-equality.js';
import { Written } from '../written-objects.js';
import { indexBackoffIn, RecentFailures } from './backoff.js';
import type { Outcome } from './decide.js';
import { deadlineIn, decide, wantedActive } from './decide.js';
import { INDEX } from './indexes.js';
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

  async sync(key: string, failures: Failures): Promise<void> {
    const job = this.#jobs.get(key);
    if (job === undefined || (job.spec.managedBy ?? MANAGER) !== MANAGER) return;
    const fulfilled = this.#control.expectations.fulfilled(key);
    const { namespace = '', uid = '' } = job.metadata;
    const recent = this.#failures.get(uid) ?? new RecentFailures();
    this.#failures.set(uid, recent);
    const pods = await this.#claim(job, failures);
    // A terminating namespace deletes its Jobs only when all its pods are gone.
    const within = this.#context.informers.of(NAMESPACES).get('', namespace);
    if (isTerminating(job) || isJobFinished(job) || (within !== undefined && isTerminating(within))) {
      // Our finalizer would block the deletion of these pods, which no longer need to be counted.
      return tryAll(pods.filter(isTracked), (pod) => this.release(pod));
    }
    const now = this.#context.clock.now();
    recent.record(job, pods);
    let sum = tally(job, pods);
    const active = pods.filter(isActive);
    const outcome = decide(job, sum, active, now);
    let stopped = 0;
    if (outcome !== null) {
      stopped = await this.#stopPods(job, outcome, pods, failures);
      // The outcome is final, so the write that records it must list every failed pod. Later, such a pod may succeed or vanish.
      sum = tally(job, pods, { failsUnfinished: fulfilled && outcome.type === 'Failed' });
    }
    const { create = [], remove = [] } = outcome === null && fulfilled ? this.#plan(job, sum, pods, recent) : {};
    const beforeDelete = (pod: Pod) => this.release(pod);
    const placeOf = (pod: Draft<Pod>) => pod.metadata.annotations?.[INDEX] ?? '';
    const { created, removed } = await this.#control.change(job, { create, remove, placeOf, beforeDelete }, failures);
    const status = this.#status(job, sum, pods, active.length + created - removed - stopped, outcome, fulfilled);
    const changed = { ...job, status };
    const deadline = deadlineIn(changed, now);
    if (deadline !== undefined && outcome === null) this.#queue.addAfter(key, deadline + 1);
    if (!fulfilled || !this.#control.expectations.fulfilled(key)) this.#queue.addAfter(key, RECHECK_MS);
    if (!sameStatus(job.status, status)) {
      const written = await this.#context.client.resource(JOBS).update(namespace, changed, 'status');
      this.#jobs.put(written);
      this.#recordEvents(job, written);
    }
    // Only now, since a released pod may vanish, and must be in the status by then.
    await tryAll(sum.release, (pod) => this.release(pod));
  }

  /** Removes our finalizer from a pod. */
  async release(pod: Pod): Promise<void> {
    const metadata = { '$deleteFromPrimitiveList/finalizers': [TRACKING] };
    await patchSeen(this.#context.client.resource(PODS), pod, 'strategic', { metadata });
  }

  async #claim(job: Job, failures: Failures): Promise<Pod[]> {
    const orphans = new Set(
      this.#pods
        .candidates(job)
        .filter((pod) => controllerOf(pod) === undefined)
        .map(keyOf),
    );
    const client = this.#context.client.resource(PODS);
    const pods = await this.#pods.claim(job, failures);
    for (const [i, pod] of pods.entries()) {
      if (!orphans.has(keyOf(pod)) || isTracked(pod) || controllerOf(pod) === undefined) continue;
      // Track adopted pods, so that they are counted from now on.
      pods[i] =
        (await failures.keep(patchSeen(client, pod, 'strategic', { metadata: { finalizers: [TRACKING] } }))) ?? pod;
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

  /**
   * Stops the remaining pods of a Job that has ended. A Job that succeeded releases them first, uncounted.
   * @returns how many of the active pods were stopped
   */
  async #stopPods(job: Job, outcome: Outcome, pods: readonly Pod[], failures: Failures): Promise<number> {
    let stopped = 0;
    const stop = async (pod: Pod): Promise<void> => {
      const isUnneeded = isTracked(pod) && !isFinished(pod) && !hasFailed(job, pod);
      if (outcome.type === 'Complete' && isUnneeded) await this.release(pod);
      if (!isActive(pod)) return;
      await this.#control.delete(job, pod);
      stopped++;
    };
    await failures.keep(tryAll(pods, stop));
    return stopped;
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

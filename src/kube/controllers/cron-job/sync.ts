import type { CronJob, CronJobStatus, Job, ObjectReference } from '../../api/api-types.js';
import { conditionOf, hasCondition } from '../../api/conditions.js';
import type { Schedule } from '../../api/cron/schedule.js';
import { parseSchedule } from '../../api/cron/schedule.js';
import { wallText } from '../../api/cron/wall-clock.js';
import { secondsToMs } from '../../api/encoding/whole-json.js';
import { timeText } from '../../api/time-text.js';
import type { ApiClient, EventRecorder, KubeClock, ResourceClient } from '../../kit/index.js';
import {
  CRON_JOBS,
  controllerRef,
  isAlreadyExists,
  isControlledBy,
  isNamespaceTerminating,
  JOBS,
  orNull,
} from '../../kit/index.js';
import type { Failures } from '../failures.js';
import { tryAll } from '../failures.js';
import { isTerminating } from '../pods.js';
import { deleteSeen } from '../seen-objects.js';

const MISSED_MAX = 100;
const SCHEDULED_AT = 'batch.kubernetes.io/cronjob-scheduled-timestamp';

export interface CronJobParts {
  readonly client: ApiClient;
  readonly clock: KubeClock;
  readonly events: EventRecorder;
  readonly failures: Failures;
}

/** Syncs one CronJob with its Jobs. */
export class CronJobSync {
  /** Status to write afterwards, also if a step has failed. */
  readonly status: CronJobStatus;
  readonly #parts: CronJobParts;
  readonly #cron: CronJob;
  readonly #children: readonly Job[];
  readonly #jobs: ResourceClient<Job>;
  readonly #namespace: string;
  #active: ObjectReference[];

  constructor(parts: CronJobParts, cron: CronJob, children: readonly Job[]) {
    this.#parts = parts;
    this.#cron = cron;
    this.#children = children;
    this.#jobs = parts.client.resource(JOBS);
    this.#namespace = cron.metadata.namespace ?? '';
    this.status = { ...cron.status };
    this.#active = [...(cron.status.active ?? [])];
  }

  /** @returns the next scheduled time in ms, or undefined if there is none */
  async run(): Promise<number | undefined> {
    try {
      await this.#reconcile();
      await this.#parts.failures.keep(tryAll(this.#surplus(), (job) => this.#remove(job.metadata)));
      return await this.#schedule();
    } finally {
      if (this.#active.length > 0) this.status.active = this.#active;
      else delete this.status.active;
    }
  }

  /** Updates the active Jobs and the last success from the Jobs that exist. */
  async #reconcile(): Promise<void> {
    for (const job of this.#children) {
      const { uid, name } = job.metadata;
      const isListed = this.#active.some((ref) => ref.uid === uid);
      const isComplete = hasCondition(job, 'Complete');
      const isOver = isComplete || hasCondition(job, 'Failed');
      if (!isListed && !isOver) {
        // Our copy of the status may lag: read it live before reporting an unexpected Job.
        const fresh = await orNull(
          this.#parts.client.resource(CRON_JOBS).get(this.#namespace, this.#cron.metadata.name ?? ''),
        );
        if (fresh?.status.active?.some((ref) => ref.uid === uid)) continue;
        this.#recordEvent(
          'UnexpectedJob',
          `Saw a job that the controller did not create or forgot: ${name}`,
          'Warning',
        );
      } else if (isListed && isOver) {
        this.#active = this.#active.filter((ref) => ref.uid !== uid);
        const how = isComplete ? 'Complete' : 'Failed';
        this.#recordEvent('SawCompletedJob', `Saw completed job: ${name}, condition: ${how}`);
      }
      const ended = job.status.completionTime ?? conditionOf(job, 'Complete')?.lastTransitionTime;
      const { lastSuccessfulTime = '' } = this.status;
      if (isComplete && ended !== undefined && lastSuccessfulTime < ended) this.status.lastSuccessfulTime = ended;
    }
    const dropIfMissing = async (ref: ObjectReference): Promise<void> => {
      if (this.#children.some((job) => job.metadata.uid === ref.uid)) return;
      const job = await orNull(this.#jobs.get(this.#namespace, ref.name ?? ''));
      if (job?.metadata.uid === ref.uid) return;
      this.#active = this.#active.filter((other) => other !== ref);
      this.#recordEvent('MissingJob', `Active job went missing: ${ref.name}`);
    };
    await this.#parts.failures.keep(tryAll(this.#active, dropIfMissing));
  }

  /** Returns the oldest finished Jobs beyond the history limits. */
  #surplus(): Job[] {
    const { successfulJobsHistoryLimit: Complete, failedJobsHistoryLimit: Failed } = this.#cron.spec;
    const startOf = (job: Job) => job.status.startTime ?? job.metadata.creationTimestamp ?? '';
    return Object.entries({ Complete, Failed }).flatMap(([type, limit]) => {
      const over = this.#children.filter((job) => hasCondition(job, type) && !isTerminating(job));
      over.sort((a, b) => (startOf(a) < startOf(b) ? -1 : 1));
      return over.slice(0, Math.max(0, over.length - (limit ?? over.length)));
    });
  }

  async #remove({ name = '', uid = '' }: { readonly name?: string; readonly uid?: string }): Promise<void> {
    const metadata = { namespace: this.#namespace, name, uid };
    const wasThere = await deleteSeen(this.#jobs, { metadata }, { propagationPolicy: 'Background' });
    this.#active = this.#active.filter((ref) => ref.uid !== uid);
    if (wasThere) this.#recordEvent('SuccessfulDelete', `Deleted job ${name}`);
  }

  async #schedule(): Promise<number | undefined> {
    const { spec } = this.#cron;
    if (isTerminating(this.#cron) || spec.suspend === true) return undefined;
    let times: Schedule;
    try {
      times = parseSchedule(spec.schedule, spec.timeZone ?? undefined);
    } catch (err) {
      const what = `unparseable schedule: ${JSON.stringify(spec.schedule)} : ${(err as Error).message}`;
      this.#recordEvent('UnparseableSchedule', what, 'Warning');
      return undefined;
    }
    const now = this.#parts.clock.now();
    const due = this.#due(times, now);
    if (due !== undefined) {
      if (spec.concurrencyPolicy === 'Replace') await tryAll(this.#active, (ref) => this.#remove(ref));
      if (!(await this.#start(due))) return undefined;
    }
    return nextRun({ ...this.#cron, status: this.status }, times, now);
  }

  /** Returns the scheduled time for which a Job is to start now. */
  #due(times: Schedule, now: number): number | undefined {
    const { spec } = this.#cron;
    const deadlineMs = secondsToMs(spec.startingDeadlineSeconds ?? Number.POSITIVE_INFINITY);
    const since = Math.max(lastRun(this.#cron), now - deadlineMs);
    const due = times.latest(since, now);
    if (due === undefined) return undefined;
    if (isMoreThan(times, since, now, MISSED_MAX)) {
      const what = 'too many missed start times. Set or decrease .spec.startingDeadlineSeconds or check clock skew';
      this.#recordEvent('TooManyMissedTimes', what, 'Warning');
    }
    if (due + deadlineMs < now) {
      this.#recordEvent(
        'MissSchedule',
        `Missed scheduled time to start a job: ${new Date(due).toUTCString()}`,
        'Warning',
      );
      return undefined;
    }
    if (spec.concurrencyPolicy === 'Forbid' && this.#active.length > 0) {
      const what = 'Not starting job because prior execution is running and concurrency policy is Forbid';
      this.#recordEvent('JobAlreadyActive', what);
      return undefined;
    }
    return due;
  }

  /** @returns false if the namespace is being deleted */
  async #start(due: number): Promise<boolean> {
    const job = await this.#create(due);
    if (job === null) return false;
    const { name = '', uid = '', namespace = '', resourceVersion = '' } = job.metadata;
    const isListed = this.#active.some((ref) => ref.uid === uid);
    if (!isListed && !hasCondition(job, 'Complete') && !hasCondition(job, 'Failed')) {
      this.#active.push({ apiVersion: 'batch/v1', kind: 'Job', name, namespace, uid, resourceVersion });
    }
    this.status.lastScheduleTime = timeText(due);
    return true;
  }

  /** Creates the Job for a scheduled time. Its name contains that time, so that a retry cannot create a second Job. */
  async #create(due: number): Promise<Job | null> {
    const { metadata = {}, spec } = this.#cron.spec.jobTemplate;
    const scheduledAt = wallText(due, this.#cron.spec.timeZone ?? undefined);
    const name = `${this.#cron.metadata.name}-${Math.floor(due / 60_000)}`;
    const job = {
      apiVersion: 'batch/v1',
      kind: 'Job',
      metadata: {
        name,
        namespace: this.#namespace,
        labels: { ...metadata.labels },
        annotations: { ...metadata.annotations, [SCHEDULED_AT]: scheduledAt },
        ownerReferences: [controllerRef(this.#cron)],
      },
      spec,
    };
    try {
      const made = await this.#jobs.create(this.#namespace, job);
      this.#recordEvent('SuccessfulCreate', `Created job ${name}`);
      return made;
    } catch (err) {
      if (isNamespaceTerminating(err)) return null;
      if (isAlreadyExists(err)) {
        const there = await this.#jobs.get(this.#namespace, name);
        if (isControlledBy(there, this.#cron)) return there;
      }
      this.#recordEvent('FailedCreate', `Error creating job: ${(err as Error).message}`, 'Warning');
      throw err;
    }
  }

  #recordEvent(reason: string, message: string, type: 'Normal' | 'Warning' = 'Normal'): void {
    this.#parts.events.event(this.#cron, type, reason, message);
  }
}

function lastRun({ metadata, status }: CronJob): number {
  return Date.parse(status.lastScheduleTime ?? metadata.creationTimestamp ?? '');
}

/** Returns the first scheduled time after `now`. It counts from the last run, because `@every` has no fixed times. */
export function nextRun(cron: CronJob, times: Schedule, now: number): number | undefined {
  const last = lastRun(cron);
  return times.next(times.latest(last, now) ?? last);
}

function isMoreThan(times: Schedule, since: number, until: number, max: number): boolean {
  let count = 0;
  for (let at = times.next(since); at !== undefined && at <= until; at = times.next(at)) if (++count > max) return true;
  return false;
}

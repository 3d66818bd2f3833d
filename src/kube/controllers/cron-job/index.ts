/** Creates Jobs on a schedule. Source: Kubernetes CronJobs. */
import type { CronJob } from '../../api/api-types.js';
import { parseSchedule } from '../../api/cron/schedule.js';
import type { StartController } from '../../kit/index.js';
import { CRON_JOBS, controllerOf, JOBS, keyOf, on } from '../../kit/index.js';
import { runDuties } from '../failures.js';
import { sameStatus } from '../semantic-equality.js';
import { Written } from '../written-objects.js';
import { CronJobSync, nextRun } from './sync.js';

const NAME = 'cronjob-controller';
/** Delay after a scheduled time, so that it has surely been reached. */
const LATE_MS = 100;

export const startCronJobs: StartController = (context) => {
  const { client, clock } = context;
  const crons = context.informers.of(CRON_JOBS);
  const jobs = context.informers.of(JOBS);
  const written = new Written(crons);
  const events = context.recorder(NAME);
  const queue = context.queue(NAME);
  const waitFor = (time: number) => Math.max(0, time - clock.now()) + LATE_MS;
  return runDuties(context, {
    name: NAME,
    queue,
    sources: [
      written,
      on(crons, (cron, { old = cron }) => {
        // A sync now would start a Job for a time of the new schedule that passed before the edit.
        const next = isRescheduled(old, cron) ? firstRunOf(cron, clock.now()) : undefined;
        if (next === undefined) return [keyOf(cron)];
        queue.addAfter(keyOf(cron), waitFor(next));
        return [];
      }),
      on(jobs, (job, { old = job }) =>
        [controllerOf(old), controllerOf(job)].flatMap((ref) =>
          ref?.kind === 'CronJob' ? [`${job.metadata.namespace}/${ref.name}`] : [],
        ),
      ),
    ],
    workers: 5,
    async sync(key, failures) {
      const cron = written.get(key);
      if (cron === undefined) return undefined;
      const children = jobs.byIndex('owner', cron.metadata.uid ?? '');
      const sync = new CronJobSync({ client, clock, events, failures }, cron, children);
      const next = await failures.keep(sync.run());
      const { status } = sync;
      if (!sameStatus(cron.status, status)) {
        const update = client.resource(CRON_JOBS).update(cron.metadata.namespace ?? '', { ...cron, status }, 'status');
        await failures.keep(update.then((stored) => written.put(stored)));
      }
      return next === undefined ? undefined : waitFor(next);
    },
  });
};

function isRescheduled({ spec: old }: CronJob, { spec }: CronJob): boolean {
  return old.schedule !== spec.schedule || old.timeZone !== spec.timeZone;
}

/** Returns the next time of an edited schedule, or undefined if a sync cannot start a Job. */
function firstRunOf(cron: CronJob, now: number): number | undefined {
  if (cron.spec.suspend === true) return undefined;
  try {
    return nextRun(cron, parseSchedule(cron.spec.schedule, cron.spec.timeZone ?? undefined), now);
  } catch {
    // The sync reports the invalid schedule.
    return undefined;
  }
}

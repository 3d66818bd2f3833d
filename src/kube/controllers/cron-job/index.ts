/** Creates Jobs on a schedule. Source: Kubernetes CronJobs. */
import type { StartController } from '../../kit/index.js';
import { CRON_JOBS, controllerOf, JOBS, on, runController } from '../../kit/index.js';
import { sameStatus } from '../semantic-equality.js';
import { Written } from '../written-objects.js';
import { CronJobSync } from './sync.js';

const NAME = 'cronjob-controller';
/** Delay after a scheduled time, so that it has surely been reached. */
const LATE_MS = 100;

export const startCronJobs: StartController = (context) => {
  const { client, clock } = context;
  const crons = context.informers.of(CRON_JOBS);
  const jobs = context.informers.of(JOBS);
  const written = new Written(crons);
  const events = context.recorder(NAME);
  return runController(context, {
    name: NAME,
    sources: [
      written,
      on(crons),
      on(jobs, (job) => {
        const ref = controllerOf(job);
        return ref?.kind === 'CronJob' ? [`${job.metadata.namespace}/${ref.name}`] : [];
      }),
    ],
    workers: 5,
    async sync(key) {
      const cron = written.get(key);
      if (cron === undefined) return undefined;
      const sync = new CronJobSync({ client, clock, events }, cron, jobs.byIndex('owner', cron.metadata.uid ?? ''));
      try {
        const next = await sync.run();
        return next === undefined ? undefined : Math.max(0, next - clock.now()) + LATE_MS;
      } finally {
        const { status } = sync;
        if (!sameStatus(cron.status, status)) {
          const { namespace = '' } = cron.metadata;
          written.put(await client.resource(CRON_JOBS).update(namespace, { ...cron, status }, 'status'));
        }
      }
    },
  });
};

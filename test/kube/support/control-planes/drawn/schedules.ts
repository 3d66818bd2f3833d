/** Draws the life of a CronJob, or of a Job with a TTL. */
import type { Rng } from '../../../../../src/base/util/rng.js';
import type { Loose } from '../../../../../src/kube/api/object.js';
import { timeText } from '../../../../../src/kube/api/time-text.js';
import type { Step } from './steps.js';
import { deletion } from './steps.js';
import { SCRATCH } from './storage.js';
import { placedPod, some } from './workload.js';

const DAY_MS = 86_400_000;
const daysAgo = (days: number): number => Date.now() - days * DAY_MS;

function jobSpec(rng: Rng): Loose {
  const spec = placedPod({ restartPolicy: 'Never', ...(rng.chance(1, 2) && SCRATCH) });
  return { backoffLimit: 0, template: { spec } };
}

/**
 * The schedule is yearly and last ran 300 days ago, so no run is due while the scenario plays. Each edit moves it to a
 * later day that has passed, for which the next sync starts a Job.
 */
export function cronJob(rng: Rng): Step[] {
  let days = 300;
  const nextSchedule = (): string => {
    const date = new Date(daysAgo((days -= 10)));
    return `0 3 ${Math.min(date.getUTCDate(), 28)} ${date.getUTCMonth() + 1} *`;
  };
  const patch = (name: string, patch: Loose): Step => ({ do: 'patch', kind: 'CronJob', name, patch });
  const edit = (spec: Loose): Step => patch('batch', { spec });
  const spec = {
    suspend: true,
    schedule: nextSchedule(),
    timeZone: rng.pick(['UTC', 'Asia/Kolkata']),
    concurrencyPolicy: rng.pick(['Allow', 'Forbid', 'Replace']),
    startingDeadlineSeconds: rng.pick([undefined, undefined, (275 * DAY_MS) / 1000]),
    successfulJobsHistoryLimit: rng.below(3),
    failedJobsHistoryLimit: rng.below(2),
    jobTemplate: { spec: jobSpec(rng) },
  };
  const touch = (): Step => patch('batch', { metadata: { labels: { touched: String(rng.u32()) } } });
  const life = some(
    rng,
    () => [edit({ schedule: nextSchedule() }), touch()],
    () => [edit({ suspend: true }), edit({ schedule: nextSchedule() }), edit({ suspend: false })],
    () => ({ do: 'exit', pod: rng.below(3), code: 0 }),
    () => ({ do: 'exit', pod: rng.below(3), code: 1 }),
  );
  return [
    { do: 'create', kind: 'CronJob', object: { metadata: { name: 'batch' }, spec } },
    patch('batch/status', { status: { lastScheduleTime: timeText(daysAgo(300)) } }),
    edit({ suspend: false }),
    ...life,
    deletion('CronJob', 'batch', rng.pick(['Background', 'Foreground', 'Orphan'])),
  ];
}

export function expiringJob(rng: Rng): Step[] {
  const ttl = rng.pick([undefined, 0, 1, 3600]);
  const object = { metadata: { name: 'batch' }, spec: { ...jobSpec(rng), ttlSecondsAfterFinished: ttl } };
  const steps: Step[] = [
    { do: 'create', kind: 'Job', object },
    { do: 'exit', pod: 0, code: rng.below(2) },
  ];
  if (ttl === 0 || ttl === 1) return steps;
  return [...steps, { do: 'patch', kind: 'Job', name: 'batch', patch: { spec: { ttlSecondsAfterFinished: 1 } } }];
}

import { beforeEach, expect, test } from 'vitest';
import { parseSchedule } from '../../../src/kube/api/cron/schedule.js';
import { startCronJobs } from '../../../src/kube/controllers/cron-job/index.js';
import { CRON_JOBS } from '../../../src/kube/kit/index.js';
import { HandWorld } from '../support/hand-world.js';

const HOUR_MS = 3_600_000;
let world: HandWorld;
beforeEach(() => {
  world = new HandWorld();
  world.clock.set(Date.parse('2026-01-01T12:00:00Z') - world.clock.now());
  const controller = startCronJobs(world.context);
  return () => controller.stop();
});

/** Stores a CronJob that last ran three hours ago. */
const apply = (spec: object) =>
  world.apply(CRON_JOBS, {
    apiVersion: 'batch/v1',
    kind: 'CronJob',
    metadata: { name: 'backup', namespace: 'default', uid: 'u' },
    spec: { schedule: '0 9 * * *', timeZone: 'UTC', jobTemplate: { spec: {} }, ...spec },
    status: { lastScheduleTime: '2026-01-01T09:00:00Z' },
  });
const started = () => world.writes.filter((write) => write.startsWith('create jobs')).length;

test.each([{ schedule: '0 10 * * *' }, { timeZone: 'Atlantic/Azores' }])(
  'after the edit %j, a CronJob waits for its next time',
  async (edit) => {
    await apply({});
    await apply(edit);
    await world.clock.pass(20 * HOUR_MS);
    expect(started()).toBe(0);
    await world.clock.pass(2 * HOUR_MS);
    expect(started()).toBeGreaterThan(0);
  },
);

test('a schedule with @every counts from the last run, and not from the last sync', async () => {
  await apply({ schedule: '@every 4h' });
  expect(started()).toBe(0);
  await world.clock.pass(HOUR_MS);
  expect(started()).toBe(1);
});

test.each([
  ['0 0 */2 * mon', '2026-01-03'],
  ['0 0 20 * */2', '2026-01-03'],
  ['0 0 */1 * mon', '2026-01-05'],
  ['0 0 ? * mon', '2026-01-05'],
  ['0 0 */10 * *', '2026-01-11'],
])('a step restricts its field, so that either day is enough: %s is next due on %s', (text, day) => {
  expect(parseSchedule(text, 'UTC').next(Date.parse('2026-01-01T12:00:00Z'))).toBe(Date.parse(day));
});

import { parseSchedule } from '../../../api/cron/schedule.js';

/** @returns why a CronJob's schedule is invalid. A time zone in it (`TZ=`) is refused elsewhere. */
export function checkSchedule(schedule: string): string[] {
  try {
    parseSchedule(schedule.replace(/^(TZ|CRON_TZ)=\S+\s+/, ''), 'UTC');
    return [];
  } catch (error) {
    return [(error as Error).message];
  }
}

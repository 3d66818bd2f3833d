/**
 * Times of a cron schedule: five fields as in crontab(5), a word such as `@daily`, or `@every 90s`. When clocks change,
 * times in a skipped hour are omitted and those in a repeated hour occur twice.
 */

import { parseDuration } from '../../../base/go/duration.js';
import type { CronFields } from './cron-fields.js';
import { parseFields } from './cron-fields.js';
import { wallClock } from './wall-clock.js';

const MINUTE = 60_000;
const DAY_MINUTES = 24 * 60;
/** Dates that do not occur within this time, such as 30 February, never do. */
const YEARS_MAX = 5;
/** Spans in which to search for the last time, shortest first. */
const LOOKS_BACK_MS = [1, 60, ...[1, 32, 366, YEARS_MAX * 366].map((days) => days * DAY_MINUTES)].map(
  (n) => n * MINUTE,
);

const WORDS: Readonly<Record<string, string>> = {
  '@yearly': '0 0 1 1 *',
  '@annually': '0 0 1 1 *',
  '@monthly': '0 0 1 * *',
  '@weekly': '0 0 * * 0',
  '@daily': '0 0 * * *',
  '@midnight': '0 0 * * *',
  '@hourly': '0 * * * *',
};

export interface Schedule {
  /** First time after `after`, in ms. Undefined if there is none. */
  next(after: number): number | undefined;
  /** Last time in (after, until]. */
  latest(after: number, until: number): number | undefined;
}

/**
 * @param zone IANA name of the time zone; default: the machine's
 * @throws Error with the reason
 */
export function parseSchedule(text: string, zone?: string): Schedule {
  const trimmed = text.trim();
  if (trimmed.startsWith('@every ')) return new IntervalSchedule(durationOf(trimmed.slice('@every '.length).trim()));
  const expanded = trimmed.startsWith('@') ? WORDS[trimmed] : trimmed;
  if (expanded === undefined) throw new Error(`unrecognized descriptor: ${trimmed}`);
  if (expanded === '') throw new Error('empty spec string');
  return new Cron(parseFields(expanded), zone);
}

function durationOf(text: string): number {
  const nanos = parseDuration(text);
  if (typeof nanos === 'string') throw new Error(`failed to parse duration @every ${text}: ${nanos}`);
  return Math.max(1000, Number(nanos / 1_000_000_000n) * 1000);
}

class IntervalSchedule implements Schedule {
  readonly #ms: number;

  constructor(ms: number) {
    this.#ms = ms;
  }

  next(after: number): number {
    return Math.floor(after / 1000) * 1000 + this.#ms;
  }

  latest(after: number, until: number): number | undefined {
    const start = Math.floor(after / 1000) * 1000;
    const count = Math.floor((until - start) / this.#ms);
    return count < 1 ? undefined : start + count * this.#ms;
  }
}

class Cron implements Schedule {
  readonly #fields: CronFields;
  readonly #wall: ReturnType<typeof wallClock>;

  constructor(fields: CronFields, zone?: string) {
    this.#fields = fields;
    this.#wall = wallClock(zone);
  }

  next(after: number): number | undefined {
    let at = Math.floor(after / MINUTE) * MINUTE + MINUTE;
    const end = after + YEARS_MAX * 366 * DAY_MINUTES * MINUTE;
    while (at < end) {
      const { month, date, day, hour, minute } = this.#wall(at);
      if (!this.#fields.months.has(month) || !this.#isDay(date, day)) at = this.#nextDay(at, hour * 60 + minute, date);
      else if (!this.#fields.hours.has(hour)) at += (60 - minute) * MINUTE;
      else if (!this.#fields.minutes.has(minute)) at += MINUTE;
      else return at;
    }
    return undefined;
  }

  latest(after: number, until: number): number | undefined {
    for (const span of [...LOOKS_BACK_MS, Number.POSITIVE_INFINITY]) {
      let found: number | undefined;
      const from = Math.max(after, until - span);
      for (let at = this.next(from); at !== undefined && at <= until; at = this.next(at)) found = at;
      if (found !== undefined || from === after) return found;
    }
    return undefined;
  }

  #isDay(date: number, day: number): boolean {
    const { either, dates, days } = this.#fields;
    return either ? dates.has(date) || days.has(day) : dates.has(date) && days.has(day);
  }

  #nextDay(at: number, passed: number, date: number): number {
    const next = at + (DAY_MINUTES - passed) * MINUTE;
    // A clock change may have made this day shorter, so that `next` is past midnight.
    const { hour, minute, date: reached } = this.#wall(next);
    const over = (hour * 60 + minute) * MINUTE;
    if (over === 0 || reached === date) return next;
    const begin = next - over;
    return begin > at && this.#wall(begin).date === reached ? begin : next;
  }
}

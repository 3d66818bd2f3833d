/** Timestamps and durations as texts, and their parts. */
import { decimal, parseDuration as parseNanos } from '../../../base/go/duration.js';
import { zoneOffset } from '../cron/wall-clock.js';
import { parseTimeText } from '../time-text.js';
import { Span, Time } from './values.js';

const MILLION = 1_000_000n;
const GIGA = 1_000_000_000n;
/** From the year 1 to 9999. */
export const TIME_MIN = -62135596800n * GIGA;
const TIME_MAX = 253402300799n * GIGA + GIGA - 1n;

export function isTime(nanos: bigint): boolean {
  return nanos >= TIME_MIN && nanos <= TIME_MAX;
}

export function parseTime(text: string): Time | undefined {
  const { seconds, nanos = 0 } = parseTimeText(text) ?? {};
  if (seconds === undefined) return undefined;
  const all = BigInt(seconds) * GIGA + BigInt(nanos);
  return isTime(all) ? new Time(all) : undefined;
}

export function parseDuration(text: string): Span | undefined {
  const nanos = parseNanos(text);
  return typeof nanos === 'string' ? undefined : new Span(nanos);
}

export function formatTime({ nanos }: Time): string {
  const rest = ((nanos % GIGA) + GIGA) % GIGA;
  const date = new Date(Number((nanos - rest) / MILLION)).toISOString().slice(0, 19);
  return `${date}${decimal(rest, GIGA).slice(1)}Z`;
}

/** In seconds: `5400s`. */
export function formatSpan({ nanos }: Span): string {
  const size = nanos < 0n ? -nanos : nanos;
  return `${nanos < 0n ? '-' : ''}${decimal(size, GIGA)}s`;
}

/**
 * Date whose UTC fields are what a clock in this zone shows.
 * @param zone a name such as `Europe/Berlin`, or an offset such as `+02:00`; undefined if it is neither
 */
export function localDate({ nanos }: Time, zone: string): Date | undefined {
  const date = new Date(Number((nanos - (((nanos % MILLION) + MILLION) % MILLION)) / MILLION));
  const [, sign, hours, minutes] = /^([+-]?)(\d\d?):(\d\d?)$/.exec(zone) ?? [];
  if (hours !== undefined) {
    const offset = (Number(hours) * 60 + Number(minutes)) * 60_000;
    return new Date(date.getTime() + (sign === '-' ? -offset : offset));
  }
  try {
    return new Date(date.getTime() + zoneOffset(zone || 'UTC')(date.getTime()));
  } catch {
    return undefined;
  }
}

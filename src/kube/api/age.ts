/** Ages as in Tables and `kubectl describe`. */

const SECOND = 1000;
const MINUTE = 60;
const HOUR = 3600;
const DAY = 86400;
const YEAR = 365 * DAY;

/** Shortest time, ms, for which the texts made since `withValidity` began stay as they are. */
let sameFor = Number.POSITIVE_INFINITY;

/** Makes something of ages and tells for how many ms it would be made the same. */
export function withValidity<T>(make: () => T): { readonly made: T; readonly ms: number } {
  sameFor = Number.POSITIVE_INFINITY;
  return { made: make(), ms: sameFor };
}

/** Prints at most two units: `95s`, `5m30s`, `2h`, `3d4h`, `400d`, `2y35d`. @param ms may be slightly negative */
export function humanDuration(ms: number): string {
  const seconds = Math.trunc(ms / SECOND);
  const step = SECOND * (seconds < 10 * MINUTE ? 1 : seconds < 8 * HOUR ? MINUTE : HOUR);
  sameFor = Math.min(sameFor, ms < 0 ? 0 : step - (ms % step));
  // Small differences between clocks are expected.
  if (seconds < -1) return '<invalid>';
  if (seconds < 0) return '0s';
  if (seconds < 2 * MINUTE) return `${seconds}s`;
  if (seconds < 10 * MINUTE) return twoUnits(seconds, MINUTE, 'm', 1, 's');
  if (seconds < 3 * HOUR) return `${Math.floor(seconds / MINUTE)}m`;
  if (seconds < 8 * HOUR) return twoUnits(seconds, HOUR, 'h', MINUTE, 'm');
  if (seconds < 2 * DAY) return `${Math.floor(seconds / HOUR)}h`;
  if (seconds < 8 * DAY) return twoUnits(seconds, DAY, 'd', HOUR, 'h');
  if (seconds < 2 * YEAR) return `${Math.floor(seconds / DAY)}d`;
  if (seconds < 8 * YEAR) return twoUnits(seconds, YEAR, 'y', DAY, 'd');
  return `${Math.floor(seconds / YEAR)}y`;
}

function twoUnits(seconds: number, big: number, bigName: string, small: number, smallName: string): string {
  const rest = Math.floor((seconds % big) / small);
  return `${Math.floor(seconds / big)}${bigName}${rest === 0 ? '' : `${rest}${smallName}`}`;
}

/** Age of an RFC 3339 time. @param now ms since the epoch */
export function ageSince(time: string | null | undefined, now: number): string {
  if (time === null || time === undefined || time === '') return '<unknown>';
  const then = Date.parse(time);
  return Number.isNaN(then) ? '<unknown>' : humanDuration(now - then);
}

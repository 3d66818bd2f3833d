/** Local date and time in a time zone. */
export interface WallTime {
  /** 1-12. */
  readonly month: number;
  /** 1-31. */
  readonly date: number;
  /** 0 is Sunday. */
  readonly day: number;
  readonly hour: number;
  readonly minute: number;
}

/** Offsets of time zones only change at full quarters of an hour. */
const QUARTER_MS = 15 * 60_000;

/** @param zone IANA name; default: the machine's */
export function wallClock(zone?: string): (ms: number) => WallTime {
  const offsetOf = zoneOffset(zone);
  return (ms) => {
    const local = new Date(ms + offsetOf(ms));
    return {
      month: local.getUTCMonth() + 1,
      date: local.getUTCDate(),
      day: local.getUTCDay(),
      hour: local.getUTCHours(),
      minute: local.getUTCMinutes(),
    };
  };
}

/** Prints RFC 3339 in local time: `2026-03-29T03:00:00+02:00`. */
export function wallText(ms: number, zone?: string): string {
  const offset = zoneOffset(zone)(ms);
  const local = new Date(ms + offset).toISOString().replace(/\.\d+Z$/, '');
  if (offset === 0) return `${local}Z`;
  const minutes = Math.abs(offset) / 60_000;
  const two = (value: number) => String(Math.floor(value)).padStart(2, '0');
  return `${local}${offset < 0 ? '-' : '+'}${two(minutes / 60)}:${two(minutes % 60)}`;
}

/** By the zone's name in lower case: Intl takes every spelling of a name, and a long name has millions. */
const offsets = new Map<string, (ms: number) => number>();

/**
 * Returns the function that tells how far the clocks of a zone are ahead of UTC at a time, in ms.
 * @throws RangeError for an unknown zone
 */
export function zoneOffset(zone?: string): (ms: number) => number {
  if (zone === undefined) return (ms) => -new Date(ms).getTimezoneOffset() * 60_000;
  if (zone === 'UTC' || zone === 'Etc/UTC') return () => 0;
  const made = offsets.get(zone.toLowerCase());
  if (made !== undefined) return made;
  // Swedish times are those of ISO 8601: `2024-02-29 11:11:12`.
  const format = new Intl.DateTimeFormat('sv', { timeZone: zone, dateStyle: 'short', timeStyle: 'medium' });
  let known = { quarter: Number.NaN, offset: 0 };
  const offset = (ms: number): number => {
    const quarter = Math.floor(ms / QUARTER_MS);
    if (quarter === known.quarter) return known.offset;
    const at = quarter * QUARTER_MS;
    const local = Date.parse(`${format.format(at).padStart(19, '0').replace(' ', 'T')}Z`);
    // The last hours of the year 9999 may be beyond what Date reads.
    known = { quarter, offset: Number.isNaN(local) ? 0 : local - at };
    return known.offset;
  };
  offsets.set(zone.toLowerCase(), offset);
  return offset;
}

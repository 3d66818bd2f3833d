/** The simulator replaces the global Date while it runs, so that nothing reads the real clock. Formatting a given time reads none. */
const Calendar = Date;

/** Formats a wall clock time as 2006-01-02T15:04:05.000Z. */
export function isoTime(wallMs: number): string {
  return new Calendar(wallMs).toISOString();
}

/**
 * Reads RFC 3339, and `UTC` at the end as Go and `date` print it. A time without a zone is refused: an hour's error would
 * restore a mistake along with the data.
 * @returns Unix time in ms, or a text that says what is wrong
 */
export function parseZonedTime(text: string): number | string {
  const [, day = '', clock, zone] =
    /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?) ?(Z|UTC|[+-]\d\d:?\d\d)(?: UTC)?$/i.exec(text) ?? [];
  const time = Calendar.parse(`${day}T${clock?.replace(',', '.')}${zone?.replace(/z|utc/i, 'Z')}`);
  // Date.parse takes 30 February for a day in March.
  if (!Number.isNaN(time) && isoTime(Calendar.parse(day)).startsWith(day)) return time;
  return `${JSON.stringify(text)} is no time with a zone, such as 2026-12-26T17:00:00Z or 2026-12-26T18:00:00+01:00`;
}

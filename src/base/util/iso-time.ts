/** The simulator replaces the global Date while it runs, so that nothing reads the real clock. Formatting a given time reads none. */
const Calendar = Date;

/** Formats a wall clock time as 2006-01-02T15:04:05.000Z. */
export function isoTime(wallMs: number): string {
  return new Calendar(wallMs).toISOString();
}

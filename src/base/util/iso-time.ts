/** Formats a wall clock time as 2006-01-02T15:04:05.000Z. */
export function isoTime(wallMs: number): string {
  return new Date(wallMs).toISOString();
}

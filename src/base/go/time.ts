/** Reads a `time.Time` of Go's JSON as Unix time in ms. @returns null for Go's zero time, which stands for "not set" */
export function parseGoTime(text: string): number | null {
  const ms = Date.parse(text);
  return ms > 0 ? ms : null;
}

/** Times in objects: RFC 3339 in UTC, in whole seconds (Time) or with six decimals (MicroTime). */

const RFC_3339 = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:[.,](\d+))?(Z|([+-])(\d\d):(\d\d))$/;

/** Returns seconds since the epoch and the remaining nanoseconds, or undefined if the text is no RFC 3339 time. */
export function parseTimeText(text: string): { seconds: number; nanos: number } | undefined {
  const match = RFC_3339.exec(text);
  if (match === null) return undefined;
  const [, local = '', fraction = '', , sign, hours = '0', minutes = '0'] = match;
  const ms = Date.parse(`${local}Z`);
  // JavaScript reads 30 February as 1 March, so check that the date is unchanged.
  if (Number.isNaN(ms) || new Date(ms).toISOString().slice(0, 19) !== local) return undefined;
  if (Number(hours) > 24 || Number(minutes) > 59) return undefined;
  const offset = (Number(hours) * 60 + Number(minutes)) * (sign === '-' ? -60 : 60);
  return { seconds: ms / 1000 - offset, nanos: Number(fraction.padEnd(9, '0').slice(0, 9)) };
}

let lastSecond = Number.NaN;
let lastText = '';

/** `2026-07-01T10:00:00Z`. @param ms since the epoch */
export function timeText(ms: number): string {
  const second = Math.floor(ms / 1000);
  if (second !== lastSecond) {
    // Every write asks for the current time, several times.
    lastText = `${safeIso(ms).slice(0, -5)}Z`;
    lastSecond = second;
  }
  return lastText;
}

/** `2026-07-01T10:00:00.000001Z`. @param micros 0 to 999999 */
export function microTimeText(seconds: number, micros: number): string {
  return `${safeIso(seconds * 1000).slice(0, -5)}.${String(micros).padStart(6, '0')}Z`;
}

/** Limits times to four-digit years. */
function safeIso(ms: number): string {
  const first = -62_135_596_800_000;
  const last = 253_402_300_799_000;
  return new Date(Math.min(Math.max(ms, first), last)).toISOString();
}

/** Normalises to UTC and whole seconds. Undefined if the text is no RFC 3339 time. */
export function canonicalTime(text: string): string | undefined {
  if (/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/.test(text)) return parseTimeText(text) === undefined ? undefined : text;
  const time = parseTimeText(text);
  return time === undefined ? undefined : timeText(time.seconds * 1000);
}

/** Normalises to UTC. Undefined if the text is no RFC 3339 time with exactly six decimals. */
export function canonicalMicroTime(text: string): string | undefined {
  const time = /\.\d{6}\D/.test(text) ? parseTimeText(text) : undefined;
  return time === undefined ? undefined : microTimeText(time.seconds, Math.floor(time.nanos / 1000));
}

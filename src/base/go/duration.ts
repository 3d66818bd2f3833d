/** Go's time.Duration: nanoseconds in 64 bits, written as `1h30m`, `-1.5s` or `250ms`. */
import { trimEnd } from '../util/text/trim-end.js';

const UNITS = new Map([
  ['ns', 1],
  ['us', 1e3],
  ['\u00b5s', 1e3],
  ['\u03bcs', 1e3],
  ['ms', 1e6],
  ['s', 1e9],
  ['m', 60e9],
  ['h', 3600e9],
]);
const LIMIT = 1n << 63n;

/** Reads a duration as time.ParseDuration does. @returns nanoseconds, or Go's error text */
export function parseDuration(text: string): bigint | string {
  const invalid = (): string => `time: invalid duration ${quoteInError(text)}`;
  const rest = text.replace(/^[+-]/, '');
  if (rest === '0') return 0n;
  if (rest === '') return invalid();
  let total = 0n;
  for (const [part, whole = '', fraction = '', name = ''] of rest.matchAll(/(\d*)(?:\.(\d*))?([^\d.]*)/gy)) {
    if (part === '') break;
    const digits = whole.replace(/^0+/, '');
    if ((whole === '' && fraction === '') || digits.length > 19 || BigInt(digits) > LIMIT) return invalid();
    if (name === '') return `time: missing unit in duration ${quoteInError(text)}`;
    const unit = UNITS.get(name);
    if (unit === undefined) return `time: unknown unit ${quoteInError(name)} in duration ${quoteInError(text)}`;
    total += BigInt(digits) * BigInt(unit) + fractionOf(unit, fraction);
    if (total > LIMIT) return invalid();
  }
  if (text.startsWith('-')) return -total;
  return total < LIMIT ? total : invalid();
}

/** Nanoseconds of `0.<digits>` units. Go reads the digits that fit into 63 bits, and rounds as floating point does. */
function fractionOf(unit: number, digits: string): bigint {
  let value = 0n;
  let scale = 1;
  for (const digit of digits) {
    const next = value * 10n + BigInt(digit);
    if (next > LIMIT) break;
    value = next;
    scale *= 10;
  }
  return BigInt(Math.trunc(Number(value) * (unit / scale)));
}

/** Characters of a text that an error shows. Go shows all, but escaping them costs more than CEL pays for a call. */
const QUOTED_MAX = 256;

/** Go's time package escapes each byte that is a control character or not ASCII. */
function quoteInError(text: string): string {
  if (text.length > QUOTED_MAX) return `${quoteInError(text.slice(0, QUOTED_MAX))}...`;
  const escaped = (char: string): string => Buffer.from(char).toString('hex').replace(/../g, '\\x$&');
  return `"${text.replace(/["\\]/g, '\\$&').replace(/[^ -\x7f]/gu, escaped)}"`;
}

/** @returns milliseconds, or Go's error text */
export function parseDurationMs(text: string): number | string {
  const nanoseconds = parseDuration(text);
  return typeof nanoseconds === 'string' ? nanoseconds : Number(nanoseconds) / 1e6;
}

/** Prints nanoseconds like a duration in Go: `1m30s`, `250ms`, `0s`. */
export function formatDuration(nanoseconds: bigint): string {
  if (nanoseconds === 0n) return '0s';
  const sign = nanoseconds < 0n ? '-' : '';
  const size = nanoseconds < 0n ? -nanoseconds : nanoseconds;
  if (size < 1_000_000_000n) {
    const [unit, scale] = size < 1000n ? ['ns', 1n] : size < 1_000_000n ? ['µs', 1000n] : ['ms', 1_000_000n];
    return `${sign}${decimal(size, scale as bigint)}${unit}`;
  }
  const minutes = size / 60_000_000_000n;
  const seconds = `${decimal(size % 60_000_000_000n, 1_000_000_000n)}s`;
  if (minutes === 0n) return sign + seconds;
  return minutes < 60n ? `${sign}${minutes}m${seconds}` : `${sign}${minutes / 60n}h${minutes % 60n}m${seconds}`;
}

export function formatDurationMs(ms: number): string {
  return formatDuration(BigInt(Math.round(ms * 1e6)));
}

/** Prints `size / scale` without zeros at its end. @param size not negative @param scale power of ten */
export function decimal(size: bigint, scale: bigint): string {
  const digits = (size % scale).toString().padStart(scale.toString().length - 1, '0');
  const fraction = trimEnd(digits, '0');
  return scale === 1n || fraction === '' ? `${size / scale}` : `${size / scale}.${fraction}`;
}

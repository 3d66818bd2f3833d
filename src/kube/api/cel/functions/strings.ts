/** Functions of strings: contains, split, format, and regular expressions in RE2's syntax. */
import { findPattern, matchesPattern, patternProblem, patternSteps } from '../../pattern.js';
import type { Meter } from '../run.js';
import type { Value } from '../values.js';
import { Failure, lengthOf, traversal } from '../values.js';
import { formatted } from './format.js';
import type { Cost, Overload } from './overload.js';
import { fn, PAID } from './overload.js';

/** A slice by characters, since an index may not fall within one. */
function sliced(text: string, from: number, to?: number): string {
  return lengthOf(text) === text.length ? text.slice(from, to) : [...text].slice(from, to).join('');
}

function outOfRange(index: bigint): Failure {
  return new Failure(`index out of range: ${index}`);
}

function charAt(text: string, index: bigint): Value {
  const at = Number(index);
  return at < 0 || at > lengthOf(text) ? outOfRange(index) : sliced(text, at, at + 1);
}

function substring(text: string, start: bigint, end: bigint | Meter): Value {
  const length = lengthOf(text);
  const to = typeof end === 'bigint' ? end : BigInt(length);
  if (typeof end === 'bigint' && start > end)
    return new Failure(`invalid substring range. start: ${start}, end: ${end}`);
  if (start < 0n || start > length) return outOfRange(start);
  return to > length ? outOfRange(to) : sliced(text, Number(start), Number(to));
}

/** Index in characters of one in code units. */
function characters(text: string, units: number): bigint {
  return BigInt(units < 0 ? units : lengthOf(text.slice(0, units)));
}

function indexOf(text: string, part: string, from: bigint | Meter): Value {
  const start = typeof from === 'bigint' ? from : 0n;
  if (part === '') return start;
  return start < 0n ? outOfRange(start) : characters(text, text.indexOf(part, sliced(text, 0, Number(start)).length));
}

function lastIndexOf(text: string, part: string, from: bigint | Meter): Value {
  const length = lengthOf(text);
  if (typeof from !== 'bigint') return part === '' ? BigInt(length) : characters(text, text.lastIndexOf(part));
  if (part === '') return from;
  if (from < 0n) return outOfRange(from);
  return from >= length ? -1n : characters(text, text.lastIndexOf(part, sliced(text, 0, Number(from)).length));
}

/** Splits into at most so many parts; the last keeps its separators. */
function split(text: string, separator: string, limit: bigint | Meter): Value {
  const most = typeof limit === 'bigint' ? Number(limit) : -1;
  if (most === 0) return [];
  const parts = separator === '' ? [...text] : text.split(separator);
  return most < 0 || parts.length <= most
    ? parts
    : [...parts.slice(0, most - 1), parts.slice(most - 1).join(separator)];
}

/** Pays for the result before it is made: a short text may grow a thousandfold. */
function replace(text: string, old: string, by: string, limit: bigint | Meter, last?: Meter): Value {
  const meter = typeof limit === 'bigint' ? last! : limit;
  const most = typeof limit === 'bigint' && limit >= 0n ? Number(limit) : Infinity;
  meter.spend(traversal(2 * text.length));
  const parts = old === '' ? ['', ...text, ''] : text.split(old);
  const count = Math.min(parts.length - 1, most);
  meter.spend((count * by.length) / 10);
  return (
    parts.slice(0, count + 1).join(by) +
    parts
      .slice(count + 1)
      .map((part) => old + part)
      .join('')
  );
}

/** Pays before the search, which is never divided. Repetitions make a short pattern slow. */
function payForSearch(text: string, pattern: string, meter: Meter): void {
  meter.spend(Math.ceil((1 + text.length) / 10) * Math.ceil(Math.max(pattern.length, patternSteps(pattern) / 4) / 4));
}

export function patternFailure(pattern: string): Failure | undefined {
  const problem = patternProblem(pattern);
  return problem === undefined ? undefined : new Failure(problem);
}

function matches(text: string, pattern: string, meter: Meter): Value {
  payForSearch(text, pattern, meter);
  return patternFailure(pattern) ?? matchesPattern(pattern, text);
}

function find(text: string, pattern: string, meter: Meter): string | Failure {
  const found = findAll(text, pattern, 1n, meter);
  return found instanceof Failure ? found : (found[0] ?? '');
}
function findAll(text: string, pattern: string, limit: bigint | Meter, last?: Meter): string[] | Failure {
  const meter = typeof limit === 'bigint' ? last! : limit;
  payForSearch(text, pattern, meter);
  const problem = patternProblem(pattern);
  if (problem !== undefined) return new Failure(`Illegal regex: ${problem}`);
  const found: string[] = [];
  if (limit === 0n) return found;
  let end = -1;
  for (const match of findPattern(pattern, text)) {
    // Go leaves out an empty match right after another one.
    if (match.end === end) continue;
    end = match.end;
    if (found.push(match.text) === Number(limit)) break;
    // The next search may read all the rest of the text: `a*b|a`.
    meter.spend((text.length - match.end) / 20);
  }
  return found;
}

/** Pays for the result before it is made: a list may hold one long text many times. */
function join(texts: readonly string[], given: string | Meter, last?: Meter): Value {
  const [separator, meter] = typeof given === 'string' ? [given, last!] : ['', given];
  meter.spend(traversal(2 * texts.reduce((sum, text) => sum + Math.max(1, text.length + separator.length), 0)));
  return texts.join(separator);
}

const SPACE = /\p{White_Space}/u;

/** Unlike JavaScript, Go takes U+0085 for a space and U+FEFF for none. */
function trim(text: string): string {
  let [from, to] = [0, text.length];
  while (from < to && SPACE.test(text[from]!)) from++;
  while (from < to && SPACE.test(text[to - 1]!)) to--;
  return text.slice(from, to);
}

const QUOTES: Readonly<Record<string, string>> = {
  '"': '\\"',
  '\\': '\\\\',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\x07': '\\a',
  '\v': '\\v',
  '\b': '\\b',
  '\f': '\\f',
};

const searching: Cost = ([text, part]) =>
  traversal((text as string).length) * Math.max(1, traversal((part as string).length));

export const strings: readonly Overload[][] = [
  fn('(string).contains(string) bool', (text: string, part: string) => text.includes(part), searching),
  fn('(string).startsWith(string) bool', (text: string, part: string) => text.startsWith(part)),
  fn('(string).endsWith(string) bool', (text: string, part: string) => text.endsWith(part)),
  fn('matches(string, string) bool', matches, PAID),
  fn('(string).matches(string) bool', matches, PAID),
  fn('(string).find(string) string', find, PAID),
  fn('(string).findAll(string[, int]) list(string)', findAll, PAID),
  fn('(string).charAt(int) string', charAt),
  fn('(string).indexOf(string[, int]) int', indexOf),
  fn('(string).lastIndexOf(string[, int]) int', lastIndexOf),
  fn('(string).lowerAscii() string', (text: string) => text.replace(/[A-Z]+/g, (part) => part.toLowerCase())),
  fn('(string).upperAscii() string', (text: string) => text.replace(/[a-z]+/g, (part) => part.toUpperCase())),
  fn('(string).trim() string', trim),
  fn('(string).replace(string, string[, int]) string', replace, PAID),
  fn('(string).split(string[, int]) list(string)', split),
  fn('(string).substring(int[, int]) string', substring),
  fn('(string).format(list(dyn)) string', formatted),
  fn(
    'strings.quote(string) string',
    (text: string) => `"${text.replace(/["\\\p{Cc}]/gu, (char) => QUOTES[char] ?? char)}"`,
  ),
  fn('jsonpatch.escapeKey(string) string', (key: string) => key.replaceAll('~', '~0').replaceAll('/', '~1')),
  fn('(list(string)).join() string', join, PAID),
  fn('(list(string)).join(string) string', join, PAID),
];

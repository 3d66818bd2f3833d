/**
 * JSON in which integers stay whole. An integer that a number cannot hold is a bigint, all others are numbers. Texts
 * and values without such integers cost what JSON.parse and JSON.stringify do, and one quick scan.
 */

import { randomUUID } from 'node:crypto';
import { INT64_MAX, INT64_MIN } from '../../../base/util/bytes/int64.js';
import type { Loose } from '../object.js';

/** Digits of the least integer that a number may not hold. Most texts fail this test in large steps. */
const MANY_DIGITS = /\d\d\d\d\d\d\d\d\d\d\d\d\d\d\d\d/;
const LONG_VALUE = /(?:^|[:,[])\s*-?\d{16}/;
/** Longer integers are far beyond 64 bits, and are numbers as in Go. */
const LONG_INTEGER = /^-?\d{16,21}$/;
/** The bounds of int64 as numbers print them: JavaScript clients send them so, and earlier releases stored them so. */
const ROUNDED_BOUNDS = new Map([
  [String(2 ** 63), INT64_MAX],
  [String(-(2 ** 63)), INT64_MIN],
]);

/** Returns a number if it can hold the integer. */
export function narrowed(integer: bigint): number | bigint {
  const number = Number(integer);
  return Number.isSafeInteger(number) ? number : integer;
}

export function isInt64(value: number | bigint): boolean {
  return (typeof value === 'bigint' || Number.isInteger(value)) && value >= INT64_MIN && value <= INT64_MAX;
}

export function isNumeric(value: unknown): value is number | bigint {
  return typeof value === 'number' || typeof value === 'bigint';
}

/** @throws SyntaxError */
export function parseWhole(text: string): Loose {
  const value: unknown = JSON.parse(text);
  if (!MANY_DIGITS.test(text) || !LONG_VALUE.test(text)) return value;
  const quoted = withQuotedIntegers(text);
  if (quoted.length === text.length) return value;
  // A second reading has digits where the first has a rounded number. No recursion: the depth is not checked yet.
  const top = [value];
  const pairs: [Loose, Loose][] = [[top, [JSON.parse(quoted)]]];
  for (const [rounded, exact] of pairs) {
    for (const name of Array.isArray(rounded) ? rounded.keys() : Object.keys(rounded)) {
      const [field, twin] = [rounded[name], exact[name]];
      if (typeof field === 'object' && field !== null) pairs.push([field, twin]);
      else if (typeof field !== typeof twin) rounded[name] = ROUNDED_BOUNDS.get(twin) ?? narrowed(BigInt(twin));
    }
  }
  return top[0];
}

/** @param text valid JSON */
function withQuotedIntegers(text: string): string {
  const token = /"|-?\d[\d.eE+-]*/g;
  let quoted = '';
  let done = 0;
  for (let match = token.exec(text); match !== null; match = token.exec(text)) {
    if (match[0] === '"') token.lastIndex = closingQuote(text, match.index) + 1;
    else if (LONG_INTEGER.test(match[0])) {
      quoted += `${text.slice(done, match.index)}"${match[0]}"`;
      done = token.lastIndex;
    }
  }
  return quoted + text.slice(done);
}

/** Index of the quote that ends a string in valid JSON. */
export function closingQuote(text: string, open: number): number {
  for (let i = open + 1; ; i++) {
    const c = text.charCodeAt(i);
    if (c === 0x22) return i;
    if (c === 0x5c) i++;
  }
}

/** JSON.stringify for values that may hold bigints. */
export function jsonText(value: unknown, indent?: number): string {
  try {
    return JSON.stringify(value, null, indent);
  } catch (err) {
    if (!(err instanceof TypeError)) throw err;
  }
  // Print them as strings with a mark that nobody can guess, and take the quotes away.
  const mark = randomUUID();
  const text = JSON.stringify(value, (_, part: unknown) => (typeof part === 'bigint' ? mark + part : part), indent);
  const [first = '', ...rest] = text.split(`"${mark}`);
  return first + rest.map((piece) => piece.replace('"', '')).join('');
}

/** Fields of built-in kinds with the type int64 may hold a bigint, whatever their declared type says. */
export function secondsToMs(seconds: number | bigint): number {
  return Number(seconds) * 1000;
}

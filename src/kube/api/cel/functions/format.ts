/** Formats values as `'%s: %d'.format([name, count])` does. */
import { quote } from '../../../../base/go/quote.js';
import type { Meter } from '../run.js';
import type { CelType } from '../types.js';
import type { Value } from '../values.js';
import { Failure, isBytes, isList, isMap, kindOf, Span, Time, TypeValue, Uint } from '../values.js';
import { textOf } from './operators.js';

const CLAUSE = /%(?:%|(?:\.(\d+))?([a-zA-Z])|[\s\S]?)/g;
const PRECISION = 6;
const THOUSANDS = /\B(?<!\.\d*)(?=(\d{3})+(?!\d))/g;
const RAISED = '⁰¹²³⁴⁵⁶⁷⁸⁹';

const PRECISION_MAX = 100;

const wholeOf = (value: Value): bigint | undefined => {
  const whole = value instanceof Uint ? value.value : value;
  return typeof whole === 'bigint' ? whole : undefined;
};
const hexOf = (value: Value): string | undefined =>
  typeof value === 'string' || isBytes(value) ? Buffer.from(value).toString('hex') : wholeOf(value)?.toString(16);

interface Clause {
  /** Types that it takes. */
  readonly kinds: RegExp;
  /** Told of other types. */
  readonly rule: string;
  readonly print: (value: Value, precision: number) => string | Failure | undefined;
}
const NAMED_DOUBLES: Readonly<Record<string, string>> = { NaN: 'NaN', Infinity: '∞', '-Infinity': '-∞' };
const double = (name: string, print: (value: number, precision: number) => string): Clause => ({
  kinds: /^(double|string)$/,
  rule: `${name} clause can only be used on doubles`,
  print(value, precision) {
    if (typeof value === 'number' && Number.isFinite(value)) return print(value, Math.min(precision, PRECISION_MAX));
    return typeof value === 'object' || !Object.hasOwn(NAMED_DOUBLES, `${value}`)
      ? undefined
      : NAMED_DOUBLES[`${value}`];
  },
});
const HEX = {
  kinds: /^(u?int|string|bytes)$/,
  rule: 'only integers, byte buffers, and strings can be formatted as hex',
};
const TEXT = {
  kinds: /^(?!net\.|kubernetes\.|optional_type)/,
  rule: 'string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, types, durations, and timestamps',
};
const whole = (name: string, base: number): Clause => ({
  kinds: /^u?int$/,
  rule: `${name} clause can only be used on integers`,
  print: (value) => wholeOf(value)?.toString(base),
});
const CLAUSES: Readonly<Record<string, Clause>> = {
  s: { ...TEXT, print: plainText },
  d: whole('decimal', 10),
  f: double('fixed-point', (value, precision) => fixed(value, precision).replace(THOUSANDS, ',')),
  e: double('scientific', scientific),
  b: {
    kinds: /^(u?int|bool)$/,
    rule: 'only integers and bools can be formatted as binary',
    print: (value) => (typeof value === 'boolean' ? `${Number(value)}` : wholeOf(value)?.toString(2)),
  },
  o: whole('octal', 8),
  x: { ...HEX, print: hexOf },
  X: { ...HEX, print: (value) => hexOf(value)?.toUpperCase() },
};

/** @returns what is wrong with the clause, or with its place in the list of values */
function clauseOf(found: string, letter: string, index: number, count: number): Clause | string {
  if (index >= count) return `index ${index} out of range`;
  if (found === '%') return 'unexpected end of string';
  if (Object.hasOwn(CLAUSES, letter)) return CLAUSES[letter]!;
  return `could not parse formatting clause: unrecognized formatting clause "${found.at(-1)}"`;
}

/**
 * Checks a constant format.
 * @param args for each value its type, and those of the items that are written in it
 */
export function formatProblem(
  format: string,
  args: readonly (readonly CelType[])[],
): { message: string; index?: number } | undefined {
  let index = 0;
  for (const [found, , letter = ''] of format.matchAll(CLAUSE)) {
    if (found === '%%') continue;
    const clause = clauseOf(found, letter, index, args.length);
    if (typeof clause === 'string') return { message: clause };
    const wrong = args[index]!.find(({ kind, fields }) => kind !== 'dyn' && (fields || !clause.kinds.test(kind)));
    if (wrong !== undefined) return { message: wrongType(clause.rule, wrong.kind).message, index };
    index++;
  }
  if (index === args.length) return undefined;
  return { message: `too many arguments supplied to string.format (expected ${index}, got ${args.length})` };
}

/** Rounds a half to the even digit, as Go does. */
function fixed(value: number, precision: number): string {
  if (Object.is(value, -0)) return `-${fixed(0, precision)}`;
  if (Math.abs(value) >= 1e21) return `${BigInt(value)}${(0).toFixed(precision).slice(1)}`;
  const exact = value.toFixed(PRECISION_MAX);
  const end = exact.indexOf('.') + 1 + precision;
  const cut = exact.slice(0, end).replace(/\.$/, '');
  return /^50*$/.test(exact.slice(end)) && /[02468]$/.test(cut) ? cut : value.toFixed(precision);
}

/** Pays for printing a value: a list may hold one long text, or another list, many times. */
function payFor(value: Value, meter: Meter): void {
  meter.spend(1 + (typeof value === 'string' || isBytes(value) ? value.length / 10 : 0));
  if (isList(value)) for (const item of value) payFor(item, meter);
  else if (isMap(value)) for (const key of value.keys()) payFor([key, value.get(key)!], meter);
}

export function formatted(format: string, args: readonly Value[], meter: Meter): Value {
  for (const arg of args) payFor(arg, meter);
  let next = 0;
  let failure: Failure | undefined;
  const text = format.replace(CLAUSE, (found: string, digits: string | undefined, letter = '') => {
    if (failure !== undefined) return '';
    if (found === '%%') return '%';
    const clause = clauseOf(found, letter, next, args.length);
    const value = args[next++]!;
    const made =
      typeof clause === 'string'
        ? new Failure(clause)
        : (clause.print(value, Number(digits ?? PRECISION)) ?? wrongType(clause.rule, kindOf(value)));
    if (typeof made === 'string') return made;
    failure = made;
    return '';
  });
  return failure ?? text;
}

function wrongType(rule: string, kind: string): Failure {
  return new Failure(`error during formatting: ${rule}, was given ${kind}`);
}

/** As upstream, it takes no heed of the clause's precision. */
function scientific(value: number): string {
  const [mantissa, exponent = ''] = value.toExponential(PRECISION).split('e');
  const power = Math.abs(Number(exponent));
  const digits = [...`${power}`.padStart(2, '0')].map((digit) => RAISED[Number(digit)]).join('');
  return `${mantissa}×10${Number(exponent) < 0 ? '⁻' : ''}${digits}`;
}

function plainText(value: Value): string | Failure {
  if (value === null) return 'null';
  const parts = isList(value) ? value.map(quotedText) : undefined;
  if (parts !== undefined) return parts.find((part) => part instanceof Failure) ?? `[${parts.join(', ')}]`;
  if (typeof value === 'object' && isMap(value)) {
    const entries = value.keys().map((key) => `${quotedText(key)}:${quotedText(value.get(key)!)}`);
    return `{${entries.sort().join(', ')}}`;
  }
  const known =
    typeof value !== 'object' || isBytes(value) || [Time, Span, Uint, TypeValue].some((type) => value instanceof type);
  return known ? textOf(value) : wrongType(TEXT.rule, kindOf(value));
}

/** Text of an item, in the form of a literal. */
function quotedText(value: Value): string | Failure {
  if (typeof value === 'string') return quote(value);
  if (typeof value === 'number') return Number.isFinite(value) ? fixed(value, PRECISION) : `"${textOf(value)}"`;
  if (value instanceof Time) return `timestamp("${textOf(value)}")`;
  if (value instanceof Span) return `duration("${textOf(value)}")`;
  return isBytes(value) ? `b${quote(Buffer.from(value))}` : plainText(value);
}

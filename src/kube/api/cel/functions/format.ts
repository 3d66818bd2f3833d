/** Formats values as `'%s: %d'.format([name, count])` does. */
import type { Meter } from '../run.js';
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
  /** Told if `print` gives nothing. */
  readonly rule: string;
  readonly print: (value: Value, precision: number) => string | Failure | undefined;
}
const HEX = 'only integers, byte buffers, and strings can be formatted as hex';
const CLAUSES: Readonly<Record<string, Clause>> = {
  s: { rule: '', print: plainText },
  d: { rule: 'decimal clause can only be used on integers', print: (value) => wholeOf(value)?.toString() },
  f: {
    rule: 'fixed-point clause can only be used on doubles',
    print: (value, precision) =>
      typeof value === 'number' ? value.toFixed(Math.min(precision, PRECISION_MAX)).replace(THOUSANDS, ',') : undefined,
  },
  e: {
    rule: 'scientific clause can only be used on doubles',
    print: (value) => (typeof value === 'number' ? scientific(value) : undefined),
  },
  b: {
    rule: 'only integers and bools can be formatted as binary',
    print: (value) => (typeof value === 'boolean' ? `${Number(value)}` : wholeOf(value)?.toString(2)),
  },
  o: { rule: 'octal clause can only be used on integers', print: (value) => wholeOf(value)?.toString(8) },
  x: { rule: HEX, print: hexOf },
  X: { rule: HEX, print: (value) => hexOf(value)?.toUpperCase() },
};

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
    const value = args[next++];
    const clause = Object.hasOwn(CLAUSES, letter) ? CLAUSES[letter] : undefined;
    let made: string | Failure | undefined;
    if (value === undefined) made = new Failure(`index ${next - 1} out of range`);
    else if (clause === undefined) {
      made = new Failure(`could not parse formatting clause: unrecognized formatting clause "${letter}"`);
    } else made = clause.print(value, Number(digits ?? PRECISION)) ?? wrongType(clause.rule, value);
    if (typeof made === 'string') return made;
    failure = made;
    return '';
  });
  return failure ?? text;
}

function wrongType(rule: string, value: Value): Failure {
  return new Failure(`error during formatting: ${rule}, was given ${kindOf(value)}`);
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
  return known
    ? textOf(value)
    : wrongType(
        'string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, types, durations, and timestamps',
        value,
      );
}

/** Text of an item, in the form of a literal. */
function quotedText(value: Value): string | Failure {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'number') return value.toFixed(PRECISION);
  if (value instanceof Time) return `timestamp("${textOf(value)}")`;
  if (value instanceof Span) return `duration("${textOf(value)}")`;
  return isBytes(value) ? `b${JSON.stringify(textOf(value))}` : plainText(value);
}

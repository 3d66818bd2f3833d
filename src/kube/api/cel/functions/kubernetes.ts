/** Semantic versions, and the formats of names. */

import { requestUriProblem } from '../../../../base/go/net-url.js';
import { UINT64_MAX } from '../../../../base/util/bytes/int64.js';
import { hasFormat } from '../../formats.js';
import {
  checkDns1035Label,
  checkDnsLabel,
  checkDnsSubdomain,
  checkLabelValue,
  checkQualifiedName,
} from '../../names.js';
import type { Value } from '../values.js';
import { Failure, lengthOf, Opaque, Optional } from '../values.js';
import type { Cost, Overload } from './overload.js';
import { fn } from './overload.js';

export function ordered<T extends Opaque>(type: string, order: (a: T, b: T) => number): Overload[][] {
  return [
    fn(`(${type}).isGreaterThan(${type}) bool`, (a: T, b: T) => order(a, b) > 0),
    fn(`(${type}).isLessThan(${type}) bool`, (a: T, b: T) => order(a, b) < 0),
    fn(`(${type}).compareTo(${type}) int`, (a: T, b: T) => BigInt(Math.sign(order(a, b)))),
  ];
}

const isValid = (value: Value): boolean => !(value instanceof Failure);
/** No more digits than a uint64 has. */
const NUMBER = '(0|[1-9]\\d{0,19})';
const PART = '(?:0|[1-9]\\d*|\\d*[a-zA-Z-][0-9a-zA-Z-]*)';
const SEMVER = new RegExp(
  `^${NUMBER}\\.${NUMBER}\\.${NUMBER}(?:-(${PART}(?:\\.${PART})*))?(?:\\+[0-9a-zA-Z-]+(?:\\.[0-9a-zA-Z-]+)*)?$`,
);

class Semver extends Opaque {
  override readonly kind = 'kubernetes.Semver';
  override readonly chars: number;
  readonly numbers: readonly bigint[];
  readonly stage: readonly string[];
  constructor(numbers: readonly bigint[], stage: readonly string[]) {
    super();
    this.chars = stage.join().length;
    this.numbers = numbers;
    this.stage = stage;
  }
  override equals(other: Opaque): boolean {
    return other instanceof Semver && compareVersions(this, other) === 0;
  }
}

function compareVersions(a: Semver, b: Semver): number {
  for (let i = 0; i < 3; i++) if (a.numbers[i] !== b.numbers[i]) return a.numbers[i]! < b.numbers[i]! ? -1 : 1;
  // A version without a stage comes after those that lead to it.
  if (a.stage.length === 0 || b.stage.length === 0) return b.stage.length - a.stage.length;
  for (const [i, part] of a.stage.entries()) {
    const other = b.stage[i];
    if (other === undefined) return 1;
    if (part === other) continue;
    const [left, right] = [/^\d+$/.test(part), /^\d+$/.test(other)];
    if (left && right && part.length !== other.length) return part.length - other.length;
    return left !== right ? (left ? -1 : 1) : part < other ? -1 : 1;
  }
  return a.stage.length - b.stage.length;
}

/** @param lenient takes `v1.02` as well */
function parseSemver(text: string, lenient: unknown): Semver | Failure {
  const [, major, minor, patch, stage] = SEMVER.exec(lenient === true ? completed(text) : text) ?? [];
  if (major === undefined)
    return new Failure(text === '' ? 'Version string empty' : 'No Major.Minor.Patch elements found');
  const [numbers, parts] = [[major, minor!, patch!], stage?.split('.') ?? []];
  const large = [...numbers, ...parts].find(
    (part) => /^\d+$/.test(part) && (part.length > 20 || BigInt(part) > UINT64_MAX),
  );
  if (large !== undefined) return new Failure(`strconv.ParseUint: parsing "${large}": value out of range`);
  return new Semver(numbers.map(BigInt), parts);
}

function completed(text: string): string {
  const [major = '', minor, ...patch] = text.replace(/^v/, '').split('.');
  const parts = [major, minor, patch.length === 0 ? undefined : patch.join('.')];
  if (parts.includes(undefined) && /[+-]/.test(text)) return text;
  return parts.map((part = '0') => part.replace(/^0+(?=\d)/, '').replace(/^(?=[+-].)/, '0')).join('.');
}

const versions: readonly Overload[][] = [
  fn('semver(string[, bool]) kubernetes.Semver', parseSemver),
  fn('isSemver(string[, bool]) bool', (text: string, lenient: unknown) => isValid(parseSemver(text, lenient))),
  ...['major', 'minor', 'patch'].map((part, i) =>
    fn(`(kubernetes.Semver).${part}() int`, ({ numbers }: Semver) => BigInt.asIntN(64, numbers[i]!)),
  ),
  ...ordered('kubernetes.Semver', compareVersions),
];

class Format extends Opaque {
  override readonly kind = 'kubernetes.NamedFormat';
  readonly check: (text: string) => string[];
  readonly size: number;
  constructor(check: (text: string) => string[], size: number) {
    super();
    this.check = check;
    this.size = size;
  }
}

/** Names may be continued, so a dash at the end is well. */
const prefix = (check: (text: string) => string[]) => (text: string) => check(text.replace(/.-$/s, 'a'));
const form = (format: string, problem: string) => (text: string) => (hasFormat(text, format) ? [] : [problem]);

const FORMATS: Readonly<Record<string, Format>> = {
  dns1123Label: new Format(checkDnsLabel, 30),
  dns1123Subdomain: new Format(checkDnsSubdomain, 60),
  dns1035Label: new Format(checkDns1035Label, 30),
  qualifiedName: new Format(checkQualifiedName, 60),
  dns1123LabelPrefix: new Format(prefix(checkDnsLabel), 30),
  dns1123SubdomainPrefix: new Format(prefix(checkDnsSubdomain), 60),
  dns1035LabelPrefix: new Format(prefix(checkDns1035Label), 30),
  labelValue: new Format(checkLabelValue, 40),
  uri: new Format((text) => [requestUriProblem(text) ?? []].flat(), 1103),
  uuid: new Format(form('uuid', 'does not match the UUID format'), 70),
  byte: new Format(form('byte', 'invalid base64'), 84),
  date: new Format(form('date', 'invalid date'), 71),
  datetime: new Format(form('datetime', 'invalid datetime'), 71),
};
const validating: Cost = ([format, text]) =>
  Math.ceil((1 + lengthOf(text as string)) / 10) * Math.ceil((format as Format).size / 4);

const formats: readonly Overload[][] = [
  ...Object.entries(FORMATS).map(([name, format]) => fn(`format.${name}() kubernetes.NamedFormat`, () => format)),
  fn('format.named(string) optional(kubernetes.NamedFormat)', (name: string) =>
    Object.hasOwn(FORMATS, name) ? new Optional(FORMATS[name]) : Optional.NONE,
  ),
  fn(
    '(kubernetes.NamedFormat).validate(string) optional(list(string))',
    ({ check }: Format, text: string) => {
      const problems = check(text);
      return problems.length === 0 ? Optional.NONE : new Optional(problems);
    },
    validating,
  ),
];

export const kubernetes: readonly Overload[][] = [...versions, ...formats];

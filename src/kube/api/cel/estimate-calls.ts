/** Estimated costs of functions, and the sizes of their results. */
import { NEW_LIST_COST } from './functions/new-lists.js';
import type { Overload } from './functions/overload.js';
import type { CelType } from './types.js';
import type { Value } from './values.js';

/** Bounds of the characters in a text, or of the items in a list or map. */
export interface Size {
  readonly least: number;
  readonly most: number;
}

export interface Operand {
  readonly type: CelType;
  readonly size: Size;
  readonly literal: Value | undefined;
  itemSize(): Size;
}

interface CallEstimate {
  readonly cost: number;
  readonly size?: Size;
}

/** Sizes and costs end here. They are exact up to 2^53, far above every limit. */
const HUGE = 2 ** 64;
export const UNKNOWN: Size = { least: 0, most: HUGE };

export const exactly = (size: number): Size => ({ least: size, most: size });
const upTo = (most: number): Size => ({ least: 0, most });
export const union = (a: Size, b: Size): Size => ({
  least: Math.min(a.least, b.least),
  most: Math.max(a.most, b.most),
});
export const product = (a: number, b: number): number => Math.min(HUGE, a * b);

/** Cost of reading a text so many times. */
const reading = ({ most }: Size, times = 1): number => Math.ceil(most * (0.1 * times));
const searching = (text: Operand, pattern: Operand): number =>
  product(reading(upTo(text.size.most + 1)), Math.ceil(pattern.size.most / 4));
const isText = (type: CelType | undefined): boolean => type?.kind === 'string' || type?.kind === 'bytes';

/** Gets the receiver of a method first. Returns undefined for a call that costs 1. */
type Rule = (args: readonly [Operand, Operand, Operand], overload: Overload) => CallEstimate | undefined;

const comparing: Rule = ([a, b]) => ({ cost: reading(upTo(Math.min(a.size.most, b.size.most))) });

const equality: Rule = (args, overload) => {
  const [{ type }, other] = args;
  if (type.kind !== other.type.kind || !/^(net|kubernetes)\./.test(type.kind)) return comparing(args, overload);
  if (type.kind === 'kubernetes.NamedFormat') return { cost: 7 };
  return type.kind === 'kubernetes.URL' && other.size !== UNKNOWN ? { cost: reading(other.size) } : undefined;
};

const adding: Rule = ([{ size: a }, { size: b }], { result }) => {
  const size = { least: a.least + b.least, most: a.most + b.most };
  return isText(result) ? { cost: reading(size), size } : result.kind === 'list' ? { cost: 1, size } : undefined;
};

const walking: Rule = ([{ type, size, itemSize }]) => {
  if (type.params.length === 0) return { cost: reading(size) };
  return { cost: product(size.most, 1 + (isText(type.params[0]) ? reading(itemSize()) : 0)) };
};

const replacing: Rule = ([{ size }, { size: old }, { size: by }]) => {
  const grown = () => product(Math.ceil(size.most / old.least), by.most);
  const most =
    old.least === 0 ? product(size.most + 1, by.most) + size.most : by.most > old.least ? grown() : size.most;
  return { cost: reading(size, 2), size: upTo(most) };
};

const splitting: Rule = ([{ size }, , limit]) => {
  const most = limit?.literal;
  return {
    cost: reading(size, 2),
    size: typeof most !== 'bigint' ? upTo(size.most) : upTo(most < 0n ? HUGE : Number(most)),
  };
};

const joining: Rule = ([list, separator]) => {
  const texts = list.type.params.length === 0 ? 0 : product(list.size.most, list.itemSize().most);
  const size = upTo(texts + product(separator?.size.most ?? 0, Math.max(0, list.size.most - 1)));
  return { cost: reading(size), size };
};

const pairs =
  (times: number): Rule =>
  ([a, b]) => ({ cost: 1 + times * product(a.size.most, b.size.most) });
const containing =
  (cost: number): Rule =>
  ([, other], { params }) => ({ cost: cost + (isText(params[1]) ? reading(other.size) : 0) });

const newList = (size: Size, times = 1): Required<CallEstimate> => ({
  cost: NEW_LIST_COST + Math.ceil(product(size.most, times)),
  size,
});
const squared = ({ least, most }: Size): Size => ({ least: product(least, least), most: product(most, most) });
/** The value of a constant argument. */
const countOf = ({ literal }: Operand, otherwise: number): number =>
  typeof literal === 'bigint' ? Math.max(0, Number(literal)) : otherwise;

/** cel-go takes the number of comparisons for the size of the result too. */
export const sortEstimate = (size: Size, key: CelType | undefined) => newList(squared(size), isText(key) ? 2.1 : 2);

const slicing: Rule = ([list, start, end]) => {
  const length = countOf(end, list.size.most) - countOf(start, 0);
  return newList(exactly(length < 0 ? HUGE : length));
};

/** Rules by the names of their functions. Those of the authorizer are left out: no rule of a definition has one. */
const RULES: readonly (readonly [names: string, rule: Rule])[] = [
  ['_==_', equality],
  ['_!=_', comparing],
  ['_<_ _<=_ _>_ _>=_', (args, overload) => (isText(overload.params[0]) ? comparing(args, overload) : undefined)],
  ['_+_', adding],
  ['@in', ([, { size }], { params }) => (params[1]!.kind === 'list' ? { cost: size.most } : undefined)],
  [
    'bytes',
    ([{ size }], { params }) =>
      params[0]!.kind === 'string' ? { cost: reading(size), size: upTo(4 * size.most) } : undefined,
  ],
  ['string', ([{ size }], { params }) => (params[0]!.kind === 'bytes' ? { cost: reading(size), size } : undefined)],
  ['strings.quote', ([{ size }]) => ({ cost: reading(size), size: upTo(2 * size.most + 2) })],
  ['startsWith endsWith', ([, part]) => ({ cost: reading(part.size) })],
  ['contains', ([text, part]) => ({ cost: product(reading(text.size), reading(part.size)) })],
  ['matches', ([text, pattern]) => ({ cost: searching(text, pattern) })],
  ['find findAll', ([text, pattern]) => ({ cost: searching(text, pattern), size: upTo(text.size.most) })],
  ['isSorted sum max min indexOf lastIndexOf', walking],
  ['url lowerAscii upperAscii substring trim', ([{ size }]) => ({ cost: reading(size), size })],
  ['format cidr isCIDR isIP quantity isQuantity semver isSemver', ([{ size }]) => ({ cost: reading(size) })],
  ['ip', ([{ size }], { isMethod }) => (isMethod ? undefined : { cost: reading(size) })],
  ['ip.isCanonical', ([{ size }]) => ({ cost: reading(size, 2) })],
  ['containsIP', containing(4)],
  ['containsCIDR', containing(7)],
  ['replace', replacing],
  ['split', splitting],
  ['join', joining],
  ['validate', ([, text]) => ({ cost: 32 * reading(text.size) })],
  ['slice', slicing],
  ['lists.range', ([size]) => newList(exactly(countOf(size, HUGE)))],
  ['reverse', ([{ size }]) => newList(size)],
  ['flatten', ([{ size }, depth]) => newList(size, depth ? countOf(depth, HUGE) : 1)],
  ['distinct', ([{ size }]) => newList(squared(size), 2)],
  ['sort', ([{ size }], { params }) => sortEstimate(size, params[0]!.params[0])],
  ['sets.contains sets.intersects', pairs(1)],
  ['sets.equivalent', pairs(2)],
];
const BY_NAME = new Map(RULES.flatMap(([names, rule]) => names.split(' ').map((name) => [name, rule] as const)));

/** Estimates a call without its arguments. */
export function callEstimate(overload: Overload, args: readonly Operand[]): CallEstimate {
  return BY_NAME.get(overload.name)?.(args as [Operand, Operand, Operand], overload) ?? { cost: 1 };
}

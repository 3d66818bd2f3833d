/** Functions of expressions, declared by a signature: `(string).contains(string) bool` is a method of strings. */
import type { Meter } from '../run.js';
import type { CelType } from '../types.js';
import { DURATION, NULL, optionalOf, TIMESTAMP, typeOf } from '../types.js';
import type { Value } from '../values.js';
import { isBytes, isList, Opaque, traversal } from '../values.js';

export interface Overload {
  readonly name: string;
  readonly isMethod: boolean;
  /** The receiver of a method comes first. */
  readonly params: readonly CelType[];
  readonly result: CelType;
  /** Gets arguments of these types only, and the meter after them. */
  readonly call: (...args: (Value | Meter)[]) => Value;
  readonly cost: Cost;
}

/** Cost of a call, as upstream counts it: cel-go's runtimecost.go, and library/cost.go of k8s.io/apiserver. */
export type Cost = (args: readonly Value[], result: Value) => number;

/** For functions that pay while they work. */
export const PAID: Cost = () => 0;

/** Cost of reading all texts. */
function reading(args: readonly Value[]): number {
  let size = 0;
  for (const arg of args) {
    if (typeof arg === 'string' || isBytes(arg)) size += arg.length;
    else if (arg instanceof Opaque) size += arg.chars;
  }
  return Math.max(1, traversal(size));
}

/** Cost of a call that failed, which may have read its texts and looked at the type of every item. */
export function failureCost(args: readonly Value[]): number {
  return args.reduce((sum: number, arg) => sum + (isList(arg) ? arg.length / 20 : 0), reading(args));
}

const SHORT: Readonly<Record<string, CelType>> = { timestamp: TIMESTAMP, duration: DURATION, null: NULL };

/**
 * @param signature may end with a parameter that can be left out: `(string).split(string[, int]) list(string)`
 * @param call takes values of the signature's types
 */
export function fn(signature: string, call: (...args: never[]) => Value, cost: Cost = reading): Overload[] {
  const forms = signature.includes('[, ')
    ? [signature.replace(/\[, .*?\]/, ''), signature.replace('[, ', ', ').replace(/\](?=\) )/, '')]
    : [signature];
  return forms.map((form) => {
    const [, receiver, name = '', params = '', result = ''] = /^(?:\((.+?)\)\.)?([^ (]+)\((.*)\) (\S.*)$/.exec(form)!;
    const types = typesOf(params);
    return {
      name,
      isMethod: receiver !== undefined,
      params: receiver === undefined ? types : [...typesOf(receiver), ...types],
      result: typesOf(result)[0]!,
      // Calls are made only with values of the declared types.
      call: call as unknown as Overload['call'],
      cost,
    };
  });
}

/** Reads `string, list(int)`. */
function typesOf(text: string): CelType[] {
  const types: CelType[] = [];
  const parts = text.match(/[^(),\s]+|[(),]/g) ?? [];
  let at = 0;
  const one = (): CelType => {
    const kind = parts[at++]!;
    if (parts[at] !== '(') return SHORT[kind] ?? typeOf(kind);
    const params: CelType[] = [];
    do {
      at++;
      params.push(one());
    } while (parts[at] === ',');
    at++;
    return kind === 'optional' ? optionalOf(params[0]!) : typeOf(kind, ...params);
  };
  for (; at < parts.length; at++) types.push(one());
  return types;
}

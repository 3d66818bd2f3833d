import type { Compare } from '../../base/wire/index.js';
import { GrpcCode } from '../core/status.js';
import { KeelError } from '../errors.js';
import { wrongType } from './encode.js';

/** The option of `put`, `delete`, `update` and `stm` that makes their write depend on a condition. */
export interface GuardOptions {
  /** A condition such as `lock.guard()`, or a list of them. Unless all hold, nothing is written, and the call fails with ERR_GUARD_FAILED. */
  readonly guard?: Readonly<Compare> | readonly Readonly<Compare>[] | undefined;
}

/** Conditions as etcd v2, Redis, HTTP and other clients spell them. A write that ignored one would overwrite or delete a key that should stay. */
const CONDITION_NAMES = [
  ...['if', 'compare', 'condition', 'prevExist', 'prevValue', 'prevIndex'],
  ...['ifMatch', 'ifNotExists', 'nx', 'version', 'modRevision'],
];

/** Returns the aliases that refuse each such condition with this advice. */
export function conditionAliases(advice: string): Record<string, string> {
  return Object.fromEntries(CONDITION_NAMES.map((name) => [name, advice]));
}

export const GUARD_ALIASES = { ...conditionAliases('guard'), lock: 'guard: lock.guard()' };

/** Also refuses null and an empty list, which a program would pass for a lock that it does not have. */
export function checkGuard(guard: unknown): void {
  if (guard === undefined) return;
  const conditions: unknown[] = Array.isArray(guard) ? guard : [guard];
  if (conditions.length === 0) {
    throw new KeelError('ERR_INVALID_ARGUMENT', 'guard is an empty list: leave it out to write without a condition');
  }
  for (const one of conditions) {
    const isCondition = one instanceof Object && 'targetUnion' in one;
    if (!isCondition) throw wrongType('guard', 'a condition, such as lock.guard()', one);
  }
}

/** Holds the further comparisons of a condition that takes several. A copy keeps them, and both packages know the symbol. */
const MORE = Symbol.for('keel.Compare.more');

/** Returns one condition that holds if all do, since a program passes a lock's guard on as one value. */
export function allOf(conditions: readonly Compare[]): Compare {
  const [first, ...more] = conditions.flatMap(comparisonsOf);
  return Object.freeze({ ...(first as Compare), [MORE]: more });
}

/** Returns the comparisons that stand for a condition in a request. */
export function comparisonsOf(condition: Compare): Compare[] {
  if (!(MORE in condition)) return [condition];
  const { [MORE]: more, ...first } = condition;
  return [first, ...(more as Compare[])];
}

export function guardFailed(): KeelError {
  const message = 'the guard does not hold, so nothing was written';
  return new KeelError('ERR_GUARD_FAILED', message, { grpcCode: GrpcCode.FAILED_PRECONDITION });
}

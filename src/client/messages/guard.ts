import type { Compare, RequestOp } from '../../base/wire/index.js';
import { makeRequestOp, makeTxnRequest, OpKind } from '../../base/wire/index.js';
import { GrpcCode } from '../core/status.js';
import { KeelError } from '../errors.js';
import { wrongType } from './encode.js';
import type { OpResult } from './results.js';

/** The option of `put`, `delete`, `update` and `stm` that makes their write depend on a condition. */
export interface GuardOptions {
  /** A condition such as `lock.guard()`, or a list of them. Unless all hold, nothing is written, and the call fails with ERR_GUARD_FAILED. */
  readonly guard?: Readonly<Compare> | readonly Readonly<Compare>[] | undefined;
}

type Guard = NonNullable<GuardOptions['guard']>;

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

/** The most comparisons, and bytes of them, that are sent twice. Beyond that, the store might reject a write that fits without the copies. */
const PROBED_MAX = { comparisons: 64, bytes: 16 << 10 };

/**
 * Returns the transaction that runs an operation under a guard. Its other branch tries the conditions one by one, at the same
 * revision, since a member does not say which has failed. The last condition needs no trial.
 */
export function guarded(guard: Guard, op: Readonly<RequestOp>) {
  const compare = [guard].flat();
  const all = compare.flatMap(comparisonsOf);
  const bytes = all.reduce((sum, { key, rangeEnd, value }) => sum + key.length + rangeEnd.length + value.length, 0);
  const probed = all.length <= PROBED_MAX.comparisons && bytes <= PROBED_MAX.bytes ? compare.slice(0, -1) : [];
  const failure = probed.map((one) => makeRequestOp(OpKind.TXN, { ...makeTxnRequest(), compare: comparisonsOf(one) }));
  return { compare, success: [op], failure };
}

/** @param trials the responses to the `failure` of `guarded` */
export function guardFailed(guard: Guard, trials: readonly OpResult[] = []): KeelError {
  const conditions = [guard].flat();
  const failed = trials.findIndex((trial) => trial.type === 'txn' && !trial.succeeded);
  const condition = trials.length === conditions.length - 1 ? conditions.at(failed) : undefined;
  const message = 'the guard does not hold, so nothing was written';
  return new KeelError('ERR_GUARD_FAILED', message, { grpcCode: GrpcCode.FAILED_PRECONDITION, condition });
}

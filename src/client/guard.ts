import type { Compare } from '../base/wire/index.js';
import { GrpcCode } from './core/status.js';
import { wrongType } from './encode.js';
import { KeelError } from './errors.js';

/** The option of `put`, `delete`, `update` and `stm` that makes their write depend on a condition. */
export interface GuardOptions {
  /** A condition such as `lock.guard()`. Unless it holds, nothing is written, and the call fails with ERR_GUARD_FAILED. */
  readonly guard?: Readonly<Compare>;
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

/** Also refuses null, which a program would pass for a lock that it does not have. */
export function checkGuard(guard: unknown): void {
  const isCondition = guard instanceof Object && 'targetUnion' in guard;
  if (guard === undefined || isCondition) return;
  throw wrongType('guard', 'a condition, such as lock.guard()', guard);
}

/** The second halves of conditions that take two of etcd's comparisons. */
const secondHalves = new WeakMap<Compare, Compare>();

/** Returns one condition that holds if both do, since a program passes a lock's guard on as one value. */
export function both(first: Compare, second: Compare): Compare {
  secondHalves.set(first, second);
  return first;
}

/** Returns the comparisons that stand for a condition in a request. */
export function comparisonsOf(condition: Compare): Compare[] {
  const second = secondHalves.get(condition);
  return second === undefined ? [condition] : [condition, second];
}

export function guardFailed(): KeelError {
  const message = 'the guard does not hold, so nothing was written';
  return new KeelError('ERR_GUARD_FAILED', message, { grpcCode: GrpcCode.FAILED_PRECONDITION });
}

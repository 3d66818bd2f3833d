/**
 * Checks an invariant that only a bug of ours can break. Also active in production, where a failed assertion stops the
 * member by way of `Env.fatal`.
 * @param detail the message, or a function that builds it when the assertion fails
 */
export function assert(cond: unknown, detail: string | (() => string)): asserts cond {
  if (!cond) throw new AssertionError(typeof detail === 'string' ? detail : detail());
}

/** Ends an exhaustive switch. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${String(value)}`);
}

/** Asserts that a number of our own is a safe integer (below 2^53). */
export function assertSafe(n: number, what: string): void {
  if (!Number.isSafeInteger(n)) throw new AssertionError(`${what} is not a safe integer: ${n}`);
}

export class AssertionError extends Error {
  override readonly name = 'AssertionError';
  readonly code = 'ERR_ASSERTION';
}

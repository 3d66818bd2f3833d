import { setTimeout as sleep } from 'node:timers/promises';
import { GrpcCode } from '../../client/core/status.js';
import { KeelError } from '../../client/index.js';

/** Pauses before the further attempts of one call, in ms. Together they outlast an election. */
const BACKOFF_MS = [100, 400, 1000, 2000, 4000];

export function hasCode(err: unknown, ...codes: readonly string[]): boolean {
  return err instanceof KeelError && codes.includes(err.code);
}

/**
 * Waits before the next attempt of a call.
 * @param attempt counts from 0
 * @throws the error if it is not transient, or if no attempt is left
 */
export async function backOff(err: unknown, attempt: number): Promise<void> {
  const isTransient =
    err instanceof KeelError &&
    (err.grpcCode === GrpcCode.UNAVAILABLE ||
      err.mayHaveHappened ||
      hasCode(err, 'ERR_DEADLINE_EXCEEDED', 'ERR_TOO_MANY_REQUESTS'));
  if (!isTransient || attempt >= BACKOFF_MS.length) throw err;
  await sleep(BACKOFF_MS[attempt]);
}

import { setTimeout as sleep } from 'node:timers/promises';
import { KeelError } from '../../client/index.js';
import { backOffMs } from '../../client/recipe-parts/batch-writer.js';

export function hasCode(err: unknown, ...codes: readonly string[]): boolean {
  return err instanceof KeelError && codes.includes(err.code);
}

/**
 * Waits before the next attempt of a call.
 * @param attempt counts from 0
 * @throws the error if it is not transient, or if no attempt is left
 */
export async function backOff(err: unknown, attempt: number): Promise<void> {
  await sleep(backOffMs(err, attempt));
}

import { expect } from 'vitest';

/** Resolves with the message of a run or a search that must fail. */
export function messageOf(run: Promise<unknown>): Promise<string> {
  return run.then(
    () => expect.unreachable('the run has passed'),
    (err: Error) => err.message,
  );
}

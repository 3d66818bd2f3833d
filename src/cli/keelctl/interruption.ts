import { Exit, Fail } from '../../tools/terminal/fail.js';
import type { Io } from '../../tools/terminal/io.js';

/** Handles SIGINT and SIGTERM for a command that must clean up before it ends. */
export interface Interruption {
  /** Aborted by the signal. */
  readonly signal: AbortSignal;
  /** Resolves at the signal; never rejects. */
  readonly done: Promise<undefined>;
  /** Error handler of a call with `signal`: after an abort, ends the command with Go's text. */
  readonly rethrow: (err: unknown) => never;
}

export function interruption(io: Io): Interruption {
  const controller = new AbortController();
  const { signal } = controller;
  const done = new Promise<undefined>((resolve) => {
    signal.addEventListener('abort', () => resolve(undefined), { once: true });
  });
  io.onInterrupt?.(() => controller.abort());
  const rethrow = (err: unknown): never => {
    if (signal.aborted) throw new Fail(Exit.ERROR, 'context canceled');
    throw err;
  };
  return { signal, done, rethrow };
}

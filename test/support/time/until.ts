import { setTimeout as sleep } from 'node:timers/promises';

/** Long enough for a busy machine, and less than a test's timeout, so that the error below is the one that is shown. */
export const PATIENCE_MS = 60_000;
const PAUSE_MS = 20;

/**
 * Waits in real time until a condition gives a truthy value, and returns that value. An error of the condition ends the wait.
 * @param what names the condition in the error, and is its source code by default. A function is called only at the
 * failure, so it can add a log.
 */
export async function until<T>(
  condition: () => T | undefined | false | Promise<T | undefined | false>,
  what: string | (() => string) = String(condition),
  patienceMs = PATIENCE_MS,
  pauseMs = PAUSE_MS,
): Promise<T> {
  const deadline = performance.now() + patienceMs;
  for (;;) {
    // The condition gets a last look after the deadline, since the machine may have stood still until then.
    const isLate = performance.now() > deadline;
    const value = await condition();
    if (value) return value;
    if (isLate) throw new Error(`waited ${patienceMs} ms in vain for: ${typeof what === 'string' ? what : what()}`);
    await sleep(pauseMs);
  }
}

/**
 * Repeats a step until it throws no error, and returns its result. If the wait fails, it throws the step's last error.
 * The options are those of `expect.poll`.
 */
export async function untilPasses<T>(
  step: () => T | Promise<T>,
  { timeout = PATIENCE_MS, interval = PAUSE_MS } = {},
): Promise<T> {
  let lastError: unknown;
  const attempt = async () => {
    try {
      return { result: await step() };
    } catch (error) {
      lastError = error;
      return undefined;
    }
  };
  const passed = await until(attempt, undefined, timeout, interval).catch(() => Promise.reject(lastError));
  return passed.result;
}

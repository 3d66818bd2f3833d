import type { Logger } from '../../base/util/interfaces/log.js';
import { stackOf } from '../../base/util/thrown.js';

/** Time in milliseconds. Tests pass a simulated clock. */
export interface KubeClock {
  /** Wall clock, which may jump forwards and back. */
  now(): number;
  /** Monotonic time since an arbitrary moment, to measure durations. */
  elapsed(): number;
  setTimeout(fn: () => void, ms: number): unknown;
  clearTimeout(handle: unknown): void;
}

/** The system clock. Its timers do not keep the process alive. */
export const REAL_CLOCK: KubeClock = {
  now: () => Date.now(),
  elapsed: () => performance.now(),
  setTimeout: (fn, ms) => {
    const timer = setTimeout(fn, Math.min(ms, 2 ** 31 - 1));
    timer.unref();
    return timer;
  },
  clearTimeout: (handle) => clearTimeout(handle as NodeJS.Timeout),
};

/** The system clock for controllers and nodes: an exception in a timer ends that timer's work, not the process. */
export function guardedClock(log: Pick<Logger, 'error'>): KubeClock {
  const guarded = (fn: () => void) => (): void => {
    try {
      fn();
    } catch (err) {
      log.error('a timer failed', { error: stackOf(err) });
    }
  };
  return { ...REAL_CLOCK, setTimeout: (fn, ms) => REAL_CLOCK.setTimeout(guarded(fn), ms) };
}

export function sleep(clock: KubeClock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const done = () => {
      clock.clearTimeout(timer);
      signal?.removeEventListener('abort', done);
      resolve();
    };
    const timer = clock.setTimeout(done, ms);
    signal?.addEventListener('abort', done, { once: true });
  });
}

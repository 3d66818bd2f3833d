import { vi } from 'vitest';
import { until } from './until.js';

/**
 * Checks that `work` does not wait for a timeout, however slow the machine is: timers of `fromMs` or more that are set
 * meanwhile with the global `setTimeout` do nothing.
 */
export async function withoutTimeouts(fromMs: number, work: () => Promise<unknown>): Promise<void> {
  const real = globalThis.setTimeout;
  const held = (run: () => void, ms = 0, ...args: []) => real(ms < fromMs ? run : () => {}, ms, ...args);
  const spy = vi.spyOn(globalThis, 'setTimeout').mockImplementation(held as typeof setTimeout);
  try {
    let isOver = false;
    const working = work().finally(() => (isOver = true));
    await Promise.all([working, until(() => isOver, `${work} to end without a timeout of ${fromMs} ms or more`)]);
  } finally {
    spy.mockRestore();
  }
}

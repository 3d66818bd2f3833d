import type { Caller } from '../calls/caller.js';
import type { TxnLimits, Write } from './txn-limits.js';
import { isFull, sizeOf } from './txn-limits.js';

/** Longest time for which a write waits for a slow source to fill its batch. */
const LINGER_MS = 20;

/**
 * Yields the writes of a source in batches, and reads at most one batch ahead. An error of the source is thrown after the writes that
 * came before it.
 * @param stop ends the batches at once. The source is closed when its pending `next()` has settled, which may be never.
 */
export async function* gather<T extends Write>(
  caller: Caller,
  source: AsyncIterable<T>,
  limits: () => TxnLimits,
  stop: AbortSignal,
): AsyncGenerator<T[]> {
  const { timers } = caller.core.env;
  let batch: T[] = [];
  let bytes = 0;
  let timer: ReturnType<typeof timers.set> | undefined;
  let [isDue, hasEnded] = [false, false];
  /** The reader and the consumer never wait at the same time, so this resumes whichever does. */
  let wake = () => {};
  const woken = () => new Promise<void>((resolve) => (wake = resolve));
  const clearTimer = () => timer !== undefined && timers.clear(timer);
  const makeDue = () => {
    clearTimer();
    isDue = true;
    wake();
  };
  const read = async () => {
    for await (const write of source) {
      while (!stop.aborted && isFull(batch.length, bytes + sizeOf(write), limits())) {
        makeDue();
        await woken();
      }
      if (stop.aborted) return;
      if (batch.push(write) === 1) timer = timers.set(LINGER_MS, makeDue);
      bytes += sizeOf(write);
    }
  };
  if (stop.aborted) return;
  stop.addEventListener('abort', makeDue, { once: true });
  const reading = read();
  const end = () => {
    hasEnded = true;
    makeDue();
  };
  reading.then(end, end);
  while (!stop.aborted) {
    if (hasEnded && batch.length === 0) return await reading;
    if (isDue || hasEnded) {
      const taken = batch;
      [batch, bytes, isDue] = [[], 0, false];
      wake();
      yield taken;
    } else await woken();
  }
}

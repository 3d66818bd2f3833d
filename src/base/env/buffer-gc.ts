import type { NodeGCPerformanceDetail } from 'node:perf_hooks';
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { usesTrick } from '../util/tricks.js';
import { anonymousBytes } from './process-memory.js';

/** Intervals between looks at the buffers: at rest, and while they change by more than BUSY_BYTES_PER_MS. */
const REST_MS = 100;
const BUSY_MS = 10;
const BUSY_BYTES_PER_MS = 1 << 10;
/** Estimated time of a collection of the young generation, and of a full one for each MiB of the heap. */
const MINOR_MS = 1;
const FULL_MS_PER_MIB = 1;
/** Parts of the busy and of the idle time that collections may take while memory is plenty. */
const BUSY_PART = 0.01;
const IDLE_PART = 0.06;
/** How much of that time may be saved up for a burst. */
const SAVED_MS_MAX = 400;
/** Part of the budget in use from which memory counts for more than time. */
const SCARCE = 0.4;

/**
 * Collects dead buffers sooner than V8, which lets 32 MiB of young and 64 MiB of old ones pile up whatever the memory
 * limit is. The allocator keeps the pages of such a peak for good. Only a program calls this, not a library.
 * @param garbageBytes size of the dead buffers, young and old, at which they should be freed
 * @param budget of the process, in bytes; 0: none
 */
export function collectBuffers(garbageBytes: number, budget: number): void {
  if (!usesTrick('buffer-gc')) return;
  // Otherwise another thread frees the buffers later, and V8 goes on counting them.
  setFlagsFromString('--no-concurrent-array-buffer-sweeping');
  setFlagsFromString('--expose-gc');
  /** Collects all generations only if there is no argument at all. */
  const collect = runInNewContext('globalThis.gc') as (options?: { type: 'minor' }) => void;
  let last = bufferBytes();
  /** Smallest size of the buffers since the last collection of any kind, and since the last full one. */
  let afterAny = last;
  let afterFull = last;
  let isMarking = false;
  let savedMs = SAVED_MS_MAX;
  let loop = performance.eventLoopUtilization();

  new PerformanceObserver((list) => {
    const kinds = list.getEntries().map((entry) => (entry.toJSON().detail as NodeGCPerformanceDetail).kind);
    if (!kinds.includes(constants.NODE_PERFORMANCE_GC_MAJOR)) return;
    isMarking = false;
    afterFull = bufferBytes();
  }).observe({ entryTypes: ['gc'] });

  const collectSome = (isScarce: boolean): void => {
    // V8 looks at this flag after a minor collection. It then marks in the background, where `collect()` would stop the program.
    const beginsMarking = !isMarking && afterAny - afterFull > garbageBytes / 2;
    if (beginsMarking) setFlagsFromString('--stress-incremental-marking');
    collect({ type: 'minor' });
    if (beginsMarking) setFlagsFromString('--no-stress-incremental-marking');
    isMarking ||= beginsMarking;
    const fullMs = (FULL_MS_PER_MIB * getHeapStatistics().used_heap_size) / 2 ** 20;
    savedMs = Math.max(-SAVED_MS_MAX, savedMs - MINOR_MS - (beginsMarking ? fullMs : 0));
    afterAny = bufferBytes();
    if (!isScarce || afterAny - afterFull < (3 * garbageBytes) / 2) return;
    // The buffers grow faster than the marking proceeds.
    collect();
    afterAny = afterFull = bufferBytes();
  };

  const look = (): void => {
    const [now, bytes] = [performance.eventLoopUtilization(), bufferBytes()];
    const [busyMs, idleMs] = [now.active - loop.active, now.idle - loop.idle];
    const isBusy = Math.abs(bytes - last) > (busyMs + idleMs) * BUSY_BYTES_PER_MS;
    savedMs = Math.min(SAVED_MS_MAX, savedMs + busyMs * BUSY_PART + idleMs * IDLE_PART);
    [loop, last] = [now, bytes];
    afterAny = Math.min(afterAny, bytes);
    afterFull = Math.min(afterFull, bytes);
    if (bytes - afterAny > garbageBytes / 3) {
      const isScarce = budget > 0 && anonymousBytes() > budget * SCARCE;
      if (isScarce || savedMs > 0) collectSome(isScarce);
    }
    setTimeout(look, isBusy ? BUSY_MS : REST_MS).unref();
  };
  setTimeout(look, BUSY_MS).unref();
}

function bufferBytes(): number {
  return getHeapStatistics().external_memory;
}

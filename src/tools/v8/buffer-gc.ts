import type { NodeGCPerformanceDetail } from 'node:perf_hooks';
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { anonymousBytes } from '../../base/env/system/process-memory.js';
import { usesTrick } from '../../base/util/runtime/tricks.js';

/** Intervals between looks at the buffers at rest. With a budget, a sudden load must be seen before it takes too much. */
const REST_MS = 1000;
const REST_WITH_BUDGET_MS = 100;
/** Interval between looks while the buffers change by more than BUSY_BYTES_PER_MS, or marking begins. It doubles with each calm look. */
const BUSY_MS = 10;
const BUSY_BYTES_PER_MS = 1 << 10;
/** Pause after a full collection while memory is plenty, for each MiB of the heap. It bounds their cost under heavy load. */
const PAUSE_MS_PER_MIB = 40;
/**
 * A full collection also begins when the garbage, added up over time, equals the heap held for this long. With a heap of 20 MiB, that is
 * 4 MiB for 40 s. It bounds the garbage of a quiet member, while a busy one reaches `garbageBytes` first.
 */
const HELD_MS = 8000;
/** Garbage that is not worth a collection, however long it stays. */
const GARBAGE_BYTES_IGNORED = 1 << 20;
/** Part of the budget in use from which memory counts for more than time. */
const SCARCE = 0.4;
/** Young objects that V8 collects by itself soon enough, even under the smallest budget. */
const YOUNG_BYTES_USUAL = 8 << 20;

/**
 * Collects dead buffers sooner than V8, which lets 32 MiB of young and 64 MiB of old ones pile up whatever the memory
 * limit is. The allocator keeps the pages of such a peak for good. Only a program calls this, not a library.
 * @param limits returns the bytes of dead buffers at which they should be freed, and the budget of the process, or 0 for none
 */
export function collectBuffers(limits: () => { garbageBytes: number; budget: number }): void {
  if (!usesTrick('buffer-gc')) return;
  // Otherwise another thread frees the buffers later, and V8 goes on counting them.
  setFlagsFromString('--no-concurrent-array-buffer-sweeping');
  setFlagsFromString('--expose-gc');
  /** Collects all generations only if there is no argument at all. */
  const collect = runInNewContext('globalThis.gc') as (options?: { type: 'minor' }) => void;
  let { garbageBytes, budget } = limits();
  let last = bufferBytes();
  /** Smallest size of the buffers since the last collection of any kind, and since the last full one. */
  let afterAny = last;
  let afterFull = last;
  let sizeAfterFull = oldBytes();
  /** What has outlived minor collections since the last full one, and that size added up over time. */
  let promoted = 0;
  let heldByteMs = 0;
  let isMarking = false;
  let lookedAt = performance.now();
  let busyAt = lookedAt;
  let markedAt = Number.NEGATIVE_INFINITY;
  let timer: NodeJS.Timeout | undefined;

  new PerformanceObserver((list) => {
    const kinds = list.getEntries().map((entry) => (entry.toJSON().detail as NodeGCPerformanceDetail).kind);
    if (budget > 0 && kinds.includes(constants.NODE_PERFORMANCE_GC_INCREMENTAL)) {
      busyAt = performance.now();
      lookIn(BUSY_MS);
    }
    if (kinds.includes(constants.NODE_PERFORMANCE_GC_MAJOR)) {
      isMarking = false;
      markedAt = performance.now();
      afterFull = bufferBytes();
      sizeAfterFull = oldBytes();
      heldByteMs = 0;
    }
    promoted = oldBytes() - sizeAfterFull;
  }).observe({ entryTypes: ['gc'] });

  const isScarce = (): boolean => budget > 0 && anonymousBytes() > budget * SCARCE;

  const mayMark = (hurries: boolean): boolean =>
    !isMarking && (hurries || lookedAt - markedAt >= (PAUSE_MS_PER_MIB * heapBytes()) / 2 ** 20);

  const collectSome = (isHeldLong: boolean): void => {
    const hurries = isScarce();
    const beginsMarking = (isHeldLong || afterAny - afterFull > garbageBytes / 2) && mayMark(hurries);
    // V8 looks at this flag after a minor collection. It then marks in the background, where `collect()` would stop the program.
    if (beginsMarking) setFlagsFromString('--stress-incremental-marking');
    collect({ type: 'minor' });
    if (beginsMarking) setFlagsFromString('--no-stress-incremental-marking');
    isMarking ||= beginsMarking;
    afterAny = bufferBytes();
    if (!hurries || afterAny - afterFull < (3 * garbageBytes) / 2) return;
    // The buffers grow faster than the marking proceeds.
    collect();
    afterAny = afterFull = bufferBytes();
  };

  const look = (): void => {
    ({ garbageBytes, budget } = limits());
    // While V8 marks the heap it collects no young objects, however many there are. A full collection ends the marking.
    if (budget > 0 && youngObjectBytes() > Math.max(garbageBytes, YOUNG_BYTES_USUAL) && isScarce()) collect();
    const [now, bytes] = [performance.now(), bufferBytes()];
    if (Math.abs(bytes - last) > (now - lookedAt) * BUSY_BYTES_PER_MS) busyAt = now;
    heldByteMs += Math.max(0, promoted - GARBAGE_BYTES_IGNORED) * (now - lookedAt);
    [lookedAt, last] = [now, bytes];
    afterAny = Math.min(afterAny, bytes);
    afterFull = Math.min(afterFull, bytes);
    const isHeldLong = heldByteMs > HELD_MS * heapBytes() && mayMark(false);
    if (isHeldLong || bytes - afterAny > garbageBytes / 3) collectSome(isHeldLong);
    lookIn(Math.min(BUSY_MS + now - busyAt, budget > 0 ? REST_WITH_BUDGET_MS : REST_MS));
  };

  const lookIn = (ms: number): void => {
    clearTimeout(timer);
    timer = setTimeout(look, ms).unref();
  };
  lookIn(BUSY_MS);
}

function youngObjectBytes(): number {
  return getHeapSpaceStatistics().find((space) => space.space_name === 'new_space')?.space_used_size ?? 0;
}

function heapBytes(): number {
  return getHeapStatistics().used_heap_size;
}

/** Right after a minor collection, this is what only a full collection can free. */
function oldBytes(): number {
  return heapBytes() - youngObjectBytes() + bufferBytes();
}

function bufferBytes(): number {
  return getHeapStatistics().external_memory;
}

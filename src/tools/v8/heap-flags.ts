import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { usesTrick } from '../../base/util/runtime/tricks.js';

const GROWTH_PERCENT_MAX = 400;
/** V8's own rule allows at least this growth too. */
const GROWTH_PERCENT_MIN = 30;
/** The young generation grows beyond this size only while BUSY_COLLECTIONS take place within BUSY_MS. V8 hardly ever shrinks it again. */
const YOUNG_BYTES_QUIET = 8 << 20;
const BUSY_COLLECTIONS = 20;
const BUSY_MS = 2000;

/**
 * Stops the growth of the young generation, which costs a member memory. V8's own limit cannot be set after the start.
 * V8's flags are for the whole process, so only a program calls this, not a library.
 * @param bytesMax size of both halves together, from which it grows no more
 */
export function keepYoungGenerationSmall(bytesMax: number): void {
  if (!usesTrick('small-young')) return;
  let factor = 2;
  const collectedAt: number[] = [];
  new PerformanceObserver((list) => {
    const now = performance.now();
    collectedAt.push(...list.getEntries().map(() => now));
    collectedAt.splice(0, collectedAt.length - BUSY_COLLECTIONS);
    const isBusy = collectedAt.length === BUSY_COLLECTIONS && now - collectedAt[0]! < BUSY_MS;
    const wanted = youngBytes() < (isBusy ? bytesMax : Math.min(bytesMax, YOUNG_BYTES_QUIET)) ? 2 : 1;
    if (wanted !== factor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`);
    factor = wanted;
  }).observe({ entryTypes: ['gc'] });
}

function youngBytes(): number {
  return getHeapSpaceStatistics().find((space) => space.space_name === 'new_space')?.space_size ?? 0;
}

/**
 * Makes full collections rarer. Most memory of a member is outside its heap of some 20 MB. V8 lets such a small heap only
 * double, and counts new buffers against that limit, so that large values cause collections all the time.
 * @param garbageBytes returns the garbage that may now accumulate before a full collection
 */
export function growHeapFreely(garbageBytes: () => number): void {
  if (!usesTrick('heap-growth')) return;
  let percent = 0;
  const adjust = (): void => {
    const fitting = Math.floor((100 * garbageBytes()) / getHeapStatistics().used_heap_size);
    const wanted = Math.max(GROWTH_PERCENT_MIN, Math.min(fitting, GROWTH_PERCENT_MAX));
    if (wanted !== percent) setFlagsFromString(`--heap-growing-percent=${wanted}`);
    percent = wanted;
  };
  adjust();
  // The heap can double within a second, as at a start, and the same percentage would then allow twice the garbage.
  new PerformanceObserver(adjust).observe({ entryTypes: ['gc'] });
}

import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { usesTrick } from '../util/tricks.js';

const GROWTH_PERCENT_MAX = 400;
const ADJUST_MS = 5000;

/**
 * Stops the growth of the young generation, which costs a member memory. V8's own limit cannot be set after the start.
 * V8's flags are for the whole process, so only a program calls this, not a library.
 * @param bytesMax size of both halves together, from which it grows no more
 */
export function keepYoungGenerationSmall(bytesMax: number): void {
  if (!usesTrick('small-young')) return;
  let factor = 2;
  new PerformanceObserver(() => {
    const wanted = youngBytes() < bytesMax ? 2 : 1;
    if (wanted !== factor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`);
    factor = wanted;
  }).observe({ entryTypes: ['gc'] });
}

function youngBytes(): number {
  return getHeapSpaceStatistics().find((space) => space.space_name === 'new_space')?.space_size ?? 0;
}

/**
 * Makes full collections rarer. Most memory of a member is outside its heap of some 20 MB. V8 lets such a small heap only
 * double, and counts new buffers against that limit, so that large values cause collections all the time. The larger the
 * heap, the more V8's own rule applies.
 * @param garbageBytes garbage that may accumulate before a full collection
 */
export function growHeapFreely(garbageBytes: number): void {
  if (!usesTrick('heap-growth')) return;
  const adjust = (): void => {
    const percent = Math.min(GROWTH_PERCENT_MAX, Math.floor((100 * garbageBytes) / getHeapStatistics().used_heap_size));
    // 0 selects V8's own rule, which allows at least 30 %.
    setFlagsFromString(`--heap-growing-percent=${percent < 30 ? 0 : percent}`);
  };
  adjust();
  setInterval(adjust, ADJUST_MS).unref();
}

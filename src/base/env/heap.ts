import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { usesTrick } from '../util/tricks.js';

/** Size of a member's young generation, both halves, from which it grows no more. */
const YOUNG_BYTES_MAX = 8 << 20;

/**
 * Stops the growth of the young generation, which gains a member no time. V8's own limit cannot be set after the start.
 * V8's flags are for the whole process, so only a program calls this, not a library.
 */
export function keepYoungGenerationSmall(): void {
  if (!usesTrick('small-young')) return;
  let factor = 2;
  new PerformanceObserver(() => {
    const wanted = youngBytes() < YOUNG_BYTES_MAX ? 2 : 1;
    if (wanted !== factor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`);
    factor = wanted;
  }).observe({ entryTypes: ['gc'] });
}

function youngBytes(): number {
  return getHeapSpaceStatistics().find((space) => space.space_name === 'new_space')?.space_size ?? 0;
}

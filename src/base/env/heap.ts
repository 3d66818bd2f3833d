import { availableParallelism } from 'node:os';
import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { usesTrick } from '../util/tricks.js';

/** Garbage that may accumulate before a full collection. V8 counts young buffers too, of which it allows 32 MiB. */
const GARBAGE_BYTES = 96 << 20;
/** Size of a member's young generation, both halves, from which it grows no more. */
const YOUNG_BYTES_MAX = 8 << 20;
/** Flags by which V8 compiles a function after a quarter of its usual calls. Later versions have a quick compiler for that. */
const EARLY_COMPILE: ReadonlyMap<string, string> = new Map([
  ['11.3', '--interrupt-budget=15000'],
  ['12.4', '--invocation-count-for-turbofan=700'],
]);
const GROWTH_PERCENT_MAX = 400;
const EVERY_MS = 5000;
/** Cores for parallel collections of the young generation. With fewer, the helper threads only delay them. */
const CORES_FOR_HELPERS = 4;
/** Part of the time in which the event loop of an idle program works, at most. */
const IDLE = 0.1;
/** Size of the young generation that an idle program may keep. */
const YOUNG_BYTES = 4 << 20;
/** Part of the time in which a program without requests works, at most. */
const AT_REST = 0.03;
/** Rest before the heap is compacted. Not sooner, since that also discards optimized code, which the next burst would miss. */
const REST_MS = 20_000;
/** Growth of the heap and its buffers that is worth it. */
const GROWN_BYTES = 16 << 20;
/** Largest heap to compact: the program stops meanwhile, 50 ms for that of a member. */
const COMPACT_BYTES_MAX = 64 << 20;

/** Sets V8's flags for a server. They are for the whole process, so only a program calls this, not a library. */
export function tuneHeap(program: 'member' | 'kube' = 'kube'): void {
  const early = EARLY_COMPILE.get(process.versions.v8.split('.', 2).join('.'));
  if (usesTrick('early-compile') && program === 'member' && early !== undefined) setFlagsFromString(early);
  if (usesTrick('small-young') && program === 'member') keepYoungGenerationSmall();
  if (usesTrick('serial-scavenge') && availableParallelism() < CORES_FOR_HELPERS) {
    setFlagsFromString('--no-parallel-scavenge');
  }
  if (usesTrick('heap-growth')) {
    growHeapFreely();
    setInterval(growHeapFreely, EVERY_MS).unref();
  }
  if (usesTrick('idle-gc')) collectWhenIdle();
}

/**
 * Makes full collections rarer. Most memory of a member is outside its heap of some 20 MB. V8 lets such a small heap only
 * double, and starts marking when the rest is smaller than the young generation, which is always: five collections a second
 * under load, a quarter of the CPU time. The larger the heap, the more V8's own rule applies.
 */
function growHeapFreely(): void {
  const { used_heap_size: used } = getHeapStatistics();
  const percent = Math.min(GROWTH_PERCENT_MAX, Math.floor((100 * GARBAGE_BYTES) / used));
  // 0 selects V8's own rule, which allows at least 30 %.
  setFlagsFromString(`--heap-growing-percent=${percent < 30 ? 0 : percent}`);
}

/** Stops the growth of the young generation, which gains a member no time. V8's own limit cannot be set after the start. */
function keepYoungGenerationSmall(): void {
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

function collectWhenIdle(): void {
  let before = performance.eventLoopUtilization();
  let restMs = 0;
  let smallest = footprint();
  const look = (): void => {
    const now = performance.eventLoopUtilization();
    const { utilization } = performance.eventLoopUtilization(now, before);
    before = now;
    if (utilization < IDLE) shrinkYoungGeneration();
    restMs = utilization < AT_REST ? restMs + EVERY_MS : 0;
    smallest = Math.min(smallest, footprint());
    const isSmall = getHeapStatistics().used_heap_size < COMPACT_BYTES_MAX;
    if (restMs >= REST_MS && isSmall && footprint() > smallest + GROWN_BYTES) {
      compactHeap();
      // Buffers are freed in the background, so the next look takes the new size.
      smallest = Number.POSITIVE_INFINITY;
    }
  };
  setInterval(look, EVERY_MS).unref();
}

function footprint(): number {
  const { total_physical_size: heap, external_memory: buffers } = getHeapStatistics();
  return heap + buffers;
}

/** Frees all garbage and gives its pages back. V8's usual collections keep most pages, each with a few live objects. */
export function compactHeap(): void {
  setFlagsFromString('--compact-on-every-full-gc');
  collect();
  setFlagsFromString('--no-compact-on-every-full-gc');
}

/**
 * Gives back what the young generation grew by under load, up to 30 MB. V8 does so only when that is full, which takes an
 * idle program minutes.
 */
export function shrinkYoungGeneration(): void {
  if (youngBytes() > YOUNG_BYTES) collect({ type: 'minor' });
}

let gc: typeof collect | undefined;

/** Collects garbage; all generations only if there is no argument at all. */
function collect(...options: [] | [{ type: 'minor' }]): void {
  if (gc === undefined) {
    setFlagsFromString('--expose-gc');
    gc = runInNewContext('globalThis.gc') as typeof gc;
  }
  gc?.(...options);
}

import { constants, PerformanceObserver, performance } from 'node:perf_hooks';
import { getHeapSpaceStatistics } from 'node:v8';
import type { MemberApi } from '../../server/index.js';
import type { Labels, Metrics, Sample } from './pulled.js';

const MILLI = 1e-3;

const KINDS: Readonly<Record<number, string>> = {
  [constants.NODE_PERFORMANCE_GC_MAJOR]: 'major',
  [constants.NODE_PERFORMANCE_GC_MINOR]: 'minor',
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL]: 'incremental',
  [constants.NODE_PERFORMANCE_GC_WEAKCB]: 'weakcb',
};

/** Garbage collections while any member of this thread ran. */
const collections = new Map(Object.values(KINDS).map((kind) => [kind, { count: 0, seconds: 0 }]));
/** Longest pause for garbage collection, s. */
let longest = 0;
let observers = 0;
let observer: PerformanceObserver | undefined;

/** Measures garbage collections until the returned function is called, which must happen only once. A thread has one observer. */
export function observeCollections(): () => void {
  observer ??= new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) collected(entry as unknown as GcEntry);
  });
  if (observers++ === 0) observer.observe({ entryTypes: ['gc'] });
  return () => {
    if (--observers === 0) observer?.disconnect();
  };
}

function collected({ duration, detail }: GcEntry): void {
  const all = collections.get(KINDS[detail?.kind ?? 0] ?? '');
  if (all === undefined) return;
  const seconds = duration * MILLI;
  all.count++;
  all.seconds += seconds;
  longest = Math.max(longest, seconds);
}

interface GcEntry {
  /** Duration in ms. */
  readonly duration: number;
  readonly detail?: { readonly kind?: number };
}

/** Metrics of the event loop, the garbage collector and the heap. Their names differ from etcd's, which describe Go's runtime. */
export function runtimeMetrics(metrics: Metrics, member: MemberApi): void {
  metrics.gauges('keel_eventloop_lag_seconds', 'Delay of the event loop in the last minute.', () =>
    [0.5, 0.99, 1].map((part) => ({ labels: { quantile: `${part}` }, value: member.metrics().lag.quantile(part) })),
  );
  metrics.counter(
    'keel_main_thread_stalled_seconds_total',
    'Time for which the main thread kept a timer waiting, counting waits of 50 ms or more.',
    () => member.metrics().lag.stalledSeconds,
  );
  metrics.counter(
    'keel_main_thread_busy_seconds_total',
    'Time in which the main thread worked or waited for a CPU. At a rate of 1 it is never idle.',
    () => performance.eventLoopUtilization().active * MILLI,
  );
  metrics.gauge(
    'keel_eventloop_utilization',
    'Fraction of the time in which the event loop was busy.',
    () => performance.eventLoopUtilization().utilization,
  );
  const each = (value: (of: { count: number; seconds: number }) => number) => (): Sample[] =>
    [...collections].map(([kind, of]) => ({ labels: { kind }, value: value(of) }));
  metrics.counters(
    'keel_gc_collections_total',
    'Garbage collections by kind.',
    each(({ count }) => count),
  );
  metrics.counters(
    'keel_gc_duration_seconds_total',
    'Time spent in garbage collections by kind.',
    each(({ seconds }) => seconds),
  );
  metrics.gauge('keel_gc_longest_seconds', 'The longest garbage collection so far.', () => longest);
  const spaces = (value: (space: ReturnType<typeof getHeapSpaceStatistics>[number]) => number) => (): Sample[] =>
    getHeapSpaceStatistics().map((space) => ({ labels: { space: space.space_name } as Labels, value: value(space) }));
  metrics.gauges(
    'keel_heap_space_used_bytes',
    'Bytes in use in each heap space.',
    spaces((space) => space.space_used_size),
  );
  metrics.gauges(
    'keel_heap_space_size_bytes',
    'Size of each heap space.',
    spaces((space) => space.space_size),
  );
  metrics.gauge('keel_external_memory_bytes', 'Memory of buffers, outside of the heap.', () => {
    const { external, arrayBuffers } = process.memoryUsage();
    return Math.max(external, arrayBuffers);
  });
}

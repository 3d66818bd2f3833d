import { Histogram } from './histogram.js';
import { rest } from './method/rest.js';
import type { Background } from './method/slices.js';
import { inSlices } from './method/slices.js';
import type { Store } from './store.js';
import { millis, whole } from './text.js';
import type { Slice, Work } from './work.js';
import { latencyOf, total } from './work.js';

/** The share of a core from which the generator cannot send faster. */
const BUSY_SHARE = 0.8;
/** Timers are late by a millisecond or two even on an idle machine. */
const LATE_MS = 5;

export const restOf = ({ site, flushMs }: Store): Promise<Background> =>
  rest(site.members?.pids ?? [], flushMs, site.signal);

export async function warmUp(stores: readonly Store[]): Promise<void> {
  // A store that waited for the other's warm-up would begin with colder caches.
  await Promise.all(stores.map((store) => store.explained(() => store.run.warmUp())));
  await Promise.all(stores.map(restOf));
}

/** Measures the stores side by side. A single store gets the whole work in one piece. @returns the slices of each store */
export async function measure(work: Work, stores: readonly Store[]): Promise<Slice[][]> {
  const slices = stores.length === 1 ? 1 : work.slices;
  const load = (store: Store) => withGeneratorTime(() => store.explained(() => store.run.slice(slices)));
  const finish = async (store: Store, turn: Slice[]): Promise<Slice[]> => {
    const background = await restOf(store);
    // After a fault, the background work includes a member's catching up, which must not count as a cost of the writes.
    return work.hasFaults ? turn : turn.with(-1, withBackground(turn.at(-1)!, background));
  };
  const isEnough = () => stores[0]!.site.signal.aborted;
  const turns = await inSlices(stores, { isPaced: work.isPaced, slices, isEnough }, { load, finish });
  return stores.map(({ site }, i) => {
    const all = turns[i]!.flat();
    const limit = generatorLimit(all);
    if (limit !== null) site.note(limit);
    const unsent = total(all, 'unsent');
    if (unsent > 0) {
      site.note(
        `the rate was not reached: ${whole(unsent)} ${work.noun} were never sent, since all --clients were busy or disconnected. ` +
          'They count with their wait until the end, so the true latencies are higher.',
      );
    }
    return all;
  });
}

/** Adds the CPU time of this process to the first slice of a load. */
export async function withGeneratorTime(load: () => Promise<Slice[]>): Promise<Slice[]> {
  const before = process.cpuUsage();
  const slices = await load();
  const { user, system } = process.cpuUsage(before);
  return slices.with(0, { ...slices[0]!, generatorMs: (user + system) / 1000 });
}

export const latenessOf = (slices: readonly Slice[]): Histogram =>
  Histogram.merged(slices.flatMap(({ lateness }) => lateness ?? []));

/** @returns a sentence for the user if the figures show the limit of the generator rather than that of the store */
export function generatorLimit(slices: readonly Slice[]): string | null {
  if (total(slices, 'generatorMs') > BUSY_SHARE * total(slices, 'elapsedMs'))
    return 'the generator was the limit: the load took a whole core, so the store may be faster than shown.';
  const lateMs = latenessOf(slices).quantile(0.99);
  if (lateMs < Math.max(LATE_MS, latencyOf(slices).quantile(0.99) / 2)) return null;
  return `the generator was the limit: it was ${millis(lateMs)} ms late at the 99th percentile, which the latencies include.`;
}

function withBackground(slice: Slice, { ms, cpuMicros, diskBytes }: Background): Slice {
  const { costs } = slice;
  return {
    ...slice,
    elapsedMs: slice.elapsedMs + ms,
    costs: costs && { ...costs, cpuMicros: costs.cpuMicros + cpuMicros, diskBytes: costs.diskBytes + diskBytes },
  };
}

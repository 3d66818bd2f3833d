import { rest } from './method/rest.js';
import type { Background } from './method/slices.js';
import { inSlices } from './method/slices.js';
import type { Store } from './store.js';
import type { Column } from './table.js';
import type { Slice, Work } from './work.js';

/** Warms the stores up, and measures them side by side. A single store gets the whole work in one piece. */
export async function measure(work: Work, stores: readonly Store[], signal: AbortSignal): Promise<Column[]> {
  const restOf = ({ site, flushMs }: Store): Promise<Background> => rest(site.pids, flushMs, signal);
  // A store that waited for the other's warm-up would begin with colder caches.
  await Promise.all(stores.map((store) => store.explained(() => store.run.warmUp())));
  await Promise.all(stores.map(restOf));
  const slices = stores.length === 1 ? 1 : work.slices;
  const ownMs = new Map(stores.map((store) => [store, 0]));
  const load = async (store: Store): Promise<Slice> => {
    const before = process.cpuUsage();
    const slice = await store.explained(() => store.run.slice(slices));
    const { user, system } = process.cpuUsage(before);
    ownMs.set(store, ownMs.get(store)! + (user + system) / 1000);
    return slice;
  };
  const finish = async (store: Store, slice: Slice): Promise<Slice> => withBackground(slice, await restOf(store));
  const results = await inSlices(stores, { isPaced: work.isPaced, slices }, { load, finish });
  return stores.map((store, i) => {
    const elapsedMs = results[i]!.reduce((sum, slice) => sum + slice.elapsedMs, 0);
    store.run.report();
    if (ownMs.get(store)! > 0.8 * elapsedMs)
      store.site.tell('the load took a whole core, so the store may be faster than shown.');
    return { name: store.name, slices: results[i]! };
  });
}

function withBackground(slice: Slice, { ms, cpuMicros, diskBytes }: Background): Slice {
  const { costs } = slice;
  return {
    ...slice,
    elapsedMs: slice.elapsedMs + ms,
    costs: costs && { ...costs, cpuMicros: costs.cpuMicros + cpuMicros, diskBytes: costs.diskBytes + diskBytes },
  };
}

import type { PutsLoad } from './options.js';
import { Puts } from './puts.js';
import { LATENCY_ROWS, rateRow } from './table.js';
import type { Run, Site, Timed, Work } from './work.js';
import { ROW_BYTES, rateOf, whole } from './work.js';

const WARM_UP_MS = 2000;
const SLICE_MS = 800;
/** A comparison of a very short or very long duration changes the length of its slices instead of their number. */
const SLICES = { min: 4, max: 100 };

/** `--work puts`: plain puts for a given time. */
export function putsWork(load: PutsLoad): Work {
  const { valueBytes, clients, durationMs } = load;
  return {
    title: `Puts of ${whole(valueBytes)} bytes, ${whole(clients)} at a time, for ${durationMs / 1000} s.`,
    usesFollowers: false,
    valueBytes,
    isPaced: false,
    slices: Math.min(SLICES.max, Math.max(SLICES.min, Math.round(durationMs / SLICE_MS))),
    rows: [rateRow('puts/s'), ...LATENCY_ROWS],
    adviceFor: (bytesMax) => (putsWithin(load, bytesMax) < 4 * clients ? 'use fewer --clients' : undefined),
    open: async (site) => open(load, site),
  };
}

const putsWithin = ({ valueBytes }: PutsLoad, bytes: number): number => Math.floor(bytes / (valueBytes + ROW_BYTES));

/** The warm-up may use a quarter of the site's bytes, and the slices share the rest. */
function open(load: PutsLoad, site: Site): Run {
  const puts = new Puts(load, site);
  const putsMax = putsWithin(load, site.bytesMax);
  let putsLeft = putsMax;
  let measuredMs = 0;
  const progress = (now: Timed): void =>
    site.tell(`${Math.round((measuredMs + now.elapsedMs) / 1000)} s, ${whole(rateOf(now))} puts/s`);
  return {
    async warmUp() {
      const { latency } = await puts.send(Math.min(WARM_UP_MS, load.durationMs), Math.floor(putsMax / 4));
      putsLeft -= latency.count;
    },
    async slice(slices) {
      const slicePutsMax = Math.max(1, Math.floor(putsLeft / slices));
      const slice = await puts.send(load.durationMs / slices, slicePutsMax, progress);
      if (slices > 1) progress(slice);
      measuredMs += slice.elapsedMs;
      return slice;
    },
    report() {
      if (measuredMs < load.durationMs) site.tell('ended early, at the limit of bytes.');
    },
    close: () => puts.close(),
  };
}

import type { Rng } from '../../../../base/util/rng.js';
import type { Stutter } from '../../faults/degraded.js';
import type { Load } from './measured-clients.js';

/** Members are given by their positions. */
type Fault = { readonly member: number } & (
  | Stutter
  | { readonly cutFrom: readonly number[] }
  | { readonly delayMs: number; readonly lossPercent: number }
);

/** A cluster with its network, its load and one lasting fault. The first member leads at the start. */
export interface Layout {
  /** The region of each member, from 0 to 2. */
  readonly regions: readonly number[];
  /** The round trips between the regions 0 and 1, 0 and 2, and 1 and 2. */
  readonly regionRoundTripsMs: readonly number[];
  /** The uplink of each member in kbit/s, or 0 for a thick one. */
  readonly uplinksKbit: readonly number[];
  readonly load: Load;
  readonly fault: Fault | null;
}

/** Three members are at home and two are far away. The line from home to one of the two breaks. */
export const BROKEN_DISTANT_LINE: Layout = {
  regions: [0, 0, 0, 1, 2],
  regionRoundTripsMs: [60, 80, 20],
  uplinksKbit: [0, 0, 0, 0, 0],
  load: { valueBytes: 10, pauseMs: 600 },
  fault: { member: 3, cutFrom: [0, 1, 2] },
};

/** Three equal members have thin uplinks, and no fault. */
export function thinUplinks(kbit: number, load: Load): Layout {
  return { regions: [0, 0, 0], regionRoundTripsMs: [], uplinksKbit: [kbit, kbit, kbit], load, fault: null };
}

export function drawLayout(rng: Rng): Layout {
  const regions = rng.pick([
    [0, 0, 0],
    [0, 0, 0],
    [0, 0, 0],
    [0, 0, 1],
    [0, 1, 1],
    [0, 1, 2],
    [0, 0, 0, 0, 0],
    [0, 0, 0, 1, 2],
    [0, 0, 0, 1, 1],
    [0, 0, 1, 1, 2],
    [0, 1, 1, 1, 2],
  ]);
  const regionRoundTripsMs = [0, 1, 2].map(() => rng.pick([4, 20, 60, 80, 150]));
  const thin = rng.pick([256, 512, 2000, 10_000]);
  const uplinksKbit = rng.pick([
    regions.map(() => 0),
    regions.map(() => 0),
    regions.map(() => thin),
    // The manual asks for 1 Mbit/s where the uplinks differ.
    regions.map(() => rng.pick([0, 1000, 2000])),
  ]);
  const thickestKbit = Math.max(...uplinksKbit.map((kbit) => kbit || Number.POSITIVE_INFINITY));
  const load = drawLoad(rng, thickestKbit / regions.length);
  return { regions, regionRoundTripsMs, uplinksKbit, load, fault: rng.chance(1, 4) ? null : drawFault(rng, regions) };
}

/** Writers have no pause only if all uplinks are thin, since each call costs CPU time. */
function drawLoad(rng: Rng, kbitPerMember: number): Load {
  const light = { valueBytes: rng.pick([10, 500]), pauseMs: 600 };
  const heavy = rng.pick([
    { valueBytes: 3000, pauseMs: 600 },
    { valueBytes: 15_000, pauseMs: 1500 },
  ]);
  if (kbitPerMember > 700) return rng.pick([light, light, heavy]);
  return rng.pick([light, heavy, { valueBytes: rng.pick(kbitPerMember > 200 ? [20_000] : [1000, 5000]), pauseMs: 0 }]);
}

function drawFault(rng: Rng, regions: readonly number[]): Fault {
  const follower = rng.between(1, regions.length - 1);
  const member = rng.pick([0, 0, follower]);
  const atHome = regions.flatMap((region, i) => (region === 0 && i !== follower ? [i] : []));
  return rng.pick<Fault>([
    { member, delayMs: rng.pick([10, 50, 150]), lossPercent: 0 },
    { member, delayMs: 0, lossPercent: rng.pick([2, 10]) },
    { member, stopMs: rng.pick([100, 400]), everyMs: 500 },
    { member: follower, cutFrom: [0] },
    { member: follower, cutFrom: atHome },
  ]);
}

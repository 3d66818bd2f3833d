/** `--sweep`: finds the highest rate that each store sustains within a limit on the 99th percentile. */
import { outcomeOf, reportMiss, worstP99 } from './limit.js';
import { generatorLimit, restOf, withGeneratorTime } from './measure.js';
import { inSlices } from './method/slices.js';
import type { RequestLoad } from './options.js';
import { nounOf } from './options.js';
import type { RequestRun } from './requests/work.js';
import type { StepResult } from './results/result.js';
import type { Store } from './store.js';
import { millis, whole } from './text.js';
import type { Slice } from './work.js';
import { latencyOf, rateOf } from './work.js';

/** The search ends when the best rate and the next higher one differ by at most this factor. */
const RESOLUTION = 1.1;
/** An interval needs three turns. Shorter turns would hide a growing backlog. */
const TURNS = { min: 3, ms: 3000 };
/** A shorter step may miss the store's periodic work. At 6,000 puts per second, LevelDB merges its tables about every 15 s. */
const STEADY_MS = 60_000;
/** The number of steps after which a store that has passed none is given up. */
const MISSES_MAX = 8;

export interface Step {
  readonly rate: number;
  readonly outcome: StepResult['outcome'];
  readonly slices: readonly Slice[];
}

/** The step with the highest rate within the limit. @param steps in the order of their rates */
export const bestOf = (steps: readonly Step[]): Step | undefined =>
  steps.findLast(({ outcome }) => outcome === 'within the limit');

const missesAboveBest = (steps: readonly Step[]): Step[] =>
  steps.filter(({ rate }) => rate > (bestOf(steps)?.rate ?? 0));

/** The nearest of ..., 250, 500, 1,000, ..., so that different runs have steps in common. */
const standardRate = (rate: number): number => Math.ceil(1000 * 2 ** Math.round(Math.log2(Math.max(1, rate) / 1000)));

/** Doubles the rate until the store is beyond its limit, and then bisects. @returns null when the search has ended */
function nextRate(steps: readonly Step[], limitMs: number): number | null {
  const best = bestOf(steps);
  const misses = missesAboveBest(steps);
  // A high p99 alone may come from stalls of the host, so it does not end the rise.
  const hasOnlySlowTail = ({ outcome, slices }: Step): boolean =>
    outcome === 'p99 too high' && latencyOf(slices).quantile(0.5) <= limitMs;
  if (misses.every(hasOnlySlowTail)) return standardRate(2 * steps.at(-1)!.rate);
  const missed = misses[0]!.rate;
  if (best === undefined) return misses.length < MISSES_MAX && missed > 1 ? Math.ceil(missed / 4) : null;
  const between = Math.round(Number(Math.sqrt(best.rate * missed).toPrecision(2)));
  return missed > RESOLUTION * best.rate && best.rate < between && between < missed ? between : null;
}

/** @returns the steps of each store, in the order of their rates */
export async function sweep(load: RequestLoad, stores: readonly Store<RequestRun>[]): Promise<Step[][]> {
  const { durationMs } = load;
  const turns = stores.length === 1 ? 1 : Math.max(TURNS.min, Math.round(durationMs / TURNS.ms));
  const slowest = Math.min(...stores.map(({ run }) => Math.min(run.warmRate, (1000 * run.requestsLeft) / durationMs)));
  const first = standardRate(slowest / 12);
  const searches = stores.map((store) => ({ store, steps: [] as Step[], wanted: first as number | null }));
  for (;;) {
    const fits = ({ run }: Store<RequestRun>, rate: number) =>
      !run.isCutShort && (rate * durationMs) / 1000 <= run.requestsLeft;
    const open = searches.filter(({ store, wanted }) => wanted !== null && fits(store, wanted));
    if (open.length === 0) break;
    const rate = Math.min(...open.map(({ wanted }) => wanted!));
    // The faster store also takes the steps of the slower one, so that each of those has a pair.
    const takers = open.filter(({ steps }) => steps.every((step) => step.rate !== rate));
    const results = await takeTurns(
      takers.map(({ store }) => store),
      rate,
      durationMs / turns,
      turns,
    );
    for (const [i, search] of takers.entries()) {
      const { store, steps } = search;
      const slices = results[i]!;
      const outcome = outcomeOf(slices, load, rate, turns);
      // Part of a step does not show that the store sustains the rate.
      if (store.run.isCutShort && !outcome.endsWith('failed')) continue;
      const p99 = millis(worstP99(slices));
      store.site.tell(
        `step of ${whole(rate)} a second: ${whole(rateOf(slices))} ${nounOf(load)}/s, p99 ${p99} ms, ${outcome}`,
      );
      steps.push({ rate, outcome, slices });
      steps.sort((a, b) => a.rate - b.rate);
      if (search.wanted === rate) search.wanted = nextRate(steps, load.p99LimitMs!);
    }
  }
  for (const { store, steps, wanted } of searches) {
    const { note } = store.site;
    const [miss] = missesAboveBest(steps);
    const limit = miss && generatorLimit(miss.slices);
    if (limit) note(`at ${whole(miss.rate)} a second, ${limit}`);
    if (steps.some(({ rate, outcome }) => outcome !== 'within the limit' && rate < (bestOf(steps)?.rate ?? 0)))
      note('a lower rate missed the limit, so the result is uncertain. Use a longer --duration, or a quieter machine.');
    const best = bestOf(steps);
    if (best !== undefined && durationMs < STEADY_MS)
      note(
        `the steps are short, and a longer run may have a higher p99. Check with --rate ${best.rate} --duration 2m.`,
      );
    if (wanted !== null) {
      const cause = store.run.isCutShort ? '' : ', at the limit of bytes';
      note(`the sweep ended early${cause}, so the store may sustain more than shown.`);
    }
    if (best === undefined && !store.site.signal.aborted) reportMiss(store, stores, 'no step was within the limit');
  }
  return searches.map(({ steps }) => steps);
}

async function takeTurns(
  stores: readonly Store<RequestRun>[],
  rate: number,
  durationMs: number,
  turns: number,
): Promise<Slice[][]> {
  const load = ({ run }: Store<RequestRun>) => withGeneratorTime(() => run.send({ rate, durationMs }));
  const finish = (store: Store, turn: Slice[]) => restOf(store).then(() => turn);
  // These rates fill the machine, so the stores take turns as they do at full speed.
  return (await inSlices(stores, { isPaced: false, slices: turns }, { load, finish })).map((all) => all.flat());
}

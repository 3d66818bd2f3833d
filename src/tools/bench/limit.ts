/** Decides whether a store has held a rate within `--p99`: in a step of a sweep, or in a whole run at a fixed rate. */
import type { Load } from './options.js';
import { nounOf, requestsAt } from './options.js';
import type { Outcome } from './results/result.js';
import type { Store } from './store.js';
import { millis, whole } from './text.js';
import type { Slice } from './work.js';
import { KINDS, latencyOf, partsOf, rateOf, total } from './work.js';

/** A store has kept up with a rate if it has needed at most this multiple of the planned time. */
const OVERTIME_MAX = 1.05;

/** Reads and puts must each be within the limit, since many fast reads would hide a few slow puts. */
export const worstP99 = (slices: readonly Slice[]): number =>
  Math.max(...[slices, ...KINDS.map((kind) => partsOf(slices, kind))].map((some) => latencyOf(some).quantile(0.99)));

/** @param turns the number of uninterrupted loads that the slices come from */
export function outcomeOf(slices: readonly Slice[], load: Load, rate: number, turns: number): Outcome {
  if (total(slices, 'failed') > 0) return `${nounOf(load)} failed`;
  const latency = latencyOf(slices);
  const [planned, plannedMs] =
    load.work === 'kubernetes'
      ? [load.writes, (1000 * load.writes) / rate]
      : [requestsAt(rate, load.durationMs), load.durationMs];
  // Even a store that keeps up answers the last request of each turn one round trip after the turn's end.
  const neededMs = total(slices, 'elapsedMs') - turns * latency.quantile(0);
  if (total(slices, 'unsent') > 0 || neededMs > OVERTIME_MAX * plannedMs) return 'fell behind';
  // Each turn rounds its number of requests.
  if (latency.count < Math.max(1, planned - (turns - 1))) return 'ended early';
  return worstP99(slices) <= load.p99LimitMs! ? 'within the limit' : 'p99 too high';
}

/** The limit is for the first store. An etcd beside it is only there for comparison, so its miss fails nothing. */
export const reportMiss = (store: Store, stores: readonly Store[], line: string): void =>
  store.site[store === stores[0] ? 'fail' : 'note'](line);

/** Tells the user how each store has done at a fixed rate. @param slices of each store */
export function judge(load: Load, stores: readonly Store[], slices: readonly Slice[][]): Outcome[] {
  return stores.map((store, i) => {
    // Plain requests at a fixed rate are one load, which is cut into slices afterwards.
    const turns = load.work === 'kubernetes' ? slices[i]!.length : 1;
    const outcome = outcomeOf(slices[i]!, load, load.rate, turns);
    const why = reasonOf(outcome, slices[i]!, load);
    if (outcome === 'within the limit') store.site.note(`--p99 ${load.p99LimitMs}ms was met: ${why}.`);
    else reportMiss(store, stores, `--p99 ${load.p99LimitMs}ms was missed: ${why}`);
    return outcome;
  });
}

function reasonOf(outcome: Outcome, slices: readonly Slice[], load: Load): string {
  if (outcome === 'ended early') return 'the run ended early';
  if (outcome === 'fell behind')
    return `the store handled ${whole(rateOf(slices))} of ${whole(load.rate)} ${nounOf(load)} a second`;
  if (outcome.endsWith('failed')) return `${whole(total(slices, 'failed'))} of the ${outcome}`;
  return `the ${load.work === 'mixed' ? 'higher p99 of reads and puts' : 'p99'} is ${millis(worstP99(slices))} ms`;
}

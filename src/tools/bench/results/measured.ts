/** Turns the slices of a run or the steps of a sweep into their part of the result. */
import { worstP99 } from '../limit.js';
import { latenessOf } from '../measure.js';
import type { Comparison } from '../method/statistics.js';
import { compare, pairsOf } from '../method/statistics.js';
import { P99_ROW } from '../rows.js';
import type { Store } from '../store.js';
import type { Step } from '../sweep.js';
import { bestOf } from '../sweep.js';
import type { Row, Slice } from '../work.js';
import { acknowledgedIn, latencyOf, rateOf, total } from '../work.js';
import type { Outcome, Result, StepResult, StoreResult } from './result.js';

const PERCENTS = [0, 25, 50, 75, 90, 95, 98, 99, 99.5, 99.8, 99.9, 99.95, 99.99];

export type Measured = Pick<Result, 'stores' | 'comparisons'>;

export async function resultOfRun(
  rows: readonly Row[],
  stores: readonly Store[],
  slices: readonly Slice[][],
  outcomes: readonly Outcome[],
): Promise<Measured> {
  const [ours, theirs] = slices as [Slice[], Slice[]?];
  const isPartial = stores[0]!.site.signal.aborted;
  // A cluster that was running already has no figures of costs.
  const known = rows.filter(({ figure }) => !Number.isNaN(figure.of(ours)));
  const resultOf = async (store: Store, own: readonly Slice[], outcome: Outcome | undefined) => {
    const hasLatency = latencyOf(own).count > 0;
    const figures = known.map(({ key, figure }) => {
      const value = hasLatency || (key === 'perSecond' && !isPartial) ? figure.of(own) : Number.NaN;
      return [key, Number.isNaN(value) ? null : value];
    });
    return { ...(await storeResult(store, Object.fromEntries(figures), own, own)), ...(outcome && { outcome }) };
  };
  // The last slices of an interrupted run are no pair.
  const compared = !isPartial && theirs?.length === ours.length && ours.length > 1 ? known : [];
  return {
    stores: await Promise.all(stores.map((store, i) => resultOf(store, slices[i]!, outcomes[i]))),
    comparisons: Object.fromEntries(compared.map(({ key, figure }) => [key, compare(pairsOf(ours, theirs!), figure)])),
  };
}

export async function resultOfSweep(stores: readonly Store[], steps: readonly Step[][]): Promise<Measured> {
  const resultOf = async (store: Store, own: readonly Step[]): Promise<StoreResult> => {
    const best = bestOf(own);
    const all = own.flatMap(({ slices }) => slices);
    const result = await storeResult(store, { rateWithinLimit: best?.rate ?? null }, all, best?.slices ?? []);
    return { ...result, steps: own.map(stepResult) };
  };
  const comparisons: Record<string, Comparison> = {};
  for (const { rate, slices } of steps[0]!) {
    const theirs = steps[1]?.find((step) => step.rate === rate);
    if (theirs) comparisons[rate] = compare(pairsOf(slices, theirs.slices), { ...P99_ROW.figure, of: worstP99 });
  }
  return { stores: await Promise.all(stores.map((store, i) => resultOf(store, steps[i]!))), comparisons };
}

function stepResult({ rate, outcome, slices }: Step): StepResult {
  const latency = latencyOf(slices);
  const [p50Ms, p99Ms] = latency.count === 0 ? [null, null] : [latency.quantile(0.5), worstP99(slices)];
  const latenessP99Ms = latenessOf(slices).quantile(0.99);
  return { rate, outcome, perSecond: rateOf(slices), p50Ms, p99Ms, latenessP99Ms };
}

/** Ends the store's run with its checks. @param shown the slices whose latencies stand for the run */
async function storeResult(
  { name, run, site }: Store,
  main: StoreResult['figures'],
  all: readonly Slice[],
  shown: readonly Slice[],
): Promise<StoreResult> {
  const seconds = site.timeline.finish();
  const findings = await run.finish();
  if (site.members?.failure && !site.signal.aborted) site.fail(site.members.failure.message);
  const figures = { ...main };
  const lateness = latenessOf(shown);
  if (lateness.count > 0) figures.latenessP99Ms = lateness.quantile(0.99);
  if (findings !== null) {
    figures.longestPauseMs = shown.length === 0 ? null : Math.max(...shown.map((slice) => slice.longestPauseMs!));
    figures.acknowledged = all.reduce((sum, slice) => sum + acknowledgedIn(slice), 0);
    figures.failed = total(all, 'failed');
    if (lateness.count > 0 && shown === all) figures.unsent = total(all, 'unsent');
    figures.missing = findings.missing;
    if (figures.acknowledged === 0 && !site.signal.aborted) site.fail('no request succeeded');
  }
  const latency = latencyOf(shown);
  const percents = latency.count === 0 ? [] : PERCENTS;
  const percentiles = percents.map((percent) => ({ percent, ms: latency.quantile(percent / 100) }));
  return {
    name,
    figures,
    failures: findings?.failures ?? {},
    percentiles,
    seconds,
    faults: findings?.faults ?? [],
    steps: [],
  };
}

import { rest } from '../src/tools/bench/method/rest.js';
import type { Plan } from '../src/tools/bench/method/slices.js';
import { inSlices } from '../src/tools/bench/method/slices.js';
import { compare, isPrecise } from '../src/tools/bench/method/statistics.js';
import { CPU, pairsWithResults, resultFigure } from './figures.js';
import type { Metrics } from './metrics.js';
import { FAILED, withBackground } from './metrics.js';
import type { Group } from './options.js';

/** A round that names no number of slices ends as soon as its intervals are narrow, within these bounds. */
const SLICES = { min: 6, max: 16 };

export interface Round<S> {
  readonly group: Group;
  readonly name: string;
  /** Runs whenever another round of its stage does, since these build on it. */
  readonly isNeeded?: boolean;
  /** The load has a fixed rate, so all systems get it at the same time. */
  readonly isPaced?: boolean;
  /** The load leaves the stores nothing to flush, so the next slice need not wait for that. */
  readonly isReadOnly?: boolean;
  readonly slices?: number;
  /** Runs before the first slice, and is not measured. */
  warm?(system: S): Promise<unknown>;
  /** Measures one slice. */
  run(system: S): Promise<Metrics>;
  /** Runs after the last slice, even if the round has failed. */
  finish?(system: S): Promise<unknown>;
}

interface Running {
  readonly version: string;
  /** The processes of the store. */
  readonly pids: readonly number[];
  readonly flushMs: number;
  /** Gets ready for the next round. */
  settle?(): Promise<unknown>;
  dispose(): Promise<void>;
}

/** Rounds that run in order on systems that stay up side by side. */
export interface Stage<S extends Running = Running> {
  /** One for each system, ours first. */
  readonly labels: readonly string[];
  readonly rounds: readonly Round<S>[];
  start(label: string): Promise<S>;
  /** Fills or warms up a new system. */
  prepare?(system: S): Promise<unknown>;
}

type OnRound = (round: string, slices: Record<string, Metrics[]>, versions: Record<string, string>) => void;

/** Starts the systems, and runs every round on all of them. A failure is a result, and the next round still runs. */
export async function runStage(stage: Stage, onRound: OnRound): Promise<void> {
  const { labels, rounds } = stage;
  const started = await Promise.allSettled(labels.map((label) => stage.start(label)));
  const systems = started.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  const byLabel = <T>(values: readonly T[]) => Object.fromEntries(values.map((value, i) => [labels[i]!, value]));
  const failed = (what: string, err: unknown): Metrics[][] => {
    console.error(`${what} FAILED: ${(err as Error).message}`);
    return labels.map(() => [FAILED]);
  };
  const prepare = async (): Promise<null> => {
    for (const one of started) if (one.status === 'rejected') throw one.reason;
    await Promise.all(systems.map((system) => stage.prepare?.(system)));
    return null;
  };
  try {
    const failure = await prepare().catch((err) => failed(`the start for "${rounds[0]!.name}"`, err));
    for (const round of rounds) {
      const slices = failure ?? (await runRound(round, systems).catch((err) => failed(round.name, err)));
      onRound(round.name, byLabel(slices), failure ? {} : byLabel(systems.map(({ version }) => version)));
    }
  } finally {
    await Promise.all(systems.map((system) => system.dispose()));
  }
}

async function runRound(round: Round<Running>, systems: readonly Running[]): Promise<Metrics[][]> {
  const plan: Plan<Metrics> = {
    isPaced: round.isPaced ?? false,
    ...(round.slices === undefined ? { slices: SLICES.max, isEnough } : { slices: round.slices }),
  };
  try {
    await Promise.all(systems.map((system) => system.settle?.()));
    // A system that waited for the others' warm-up would begin with colder caches.
    await Promise.all(systems.map((system) => round.warm?.(system)));
    await Promise.all(systems.map(({ pids, flushMs }) => rest(pids, flushMs)));
    return await inSlices(systems, plan, {
      load: (system) => round.run(system),
      finish: async ({ pids, flushMs }, slice) =>
        withBackground(slice, await rest(pids, round.isReadOnly ? 0 : flushMs)),
    });
  } finally {
    for (const system of systems) await round.finish?.(system);
  }
}

function isEnough([ours = [], ...others]: readonly (readonly Metrics[])[]): boolean {
  if (ours.length < SLICES.min) return false;
  const figures = [resultFigure(ours[0]!), ...(ours[0]!.cpuMicros > 0 ? [CPU] : [])];
  return others.every((theirs) =>
    figures.every((figure) => isPrecise(compare(pairsWithResults(ours, theirs), figure))),
  );
}

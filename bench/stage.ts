import type { Metrics } from './metrics.js';
import { FAILED } from './metrics.js';
import type { Group } from './options.js';
import { result } from './report.js';

export interface Round<S> {
  readonly group: Group;
  readonly name: string;
  /** Runs whenever another round of its stage does, since these build on it. */
  readonly isNeeded?: boolean;
  run(system: S): Promise<Metrics>;
}

interface Running {
  readonly version: string;
  /** Gets ready for the next round. */
  settle?(): Promise<unknown>;
  dispose(): Promise<void>;
}

/** Rounds that run in order on one system of each label. */
export interface Stage<S extends Running = Running> {
  /** Ours first; the others are compared with the last. */
  readonly labels: readonly string[];
  /** The systems stay up for all repetitions. Otherwise each repetition starts new ones, one at a time. */
  readonly isReused?: boolean;
  readonly rounds: readonly Round<S>[];
  start(label: string): Promise<S>;
}

type OnResult = (round: string, label: string, metrics: Metrics, version: string) => void;

/** Runs every round `repeat` times on each system. A failure is a result, and the rest goes on. */
export async function runStage(stage: Stage, repeat: number, progress: () => string, onResult: OnResult) {
  const systems = new Map<string, Promise<Running>>();
  const failed = new Set<string>();
  const run = async (label: string, round: Round<Running>): Promise<void> => {
    if (!systems.has(label)) systems.set(label, stage.start(label));
    try {
      const system = await systems.get(label)!;
      await system.settle?.();
      const metrics = await round.run(system);
      const cpu = metrics.cpuMicros > 0 ? `, CPU ${metrics.cpuMicros.toFixed(1)} us` : '';
      console.error(`${progress()} ${label}: ${round.name}: ${result(metrics)}${cpu}  ${metrics.note ?? ''}`);
      onResult(round.name, label, metrics, system.version);
    } catch (err) {
      failed.add(label);
      console.error(`${progress()} ${label}: ${round.name} FAILED: ${(err as Error).message}`);
      onResult(round.name, label, FAILED, '');
    }
  };
  const stop = async (label: string): Promise<void> => {
    // A failure to start has been reported by `run`.
    const system = await systems.get(label)?.catch(() => undefined);
    systems.delete(label);
    failed.delete(label);
    await system?.dispose();
  };
  for (let i = 0; i < repeat; i++) {
    // Each goes first in every other repetition: what the one leaves behind is the other's weather.
    const order = i % 2 === 0 ? stage.labels : [...stage.labels].reverse();
    if (stage.isReused) {
      for (const round of stage.rounds) for (const label of order) await run(label, round);
      for (const label of order) if (failed.has(label) || i === repeat - 1) await stop(label);
      continue;
    }
    for (const label of order) {
      for (const round of stage.rounds) await run(label, round);
      await stop(label);
    }
  }
}

import type { Rng } from '../../../base/util/rng.js';
import type { SimNode } from '../../env/node.js';
import type { Violation } from '../../history/index.js';
import type { Workload } from './workload.js';

/** A client besides those for keys, leases and watches. It reaches members through `work.port`. */
export interface SimClient {
  /** Called once when the load begins. The client must not begin anything once `work.stopping` is true. */
  start(): void;
  /** Called when the process on a node has ended, with all that was open there. */
  ended?(node: SimNode): void;
  /** Returns what the client still waits for after all faults have ended, or null. */
  waitsFor?(): string | null;
  /** Returns the violations that the client saw, at the end of the run. */
  violations?(): readonly Violation[];
}

export interface ClientKind {
  /** The kind's key in SimOptions.others: `--set others=name:2`. */
  readonly name: string;
  /** How many clients of this kind a run has: one of these numbers, each as likely. They are in rising order, for shrinking. */
  readonly counts: readonly number[];
  /** @param id number within the kind, from 1 on */
  make(work: Workload, id: number, rng: Rng): SimClient;
}

/** Returns the `counts` of a kind that only one run in `runs` has. */
export function rarely(runs: number, counts: readonly number[]): number[] {
  return [...Array<number>((runs - 1) * counts.length).fill(0), ...counts];
}

import type { Rng } from '../../base/util/rng.js';
import type { Violation } from '../checkers/index.js';
import type { SimNode } from '../node.js';
import type { Profile } from '../options.js';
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
  /** Draws the number of clients in a seed. @param rng stream of this kind */
  draw(rng: Rng, profile: Profile): number;
  /** @param id number within the kind, from 1 on */
  make(work: Workload, id: number, rng: Rng): SimClient;
}

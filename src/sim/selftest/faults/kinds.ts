import type { Rng } from '../../../base/util/rng.js';
import type { SimNode } from '../../env/node.js';
import type { FaultScene } from './scene.js';

/** A fault, drawn before the run. The shrinker bisects the list of them. */
export interface FaultEvent {
  readonly id: number;
  /** Virtual ms from the start of the load. */
  readonly at: number;
  /** Name of a FaultSpec. */
  readonly kind: FaultKind;
  /** Victims by number, where -1 is the current leader. The kind defines the meaning of their order. */
  readonly who: readonly number[];
  /** Duration in ms. */
  readonly forMs: number;
  /** Random number for the kind's own use (bytes, modes, events until it happens). */
  readonly n: number;
}

export type FaultKind = string;

/** Duration in ms of a fault that outlasts the load, so that progress is checked under it. */
export const LASTING_MS = 600_000;

/**
 * Victims of a fault. `one`: a member, in half of the cases the leader. `some`: the same, but several in a quarter of
 * the cases. `all`: all members, in random order. `link`: one as above and a second member.
 */
export type Victims = 'one' | 'some' | 'all' | 'link';

/** A kind of fault. `registry.ts` lists them all. */
export interface FaultSpec {
  readonly name: FaultKind;
  readonly victims: Victims;
  /** Durations in ms, of which one is drawn. */
  readonly durations: readonly number[];
  /**
   * @param nodes victims, at least one
   * @param rng stream of this fault
   */
  act(scene: FaultScene, event: FaultEvent, nodes: readonly [SimNode, ...SimNode[]], rng: Rng): void;
  /** Removes from each member, at the end of the load, faults of this kind that do not end by themselves. */
  heal?(node: SimNode): void;
}

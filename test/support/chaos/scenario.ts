import type { Rng } from '../../../src/base/util/rng.js';
import type { Cluster, ClusterOptions } from '../servers/cluster.js';
import type { Traffic } from './epoch.js';
import type { Nemesis } from './nemesis.js';

/**
 * What `runScenario` plays. A cycle is one fault. An epoch is some cycles under traffic, and ends with a check of all that the
 * clients saw. A round is the life of one cluster.
 */
export interface Scenario {
  /** A function draws the options anew for each round. */
  readonly cluster: ClusterOptions | ((rng: Rng) => ClusterOptions);
  readonly traffic: Traffic;
  /** These steps run before the traffic of each epoch begins. */
  readonly beforeEpoch?: readonly Step[];
  /** They are injected in turn. Each leaves all members running. */
  readonly faults: readonly Step[];
  /** They follow the check of each epoch's history, which every scenario has. */
  readonly checks: readonly Step[];
  /** The run ends after so many cycles. Default: one for each fault, or no limit if `seconds` is given. */
  readonly cycles?: number;
  /** No cycle begins later than this after the first one. It is for suites: a test gives `cycles`. */
  readonly seconds?: number;
  /** A cycle ends only when its epoch has this many acknowledged operations for each of its cycles. Default 200. */
  readonly acknowledgedPerCycle?: number;
  /** Default: all. */
  readonly cyclesPerEpoch?: number;
  /** Default: all. */
  readonly cyclesPerRound?: number;
}

/** A step fails the run by throwing. */
export type Step = (scene: Scene) => void | Promise<void>;

export interface Scene {
  readonly cluster: Cluster;
  readonly nemesis: Nemesis;
  readonly rng: Rng;
  /** Both count from 0, and the epochs anew in each round. */
  readonly round: number;
  readonly epoch: number;
  /** The revision up to which the history has been checked. */
  readonly checkedRevision: number;
}

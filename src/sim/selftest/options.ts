import type { MemberConfig, MemberTuning } from '../../store/server/index.js';
import type { FaultKind } from './faults/kinds.js';

/**
 * Amount of faults in a seed: high load without faults, a few kinds, or all of them. Many kinds at once can hide each
 * other's effects, so most seeds have few (swarm testing).
 */
export type Profile = 'calm' | 'swarm' | 'storm';

/** Options that are drawn once for a seed. Plain values, since they are printed as JSON and changed by the shrinker. */
export interface SimOptions {
  readonly seed: number;
  readonly profile: Profile;
  readonly members: number;
  /** Whether the members follow lists that change during the run (scenarios/lists/list-actor.ts). */
  readonly lists: boolean;
  /** Whether the run ends with a cluster beside copies and strangers (scenarios/worlds/). */
  readonly secondWorld: boolean;
  /** Whether the seed ends with the scenario in which members diverge. */
  readonly divergence: boolean;
  /** Whether the seed ends with leases under recurring stalls and transfers of leadership (scenarios/leases/). */
  readonly leaseTransfers: boolean;
  /** Whether the run ends with the scenarios that have clusters or stores of their own (scenarios/). */
  readonly sideScenarios: boolean;
  /** Whether clients draw range ends and revisions at borders (workload/borders.ts), and I28 is checked. */
  readonly aimed: boolean;
  /** Whether the members start from a snapshot of another cluster. */
  readonly restored: boolean;
  /** At the first start, one of three or more members may start late. A learner that never starts may be added meanwhile. */
  readonly beginning: 'together' | 'late-member' | 'early-learner';
  /** Whether one member reports the minor version before Keel's. */
  readonly olderMember: boolean;
  /** Whether the members write a backup, and whether its destination has trouble (invariants/backup/). */
  readonly backup: 'none' | 'steady' | 'troubled';
  /** Virtual ms of load with faults. Healing and final checks follow. */
  readonly loadMs: number;
  readonly clients: number;
  readonly opsPerSecond: number;
  /** Whether the clients of keys send their calls to the leader in quick series, in which it replicates lazily. */
  readonly inSeries: boolean;
  readonly watchers: number;
  readonly leaseHolders: number;
  /** Number of clients of each other kind, by name (workload/client-kinds.ts). */
  readonly others: Readonly<Record<string, number>>;
  readonly keys: number;
  readonly valueBytesMax: number;
  /** Lost requests per million, and the same for responses. */
  readonly clientLossPpm: number;
  /** Whether events due at the same time run in random order. */
  readonly surpriseOrder: boolean;
  /** Limit of the members' clock drift, in parts per million. */
  readonly driftPpm: number;
  readonly faultKinds: readonly FaultKind[];
  /** Whether progress is checked while the last faults stay (invariants/progress.ts). */
  readonly progress: boolean;
  /** Mean time between two faults, in ms. */
  readonly faultEveryMs: number;
  readonly net: { readonly maxDelayUs: number; readonly slowOneIn: number };
  readonly disk: { readonly syncUsMax: number };
  readonly store: { readonly writeBufferBytes: number };
  readonly config: Pick<
    MemberConfig,
    | 'heartbeatMs'
    | 'electionMs'
    | 'snapshotCount'
    | 'snapshotCatchUpEntries'
    | 'maxWals'
    | 'compactionBatchLimit'
    | 'preVote'
    | 'quotaBackendBytes'
    | 'memoryBudget'
    | 'corruptCheckMs'
    | 'compactHashCheck'
    | 'compactHashCheckMs'
    | 'initialCorruptCheck'
    | 'leaseCheckpoint'
    | 'compactionSleepMs'
    | 'strictReconfigCheck'
    | 'autoRejoin'
    | 'autoDefrag'
    | 'compactNearQuota'
  >;
  /** Whether ticks, pre-vote, snapshot settings, the limit of learners and --auto-defrag differ between members. */
  readonly mixedConfig: boolean;
  /** A first peer URL of the initial members at which nobody listens: its dials are refused, or get no answer. */
  readonly deadUrl: 'none' | 'refused' | 'silent';
  readonly tuning: MemberTuning;
}

/** Options that a user may override. */
export type Overrides = Partial<Omit<SimOptions, 'seed'>>;

import type { NodeId, Role } from './types.js';

/** Mode in which a leader replicates to a member. */
export const ProgressState = { Probe: 0, Replicate: 1, Snapshot: 2 } as const;
export type ProgressState = (typeof ProgressState)[keyof typeof ProgressState];

export interface PeerStatus {
  readonly id: NodeId;
  /** 0 <= match < next */
  readonly match: number;
  readonly next: number;
  readonly state: ProgressState;
  /** The appends that the member has not acknowledged yet, and the bytes of their entries. Only the state Replicate counts them. */
  readonly inflight: { readonly appends: number; readonly bytes: number };
  /** The member answered since the last quorum check. Always true for ourselves. */
  readonly recentActive: boolean;
  readonly isLearner: boolean;
}

export interface RaftStatus {
  readonly id: NodeId;
  readonly role: Role;
  readonly term: number;
  readonly vote: NodeId;
  readonly leader: NodeId;
  readonly leadTransferee: NodeId;
  readonly commit: number;
  readonly applied: number;
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** Last index on our own disk. */
  readonly stable: number;
  readonly isLearner: boolean;
  /** No vote is given: the disk lost entries, and no leader has caught us up yet. */
  readonly withheld: boolean;
  /** Progress of every member, ourselves included; empty unless we lead. */
  readonly progress: readonly PeerStatus[];
}

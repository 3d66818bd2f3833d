import type { Entry } from './entry.js';

/** The identity of a member. 0n means no member, as in "no leader" and "no vote". */
export type NodeId = bigint;
export const NONE: NodeId = 0n;

/** Role of a member in its term. A learner is a follower without a vote. */
export const Role = { Follower: 0, PreCandidate: 1, Candidate: 2, Leader: 3 } as const;
export type Role = (typeof Role)[keyof typeof Role];

/**
 * Outcome of a proposal. An accepted proposal is in the leader's log, and may still be lost if the leader changes. With any other outcome,
 * the proposal is in no log.
 */
export type ProposeResult =
  | 'accepted'
  /** We are not the leader, and no leader is known. */
  | 'dropped-no-leader'
  /** We are not the leader; `Raft.leader` is. Raft does not forward: the server does, in its own frames. */
  | 'not-leader'
  /** More than `maxUncommittedBytes` are in the log and not committed. */
  | 'dropped-too-much'
  /** Leadership is being handed over, by request or because we are no longer a voter. */
  | 'dropped-transferring'
  /** Only for configuration changes: an earlier change is not applied yet. */
  | 'dropped-conf-pending'
  /** Configuration changes only: no entry of this leader's term is committed yet. */
  | 'dropped-term-not-committed';

/** Outcome of readIndex(). Only an accepted read gets a response. Retry a rejected read later, with a new context. */
export type ReadIndexResult = 'accepted' | 'no-leader' | 'dropped-too-many';

/** Outcome of transferLeadership(). A started transfer is abandoned after one election timeout. */
export type TransferResult = 'started' | 'already-leader' | 'not-leader' | 'not-voter';

/** A linearizable read with context `ctx` may be served once `index` has been applied. */
export interface ReadState {
  readonly ctx: number;
  readonly index: number;
}

/** Volatile state, for the server's information. */
export interface SoftState {
  readonly leader: NodeId;
  readonly role: Role;
}

/** Persistent state beside the entries. */
export interface HardState {
  readonly term: number;
  readonly vote: NodeId;
  readonly commit: number;
}

/** Members of a configuration. No id is in both lists. */
export interface ConfState {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
}

/** Metadata of a snapshot. Its data is sent and installed outside of raft. */
export interface SnapshotMeta {
  /** Last index included. */
  readonly index: number;
  /** Term of the entry at `index`. */
  readonly term: number;
  /** Configuration as of `index`. */
  readonly confState: ConfState;
}

/** Entries that have left raft's memory, but that a leader can still read from its WAL for a member that lags. */
export interface OlderLog {
  /** @returns -1 unless the entries after `index` are kept for `id` */
  termAt(id: NodeId, index: number): number;
  /** @returns the entries `from` to `last`, or the first of them. If it returns none, the server calls `Raft.replicate` later */
  read(id: NodeId, from: number, last: number, maxBytes: number): readonly Entry[];
}

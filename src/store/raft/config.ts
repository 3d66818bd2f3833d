import type { Entry } from './entry.js';
import { RaftError } from './errors.js';
import type { ConfState, HardState, NodeId, OlderLog, SnapshotMeta } from './types.js';
import { NONE } from './types.js';

/** The source of random numbers for raft, which draws one number for each election timeout. util's Rng implements it. */
export interface RaftRng {
  /** @returns an integer, 0 <= k < n */
  below(n: number): number;
}

/** The state to start from, as read from the disk or made by the bootstrap. */
export interface InitialState {
  readonly hardState: HardState;
  /** Configuration as of `applied`, not of the last entry: later changes are applied again. */
  readonly confState: ConfState;
  /** Index of the last compacted entry, which precedes `entries`; 0 if the log is complete. */
  readonly snapshotIndex: number;
  readonly snapshotTerm: number;
  /** The log's entries from snapshotIndex + 1 on, without gaps. */
  readonly entries: readonly Entry[];
  /** Last index that the state machine holds durably. snapshotIndex <= applied. */
  readonly applied: number;
  /**
   * True if this disk may have lost acknowledged entries. The member then neither votes nor campaigns until `voteAgain`. The only voter of
   * a cluster has nobody to wait for and ignores this flag, unless `hasPeers` is set. The caller must remember the flag across restarts
   * until `withholdsVote` is false. Default false.
   */
  readonly withholdVote?: boolean;
  /**
   * True if other voters exist, whatever `confState` says. A member that is catching up may be at a point of the log where it was
   * the only voter. Default false.
   */
  readonly hasPeers?: boolean;
}

export interface RaftConfig {
  /** Own id, not 0n. */
  readonly id: NodeId;
  /** Minimum of the random election timeout, in ticks; the maximum is twice this. > heartbeatTicks */
  readonly electionTicks: number;
  /** Ticks between a leader's heartbeats. >= 1 */
  readonly heartbeatTicks: number;
  readonly rng: RaftRng;
  /** Runs a pre-vote before each election (thesis 9.6). Needs checkQuorum. Default true. */
  readonly preVote?: boolean;
  /** A leader without a quorum steps down, and the followers of a live leader ignore vote requests (thesis 6.2, 4.2.3). Default true. */
  readonly checkQuorum?: boolean;
  /** Maximum bytes of entries in one MsgApp; one entry always fits. Default 1 MiB. */
  readonly maxAppendBytes?: number;
  /** Maximum number of MsgApps in flight to one member. Default 512. */
  readonly maxInflightMessages?: number;
  /** Maximum bytes of entries in flight to one member; one message always fits. Default 64 MiB, >= maxAppendBytes. */
  readonly maxInflightBytes?: number;
  /** Maximum bytes of uncommitted proposals; one proposal always fits. Default 256 MiB. */
  readonly maxUncommittedBytes?: number;
  /** Maximum bytes of committed entries handed out and not yet applied; one entry always fits. Default 16 MiB. */
  readonly maxCommittedBytesPerReady?: number;
  readonly initial: InitialState;
  /** Returns the newest snapshot that can be sent now, or null. Its index must be at least the index of the last compact(). */
  readonly snapshotSource: () => SnapshotMeta | null;
  /** Where a leader looks for compacted entries before it sends a snapshot. Default null. */
  readonly olderLog?: OlderLog | null;
  /** Returns what this member appends when it becomes the leader: after the empty entry, and before any proposal. Default: nothing. */
  readonly firstEntries?: () => readonly Buffer[];
  /** Receives each decision as text. With null, which is the default, no text is made. */
  readonly tracer?: ((text: string) => void) | null;
}

export type ResolvedConfig = Required<RaftConfig>;

const MIB = 1024 * 1024;

/** @throws RaftError that names the setting, its value and its bound */
export function validate(config: RaftConfig): ResolvedConfig {
  const c: ResolvedConfig = {
    ...config,
    preVote: config.preVote ?? true,
    checkQuorum: config.checkQuorum ?? true,
    maxAppendBytes: config.maxAppendBytes ?? MIB,
    maxInflightMessages: config.maxInflightMessages ?? 512,
    maxInflightBytes: config.maxInflightBytes ?? Math.max(64 * MIB, config.maxAppendBytes ?? 0),
    maxUncommittedBytes: config.maxUncommittedBytes ?? 256 * MIB,
    maxCommittedBytesPerReady: config.maxCommittedBytesPerReady ?? 16 * MIB,
    olderLog: config.olderLog ?? null,
    firstEntries: config.firstEntries ?? (() => []),
    tracer: config.tracer ?? null,
  };
  if (c.id === NONE) throw bad('id must not be 0');
  atLeast('heartbeatTicks', c.heartbeatTicks, 1);
  if (!(Number.isSafeInteger(c.electionTicks) && c.electionTicks > c.heartbeatTicks)) {
    throw bad(`electionTicks must be an integer above heartbeatTicks (${c.heartbeatTicks}), not ${c.electionTicks}`);
  }
  if (c.preVote && !c.checkQuorum) {
    // Without leader leases, a one-way partition lets a pre-vote succeed against a live leader, again and again.
    throw bad('preVote needs checkQuorum');
  }
  atLeast('maxAppendBytes', c.maxAppendBytes, 1);
  atLeast('maxInflightMessages', c.maxInflightMessages, 1);
  atLeast('maxInflightBytes', c.maxInflightBytes, c.maxAppendBytes);
  atLeast('maxUncommittedBytes', c.maxUncommittedBytes, 1);
  atLeast('maxCommittedBytesPerReady', c.maxCommittedBytesPerReady, 1);
  validateInitial(c.initial);
  return c;
}

function validateInitial(s: InitialState): void {
  for (const [name, n] of Object.entries({
    term: s.hardState.term,
    commit: s.hardState.commit,
    snapshotIndex: s.snapshotIndex,
    snapshotTerm: s.snapshotTerm,
    applied: s.applied,
  })) {
    if (!Number.isSafeInteger(n) || n < 0) throw contradiction(`${name} is not an index or term: ${n}`);
  }
  let index = s.snapshotIndex;
  let term = s.snapshotTerm;
  for (const e of s.entries) {
    if (e.index !== index + 1) throw contradiction(`entry ${e.index} follows entry ${index}`);
    if (e.term < term) throw contradiction(`entry ${e.index} has term ${e.term}, the one before it ${term}`);
    index = e.index;
    term = e.term;
  }
  if (s.applied < s.snapshotIndex) throw contradiction(`applied ${s.applied} is before snapshot ${s.snapshotIndex}`);
  if (s.applied > index) throw contradiction(`applied ${s.applied} is after the last entry ${index}`);
  if (s.hardState.commit > index && !s.withholdVote)
    throw contradiction(`commit ${s.hardState.commit} is after the last entry ${index}`);
  const ids = new Set<NodeId>();
  for (const id of [...s.confState.voters, ...s.confState.learners]) {
    if (id === NONE) throw contradiction('the configuration names member 0');
    if (ids.has(id)) throw contradiction(`the configuration names member ${id.toString(16)} twice`);
    ids.add(id);
  }
}

function atLeast(name: string, value: number, min: number): void {
  if (!Number.isSafeInteger(value) || value < min)
    throw bad(`${name} must be an integer of ${min} or more, not ${value}`);
}

function bad(message: string): RaftError {
  return new RaftError('ERR_RAFT_CONFIG', `raft: ${message}`);
}

function contradiction(message: string): RaftError {
  return new RaftError('ERR_RAFT_STATE', `raft: ${message}`);
}

import { assert } from '../../base/util/assert.js';
import type { RaftConfig } from './config.js';
import { validate } from './config.js';
import { Core, name } from './core.js';
import { maybeCampaign, tickElection, voteSynced } from './election.js';
import { ConfChange, Entry, EntryType } from './entry.js';
import type { LostEntriesControl } from './extensions.js';
import { LazyReplicationControl, QuickFailoverControl } from './extensions.js';
import { afterMatch, reportUnreachable, tickLeader } from './leader.js';
import type { RaftLog } from './log.js';
import { entryBytes } from './log.js';
import { applyConfChange } from './membership.js';
import type { Message } from './message.js';
import { MessageKind } from './message.js';
import { flushReads, leadRead } from './read-index.js';
import { Ready } from './ready.js';
import { flushAppends, sendTimeoutNow } from './replication.js';
import type { RaftStatus } from './status.js';
import { ProgressState } from './status.js';
import { step } from './step.js';
import type { ConfState, NodeId, ProposeResult, ReadIndexResult, TransferResult } from './types.js';
import { NONE, Role } from './types.js';

export type LogReader = Readonly<
  Pick<
    RaftLog,
    'firstIndex' | 'lastIndex' | 'stable' | 'appliedStable' | 'term' | 'at' | 'bytes' | 'aheadBytes' | 'compactableTo'
  >
>;

/**
 * Consensus of one member as a pure state machine. Inputs change the state at once, and `ready()` returns the work that
 * follows from them. There is no I/O, clock, timer or promise: the same inputs give the same outputs.
 *
 * Raft paper: Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm (extended version).
 * Thesis: Ongaro, Consensus: Bridging Theory and Practice.
 */
export class Raft {
  readonly id: NodeId;
  /** The entries in memory, and how far they are on our disk. */
  readonly log: LogReader;
  // Keel's three extensions have their own names, and a first reading can skip them.
  readonly lostEntries: LostEntriesControl;
  readonly quickFailover: QuickFailoverControl;
  readonly lazyReplication: LazyReplicationControl;
  readonly #core: Core;
  #token = 0;
  #persistedToken = 0;
  // The hard state and the soft state as of the last Ready.
  #hardTerm: number;
  #hardVote: NodeId;
  #hardCommit: number;
  #softLeader: NodeId = NONE;
  #softRole: Role = Role.Follower;

  /** @throws RaftError if a setting is bad or the initial state contradicts itself */
  constructor(config: RaftConfig) {
    this.#core = new Core(validate(config));
    this.id = config.id;
    this.log = this.#core.log;
    this.lostEntries = this.#core.lostEntries;
    this.quickFailover = new QuickFailoverControl(this.#core);
    this.lazyReplication = new LazyReplicationControl(this.#core);
    const { hardState } = config.initial;
    this.#hardTerm = hardState.term;
    this.#hardVote = hardState.vote;
    this.#hardCommit = hardState.commit;
  }

  get term(): number {
    return this.#core.term;
  }
  /** Id of the leader; 0n if no leader is known. */
  get leader(): NodeId {
    return this.#core.leader;
  }
  get role(): Role {
    return this.#core.role;
  }
  get isLeader(): boolean {
    return this.#core.role === Role.Leader;
  }
  get commitIndex(): number {
    return this.#core.log.committed;
  }
  get appliedIndex(): number {
    return this.#core.log.applied;
  }
  get lastIndex(): number {
    return this.#core.log.lastIndex;
  }
  /** Whether this member is a learner. Read at every client call. */
  get isLearner(): boolean {
    return this.#core.tracker.get(this.id)?.isLearner === true;
  }
  get confState(): ConfState {
    return this.#core.tracker.confState();
  }

  // --- inputs ---

  /** Advances the logical clock by one tick. */
  tick(): void {
    if (this.#core.role === Role.Leader) tickLeader(this.#core);
    else tickElection(this.#core);
  }

  /**
   * Handles a message of another member. Messages may be lost, repeated, late or out of order.
   * @throws RaftError ERR_RAFT_STATE if we lead, and a follower has committed more entries than our log has
   */
  step(m: Message): void {
    step(this.#core, m);
  }

  /** Appends an entry for each of `datas`, all or none. Keeps the buffers, which must not change. */
  propose(datas: readonly Buffer[]): ProposeResult {
    const r = this.#core;
    const rejection = this.#rejection();
    if (rejection !== null) return rejection;
    const entries: Entry[] = [];
    let index = r.log.lastIndex;
    let bytes = 0;
    for (const data of datas) {
      const e = new Entry(EntryType.NORMAL, r.term, ++index, data);
      bytes += entryBytes(e);
      entries.push(e);
    }
    if (entries.length === 0) return 'accepted';
    // A single proposal always fits, however large.
    if (r.log.uncommittedBytes > 0 && r.log.uncommittedBytes + bytes > r.config.maxUncommittedBytes) {
      return 'dropped-too-much';
    }
    r.appendOwn(entries);
    return 'accepted';
  }

  /** Appends a configuration change, which takes effect on each member when it is applied there. */
  proposeConfChange(cc: ConfChange): ProposeResult {
    const rejection = this.confChangeRejection();
    if (rejection !== null) return rejection;
    const r = this.#core;
    r.pendingConfIndex = r.log.lastIndex + 1;
    r.appendOwn([new Entry(EntryType.CONF_CHANGE, r.term, r.pendingConfIndex, ConfChange.encode(cc))]);
    return 'accepted';
  }

  /** Reason why a configuration change would be rejected now; null if it would be accepted. */
  confChangeRejection(): ProposeResult | null {
    const rejection = this.#rejection();
    if (rejection !== null) return rejection;
    const r = this.#core;
    // Wait for a commit in this term. Otherwise leaders of two terms could each have an uncommitted change, and their majorities need not
    // overlap. Ongaro reported this bug of the published algorithm in 2015.
    if (!r.hasCommittedInTerm) return 'dropped-term-not-committed';
    return r.pendingConfIndex > r.log.applied ? 'dropped-conf-pending' : null;
  }

  #rejection(): ProposeResult | null {
    const r = this.#core;
    if (r.role !== Role.Leader) return r.leader === NONE ? 'dropped-no-leader' : 'not-leader';
    return r.leadTransferee === NONE && r.leavingIndex === 0 ? null : 'dropped-transferring';
  }

  /**
   * Puts a committed configuration change into effect. Call it before `applied()` with the change's index, and with
   * nodeId 0n (or not at all) if the state machine rejected the change.
   * @returns the new configuration
   */
  applyConfChange(cc: ConfChange): ConfState {
    return applyConfChange(this.#core, cc);
  }

  /**
   * Requests a linearizable read. When the leader has confirmed its leadership, `ctx` appears in Ready.readStates with the index to apply
   * first. If the leader changes or a message is lost, `ctx` may never appear, and the caller must ask again. A response is valid only for
   * reads that began before its `ctx` was passed here.
   * @param ctx > 0
   */
  readIndex(ctx: number): ReadIndexResult {
    const r = this.#core;
    assert(Number.isSafeInteger(ctx) && ctx > 0, () => `raft: read context ${ctx}`);
    if (r.role === Role.Leader) return leadRead(r, ctx, r.id) ? 'accepted' : 'dropped-too-many';
    if (r.leader === NONE) return 'no-leader';
    const m = r.message(MessageKind.ReadIndex, r.leader);
    m.readId = ctx;
    r.send(m);
    return 'accepted';
  }

  /**
   * Leader: transfers leadership to a voter (thesis 3.10). Proposals are rejected until the target leads or an election
   * timeout has passed.
   * @param withoutOwnVote our disk is too slow for a vote, so the target campaigns only after a pre-vote among the other voters
   */
  transferLeadership(target: NodeId, { withoutOwnVote = false } = {}): TransferResult {
    const r = this.#core;
    if (r.role !== Role.Leader) return 'not-leader';
    const p = r.tracker.get(target);
    if (p === undefined || p.isLearner) return 'not-voter';
    if (target === r.id) return 'already-leader';
    if (r.leadTransferee === target) return 'started';
    r.leadTransferee = target;
    r.transfersWithoutOwnVote = withoutOwnVote;
    // The transfer is abandoned at the next quorum check, one election timeout from now.
    r.electionElapsed = 0;
    r.trace?.(`hands over to ${name(target)}`);
    if (p.match === r.log.lastIndex) sendTimeoutNow(r, p);
    else r.mustReplicate = true;
    return 'started';
  }

  /** Campaigns now, as if the election timeout had passed. */
  campaign(): void {
    maybeCampaign(this.#core);
  }

  /** Reports that messages to `id` were lost, so that replication falls back to probing. */
  reportUnreachable(id: NodeId): void {
    reportUnreachable(this.#core, id);
  }

  /**
   * Reports whether `id` received the data of a MsgSnap. The server owes one report for each MsgSnap; until then `id` gets
   * only heartbeats.
   */
  reportSnapshot(id: NodeId, ok: boolean): void {
    const r = this.#core;
    const p = r.role === Role.Leader ? r.tracker.get(id) : undefined;
    if (p === undefined || p.state !== ProgressState.Snapshot) return;
    r.trace?.(`hears that ${name(id)} ${ok ? 'took' : 'did not take'} snapshot ${p.pendingSnapshot}`);
    if (!ok) p.pendingSnapshot = 0;
    p.becomeProbe();
    // Wait for the response that follows the installation, or for the next heartbeat response.
    p.paused = true;
  }

  /** Lets committed entries be applied before our own disk has them, until `log.aheadBytes` reaches `bytesMax`. The initial limit is 0. */
  applyAhead(bytesMax: number): void {
    this.#core.log.aheadBytesMax = bytesMax;
  }

  /** Leader: looks again for entries to send. Call it when entries that had left memory have been read back from the WAL. */
  replicate(): void {
    this.#core.mustReplicate = true;
  }

  // --- reports of the server's progress ---

  /** Drops the entries up to `index` <= `log.appliedStable` from memory. Keep some for members that lag. */
  compact(index: number): void {
    this.#core.log.compact(index);
  }

  /**
   * Reports that this Ready and all before it are durable, with any snapshot installed. Only now our own vote and our own
   * copies of entries count.
   */
  persisted(token: number): void {
    const r = this.#core;
    assert(
      token > this.#persistedToken && token <= this.#token,
      () => `raft: persisted(${token}), after ${this.#persistedToken} of ${this.#token}`,
    );
    this.#persistedToken = token;
    for (let w = r.log.maybePersisted(token); w !== null; w = r.log.maybePersisted(token)) {
      if (w.snapshot !== null) r.tracker.restore(w.snapshot.confState);
      if (w.voteTerm === r.term && r.syncedVoteTerm !== r.term) voteSynced(r);
    }
    if (r.role !== Role.Leader) return;
    const self = r.tracker.get(r.id);
    if (self !== undefined && r.log.stable > self.match) {
      self.match = r.log.stable;
      self.check();
      afterMatch(r);
    }
  }

  /** Reports that the state machine has applied the entries up to `index`. */
  applied(index: number): void {
    const r = this.#core;
    r.log.appliedTo(index);
    if (r.campaignWhenApplied && !r.log.hasUnappliedConfChange()) {
      r.campaignWhenApplied = false;
      maybeCampaign(r, { transfer: true });
    }
  }

  // --- outputs ---

  /** Whether ready() would return any work. */
  hasReady(): boolean {
    const r = this.#core;
    this.#flush();
    return (
      r.messages.length > 0 ||
      r.messagesAfterPersist.length > 0 ||
      r.readStates.length > 0 ||
      r.log.hasUnoffered ||
      r.log.hasUnapplied ||
      r.term !== this.#hardTerm ||
      r.vote !== this.#hardVote ||
      r.log.committed !== this.#hardCommit ||
      r.leader !== this.#softLeader ||
      r.role !== this.#softRole
    );
  }

  /** Takes the work that has come up since the last call. May be empty. */
  ready(): Ready {
    const r = this.#core;
    this.#flush();
    const rd = new Ready(++this.#token);
    if (r.leader !== this.#softLeader || r.role !== this.#softRole) {
      this.#softLeader = r.leader;
      this.#softRole = r.role;
      rd.softState = { leader: r.leader, role: r.role };
    }
    const offered = r.log.offer(rd.token, r.vote === NONE ? 0 : r.term);
    rd.entries = offered.entries;
    rd.snapshot = offered.snapshot;
    // Entries after a snapshot come in the next Ready, with the messages and the commit index that depend on them.
    const split = r.log.hasUnoffered;
    const commit = split ? Math.min(r.log.committed, r.log.offered) : r.log.committed;
    const hasNewTermOrVote = r.term !== this.#hardTerm || r.vote !== this.#hardVote;
    if (hasNewTermOrVote || offered.syncsCommit || commit !== this.#hardCommit) {
      this.#hardTerm = r.term;
      this.#hardVote = r.vote;
      this.#hardCommit = commit;
      rd.hardState = { term: r.term, vote: r.vote, commit };
    }
    rd.mustSync = hasNewTermOrVote || offered.syncsCommit || rd.entries.length > 0 || rd.snapshot !== null;
    rd.committedEntries = r.log.takeCommitted();
    rd.messages = r.messages;
    if (!split) {
      rd.messagesAfterPersist = r.messagesAfterPersist;
      r.messagesAfterPersist = [];
    }
    rd.readStates = r.readStates;
    r.messages = [];
    r.readStates = [];
    return rd;
  }

  /** Turns all inputs since the last Ready into one round of reads and as few appends as possible. */
  #flush(): void {
    const r = this.#core;
    if (!r.mustReplicate || r.role !== Role.Leader) return;
    flushReads(r);
    flushAppends(r);
  }

  status(): RaftStatus {
    const r = this.#core;
    const leads = r.role === Role.Leader;
    return {
      id: r.id,
      role: r.role,
      term: r.term,
      vote: r.vote,
      leader: r.leader,
      leadTransferee: r.leadTransferee,
      commit: r.log.committed,
      applied: r.log.applied,
      firstIndex: r.log.firstIndex,
      lastIndex: r.log.lastIndex,
      stable: r.log.stable,
      isLearner: r.tracker.get(r.id)?.isLearner ?? false,
      withheld: r.lostEntries.withholdsVote,
      progress: !leads
        ? []
        : r.tracker.peers.map((p) => ({
            id: p.id,
            match: p.match,
            next: p.next,
            state: p.state,
            inflight: { appends: p.inflights.count, bytes: p.inflights.bytes },
            recentActive: p.recentActive,
            isLearner: p.isLearner,
          })),
    };
  }
}

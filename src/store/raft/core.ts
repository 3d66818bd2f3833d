import { assert } from '../../base/util/assert.js';
import type { ResolvedConfig } from './config.js';
import { Entry, EntryType } from './entry.js';
import { LazyReplication } from './lazy-replication.js';
import { RaftLog } from './log.js';
import { LostEntries } from './lost-entries.js';
import { Message, MessageKind } from './message.js';
import { QuickFailover } from './quick-failover.js';
import { ReadRounds } from './reads.js';
import { ProgressState } from './status.js';
import { Tracker } from './tracker.js';
import type { NodeId, ReadState } from './types.js';
import { NONE, Role } from './types.js';

const EMPTY = Buffer.alloc(0);

/**
 * The state of one member, and its changes of role. The handlers in follower.ts, election.ts, leader.ts and replication.ts get it as `r`.
 * Other directories use `Raft`.
 */
export class Core {
  readonly id: NodeId;
  readonly config: ResolvedConfig;
  readonly trace: ((text: string) => void) | null;

  // --- the state of the paper's Figure 2 ---

  /** currentTerm. It is persisted with `vote` and the commit index, as the hard state. */
  term: number;
  /** votedFor. */
  vote: NodeId;
  /** log[], with commitIndex and lastApplied. */
  readonly log: RaftLog;
  /** The configuration, with nextIndex[] and matchIndex[] as the `next` and `match` of each member. */
  readonly tracker: Tracker;
  role: Role = Role.Follower;
  leader: NodeId = NONE;
  /** Ticks since the last message of the leader or the start of our campaign. A leader counts from its last quorum check. */
  electionElapsed = 0;
  /** It is at least electionTicks and less than twice that, except during a quick failover. */
  electionTimeout = 0;
  /** Leader: ticks since the last heartbeats. */
  heartbeatElapsed = 0;
  /** Follower: the highest index at which an append of this term's leader has matched our log, since this process began. */
  lastMatchedAppend = 0;
  /** The last term whose vote is on our disk. */
  syncedVoteTerm: number;
  /** The responses to our campaign in this term. Our own vote is among them once it is durable. */
  readonly votes = new Map<NodeId, boolean>();
  /** The responses to our current pre-vote. */
  readonly preVotes = new Map<NodeId, boolean>();

  // --- from the thesis: reads (6.4), leadership transfer (3.10) and changes of members (4) ---

  readonly reads = new ReadRounds();
  /** Leader: the target of a leadership transfer, or NONE. Proposals are rejected during a transfer. */
  leadTransferee: NodeId = NONE;
  /** Leader: the target of the transfer must win without our vote. */
  transfersWithoutOwnVote = false;
  /** Follower: the pre-vote that we hold before such a transfer, with our last index at its start. */
  transferPreVote: { readonly lastIndex: number; ticksLeft: number } | null = null;
  /** TimeoutNow arrived before committed configuration changes were applied, so we campaign once they are. */
  campaignWhenApplied = false;
  /** Leader: no configuration change may be proposed before this index is applied. */
  pendingConfIndex = 0;
  /**
   * Leader: the commit index at which we stopped being a voter, or 0 while we are a voter. We keep leading until a voter with our whole log
   * knows that the change is committed. Meanwhile we accept no proposals and do not count toward the quorum.
   */
  leavingIndex = 0;

  // --- Keel's extensions ---

  readonly lostEntries: LostEntries;
  readonly quickFailover: QuickFailover = new QuickFailover(this);
  readonly lazyReplication: LazyReplication = new LazyReplication(this);

  // --- the work for the next Ready ---

  /** Leader: some member may need an append, which is made when the next Ready is taken. */
  mustReplicate = false;
  messages: Message[] = [];
  messagesAfterPersist: Message[] = [];
  readStates: ReadState[] = [];

  constructor(config: ResolvedConfig) {
    const { initial } = config;
    this.id = config.id;
    this.config = config;
    this.trace = config.tracer;
    this.log = new RaftLog(
      initial.snapshotIndex,
      initial.snapshotTerm,
      initial.entries,
      Math.max(Math.min(initial.hardState.commit, initial.snapshotIndex + initial.entries.length), initial.applied),
      initial.applied,
    );
    // A crash may have torn a write between its entries and its hard state. Adopt the term of those entries without a vote: no message that
    // depended on that write was sent, so we have not voted in that term.
    const torn = this.log.lastTerm > initial.hardState.term;
    this.term = torn ? this.log.lastTerm : initial.hardState.term;
    this.vote = torn ? NONE : initial.hardState.vote;
    this.syncedVoteTerm = this.vote === NONE ? 0 : this.term;
    this.log.applyingBytesMax = config.maxCommittedBytesPerReady;
    // The stored commit index may be too low: it is not synced by itself. See DESIGN.md, configuration changes.
    this.log.commitTo(this.log.confChangesProveCommitted());
    this.tracker = new Tracker(initial.confState, config.maxInflightMessages, config.maxInflightBytes);
    const isAlone = this.tracker.voterCount === 1 && this.tracker.isVoter(this.id) && initial.hasPeers !== true;
    this.lostEntries = new LostEntries(config, this.log, initial.withholdVote === true && !isAlone);
    this.#resetTimer();
  }

  // --- roles ---

  becomeFollower(term: number, leader: NodeId): void {
    this.#reset(term);
    this.role = Role.Follower;
    this.leader = leader;
    this.trace?.(`becomes follower in term ${term}${leader === NONE ? '' : ` of ${name(leader)}`}`);
  }

  /** Starts a pre-vote, which changes neither term nor vote (thesis 9.6). */
  becomePreCandidate(): void {
    assert(this.role !== Role.Leader, 'raft: a leader does not campaign');
    this.quickFailover.countCampaign();
    this.role = Role.PreCandidate;
    this.leader = NONE;
    this.electionElapsed = 0;
    this.preVotes.clear();
    this.#resetTimer();
    this.trace?.(`becomes pre-candidate in term ${this.term}`);
  }

  /** Begins a new term, and votes for this member. */
  becomeCandidate(): void {
    assert(this.role !== Role.Leader, 'raft: a leader does not campaign');
    this.quickFailover.end();
    this.#reset(this.term + 1);
    this.role = Role.Candidate;
    this.vote = this.id;
    this.trace?.(`becomes candidate in term ${this.term}`);
  }

  /** Returns from a pre-vote to our campaign in this term. */
  resumeCampaign(): void {
    assert(this.role === Role.PreCandidate && this.votes.has(this.id), 'raft: there is no campaign to resume');
    this.role = Role.Candidate;
    this.trace?.(`becomes candidate in term ${this.term} again`);
  }

  becomeLeader(): void {
    assert(this.role === Role.Candidate, 'raft: only a candidate becomes leader');
    this.#reset(this.term);
    this.role = Role.Leader;
    this.leader = this.id;
    const self = this.tracker.get(this.id);
    assert(self !== undefined && !self.isLearner, 'raft: only a voter becomes leader');
    self.state = ProgressState.Replicate;
    self.match = this.log.stable;
    self.recentActive = true;
    // Entries of earlier terms may hold a configuration change, so accept no new change before they are applied.
    this.pendingConfIndex = this.log.lastIndex;
    this.trace?.(`becomes leader in term ${this.term}`);
    // Append an empty entry: entries of earlier terms are committed only through an entry of this term (paper 5.4.2).
    const datas = [EMPTY, ...this.config.firstEntries()];
    this.appendOwn(datas.map((data, i) => new Entry(EntryType.NORMAL, this.term, this.log.lastIndex + 1 + i, data)));
  }

  #reset(term: number): void {
    assert(term >= this.term, () => `raft: term ${this.term} would fall to ${term}`);
    if (term !== this.term) {
      this.term = term;
      this.vote = NONE;
      this.lastMatchedAppend = 0;
      this.lostEntries.termChanged();
    }
    this.leader = NONE;
    this.electionElapsed = 0;
    this.heartbeatElapsed = 0;
    this.quickFailover.isLeaderDown = false;
    this.campaignWhenApplied = false;
    this.leadTransferee = NONE;
    this.transferPreVote = null;
    this.pendingConfIndex = 0;
    this.leavingIndex = 0;
    this.mustReplicate = false;
    this.votes.clear();
    this.reads.reset();
    for (const p of this.tracker.peers) p.reset(this.log.lastIndex + 1);
    this.#resetTimer();
  }

  #resetTimer(): void {
    const { electionTicks, rng } = this.config;
    if (this.quickFailover.isActive) this.electionTimeout = this.quickFailover.timeoutTicks;
    else this.electionTimeout = electionTicks + rng.below(electionTicks);
  }

  /** Restarts the election timer after a message of the leader of our term. */
  heardLeader(from: NodeId): void {
    assert(this.role !== Role.Leader, () => `raft: ${name(from)} leads term ${this.term} as we do`);
    assert(
      this.leader === NONE || this.leader === from,
      () => `raft: both ${name(this.leader)} and ${name(from)} lead term ${this.term}`,
    );
    const hasJustElectedIt = this.role === Role.Follower && this.vote === from && this.leader === NONE;
    // Draw a new timeout after an election. Our old timeout has lost against the winner's, so it is long and would delay the next election.
    if (this.quickFailover.isActive || hasJustElectedIt) {
      this.quickFailover.end();
      this.#resetTimer();
    }
    if (this.role !== Role.Follower) this.becomeFollower(this.term, from);
    this.leader = from;
    this.quickFailover.isLeaderDown = false;
    this.campaignWhenApplied = false;
    this.electionElapsed = 0;
  }

  // --- used by all roles ---

  /** Whether this member may campaign. */
  get promotable(): boolean {
    return this.tracker.isVoter(this.id) && !this.log.hasPendingSnapshot && !this.lostEntries.withholdsVote;
  }

  /** Whether an election waits for our disk. A slow disk must delay that election, so we neither start nor support another one. */
  get isSyncingVote(): boolean {
    return this.leader === NONE && this.vote !== NONE && this.syncedVoteTerm !== this.term;
  }

  /** Leader: an entry of our term is committed, so our commit index covers all earlier terms. */
  get hasCommittedInTerm(): boolean {
    return this.log.term(this.log.committed) === this.term;
  }

  /** Leader: a configuration change is not applied yet, or leadership is being handed over. */
  get isChanging(): boolean {
    return this.pendingConfIndex > this.log.applied || this.leavingIndex > 0 || this.leadTransferee !== NONE;
  }

  /** Leader: appends new entries to the log, and schedules their replication. */
  appendOwn(entries: readonly Entry[]): void {
    this.log.append(entries);
    const self = this.tracker.get(this.id);
    if (self !== undefined) self.next = this.log.lastIndex + 1;
    this.mustReplicate = true;
  }

  /**
   * Leader: advances the commit index to the highest entry on a majority's disks, if it is of our term (paper 5.4.2).
   * @returns true if the commit index moved
   */
  maybeCommit(): boolean {
    const index = this.tracker.quorumMatch();
    if (index <= this.log.committed || this.log.term(index) !== this.term) return false;
    this.log.commitTo(index);
    this.lazyReplication.rememberQuorum(index);
    this.mustReplicate = true;
    return true;
  }

  message(kind: MessageKind, to: NodeId): Message {
    return new Message(kind, to, this.id, this.term);
  }

  /**
   * Queues a message. Votes, vote requests and append responses imply that our state is durable, so they wait for the next write.
   * The server's pump sends `messagesAfterPersist` once that write is synced.
   */
  send(m: Message): void {
    assert(m.to !== this.id && m.to !== NONE, () => `raft: a message to ${name(m.to)}`);
    switch (m.kind) {
      case MessageKind.AppResp:
      case MessageKind.Vote:
      case MessageKind.VoteResp:
        this.messagesAfterPersist.push(m);
        return;
      default:
        this.messages.push(m);
    }
  }
}

export function name(id: NodeId): string {
  return id.toString(16);
}

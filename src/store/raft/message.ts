import type { Entry } from './entry.js';
import type { NodeId, SnapshotMeta } from './types.js';

/** The types of raftpb.MessageType that members send to each other, with etcd's numbers. */
export const MessageKind = {
  App: 3,
  AppResp: 4,
  Vote: 5,
  VoteResp: 6,
  Snap: 7,
  Heartbeat: 8,
  HeartbeatResp: 9,
  TimeoutNow: 14,
  ReadIndex: 15,
  ReadIndexResp: 16,
  PreVote: 17,
  PreVoteResp: 18,
} as const;
export type MessageKind = (typeof MessageKind)[keyof typeof MessageKind];

/** Names by kind, as etcd logs them. */
export const MESSAGE_NAMES: readonly string[] = [
  'MsgHup',
  'MsgBeat',
  'MsgProp',
  'MsgApp',
  'MsgAppResp',
  'MsgVote',
  'MsgVoteResp',
  'MsgSnap',
  'MsgHeartbeat',
  'MsgHeartbeatResp',
  'MsgUnreachable',
  'MsgSnapStatus',
  'MsgCheckQuorum',
  'MsgTransferLeader',
  'MsgTimeoutNow',
  'MsgReadIndex',
  'MsgReadIndexResp',
  'MsgPreVote',
  'MsgPreVoteResp',
];

export const NO_ENTRIES: readonly Entry[] = Object.freeze([]) as readonly Entry[];

/**
 * Message between two members. Every kind has every field in the same order, so that V8 sees one shape.
 *
 * | kind | logTerm, index | commit | other |
 * |---|---|---|---|
 * | App | the entry before `entries` | the leader's | entries, isOneWay |
 * | AppResp | index: the last entry known to match; if rejected, the `index` of that append | the sender's | reject, rejectHint (where to try next), logTerm (term there); if not rejected, session and hasNoLocalClients |
 * | Vote, PreVote | the candidate's last entry | the candidate's | commitTerm: term of that commit; isForTransfer |
 * | VoteResp, PreVoteResp | logTerm: term of commit | the sender's | reject |
 * | Snap | | | snapshot; the data travels beside |
 * | Heartbeat | | min(match, the leader's) | readRound; session: the member's, once it is caught up |
 * | HeartbeatResp | if reject, index: the last stable entry known to match | the sender's | readRound, echoed; session; reject: entries may have been lost |
 * | TimeoutNow | | | isWithoutLeaderVote |
 * | ReadIndex | | | readId |
 * | ReadIndexResp | index: of the read | | readId, echoed |
 *
 * A session is the nonzero number of a run whose disk lost entries (InitialState.withholdVote).
 * `term` is the sender's; in PreVote and in a granted PreVoteResp it is the term of the proposed election.
 */
export class Message {
  kind: MessageKind;
  to: NodeId;
  from: NodeId;
  term: number;
  logTerm: number;
  index: number;
  entries: readonly Entry[];
  commit: number;
  commitTerm: number;
  reject: boolean;
  rejectHint: number;
  session: number;
  /** The wire has one number whose meaning depends on the kind. Raft uses it only through the accessors below. */
  context: number;
  snapshot: SnapshotMeta | null;

  constructor(kind: MessageKind, to: NodeId, from: NodeId, term: number) {
    this.kind = kind;
    this.to = to;
    this.from = from;
    this.term = term;
    this.logTerm = 0;
    this.index = 0;
    this.entries = NO_ENTRIES;
    this.commit = 0;
    this.commitTerm = 0;
    this.reject = false;
    this.rejectHint = 0;
    this.session = 0;
    this.context = 0;
    this.snapshot = null;
  }

  /** App: the append only announces the commit index, and needs no response. A peer that does not know this flag, such as etcd, responds anyway. */
  get isOneWay(): boolean {
    return this.context === 1;
  }
  set isOneWay(isOneWay: boolean) {
    this.context = Number(isOneWay);
  }

  /** AppResp: no client watches or reads at the sender. Without this flag, which etcd never sets, nothing is held back from the sender. */
  get hasNoLocalClients(): boolean {
    return this.context === 1;
  }
  set hasNoLocalClients(hasNoLocalClients: boolean) {
    this.context = Number(hasNoLocalClients);
  }

  /** Vote and PreVote: the leader has told the candidate to campaign, so the leader's lease does not forbid the vote. */
  get isForTransfer(): boolean {
    return this.context === 1;
  }
  set isForTransfer(isForTransfer: boolean) {
    this.context = Number(isForTransfer);
  }

  /** TimeoutNow: the leader could not sync a vote in time. A peer that does not know this flag, such as etcd, campaigns at once. */
  get isWithoutLeaderVote(): boolean {
    return this.context === 1;
  }
  set isWithoutLeaderVote(isWithoutLeaderVote: boolean) {
    this.context = Number(isWithoutLeaderVote);
  }

  /** Heartbeat and HeartbeatResp: the round of reads that the response confirms, or 0 for none. */
  get readRound(): number {
    return this.context;
  }
  set readRound(round: number) {
    this.context = round;
  }

  /** ReadIndex and ReadIndexResp: the number by which the follower recognizes its read. */
  get readId(): number {
    return this.context;
  }
  set readId(id: number) {
    this.context = id;
  }
}

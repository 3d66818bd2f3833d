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

/** Message.context of an append that only announces the commit index. etcd and Keel 0.2 ignore this flag and respond anyway. */
export const NEEDS_NO_RESPONSE = 1;
/** Message.context of an acknowledgement from a member at which no client watches or reads. etcd and Keel 0.2 never send it. */
export const NO_LOCAL_CLIENTS = 1;

export const NO_ENTRIES: readonly Entry[] = Object.freeze([]) as readonly Entry[];

/**
 * Message between two members. Every kind has every field in the same order, so that V8 sees one shape.
 *
 * | kind | logTerm, index | commit | other |
 * |---|---|---|---|
 * | App | the entry before `entries` | the leader's | entries; context: NEEDS_NO_RESPONSE |
 * | AppResp | index: the last entry known to match; if rejected, the refused `index` | the sender's | reject, rejectHint (where to try next), logTerm (term there); if not rejected, session, and context: NO_LOCAL_CLIENTS |
 * | Vote, PreVote | the candidate's last entry | the candidate's | commitTerm: term of that commit; context 1: a transfer of leadership, leases do not count |
 * | VoteResp, PreVoteResp | logTerm: term of commit | the sender's | reject |
 * | Snap | | | snapshot; the data travels beside |
 * | Heartbeat | | min(match, the leader's) | context: the round of reads, 0 for none; session: the member's, once it is caught up |
 * | HeartbeatResp | if reject, index: the last stable entry known to match | the sender's | context: echoed; session; reject: entries may have been lost |
 * | TimeoutNow | | | |
 * | ReadIndex | | | context: the follower's own |
 * | ReadIndexResp | index: of the read | | context: echoed |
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
}

import type { Core } from './core.js';
import { name } from './core.js';
import { handleVote, handleVoteResp, inLease } from './election.js';
import { handleAppend, handleHeartbeat, handleSnapshot, handleTimeoutNow } from './follower.js';
import { handleAppendResp, handleHeartbeatResp } from './leader.js';
import type { Message } from './message.js';
import { MESSAGE_NAMES, MessageKind } from './message.js';
import { leadRead } from './read-index.js';
import { NONE, Role } from './types.js';

/**
 * Handles a message. The rules for terms come first, since they hold for all kinds (paper 5.1), and then the rules for the
 * message's kind. An etcd member sends its reads without a term.
 */
export function step(r: Core, m: Message): void {
  if (m.to !== r.id || m.from === r.id || m.from === NONE) {
    r.trace?.(`ignores ${kindName(m)} from ${name(m.from)} to ${name(m.to)}`);
    return;
  }
  if (m.term > r.term) {
    if (!maybeEnterTerm(r, m)) return;
  } else if (m.term < r.term && !(m.kind === MessageKind.ReadIndex && m.term === 0)) {
    respondToStale(r, m);
    return;
  }
  handle(r, m);
}

/**
 * Converts to follower at a message of a higher term (paper, Figure 2).
 * @returns false if the message must be ignored
 */
function maybeEnterTerm(r: Core, m: Message): boolean {
  switch (m.kind) {
    case MessageKind.PreVote:
    case MessageKind.Vote:
      if (!m.isForTransfer && inLease(r)) {
        r.trace?.(`ignores ${kindName(m)} from ${name(m.from)} for term ${m.term}: ${name(r.leader)} leads`);
        return false;
      }
      if (m.kind === MessageKind.PreVote && r.isSyncingVote) {
        r.trace?.(`ignores ${kindName(m)} from ${name(m.from)} for term ${m.term}: our vote is not durable yet`);
        return false;
      }
      // A pre-vote only asks about a term; it does not begin it.
      if (m.kind === MessageKind.Vote) enterTermOfCandidate(r, m.term);
      return true;
    case MessageKind.PreVoteResp:
      // A rejection carries its sender's term. A grant carries the term that we asked for, which has not begun.
      if (m.reject) enterTermOfRejection(r, m.term);
      return true;
    case MessageKind.App:
    case MessageKind.Heartbeat:
    case MessageKind.Snap:
      r.becomeFollower(m.term, m.from);
      return true;
    default:
      r.becomeFollower(m.term, NONE);
      return true;
  }
}

/**
 * Enters a candidate's term without restarting our election timer: only a leader's message or a granted vote restarts it (paper 5.2).
 * Otherwise a candidate with a shorter timeout and an outdated log could keep us from campaigning for ever.
 */
function enterTermOfCandidate(r: Core, term: number): void {
  const { role, electionElapsed, electionTimeout } = r;
  r.becomeFollower(term, NONE);
  if (role === Role.Leader) return;
  r.electionElapsed = electionElapsed;
  r.electionTimeout = electionTimeout;
}

/**
 * Enters the term of a member that has rejected our pre-vote, and waits only half a timeout before we ask again. A member that has an
 * outdated configuration and does not use pre-vote may begin a new term at each timeout without telling us. After a full timeout, our
 * request would always be stale.
 */
function enterTermOfRejection(r: Core, term: number): void {
  r.becomeFollower(term, NONE);
  if (!r.quickFailover.isActive) r.electionElapsed = Math.floor(r.electionTimeout / 2);
}

/** Rejects a message of an earlier term, which is rule 1 of both receivers in the paper's Figure 2. */
function respondToStale(r: Core, m: Message): void {
  r.trace?.(`ignores ${kindName(m)} from ${name(m.from)}: term ${m.term} < ${r.term}`);
  if (m.kind === MessageKind.PreVote || m.kind === MessageKind.Vote) {
    // Tell the candidate our term. If its configuration differs from ours, no other member may tell it.
    const resp = r.message(m.kind === MessageKind.Vote ? MessageKind.VoteResp : MessageKind.PreVoteResp, m.from);
    resp.reject = true;
    r.send(resp);
  } else if (r.config.checkQuorum && (m.kind === MessageKind.App || m.kind === MessageKind.Heartbeat)) {
    // Tell the stale leader our term, which rose while we were partitioned. This is the only way to reach a common term, since the other
    // members ignore our vote requests while that leader lives.
    r.send(r.message(MessageKind.AppResp, m.from));
  }
}

function handle(r: Core, m: Message): void {
  switch (m.kind) {
    case MessageKind.App:
      r.heardLeader(m.from);
      handleAppend(r, m);
      return;
    case MessageKind.AppResp:
      if (r.role === Role.Leader) handleAppendResp(r, m);
      return;
    case MessageKind.Heartbeat:
      r.heardLeader(m.from);
      handleHeartbeat(r, m);
      return;
    case MessageKind.HeartbeatResp:
      if (r.role === Role.Leader) handleHeartbeatResp(r, m);
      return;
    case MessageKind.Snap:
      r.heardLeader(m.from);
      handleSnapshot(r, m);
      return;
    case MessageKind.Vote:
    case MessageKind.PreVote:
      handleVote(r, m);
      return;
    case MessageKind.VoteResp:
    case MessageKind.PreVoteResp:
      handleVoteResp(r, m);
      return;
    case MessageKind.TimeoutNow:
      handleTimeoutNow(r, m);
      return;
    case MessageKind.ReadIndex:
      // Only the leader serves the read. A sender that asked the wrong member finds the leader and retries.
      if (r.role === Role.Leader) {
        r.lazyReplication.clientWaitsAt(m.from);
        leadRead(r, m.readId, m.from);
      } else r.trace?.(`ignores a read of ${name(m.from)}: not the leader`);
      return;
    case MessageKind.ReadIndexResp:
      r.readStates.push({ ctx: m.readId, index: m.index });
      return;
    default:
      r.trace?.(`ignores a message of kind ${String((m as Message).kind)}`);
  }
}

function kindName(m: Message): string {
  return MESSAGE_NAMES[m.kind] ?? String(m.kind);
}

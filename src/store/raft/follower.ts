import type { Core } from './core.js';
import { name } from './core.js';
import { maybeCampaign } from './election.js';
import type { Message } from './message.js';
import { MessageKind, NEEDS_NO_RESPONSE, NO_LOCAL_CLIENTS } from './message.js';
import type { SnapshotMeta } from './types.js';
import { NONE, Role } from './types.js';

export function handleAppend(r: Core, m: Message): void {
  // The append starts below our commit index. Committed entries always match, so acknowledge the commit index.
  if (m.index < r.log.committed) return acknowledge(r, r.log.committed);
  const last = r.log.maybeAppend(m.index, m.logTerm, m.entries);
  if (last >= 0) {
    if (r.log.commitTo(Math.min(m.commit, last))) r.trace?.(`commits up to ${r.log.committed}`);
    if (m.context !== NEEDS_NO_RESPONSE) acknowledge(r, last);
    return;
  }
  // Reject with a hint. The logs cannot match beyond our last index, nor where our term is higher than the leader's.
  const hint = r.log.findConflictByTerm(Math.min(m.index, r.log.lastIndex), m.logTerm);
  const resp = r.message(MessageKind.AppResp, m.from);
  resp.index = m.index;
  resp.reject = true;
  resp.rejectHint = hint;
  resp.logTerm = Math.max(r.log.term(hint), 0);
  r.trace?.(`refuses the append after ${m.logTerm}/${m.index}: try ${resp.logTerm}/${hint}`);
  resp.commit = r.log.committed;
  r.send(resp);
}

/** Tells the leader that our log matches its own up to `index`. */
function acknowledge(r: Core, index: number): void {
  const resp = r.message(MessageKind.AppResp, r.leader);
  resp.session = r.session;
  resp.index = index;
  resp.commit = r.log.committed;
  if (r.hasNoLocalClients) resp.context = NO_LOCAL_CLIENTS;
  r.send(resp);
}

/** Notes whether clients watch or read here. The leader hears of the first client at once, since it may be holding entries back. */
export function setHasLocalClients(r: Core, hasLocalClients: boolean): void {
  const isNews = hasLocalClients && r.hasNoLocalClients;
  r.hasNoLocalClients = !hasLocalClients;
  if (isNews && r.role === Role.Follower && r.leader !== NONE) acknowledge(r, r.log.committed);
}

export function handleHeartbeat(r: Core, m: Message): void {
  if (r.withheld && m.session === r.session) {
    r.withheld = false;
    r.trace?.('is caught up and votes again');
  }
  // The leader sends at most our match index. Cap that index if our disk lost entries, since the leader may not know of the loss yet.
  if (r.log.commitTo(r.withheld ? Math.min(m.commit, r.log.stable) : m.commit))
    r.trace?.(`commits up to ${r.log.committed}`);
  const resp = r.message(MessageKind.HeartbeatResp, m.from);
  resp.context = m.context;
  resp.commit = r.log.committed;
  resp.session = r.session;
  if (r.withheld) {
    resp.reject = true;
    resp.index = r.log.stable;
  }
  r.send(resp);
}

export function handleSnapshot(r: Core, m: Message): void {
  const s = m.snapshot;
  if (s === null) return;
  if (r.log.hasPendingSnapshot) {
    // The leader learns our position when the pending snapshot is installed.
    r.trace?.(`ignores snapshot ${s.index}: another is being installed`);
    return;
  }
  const resp = r.message(MessageKind.AppResp, m.from);
  resp.session = r.session;
  resp.index = maybeRestore(r, s) ? r.log.lastIndex : r.log.committed;
  resp.commit = r.log.committed;
  r.send(resp);
}

/** @returns false if the snapshot is not needed or does not include us */
function maybeRestore(r: Core, s: SnapshotMeta): boolean {
  if (s.index <= r.log.committed) {
    r.trace?.(`ignores snapshot ${s.index}: commit is ${r.log.committed}`);
    return false;
  }
  if (!s.confState.voters.includes(r.id) && !s.confState.learners.includes(r.id)) {
    r.trace?.(`ignores snapshot ${s.index}: we are not in its configuration`);
    return false;
  }
  if (r.log.matches(s.index, s.term)) {
    // We have these entries already; the snapshot only tells that they are committed.
    r.trace?.(`needs no snapshot ${s.index}: commits up to it`);
    r.log.commitTo(s.index);
    return false;
  }
  r.trace?.(`restores snapshot ${s.term}/${s.index}`);
  // The snapshot's configuration takes effect when it is installed; until then earlier entries are still applied.
  r.log.restore(s);
  return true;
}

/** Campaigns at once, without a pre-vote: the leader hands over to us. */
export function handleTimeoutNow(r: Core, m: Message): void {
  if (r.role !== Role.Follower) return;
  r.trace?.(`is told by ${name(m.from)} to campaign`);
  maybeCampaign(r, { transfer: true });
}

export function tickElection(r: Core): void {
  // Our vote requests are still waiting for the disk. A slow disk must delay the election, not start another election.
  if (r.role === Role.Candidate && !r.tracker.hasVoted(r.id)) return;
  r.electionElapsed++;
  if (r.electionElapsed < r.electionTimeout || !r.promotable) return;
  r.electionElapsed = 0;
  maybeCampaign(r);
}

import type { Core } from './core.js';
import { name } from './core.js';
import { beginTransferPreVote, maybeCampaign } from './election.js';
import type { Message } from './message.js';
import { MessageKind } from './message.js';
import type { SnapshotMeta } from './types.js';
import { NONE, Role } from './types.js';

/** The receiver of AppendEntries (paper, Figure 2). `step` has applied rule 1, which rejects an earlier term. */
export function handleAppend(r: Core, m: Message): void {
  // Committed entries always match, and may have been compacted. So an append below them gets the commit index acknowledged.
  if (m.index < r.log.committed) return acknowledge(r, r.log.committed);
  // Rules 2 to 4: check the previous entry, delete conflicting entries, and append the new ones.
  const last = r.log.maybeAppend(m.index, m.logTerm, m.entries);
  if (last < 0) {
    if (!r.lostEntries.ignoresMismatch(m)) rejectAppend(r, m);
    return;
  }
  r.lastMatchedAppend = Math.max(r.lastMatchedAppend, last);
  // Rule 5: follow the leader's commit index, up to the last new entry.
  if (r.log.commitTo(Math.min(m.commit, last))) r.trace?.(`commits up to ${r.log.committed}`);
  if (!m.isOneWay) acknowledge(r, last);
}

function rejectAppend(r: Core, m: Message): void {
  // Give the leader a hint. The logs cannot match beyond our last index, nor where our term is higher than the leader's.
  const hint = r.log.findConflictByTerm(Math.min(m.index, r.log.lastIndex), m.logTerm);
  const resp = r.message(MessageKind.AppResp, m.from);
  resp.index = m.index;
  resp.reject = true;
  resp.rejectHint = hint;
  resp.logTerm = Math.max(r.log.term(hint), 0);
  r.trace?.(`rejects the append after ${m.logTerm}/${m.index}: try ${resp.logTerm}/${hint}`);
  resp.commit = r.log.committed;
  r.send(resp);
}

/** Tells the leader that our log matches its own up to `index`. The response leaves once our disk has these entries. */
function acknowledge(r: Core, index: number): void {
  const resp = r.message(MessageKind.AppResp, r.leader);
  resp.session = r.lostEntries.session;
  resp.index = index;
  resp.commit = r.log.committed;
  resp.hasNoLocalClients = r.lazyReplication.hasNoLocalClients;
  r.send(resp);
}

/** The paper's heartbeat is an empty append. As in etcd, it is a message of its own here, which names no previous entry. */
export function handleHeartbeat(r: Core, m: Message): void {
  // Rule 5: follow the leader's commit index, as far as our log is known to match the leader's.
  if (r.log.commitTo(Math.min(m.commit, matchedIndex(r)))) r.trace?.(`commits up to ${r.log.committed}`);
  const resp = r.message(MessageKind.HeartbeatResp, m.from);
  resp.readRound = m.readRound;
  resp.commit = r.log.committed;
  r.lostEntries.heardHeartbeat(m, resp, matchedIndex(r));
  r.send(resp);
}

/** Returns the last index up to which our log is known to equal that of this term's leader. No other member makes entries of its term. */
function matchedIndex({ log, term, lastMatchedAppend }: Core): number {
  return log.lastTerm === term ? log.lastIndex : Math.max(lastMatchedAppend, log.committed);
}

/** The receiver of InstallSnapshot (paper, Figure 13). The server has already received and checked the data. */
export function handleSnapshot(r: Core, m: Message): void {
  const s = m.snapshot;
  if (s === null) return;
  if (r.log.hasPendingSnapshot) {
    // The leader learns our position when the pending snapshot is installed.
    r.trace?.(`ignores snapshot ${s.index}: another is being installed`);
    return;
  }
  const resp = r.message(MessageKind.AppResp, m.from);
  resp.session = r.lostEntries.session;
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

/** The leader hands over to us. We campaign at once, unless we must win without its vote. */
export function handleTimeoutNow(r: Core, m: Message): void {
  if (r.role !== Role.Follower) return;
  r.trace?.(`is told by ${name(m.from)} to campaign`);
  if (m.isWithoutLeaderVote) beginTransferPreVote(r);
  else maybeCampaign(r, { transfer: true });
}

/** Notes whether clients watch or read here. The leader hears of the first client at once, since it may be holding entries back. */
export function setHasLocalClients(r: Core, hasLocalClients: boolean): void {
  const isNews = hasLocalClients && r.lazyReplication.hasNoLocalClients;
  r.lazyReplication.hasNoLocalClients = !hasLocalClients;
  if (isNews && r.role === Role.Follower && r.leader !== NONE) acknowledge(r, r.log.committed);
}

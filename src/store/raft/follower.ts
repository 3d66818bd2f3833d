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
    r.matched = Math.max(r.matched, last);
    if (r.log.commitTo(Math.min(m.commit, last))) r.trace?.(`commits up to ${r.log.committed}`);
    if (m.context !== NEEDS_NO_RESPONSE) acknowledge(r, last);
    return;
  }
  if (m.index === r.log.committed) r.leaderLacksCommitted = true;
  if (m.index <= r.claimed) {
    if (!r.leaderLacksCommitted) r.falseClaim = r.claimed;
    // After a rejection, etcd 3.5 goes back below an acknowledgement, and so catches us up. A newer etcd repeats the append at once.
    if (!r.withheld || r.leaderLacksCommitted || r.hasRejectedClaim) {
      r.trace?.(
        `ignores the append after ${m.logTerm}/${m.index}: the leader holds our acknowledgement of ${r.claimed}`,
      );
      return;
    }
    r.hasRejectedClaim = true;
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

/** Returns the last index up to which our log is known to equal the leader's. Only that leader has made entries of this term. */
function matchedIndex({ log, term, matched }: Core): number {
  return log.lastTerm === term ? log.lastIndex : Math.max(matched, log.committed);
}

export function handleHeartbeat(r: Core, m: Message): void {
  // The commit index only claims that we once had the leader's log up to there. Our disk may have gone back since.
  r.claimed = m.commit;
  r.hasRejectedClaim = false;
  if (m.commit > r.log.lastIndex) r.falseClaim = m.commit;
  if (r.log.commitTo(Math.min(m.commit, matchedIndex(r)))) r.trace?.(`commits up to ${r.log.committed}`);
  const resp = r.message(MessageKind.HeartbeatResp, m.from);
  resp.context = m.context;
  resp.commit = r.log.committed;
  resp.session = r.session;
  // Report the loss even if our vote has returned: a leader that holds an earlier session ignores our acknowledgements.
  if (r.session !== 0 && m.session !== r.session) {
    resp.reject = true;
    resp.index = Math.min(matchedIndex(r), r.log.stable);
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
  if (r.electionElapsed < r.electionTimeout) return;
  // Other members forget a silent leader when they campaign.
  const neverCampaigns = r.withheld || r.tracker.get(r.id)?.isLearner === true;
  if (neverCampaigns && r.leader !== NONE) r.becomeFollower(r.term, NONE);
  if (!r.promotable) return;
  r.electionElapsed = 0;
  maybeCampaign(r);
}

import { assert } from '../../base/util/assert.js';
import type { Core } from './core.js';
import { name } from './core.js';
import { RaftError } from './errors.js';
import { isFromBeforeLoss, takeReport } from './lost-entries.js';
import type { Message } from './message.js';
import type { Progress } from './progress.js';
import { confirmReads, leadPostponedReads } from './read-index.js';
import { resendAppend, sendHeartbeat, sendTimeoutNow } from './replication.js';
import { ProgressState } from './status.js';
import type { NodeId } from './types.js';
import { NONE, Role } from './types.js';

/** Updates the member's nextIndex and matchIndex after a success, and retries from an earlier entry after a failure (paper, Figure 2). */
export function handleAppendResp(r: Core, m: Message): void {
  const p = r.tracker.get(m.from);
  if (p === undefined) return;
  p.recentActive = true;
  p.commit = Math.max(p.commit, m.commit);
  if (m.reject) handleRejection(r, p, m);
  else if (!isFromBeforeLoss(p, m)) handleAcknowledgement(r, p, m);
}

function handleAcknowledgement(r: Core, p: Progress, m: Message): void {
  if (m.index > r.log.lastIndex) {
    const text = `member ${name(m.from)} has entry ${m.index}, but this member leads term ${r.term} with a log that ends at ${r.log.lastIndex}`;
    throw new RaftError('ERR_RAFT_STATE', text);
  }
  r.lazyReplication.heardAcknowledgement(p, m);
  if (p.maybeUpdate(m.index)) {
    resumeAppends(r, p);
    afterMatch(r);
    if (p.id === r.leadTransferee && p.match === r.log.lastIndex) sendTimeoutNow(r, p);
  } else if (p.state === ProgressState.Probe && p.match === m.index) {
    // The probe has brought no new entries, but it has found where the member's log ends.
    return resumeAppends(r, p);
  }
  if (r.leavingIndex > 0) maybeLeave(r, p);
}

/** Lets further appends follow an acknowledgement. */
function resumeAppends(r: Core, p: Progress): void {
  switch (p.state) {
    case ProgressState.Probe:
      p.becomeReplicate();
      break;
    case ProgressState.Replicate:
      p.inflights.freeTo(p.match);
      break;
    case ProgressState.Snapshot:
      // The member may have caught up by entries instead of the snapshot. It only matters that our log continues the member's log.
      if (p.match + 1 >= r.log.firstIndex) {
        r.trace?.(`replicates to ${name(p.id)} again, snapshot ${p.pendingSnapshot} or not`);
        p.becomeReplicate();
      }
      break;
  }
  p.check();
  r.mustReplicate = true;
}

/** Advances the commit index after a match index or the voters changed. */
export function afterMatch(r: Core): void {
  if (r.maybeCommit()) {
    r.trace?.(`commits up to ${r.log.committed}`);
    leadPostponedReads(r);
  }
}

/** Lowers the member's nextIndex. `flushAppends` then retries from there, when the next Ready is taken. */
function handleRejection(r: Core, p: Progress, m: Message): void {
  // The member's terms up to the hint are at most m.logTerm, so skip our entries with higher terms.
  const hint = m.logTerm > 0 ? r.log.findConflictByTerm(m.rejectHint, m.logTerm) : m.rejectHint;
  if (!p.maybeDecrease(m.index, hint)) return;
  r.trace?.(`hears that ${name(p.id)} rejects ${m.index}: goes on from ${p.next}`);
  p.check();
  r.mustReplicate = true;
}

/** Falls back to probing, since messages to the member were lost. */
export function reportUnreachable(r: Core, id: NodeId): void {
  const p = r.role === Role.Leader ? r.tracker.get(id) : undefined;
  if (p === undefined || p.state !== ProgressState.Replicate || id === r.id) return;
  r.trace?.(`takes ${name(id)} for unreachable`);
  p.becomeProbe();
  r.mustReplicate = true;
}

export function handleHeartbeatResp(r: Core, m: Message): void {
  const p = r.tracker.get(m.from);
  if (p === undefined) return;
  p.recentActive = true;
  p.commit = Math.max(p.commit, m.commit);
  if (takeReport(p, m, r.log.lastIndex)) r.trace?.(`hears that ${name(p.id)} lost entries and has ${m.index} left`);
  if (p.mayResend) {
    p.mayResend = false;
    resendAppend(r, p);
  }
  if (m.readRound > p.readRound) {
    assert(
      m.readRound <= r.reads.round,
      () => `raft: ${name(m.from)} confirms round ${m.readRound} of ${r.reads.round}`,
    );
    p.readRound = m.readRound;
    confirmReads(r);
  }
  if (r.leavingIndex > 0) maybeLeave(r, p);
}

/** Sends the heartbeats that prevent elections (paper, Figure 2), and steps down if no quorum has responded (thesis 6.2). */
export function tickLeader(r: Core): void {
  r.heartbeatElapsed++;
  r.electionElapsed++;
  if (r.electionElapsed >= r.config.electionTicks) {
    r.electionElapsed = 0;
    if (r.config.checkQuorum && !r.tracker.takeQuorumActive(r.id)) {
      r.trace?.('hears no quorum and steps down');
      r.becomeFollower(r.term, NONE);
      return;
    }
    if (r.leadTransferee !== NONE) {
      r.trace?.(`gives up the transfer to ${name(r.leadTransferee)}`);
      r.leadTransferee = NONE;
    }
  }
  if (r.heartbeatElapsed >= r.config.heartbeatTicks) {
    r.heartbeatElapsed = 0;
    const round = r.reads.hasPending ? r.reads.round : 0;
    for (const p of r.tracker.peers) {
      p.mayResend = true;
      r.lazyReplication.heartbeatSent(p);
      if (p.id !== r.id) sendHeartbeat(r, p, round);
    }
  }
}

/**
 * Begins to hand over leadership because we are no longer a voter. If we stepped down at once, the other members might not learn that the
 * change is committed, and would wait for our vote.
 */
export function startLeaving(r: Core): void {
  if (r.leavingIndex === 0) r.leavingIndex = r.log.committed;
  r.trace?.('is no longer a voter and hands over');
  for (const p of r.tracker.peers) if (r.role === Role.Leader) maybeLeave(r, p);
}

function maybeLeave(r: Core, p: Progress): void {
  if (p.isLearner || p.match !== r.log.lastIndex || p.commit < r.leavingIndex) return;
  sendTimeoutNow(r, p);
  r.becomeFollower(r.term, NONE);
}

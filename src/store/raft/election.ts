import type { Core } from './core.js';
import { name } from './core.js';
import type { Message } from './message.js';
import { MessageKind } from './message.js';
import { VoteResult } from './quorum.js';
import { NONE, Role } from './types.js';

/** Message.context of a vote request in a leadership transfer. The leader's lease does not forbid such a vote. */
export const FOR_TRANSFER = 1;

/** Starts an election, if this member may campaign now. */
export function maybeCampaign(r: Core, { transfer = false } = {}): void {
  if (r.role === Role.Leader) return;
  if (!r.promotable) {
    r.trace?.('does not campaign: not a voter, or a snapshot is being installed, or its vote is withheld');
    return;
  }
  // A change takes effect when it is applied: before that we might count the votes of an outdated configuration.
  if (r.log.hasUnappliedConfChange()) {
    r.trace?.('does not campaign: a committed configuration change is not applied yet');
    r.electionElapsed = r.electionTimeout - 1;
    r.campaignWhenApplied ||= transfer;
    return;
  }
  if (r.config.preVote && !transfer) campaignPreVote(r);
  else campaign(r, transfer);
}

function campaignPreVote(r: Core): void {
  r.becomePreCandidate();
  askForVotes(r, MessageKind.PreVote, r.term + 1, 0);
  // Count our own pre-vote at once: it changes neither term nor vote, so it need not wait for the disk.
  r.tracker.recordVote(r.id, true);
  countVotes(r);
}

function campaign(r: Core, transfer: boolean): void {
  r.becomeCandidate();
  // Our own vote is counted by Raft.persisted(), when it is durable.
  askForVotes(r, MessageKind.Vote, r.term, transfer ? FOR_TRANSFER : 0);
}

function askForVotes(r: Core, kind: MessageKind, term: number, context: number): void {
  for (const p of r.tracker.peers) {
    if (p.id === r.id || p.isLearner) continue;
    const m = r.message(kind, p.id);
    m.term = term;
    m.index = r.log.lastIndex;
    m.logTerm = r.log.lastTerm;
    m.commit = r.log.committed;
    m.commitTerm = Math.max(r.log.term(r.log.committed), 0);
    m.context = context;
    r.send(m);
  }
}

/** Ends the campaign if the recorded votes decide it. */
export function countVotes(r: Core): void {
  const result = r.tracker.voteResult();
  if (result === VoteResult.Pending) return;
  if (result === VoteResult.Lost) r.becomeFollower(r.term, NONE);
  else if (r.role === Role.PreCandidate) campaign(r, false);
  else r.becomeLeader();
}

/** Handles a response to our vote or pre-vote requests. */
export function handleVoteResp(r: Core, m: Message): void {
  const mine = r.role === Role.PreCandidate ? MessageKind.PreVoteResp : MessageKind.VoteResp;
  if ((r.role !== Role.Candidate && r.role !== Role.PreCandidate) || m.kind !== mine) return;
  // Ignore a pre-vote that was granted for an earlier campaign. A grant carries the term that we asked for.
  if (m.kind === MessageKind.PreVoteResp && !m.reject && m.term !== r.term + 1) return;
  r.trace?.(
    `${m.reject ? 'is refused' : 'gets'} the ${r.role === Role.PreCandidate ? 'pre-vote' : 'vote'} of ${name(m.from)}`,
  );
  learnCommit(r, m.commit, m.logTerm);
  r.tracker.recordVote(m.from, !m.reject);
  countVotes(r);
}

/**
 * Commits up to an entry that another member knows to be committed, if our log has the same term at that index. Otherwise a candidate that
 * has not heard of a committed configuration change could campaign for ever in the old configuration, in vain. raft-rs sends the commit
 * index with votes for the same reason.
 */
function learnCommit(r: Core, index: number, term: number): void {
  if (index > r.log.committed && term > 0 && r.log.term(index) === term) {
    r.log.commitTo(index);
    r.trace?.(`commits up to ${index}, as it hears`);
  }
}

/**
 * Whether we have heard from a leader within the election timeout. Vote requests of higher terms are then ignored, so that a member that
 * returns from a partition cannot depose the leader (thesis 4.2.3).
 */
export function inLease(r: Core): boolean {
  return r.config.checkQuorum && r.leader !== NONE && !r.leaderDown && r.electionElapsed < r.config.electionTicks;
}

/** Answers a request for a vote or pre-vote. Learners vote too: they may have been promoted without knowing it yet. */
export function handleVote(r: Core, m: Message): void {
  const isPre = m.kind === MessageKind.PreVote;
  const free = r.vote === m.from || (r.vote === NONE && r.leader === NONE) || (isPre && m.term > r.term);
  const grant = free && !r.withheld && r.log.isUpToDate(m.index, m.logTerm);
  r.trace?.(
    `${grant ? 'grants' : 'refuses'} ${name(m.from)} the ${isPre ? 'pre-vote' : 'vote'} for term ${m.term}` +
      (grant ? '' : r.withheld ? ': our vote is withheld' : free ? ': our log is better' : ': our vote is given'),
  );
  const resp = r.message(isPre ? MessageKind.PreVoteResp : MessageKind.VoteResp, m.from);
  resp.reject = !grant;
  learnCommit(r, m.commit, m.commitTerm);
  resp.commit = r.log.committed;
  resp.logTerm = Math.max(r.log.term(resp.commit), 0);
  if (grant) {
    resp.term = m.term;
    if (!isPre) {
      r.electionElapsed = 0;
      r.vote = m.from;
    }
  }
  r.send(resp);
  if (isPre && free && !grant && r.leaderDown && r.eagerCampaigns > 0 && r.role === Role.Follower) {
    // Campaign two ticks sooner: the voter that campaigned before us after the leader went down lacks entries.
    r.electionTimeout -= 2;
    if (r.electionElapsed >= r.electionTimeout) maybeCampaign(r);
  }
}

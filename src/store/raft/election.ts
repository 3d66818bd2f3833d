import type { Core } from './core.js';
import { name } from './core.js';
import type { Message } from './message.js';
import { MessageKind } from './message.js';
import { VoteResult } from './quorum.js';
import type { NodeId } from './types.js';
import { NONE, Role } from './types.js';

/** A follower or a candidate starts an election when its timeout has passed (paper, Figure 2). */
export function tickElection(r: Core): void {
  if (r.transferPreVote !== null && --r.transferPreVote.ticksLeft === 0) r.transferPreVote = null;
  if (r.isSyncingVote) return;
  r.electionElapsed++;
  if (r.electionElapsed < r.electionTimeout) return;
  // A member forgets a silent leader when it campaigns. A member that never campaigns must forget it here.
  const neverCampaigns = r.lostEntries.withholdsVote || r.tracker.get(r.id)?.isLearner === true;
  if (neverCampaigns && r.leader !== NONE) r.becomeFollower(r.term, NONE);
  if (!r.promotable) return;
  r.electionElapsed = 0;
  maybeCampaign(r);
}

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
  askForVotes(r, MessageKind.PreVote, r.term + 1);
  // Count our own pre-vote at once: it changes neither term nor vote, so it need not wait for the disk.
  countVote(r, r.id, true);
}

/**
 * Asks the voters other than the leader whether they would elect us. A new term would end the leader's for good, and if one of them has
 * just failed, the cluster would then wait for the leader's disk without a leader. So we stay its follower until a majority has responded.
 */
export function beginTransferPreVote(r: Core): void {
  r.transferPreVote = { lastIndex: r.log.lastIndex, ticksLeft: r.config.electionTicks };
  r.preVotes.clear();
  r.preVotes.set(r.id, true);
  askForVotes(r, MessageKind.PreVote, r.term + 1, { transfer: true });
}

function countTransferPreVote(r: Core, m: Message): void {
  // A longer log shows that the leader has given up the transfer. Other voters may then have entries that we lack.
  if (m.reject || m.term !== r.term + 1 || r.transferPreVote?.lastIndex !== r.log.lastIndex) return;
  r.trace?.(`gets the pre-vote of ${name(m.from)}`);
  r.preVotes.set(m.from, true);
  if (r.tracker.voteResult(r.preVotes) === VoteResult.Won) maybeCampaign(r, { transfer: true });
}

/** Converts to candidate (paper, Figure 2): a new term, our own vote, a new timeout, and a request to each voter. */
function campaign(r: Core, transfer: boolean): void {
  r.becomeCandidate();
  // Our own vote is counted by voteSynced(), when it is durable.
  askForVotes(r, MessageKind.Vote, r.term, { transfer });
}

function askForVotes(r: Core, kind: MessageKind, term: number, { transfer = false } = {}): void {
  for (const p of r.tracker.peers) {
    // A candidate knows no leader, so only the pre-vote of a transfer leaves one out.
    if (p.id === r.id || p.id === r.leader || p.isLearner) continue;
    const m = r.message(kind, p.id);
    m.term = term;
    m.index = r.log.lastIndex;
    m.logTerm = r.log.lastTerm;
    m.commit = r.log.committed;
    m.commitTerm = Math.max(r.log.term(r.log.committed), 0);
    m.isForTransfer = transfer;
    r.send(m);
  }
}

/** Notes that our vote in this term has become durable. */
export function voteSynced(r: Core): void {
  r.syncedVoteTerm = r.term;
  if (r.role === Role.Candidate) countVote(r, r.id, true);
}

/** Records a voter's first response, and ends the campaign if that decides it. A candidate with the votes of a majority becomes the leader. */
function countVote(r: Core, from: NodeId, granted: boolean): void {
  const votes = r.role === Role.PreCandidate ? r.preVotes : r.votes;
  if (!votes.has(from)) votes.set(from, granted);
  const result = r.tracker.voteResult(votes);
  if (result === VoteResult.Pending) return;
  if (result === VoteResult.Lost) r.becomeFollower(r.term, NONE);
  else if (r.role === Role.PreCandidate) campaign(r, false);
  else r.becomeLeader();
}

/** Handles a response to our vote or pre-vote requests. */
export function handleVoteResp(r: Core, m: Message): void {
  if (r.role === Role.Follower && m.kind === MessageKind.PreVoteResp) return countTransferPreVote(r, m);
  // A vote from a slow disk may arrive after our timeout. It still counts, since a pre-vote changes neither term nor vote.
  const isLateVote = m.kind === MessageKind.VoteResp && !m.reject && r.role === Role.PreCandidate;
  if (isLateVote && r.votes.has(r.id)) r.resumeCampaign();
  const mine = r.role === Role.PreCandidate ? MessageKind.PreVoteResp : MessageKind.VoteResp;
  if ((r.role !== Role.Candidate && r.role !== Role.PreCandidate) || m.kind !== mine) return;
  // Ignore a pre-vote that was granted for an earlier campaign. A grant carries the term that we asked for.
  if (m.kind === MessageKind.PreVoteResp && !m.reject && m.term !== r.term + 1) return;
  r.trace?.(
    `${m.reject ? 'is denied' : 'gets'} the ${r.role === Role.PreCandidate ? 'pre-vote' : 'vote'} of ${name(m.from)}`,
  );
  learnCommit(r, m.commit, m.logTerm);
  countVote(r, m.from, !m.reject);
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
  return (
    r.config.checkQuorum &&
    r.leader !== NONE &&
    !r.quickFailover.isLeaderDown &&
    r.electionElapsed < r.config.electionTicks
  );
}

/**
 * The receiver of RequestVote (paper, Figure 2), and of a pre-vote. `step` has applied rule 1, which rejects an earlier term.
 * Learners vote too: they may have been promoted without knowing it yet.
 */
export function handleVote(r: Core, m: Message): void {
  const isPre = m.kind === MessageKind.PreVote;
  // Rule 2: grant the vote if no other candidate has it, and the candidate's log is at least as up to date as ours.
  // As in etcd, a member that knows the leader of this term gives no new vote either, since the election is over.
  const isFree = r.vote === m.from || (r.vote === NONE && r.leader === NONE) || (isPre && m.term > r.term);
  const grant = isFree && !r.lostEntries.withholdsVote && r.log.isUpToDate(m.index, m.logTerm);
  r.trace?.(describeVote(r, m, { grant, isFree }));
  if (grant && !isPre) {
    r.vote = m.from;
    r.electionElapsed = 0;
  }
  learnCommit(r, m.commit, m.commitTerm);
  const resp = r.message(isPre ? MessageKind.PreVoteResp : MessageKind.VoteResp, m.from);
  resp.reject = !grant;
  // A granted pre-vote names the term that was asked for, which we have not entered.
  if (grant) resp.term = m.term;
  resp.commit = r.log.committed;
  resp.logTerm = Math.max(r.log.term(resp.commit), 0);
  // The pre-vote of a transfer also asks whether our disk works, so the response waits for the writes in flight.
  if (isPre && m.isForTransfer) r.messagesAfterPersist.push(resp);
  else r.send(resp);
  const candidateLacksEntries = isPre && isFree && !grant;
  if (candidateLacksEntries && r.quickFailover.skipTurn()) maybeCampaign(r);
}

function describeVote(r: Core, m: Message, { grant, isFree }: { grant: boolean; isFree: boolean }): string {
  const vote = `${name(m.from)} the ${m.kind === MessageKind.PreVote ? 'pre-vote' : 'vote'} for term ${m.term}`;
  if (grant) return `grants ${vote}`;
  if (r.lostEntries.withholdsVote) return `rejects ${vote}: our vote is withheld`;
  if (isFree) return `rejects ${vote}: our log is better`;
  if (r.vote === NONE) return `rejects ${vote}: ${name(r.leader)} leads`;
  return `rejects ${vote}: our vote is given`;
}

/** Decides who should lead. The functions are pure, and DESIGN.md explains their rules. */

import { majority } from '../../../../base/util/majority.js';
import type { LinkReport, MeasuredLink, RoundTrip } from '../../../peer/index.js';

/** A round trip is clearly slower than another if it exceeds it both by this factor and by this margin. */
const FACTOR = 2;
export const MARGIN_MS = 5;
/** A hand-over harms the clients of a member if their calls grow by this factor, and by the margin. */
const HARM_FACTOR = 1.25;

/**
 * What a voter has said when it was asked just now. It is `unfit` while it starts, stops, is in quarantine or on trial, is missing from its
 * members file, or cannot vote. A Keel that has not responded is `silent`, and so is any voter that is not connected. An `etcd` cannot be asked.
 */
export type Fitness = 'fit' | 'etcd' | 'unfit' | 'silent';

export interface Voter {
  readonly id: bigint;
  readonly fitness: Fitness;
  /** The time at which the leader connected to it, or -1 if they are not connected. */
  readonly connectedSince: number;
  /** The last index that it is known to have on its disk. */
  readonly match: number;
  /** Null if there was no recent survey, or the voter reported nothing. */
  readonly report: LinkReport | null;
}

export interface Facts {
  readonly leader: bigint;
  /** All voters, including the leader. */
  readonly voters: readonly Voter[];
  /** The target of this member's last attempt, if that was recent. It may have failed, or handed leadership back. */
  readonly lastTarget?: bigint | undefined;
}

/** How well a voter would serve as the leader. The round trip is that to its nearest quorum. */
export interface Cost extends RoundTrip {
  readonly unreached: readonly Voter[];
}

/** How a successor would serve better than the leader. */
export interface Gain {
  readonly text: 'reaches more members' | 'reaches a quorum faster';
  readonly leaderCost: Cost;
  readonly successorCost: Cost;
}

export interface Election {
  /** A voter has caught up if it has this index. */
  readonly caughtUpIndex: number;
  /** A vote counts if its sync and its round trip each take at most this long. */
  readonly limitMs: number;
  /** Whether a voter counts although nothing recent is known of its disk. */
  readonly countsUnknown?: boolean;
  /** The index at which the leader's log or store hangs. */
  readonly stuckAt?: number;
}

export interface Conditions extends Election {
  /** A link with a longer round trip is too unreliable to be the reason for a hand-over. */
  readonly reliableMs: number;
}

/** Why a leader gives way, with the figures by which the successor is judged. */
export type Reason =
  | { readonly kind: 'stop' | 'departure' | 'quarantine' | 'trial' }
  | ({ readonly kind: 'disk'; readonly stuckAt: number } & Election)
  | ({ readonly kind: 'links' } & Conditions);

/** What both ends of a link have measured. */
export interface Link extends RoundTrip {
  /** The delay that the leader's own queue may have caused. The low bound leaves it out. */
  readonly queueMs: number;
  readonly baselineMs: number;
}

const FITNESS_RANK: Readonly<Record<Fitness, number>> = { fit: 0, etcd: 0, unfit: 1, silent: 2 };

const UNKNOWN: Link = { lowMs: 0, highMs: Number.POSITIVE_INFINITY, queueMs: 0, baselineMs: Number.POSITIVE_INFINITY };

export function isClearlySlower(slowMs: number, fastMs: number): boolean {
  return slowMs > Math.max(FACTOR * fastMs, fastMs + MARGIN_MS);
}

/**
 * Takes the worse of a link's two ends, because a stalled process measures only while it runs, and finds all well.
 * @returns null if either end cannot reach the other
 */
export function linkBetween(a: Voter, b: Voter): Link | null {
  const seenBy = ({ report }: Voter, peer: Voter) =>
    report === null ? [] : [report.links.find(({ id }) => id === String(peer.id))];
  const ends = [...seenBy(a, b), ...seenBy(b, a)];
  if (ends.length === 0) return UNKNOWN;
  if (!ends.every((end) => end !== undefined)) return null;
  const queueMs = Math.max(...ends.map((end) => end.queueMs));
  // The leader's responses to a follower's probes wait in its queue too, which only the leader's end has left out.
  const lowOf = (end: MeasuredLink): number => (end.queueMs ? end.lowMs : end.lowMs - queueMs);
  return {
    lowMs: Math.max(0, ...ends.map(lowOf)),
    queueMs,
    baselineMs: Math.min(...ends.map((end) => end.baselineMs)),
    highMs: Math.max(...ends.map(({ highMs }) => highMs)),
  };
}

function costOf(voter: Voter, voters: readonly Voter[]): Cost {
  const peers = voters.filter((peer) => peer !== voter);
  const links = peers.flatMap((peer) => linkBetween(voter, peer) ?? []);
  const acksNeeded = majority(voters.length) - 1;
  const toQuorum = (bound: keyof RoundTrip): number =>
    links.map((link) => link[bound]).sort((a, b) => a - b)[acksNeeded - 1] ?? Number.POSITIVE_INFINITY;
  const unreached = peers.filter((peer) => linkBetween(voter, peer) === null);
  return { unreached, lowMs: toQuorum('lowMs'), highMs: toQuorum('highMs') };
}

/** Orders the connected voters as successors, the best first. */
function rankSuccessors({ leader, voters, lastTarget }: Facts): Voter[] {
  const keysOf = (voter: Voter): number[] => {
    const { unreached, lowMs } = costOf(voter, voters);
    return [
      FITNESS_RANK[voter.fitness],
      Number(voter.id === lastTarget),
      unreached.length,
      Math.floor(lowMs / MARGIN_MS),
      -voter.match,
      voter.connectedSince,
    ];
  };
  return voters
    .filter(({ id, connectedSince }) => id !== leader && connectedSince >= 0)
    .sort((a, b) => compareKeys(keysOf(a), keysOf(b)));
}

function compareKeys(a: readonly number[], b: readonly number[]): number {
  const first = a.findIndex((key, i) => key !== b[i]);
  return first < 0 ? 0 : a[first]! - b[first]!;
}

/**
 * Whether a successor would get the votes of a quorum before its election times out. Each vote, and also its own, is synced to a log first.
 * A leader that gave way without that would leave the cluster without a leader for seconds, or beside an etcd for good.
 */
function canWin(successor: Voter, { leader, voters }: Facts, election: Election): boolean {
  const { caughtUpIndex, limitMs, countsUnknown = false, stuckAt = -1 } = election;
  // An etcd reports no time. It counts if it has caught up.
  const syncsInTime = ({ fitness, report, match }: Voter): boolean =>
    fitness === 'etcd' ? match >= caughtUpIndex : fitness !== 'silent' && report !== null && report.voteMs <= limitMs;
  const isNear = (voter: Voter): boolean =>
    voter === successor || (linkBetween(successor, voter)?.lowMs ?? Number.POSITIVE_INFINITY) <= limitMs;
  // A voter that gets no entries from the leader syncs nothing, so the time that it reports never changes.
  const isUnknown = ({ fitness, connectedSince, match }: Voter): boolean =>
    connectedSince < 0 ? successor.report !== null : fitness === 'fit' && match <= stuckAt;
  const mayCount = (voter: Voter): boolean => countsUnknown && voter.id !== leader && isUnknown(voter);
  const votes = voters.filter((voter) => (syncsInTime(voter) || mayCount(voter)) && isNear(voter));
  return votes.includes(successor) && votes.length >= majority(voters.length);
}

/** Estimates a write at each voter: a round trip to the leader, and one from there to a quorum. It is infinite without a link. */
function writeTimes(leader: Voter, voters: readonly Voter[], bound: keyof RoundTrip): number[] {
  const quorumMs = costOf(leader, voters)[bound];
  const toLeaderMs = (voter: Voter): number =>
    voter === leader ? 0 : (linkBetween(voter, leader)?.[bound] ?? Number.POSITIVE_INFINITY);
  return voters.map((voter) => toLeaderMs(voter) + quorumMs);
}

/** Whether, by either bound, a successor would slow the clients of most of the voters that the leader serves. */
function harmsMost(leader: Voter, successor: Voter, voters: readonly Voter[]): boolean {
  return (['lowMs', 'highMs'] as const).some((bound) => {
    const before = writeTimes(leader, voters, bound);
    const after = writeTimes(successor, voters, bound);
    const harmed = before.filter((ms, i) => after[i]! > HARM_FACTOR * ms + MARGIN_MS);
    return 2 * harmed.length > before.filter(Number.isFinite).length;
  });
}

/** Whether the leader's own queue explains all of a noticeable delay. One more follower would then slow all others. */
function mayFillUplink(leader: Voter): boolean {
  return (leader.report?.links ?? []).some(({ highMs, queueMs }) => highMs > MARGIN_MS && queueMs >= highMs);
}

/** Says how a successor would clearly serve better than the leader, if it would. */
export function gainOf(successor: Voter, facts: Facts, { reliableMs }: Conditions): Gain | null {
  const { voters } = facts;
  const leader = voters.find(({ id }) => id === facts.leader);
  // No probe shows whether a successor's uplink could carry bulk traffic.
  if (leader === undefined || leader.report?.sendsBulk || harmsMost(leader, successor, voters)) return null;
  const leaderCost = costOf(leader, voters);
  const successorCost = costOf(successor, voters);
  const gained = leaderCost.unreached.filter((peer) => (linkBetween(successor, peer) ?? UNKNOWN).highMs < reliableMs);
  const lost = successorCost.unreached.filter((peer) => !leaderCost.unreached.includes(peer));
  const costs = { leaderCost, successorCost };
  if (gained.length > lost.length && !mayFillUplink(leader)) return { ...costs, text: 'reaches more members' };
  const isFaster = lost.length === 0 && isClearlySlower(leaderCost.lowMs, successorCost.highMs);
  return isFaster ? { ...costs, text: 'reaches a quorum faster' } : null;
}

function suits(voter: Voter, facts: Facts, reason: Reason): boolean {
  const { fitness, match } = voter;
  switch (reason.kind) {
    case 'stop':
    case 'quarantine':
    case 'trial':
      return true;
    case 'departure':
      return fitness === 'fit' || fitness === 'etcd';
    case 'disk':
      return match > reason.stuckAt && canWin(voter, facts, reason);
    case 'links':
      if (fitness !== 'fit' || match < reason.caughtUpIndex) return false;
      return canWin(voter, facts, reason) && gainOf(voter, facts, reason) !== null;
  }
}

/** Chooses the successor in every automatic transfer of leadership. Without one, the leader stays. */
export function chooseSuccessor(facts: Facts, reason: Reason): Voter | undefined {
  return rankSuccessors(facts).find((voter) => suits(voter, facts, reason));
}

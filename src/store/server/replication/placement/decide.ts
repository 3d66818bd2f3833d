/** Decides who should lead. The functions are pure, and DESIGN.md explains their rules. */

import { majority } from '../../../../base/util/majority.js';
import type { LinkReport, MeasuredLink, RoundTrip } from '../../../peer/index.js';

/** A round trip is clearly slower than another if it exceeds it both by this factor and by this margin. */
const FACTOR = 2;
export const MARGIN_MS = 5;
/** A hand-over harms the clients of a member if their calls grow by this factor, and by the margin. */
const HARM_FACTOR = 1.25;

/** The `limitMs` of a leader that could go on, in election timeouts. */
export const VOTE_TIMEOUTS = 0.5;

export interface Voter {
  readonly id: bigint;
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
}

/** How well a voter would serve as the leader. The round trip is that to its nearest quorum. */
export interface Cost extends RoundTrip {
  readonly unreached: readonly Voter[];
}

export interface HandOver {
  readonly to: bigint;
  readonly reason: 'reaches more members' | 'reaches a quorum faster';
  readonly leaderCost: Cost;
  readonly successorCost: Cost;
}

export interface Election {
  /** A voter has caught up if it has this index. */
  readonly caughtUpIndex: number;
  /** A vote counts if its sync and its round trip each take at most this long. */
  readonly limitMs: number;
}

export interface Conditions extends Election {
  /** A link with a longer round trip is too unreliable to be the reason for a hand-over. */
  readonly reliableMs: number;
}

/** What both ends of a link have measured. */
export interface Link extends RoundTrip {
  /** The delay that the leader's own queue may have caused. The low bound leaves it out. */
  readonly queueMs: number;
  readonly baselineMs: number;
}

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

/** Orders the connected voters as successors, the best first. It leaves none out, since a leader that must go takes any. */
export function rankSuccessors({ leader, voters }: Facts): Voter[] {
  const keysOf = (voter: Voter): number[] => {
    const { unreached, lowMs } = costOf(voter, voters);
    const isUnfit = voter.report?.mayLead === false;
    return [Number(isUnfit), unreached.length, Math.floor(lowMs / MARGIN_MS), -voter.match, voter.connectedSince];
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
export function canWin(successor: Voter, voters: readonly Voter[], { caughtUpIndex, limitMs }: Election): boolean {
  // An etcd reports no time. It counts if it has caught up.
  const syncsInTime = ({ report, match }: Voter): boolean =>
    report === null ? match >= caughtUpIndex : report.voteMs <= limitMs;
  const isNear = (voter: Voter): boolean =>
    voter === successor || (linkBetween(successor, voter)?.lowMs ?? Number.POSITIVE_INFINITY) <= limitMs;
  const votes = voters.filter((voter) => syncsInTime(voter) && isNear(voter));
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

/** Finds the best successor that would clearly serve better than the leader, if there is one. */
export function decideHandOver(facts: Facts, conditions: Conditions): HandOver | null {
  const { caughtUpIndex, reliableMs } = conditions;
  const { voters } = facts;
  const leader = voters.find(({ id }) => id === facts.leader);
  // No probe shows whether a successor's uplink could carry bulk traffic.
  if (leader === undefined || leader.report?.sendsBulk) return null;
  const leaderCost = costOf(leader, voters);
  for (const voter of rankSuccessors(facts)) {
    if (voter.report?.mayLead !== true || voter.match < caughtUpIndex || harmsMost(leader, voter, voters)) continue;
    if (!canWin(voter, voters, conditions)) continue;
    const successorCost = costOf(voter, voters);
    const gained = leaderCost.unreached.filter((peer) => (linkBetween(voter, peer) ?? UNKNOWN).highMs < reliableMs);
    const lost = successorCost.unreached.filter((peer) => !leaderCost.unreached.includes(peer));
    const handOver = { to: voter.id, leaderCost, successorCost };
    if (gained.length > lost.length && !mayFillUplink(leader)) return { ...handOver, reason: 'reaches more members' };
    if (lost.length === 0 && isClearlySlower(leaderCost.lowMs, successorCost.highMs)) {
      return { ...handOver, reason: 'reaches a quorum faster' };
    }
  }
  return null;
}

/** Decides who should lead. The functions are pure, and DESIGN.md explains their rules. */
import type { LinkReport, RoundTrip } from '../../../peer/index.js';

/** A round trip is clearly slower than another if it exceeds it both by this factor and by this margin. */
const FACTOR = 2;
export const MARGIN_MS = 5;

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

export interface Conditions {
  /** A voter has caught up if it has this index. */
  readonly caughtUpIndex: number;
  /** A link with a longer round trip is too unreliable to be the reason for a hand-over. */
  readonly reliableMs: number;
}

const UNKNOWN: RoundTrip = { lowMs: 0, highMs: Number.POSITIVE_INFINITY };

export function isClearlySlower(slow: RoundTrip, fast: RoundTrip): boolean {
  return slow.lowMs > Math.max(FACTOR * fast.highMs, fast.highMs + MARGIN_MS);
}

/**
 * Takes the worse of a link's two ends, because a stalled process measures only while it runs, and finds all well.
 * @returns null if either end cannot reach the other
 */
export function linkBetween(a: Voter, b: Voter): RoundTrip | null {
  const seenBy = ({ report }: Voter, peer: Voter) =>
    report === null ? [] : [report.links.find(({ id }) => id === String(peer.id))];
  const ends = [...seenBy(a, b), ...seenBy(b, a)];
  if (ends.length === 0) return UNKNOWN;
  if (!ends.every((end) => end !== undefined)) return null;
  const mayBeFull = a.report?.sendsBulk || b.report?.sendsBulk;
  return {
    lowMs: mayBeFull ? 0 : Math.max(...ends.map(({ lowMs }) => lowMs)),
    highMs: Math.max(...ends.map(({ highMs }) => highMs)),
  };
}

function costOf(voter: Voter, voters: readonly Voter[]): Cost {
  const peers = voters.filter((peer) => peer !== voter);
  const links = peers.flatMap((peer) => linkBetween(voter, peer) ?? []);
  const acksNeeded = Math.floor(voters.length / 2);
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

/** Finds the best successor that would clearly serve better than the leader, if there is one. */
export function decideHandOver(facts: Facts, { caughtUpIndex, reliableMs }: Conditions): HandOver | null {
  const { voters } = facts;
  const leader = voters.find(({ id }) => id === facts.leader);
  if (leader === undefined) return null;
  const leaderCost = costOf(leader, voters);
  for (const voter of rankSuccessors(facts)) {
    if (voter.report?.mayLead !== true || voter.match < caughtUpIndex) continue;
    const successorCost = costOf(voter, voters);
    const gained = leaderCost.unreached.filter((peer) => (linkBetween(voter, peer) ?? UNKNOWN).highMs < reliableMs);
    const lost = successorCost.unreached.filter((peer) => !leaderCost.unreached.includes(peer));
    const handOver = { to: voter.id, leaderCost, successorCost };
    if (gained.length > lost.length) return { ...handOver, reason: 'reaches more members' };
    if (lost.length === 0 && isClearlySlower(leaderCost, successorCost)) {
      return { ...handOver, reason: 'reaches a quorum faster' };
    }
  }
  return null;
}

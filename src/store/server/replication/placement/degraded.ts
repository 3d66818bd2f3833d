import type { Link, Voter } from './decide.js';
import { isClearlySlower, linkBetween } from './decide.js';

/** A link between two voters, or all links of one voter. */
export interface Links {
  readonly ends: readonly Voter[];
  /** Null if there is no connection. */
  readonly roundTrip: Link | null;
}

export interface Suspect extends Links {
  /** False if the leader's own queue may explain the delay. */
  readonly isCertain: boolean;
}

/** Lists the links between the voters that are up. A voter that reports nothing, and that nobody reaches, is down. */
export function linksAmong(voters: readonly Voter[]): Links[] {
  const reporters = voters.filter(({ report }) => report !== null);
  const up = voters.filter((a) => a.report !== null || reporters.some((b) => linkBetween(a, b) !== null));
  return up.flatMap((a, i) => up.slice(i + 1).map((b) => ({ ends: [a, b], roundTrip: linkBetween(a, b) })));
}

/**
 * Finds the links that are broken, or clearly slower than both the best link and their own baseline. It adds each voter for all of whose
 * links that holds.
 */
export function findSuspects(voters: readonly Voter[]): Suspect[] {
  const links = linksAmong(voters);
  const working = links.flatMap(({ roundTrip }) => roundTrip ?? []);
  const bestMs = Math.min(...working.map(({ highMs }) => highMs));
  // A follower that forwards writes has a queue too. On an equal uplink it is no longer than the leader's, which delays all the leader's links.
  const queues = working.filter(({ queueMs }) => queueMs > 0).map(({ queueMs, highMs }) => Math.min(queueMs, highMs));
  const forwardingMs = queues.length > 0 ? Math.min(...queues) : 0;
  const slow = links.flatMap((link): Suspect[] => {
    if (link.roundTrip === null) return [{ ...link, isCertain: true }];
    const { lowMs, highMs, queueMs, baselineMs } = link.roundTrip;
    const isSlow = (ms: number): boolean => isClearlySlower(ms, Math.max(bestMs, baselineMs));
    if (!isSlow(Math.min(lowMs + queueMs, highMs))) return [];
    return [{ ...link, isCertain: isSlow(lowMs - (queueMs > 0 ? 0 : forwardingMs)) }];
  });
  const members = voters.flatMap((voter): Suspect[] => {
    const isOwn = ({ ends }: Links): boolean => ends.includes(voter);
    const own = slow.filter(isOwn);
    if (own.length < 2 || own.length < links.filter(isOwn).length) return [];
    const roundTrip = own.find((link) => link.roundTrip !== null)?.roundTrip ?? null;
    return [{ ends: [voter], roundTrip, isCertain: own.some(({ isCertain }) => isCertain) }];
  });
  return [...members, ...slow];
}

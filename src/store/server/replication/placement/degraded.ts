import type { RoundTrip } from '../../../peer/index.js';
import type { Voter } from './decide.js';
import { isClearlySlower, linkBetween } from './decide.js';

/** A link between two voters, or all links of one voter. */
export interface Links {
  readonly ends: readonly Voter[];
  /** Null if there is no connection. */
  readonly roundTrip: RoundTrip | null;
}

/** Lists the links between the voters that are up. A voter that reports nothing, and that nobody reaches, is down. */
export function linksAmong(voters: readonly Voter[]): Links[] {
  const reporters = voters.filter(({ report }) => report !== null);
  const up = voters.filter((a) => a.report !== null || reporters.some((b) => linkBetween(a, b) !== null));
  return up.flatMap((a, i) => up.slice(i + 1).map((b) => ({ ends: [a, b], roundTrip: linkBetween(a, b) })));
}

/** Finds the links that are broken, or clearly slower than another. If that holds for all links of a voter, it names the voter instead. */
export function findDegraded(voters: readonly Voter[]): Links[] {
  const links = linksAmong(voters);
  const working = links.flatMap(({ roundTrip }) => roundTrip ?? []);
  const bad = links.filter(
    ({ roundTrip }) => roundTrip === null || working.some((other) => isClearlySlower(roundTrip, other)),
  );
  const members = voters.flatMap((voter) => {
    const own = links.filter(({ ends }) => ends.includes(voter));
    if (own.length < 2 || !own.every((link) => bad.includes(link))) return [];
    return { ends: [voter], roundTrip: own.find(({ roundTrip }) => roundTrip !== null)?.roundTrip ?? null };
  });
  const named = members.flatMap(({ ends }) => ends);
  return [...members, ...bad.filter(({ ends }) => !ends.some((end) => named.includes(end)))];
}

/** Decides the changes that a cluster makes to its own members. The functions are pure, and DESIGN.md has their rules as a table. */
import { hex } from '../../../base/util/bytes/hex.js';
import { majority } from '../../../base/util/majority.js';
import type { InitialMember } from '../config.js';
import { awaitsPromotion } from '../ids.js';
import type { Mismatch } from '../metrics.js';
import { urlsKey } from '../requests/peer-urls.js';
import type { Admission, Change, Decision, Facts, MemberFacts, Seat, Wait } from './facts.js';
import { stateOf } from './facts.js';
import type { MemberList } from './members-file.js';
import { listKey, memberOf, namesIn } from './members-file.js';

/** The members, compared with a list. */
interface Comparison {
  readonly entries: readonly InitialMember[];
  readonly listed: readonly MemberFacts[];
  readonly unlisted: readonly MemberFacts[];
  readonly absent: readonly InitialMember[];
  readonly moved: readonly { readonly member: MemberFacts; readonly peerUrls: readonly string[] }[];
}

/** Longest time that a ConfigMap takes to reach a running pod, ms. */
const LIST_DELAY_MS = 120_000;

const NO_QUORUM = wait(
  'no-quorum',
  'most voters are disconnected; go back to the previous list, and start its members',
);

export function decideChange(facts: Facts): Decision {
  const { members, list } = facts;
  if (list === null) {
    const wanted = members.filter((member) => facts.promotesAll || awaitsPromotion(member));
    return promotion(wanted) ?? { kind: 'done' };
  }
  const comparison = compare(list, members);
  if (typeof comparison === 'string') return wait('bad-file', comparison);
  const { listed, unlisted, absent, moved } = comparison;
  const learners = listed.filter(({ isLearner }) => isLearner);
  if (unlisted.length + absent.length + moved.length + learners.length === 0) return { kind: 'done' };
  if (!facts.hasAsked) return { kind: 'ask' };
  const withoutFlag = members.find(({ isLearner, report }) => !isLearner && report !== null && !report.list);
  // Finish a rejoin even if a voter lacks --members-file, since a rejoin may happen while the members get the flag one by one.
  if (withoutFlag !== undefined) {
    const text = `${label(withoutFlag)} runs without --members-file; give all members the flag`;
    return promotion(learners.filter(awaitsPromotion)) ?? wait('flag-missing', text);
  }
  const change = removal(facts, comparison) ?? update(facts, comparison) ?? promotion(learners.filter(serves));
  // The entry would wait in the log until a voter comes back, and might then remove that voter and keep one that is lost.
  if (change?.kind === 'remove' && !isQuorumConnected(members)) return NO_QUORUM;
  return change ?? explain(facts, comparison);
}

/** @returns the reason as a string, if the list must not be followed */
function compare({ entries, error }: MemberList, members: readonly MemberFacts[]): Comparison | string {
  if (error !== null) return error;
  const pairs = entries.map((entry) => ({ ...entry, member: memberOf(entry, entries, members) }));
  const listed = pairs.flatMap(({ member }) => member ?? []);
  if (listed.every(({ isLearner }) => isLearner)) {
    return 'the file names none of the voters; keep one of them listed until the new members have joined';
  }
  return {
    entries,
    listed,
    unlisted: members.filter((member) => !listed.includes(member)),
    absent: pairs.filter(({ member }) => member === undefined),
    moved: pairs.flatMap(({ member, peerUrls }) =>
      member !== undefined && urlsKey(member.peerUrls) !== urlsKey(peerUrls) ? [{ member, peerUrls }] : [],
    ),
  };
}

function promotion(wanted: readonly MemberFacts[]): Change | null {
  const member = wanted.find((one) => one.isLearner && one.name !== '' && one.isConnected && one.isCaughtUp);
  return member === undefined ? null : { kind: 'promote', member };
}

function removal(facts: Facts, comparison: Comparison): Change | null {
  if (dissenter(facts, comparison) !== undefined || !hasListedQuorum(comparison)) return null;
  const gone = comparison.unlisted.filter((member) => member.id !== facts.ownId && !stays(member));
  // A voter that is still connected goes last, since the quorum may need it for the other removals.
  const member = gone.find(({ isLearner, isConnected }) => isLearner || !isConnected) ?? gone[0];
  return member === undefined ? null : { kind: 'remove', member };
}

function stays(member: MemberFacts): boolean {
  return member.isConnected && stateOf(member) !== 'stopping';
}

function serves(member: MemberFacts): boolean {
  return member.isConnected && stateOf(member) === 'serving';
}

/**
 * Finds a remaining voter that has not confirmed the list. Its confirmation is needed because nothing shows which of two lists is
 * newer.
 */
function dissenter({ members }: Facts, { entries }: Comparison): MemberFacts | undefined {
  return members.find((member) => !member.isLearner && stays(member) && member.report?.list?.key !== listKey(entries));
}

function hasListedQuorum({ listed }: Comparison): boolean {
  return hasQuorum(listed.filter(({ isLearner }) => !isLearner));
}

/** A URL is recorded once its member runs there, so that neither a typing error nor an old file gets into the log. */
function update({ members }: Facts, { moved }: Comparison): Change | null {
  const arrived = moved.filter(({ member, peerUrls }) => member.report?.list?.peerUrls === urlsKey(peerUrls));
  const free = arrived.find(({ member, peerUrls }) => holderOf(peerUrls, members, member) === undefined);
  if (free !== undefined) return { kind: 'update', ...free };
  // Members have exchanged their URLs, and no URL may be recorded twice. One of them gets a temporary URL first.
  const movers = arrived.map(({ member }) => member);
  const [member] = arrived.flatMap((one) => holderOf(one.peerUrls, movers, one.member) ?? []);
  return member === undefined ? null : { kind: 'update', member, peerUrls: [`http://${hex(member.id)}.invalid:2380`] };
}

function holderOf(
  urls: readonly string[],
  members: readonly MemberFacts[],
  except?: MemberFacts,
): MemberFacts | undefined {
  const keys = urls.map((url) => urlsKey([url]));
  return members.find((member) => member !== except && member.peerUrls.some((url) => keys.includes(urlsKey([url]))));
}

function explain(facts: Facts, comparison: Comparison): Wait {
  const { listed, unlisted, absent, moved } = comparison;
  const other = dissenter(facts, comparison);
  if (other !== undefined) {
    return wait('lists-differ', `${label(other)} has not confirmed this list; give all members the same file`);
  }
  const learner = listed.find(({ isLearner }) => isLearner);
  if (learner?.isConnected) return wait('in-progress', `${label(learner)} is catching up`);
  const down = !hasListedQuorum(comparison) ? listed.find((member) => !serves(member)) : learner;
  if (down !== undefined)
    return wait('not-running', `${label(down)} is listed, but down; start it, or delete its entry`);
  if (absent[0] !== undefined) {
    return wait('not-running', `${absent[0].name} is listed, and has not joined; start it, or see its log`);
  }
  if (moved[0] !== undefined) {
    const flag = `--initial-advertise-peer-urls=${moved[0].peerUrls.join()}`;
    return wait('url-differs', `${label(moved[0].member)} is listed with other peer URLs; restart it with ${flag}`);
  }
  return wait(
    'still-running',
    `a member that is not listed is removed once it stops; stop ${unlisted.map(label).join(', ')}`,
  );
}

/** Says why a member finds no leader after its start, if the cause is a list that is too short for a quorum. */
export function explainStranded({ list, members }: Facts): Wait | null {
  const voters = members.filter(({ isLearner }) => !isLearner);
  return list !== null && list.entries.length < majority(voters.length) && !isQuorumConnected(members)
    ? NO_QUORUM
    : null;
}

/**
 * Decides on an empty member that asks for an ID.
 * @param knownSeat the seat with its peer URLs, if the cluster has ever had one. It is ignored with --members-file.
 */
export function decideAdmission(facts: Facts, peerUrls: readonly string[], knownSeat: Seat | undefined): Admission {
  const { members } = facts;
  const admission = findSeat(facts, urlsKey(peerUrls), knownSeat);
  if (typeof admission === 'string') return admission;
  // The empty member may belong to a new installation, and would be left alone in a cluster that has ended.
  if (!members.some((member) => !member.isLearner && stays(member))) {
    return 'all connected voters are stopping; start one of them again, or wait until they are gone to found a new cluster';
  }
  const { old } = admission;
  if (old?.isConnected)
    return `member ${hex(old.id)} has these peer URLs or this name, and is still connected to the leader`;
  const holder = old === undefined ? holderOf(peerUrls, members) : undefined;
  if (holder !== undefined) return `${label(holder)} still has these peer URLs; start it at its new ones`;
  const learners = members.filter((member) => member.isLearner && member !== old);
  const ahead = learners.find(awaitsPromotion);
  if (ahead !== undefined) {
    return `learner ${hex(ahead.id)} (${ahead.peerUrls.join()}) rejoins first; if it is gone for good, remove it (keelctl member remove)`;
  }
  if (learners.length >= facts.maxLearners) {
    return 'the cluster has as many learners as --max-learners allows; promote or remove one';
  }
  // Every connected voter needs --auto-rejoin, since any of them may become the leader that has to finish the rejoin.
  for (const { id, report } of members.filter(({ isLearner, isConnected }) => !isLearner && isConnected)) {
    if (report === null) return `member ${hex(id)} does not answer the leader`;
    if (report.rejoin === undefined) return `member ${hex(id)} runs without --auto-rejoin`;
  }
  return admission;
}

function findSeat({ list, members }: Facts, key: string, knownSeat: Seat | undefined): Admission {
  const isThere = ({ peerUrls }: InitialMember): boolean => urlsKey(peerUrls) === key;
  if (list === null) {
    if (knownSeat !== undefined) return { seat: knownSeat, old: members.find(isThere) };
    return `the cluster has no member with the peer URLs ${key}; add it (keelctl member add --learner)`;
  }
  // Do not pass the error on: it may quote the file, and anybody may have sent this request.
  if (typeof compare(list, members) === 'string')
    return "the leader cannot use its --members-file; see the leader's log";
  const entry = list.entries.find(isThere);
  if (entry === undefined) return `the leader's --members-file does not list ${key}; give all members the same file`;
  return { seat: { ...entry, isVoter: true }, old: memberOf(entry, list.entries, members) };
}

/** Whether this member is missing from a valid list, and so is about to be stopped. */
export function isUnlisted({ list, members, ownId }: Facts): boolean {
  if (list === null) return false;
  const comparison = compare(list, members);
  return typeof comparison !== 'string' && comparison.unlisted.some(({ id }) => id === ownId);
}

/** Whether a stopping member must keep voting, because the remaining members would lose their quorum without it. */
export function isNeeded({ members, ownId }: Pick<Facts, 'members' | 'ownId'>): boolean {
  const voters = members.filter(({ isLearner }) => !isLearner);
  if (!voters.some(stays)) return false;
  if (!isQuorumConnected(members)) return false;
  const others = voters.filter(({ id, isConnected }) => id !== ownId && isConnected);
  if (isOneOfLastTwo(voters, ownId) && others.length >= majority(voters.length)) return false;
  return !hasQuorumThatStays(members);
}

/** Whether a serving voter's list shrinks the cluster to that voter and this member. Nobody is removed until both serve. */
function isOneOfLastTwo(voters: readonly MemberFacts[], ownId: bigint): boolean {
  const own = voters.find(({ id }) => id === ownId);
  const lists = voters.filter(serves).map(listedNames);
  return (
    own !== undefined && voters.length > 2 && lists.some((names) => names.length === 2 && names.includes(own.name))
  );
}

function listedNames({ report }: MemberFacts): string[] {
  return namesIn(report?.list?.key ?? '');
}

/**
 * `isNeeded` for a pod of a StatefulSet. An update that also shrinks the set deletes the pods that leave together with the last one that
 * stays, and none of them gets the new list. So a pod that is sure to return exits, and the others keep the quorum for it.
 * @param restarted the members that have started since this one was told to stop, and whose lists are therefore current
 * @param waitedMs the time since this member was told to stop
 */
export function isPodNeeded({ members, ownId }: Facts, restarted: readonly MemberFacts[], waitedMs: number): boolean {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const own = voters.find(({ id }) => id === ownId);
  if (own === undefined) return isNeeded({ members, ownId });
  const isAwaited = voters.filter(serves).some((voter) => {
    const names = listedNames(voter);
    // Nobody is removed until most listed voters serve, so the removals may be waiting for this pod's return. A list of more than two
    // is trusted only once a newer one would have arrived.
    const holdsUpRemovals = names.length < voters.length && waitedMs >= LIST_DELAY_MS;
    return names.includes(own.name) && (holdsUpRemovals || restarted.includes(voter));
  });
  if (isAwaited || isOneOfLastTwo(voters, ownId)) return false;
  // Two voters have no quorum while one of them restarts, however long it waits.
  if (voters.every(({ name }) => name >= own.name)) return voters.length > 2 && isNeeded({ members, ownId });
  return !hasQuorumThatStays(members);
}

function hasQuorumThatStays(members: readonly MemberFacts[]): boolean {
  const voters = members.filter(({ isLearner }) => !isLearner);
  // A learner that leaves counts as a voter, since its promotion may be in the log already.
  const size = members.filter((member) => !member.isLearner || !stays(member)).length;
  return hasQuorum(voters, size);
}

function isQuorumConnected(members: readonly MemberFacts[]): boolean {
  const voters = members.filter(({ isLearner }) => !isLearner);
  return voters.filter(({ isConnected }) => isConnected).length >= majority(voters.length);
}

/**
 * Whether one of these voters could lead a cluster of `size` voters. Connections between them count too, since two members that have both
 * moved may not know each other's address.
 */
function hasQuorum(voters: readonly MemberFacts[], size = voters.length): boolean {
  const serving = voters.filter(serves);
  const reaches = (a: MemberFacts, b: MemberFacts): boolean =>
    a === b || (a.report?.list?.connected.includes(hex(b.id)) ?? true);
  return serving.some((leader) => serving.filter((other) => reaches(leader, other)).length >= majority(size));
}

function wait(reason: Mismatch, text: string): Wait {
  return { kind: 'wait', reason, text };
}

function label({ id, name, peerUrls }: MemberFacts): string {
  return name || `member ${hex(id)} (${peerUrls.join()})`;
}

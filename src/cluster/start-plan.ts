/** Decides whether the members of a file start, move to new peer URLs, or are rejected. All functions here are pure. */
import { majority } from '../base/util/majority.js';
import { canonicalHost, isEveryAddress } from '../base/util/net/addresses.js';
import type { ClusterConfig, ClusterMember } from './cluster-config.js';
import type { StartFacts, StoredVersion } from './start-facts.js';
import type { Comparison, StoredList, StoredMember } from './stored-members.js';
import { compareMembers, isInPlace, isSameMember } from './stored-members.js';

export type StartPlan =
  | { readonly kind: 'reject'; readonly reason: string }
  | { readonly kind: 'move' }
  /** `comparison` is null if no directory shows the cluster's members. */
  | { readonly kind: 'start'; readonly comparison: Comparison | null };

type Members = readonly StoredMember[];

/** What the directories of one cluster say together. */
interface History {
  /** The committed list of each directory. */
  readonly stored: readonly Members[];
  readonly newest: Members;
  /** The lists that a leader may still commit. */
  readonly pending: readonly Members[];
}

export function planStart(facts: StartFacts): StartPlan {
  const { config, data } = facts;
  const conflict = whyInConflict(facts);
  if (conflict !== null) return { kind: 'reject', reason: conflict };
  const lists = config.members.flatMap((of): StoredList[] => {
    const clusterId = data.get(of.name)?.clusterId;
    return clusterId === undefined ? [] : [{ of, clusterId, members: historyOf(facts, clusterId).newest }];
  });
  if (lists.length === 0) return { kind: 'start', comparison: null };
  const compare = (some: readonly StoredList[]) => compareMembers(config, some, ({ name }) => data.has(name));
  const { list } = compare(lists);
  const history = historyOf(facts, list.clusterId);
  // Each committed change is in a majority of the logs, so any half of them shows it.
  const isKnown = [...data.values()].filter((one) => one === null).length <= history.stored.length;
  if (isKnown && !hasOwnWayToMove(config)) {
    const obstacle = whyNoMove(facts, list.clusterId, history);
    if (obstacle === null && needsMove(config, history)) return { kind: 'move' };
    const isStranded = [history.newest, ...history.pending].every((members) => lacksQuorum(facts, members));
    if (obstacle !== null && isStranded) return { kind: 'reject', reason: strandedText(config, history, obstacle) };
  }
  // Members that run elsewhere may have changed the list since these members stopped.
  const running = [...facts.listeners.values()].flatMap((response) =>
    response?.clusterId === list.clusterId && listedIn(config, response.members).length > 0
      ? [{ ...response, of: list.of }]
      : [],
  );
  return { kind: 'start', comparison: compare([...lists, ...running]) };
}

/**
 * A running cluster accepts whoever has its ID at a peer URL of its members, so a copy must not take the URL of a member that is down.
 * A cluster that responds only where the file has no member is no conflict: those are this cluster's members that run elsewhere.
 */
function whyInConflict(facts: StartFacts): string | null {
  const { config, taken, listeners } = facts;
  const own = urlsOfMembers(facts);
  const others = [...listeners].flatMap(([url, response]) => {
    const listed = response !== null && own.includes(url) ? listedIn(config, response.members) : [];
    return listed.length > 0 ? [{ url, listed }] : [];
  });
  const isFree = ({ name, peerUrls }: ClusterMember): boolean =>
    !taken.some(({ address, by }) => by === name && peerUrls.some((url) => url.endsWith(`//${address}`)));
  const claimed = config.members.filter((one) => isFree(one) && others.some(({ listed }) => listed.includes(one)));
  const reasons: string[] = [];
  if (taken.length > 0) {
    const list = taken.map(({ address, by }) => `${address} (${by})`).join(', ');
    reasons.push(
      `in use by another program: ${list}. It may be an etcd, or a cluster that was started in another directory: stop it, or change the ports in ${config.file}`,
    );
  }
  if (claimed.length > 0) {
    const ports = claimed.map(({ name, clientUrls, peerUrls }) => {
      return `${[...clientUrls, ...peerUrls].map((url) => url.split('//')[1]).join(' and ')} (${name})`;
    });
    const names = claimed.map(({ name }) => name).join(', ');
    reasons.push(
      `${taken.length > 0 ? 'The' : 'the'} cluster that runs at ${others[0]!.url} also lists the peer URL of ${names} as one of its own. ` +
        `To keep both clusters apart, give ${names} new ports in ${config.file} too, instead of ${ports.join(', ')}`,
    );
  }
  return reasons.length === 0 ? null : `${reasons.join('. ')}. No member was started`;
}

/** The peer URLs that the file's members have now, or have in any stored list. */
function urlsOfMembers({ config, data }: StartFacts): string[] {
  const stored = [...data.values()]
    .flatMap((one) => (one === null ? [] : [one.committed, ...one.uncommitted]))
    .flatMap(({ members }) => members)
    .filter((one) => config.members.some(({ name }) => name === one.name));
  return [...config.members.flatMap(({ peerUrls }) => peerUrls), ...stored.flatMap(({ peerURLs }) => peerURLs)];
}

/** The file's members that a cluster with this list would dial. */
function listedIn({ members }: ClusterConfig, list: Members): ClusterMember[] {
  return members.filter((member) => list.some((stored) => isReachedAt(member, stored)));
}

/** Unlike `isSameMember`, this allows for other spellings of the host, such as `localhost` for 127.0.0.1. */
function isReachedAt({ peerUrls }: ClusterMember, { peerURLs }: StoredMember): boolean {
  const hostOf = ({ hostname }: URL): string => canonicalHost(hostname).replace(/^localhost$/, '127.0.0.1');
  const parsed = (urls: readonly string[]): URL[] => urls.filter((url) => URL.canParse(url)).map((url) => new URL(url));
  return parsed(peerUrls).some((own) =>
    parsed(peerURLs).some((dialed) => {
      const hosts = [hostOf(own), hostOf(dialed)];
      return own.port === dialed.port && (hosts[0] === hosts[1] || hosts.some(isEveryAddress));
    }),
  );
}

function historyOf({ data }: StartFacts, clusterId: string): History {
  const owners = [...data.keys()].filter((name) => data.get(name)?.clusterId === clusterId);
  const all = owners.map((name) => data.get(name)!);
  const versions = all.map(({ committed }) => committed).sort((a, b) => b.index - a.index);
  const newest = versions[0]!;
  // An entry is overwritten if a committed entry has its index, or has a later term.
  const mayCommit = ({ index, term }: StoredVersion): boolean => index > newest.index && term >= newest.term;
  // The only member of a cluster takes the name under which its directory is started.
  const isAlone = newest.members.length === 1 && owners.length === 1;
  return {
    stored: versions.map(({ members }) => members),
    newest: isAlone ? [{ ...newest.members[0]!, name: owners[0]! }] : newest.members,
    pending: all.flatMap(({ uncommitted }) => uncommitted.filter(mayCommit).map(({ members }) => members)),
  };
}

/** With these flags, the members themselves follow new URLs. */
function hasOwnWayToMove({ members }: ClusterConfig): boolean {
  return members.some(({ flags }) => flags['members-file'] !== undefined || flags['force-new-cluster'] === 'true');
}

/** A move uses a members file, which also removes the members that it lacks. So the file must name exactly the cluster's members. */
function whyNoMove({ config, data }: StartFacts, clusterId: string, { newest, pending }: History): string | null {
  const idsOf = (members: Members): string => `${members.map(({ id }) => id).sort()}`;
  if (pending.some((members) => idsOf(members) !== idsOf(newest)))
    return 'The cluster was stopped while a member was being added or removed, and must finish that change first';
  const missing = newest.find((one) => !config.members.some(({ name }) => name === one.name));
  const rule = 'A start follows new URLs only if the file names exactly these members, and each of them has its data';
  if (missing !== undefined) return `${rule}, but the file lacks ${missing.name ?? 'the new member'}`;
  for (const { name } of config.members) {
    if (newest.filter((one) => one.name === name).length !== 1) return `${rule}, but ${name} is not a member`;
    if (!data.has(name)) return `${rule}, but ${name} has no data`;
    if ((data.get(name)?.clusterId ?? clusterId) !== clusterId)
      return `${rule}, but ${name} has the data of another cluster`;
  }
  return null;
}

/** After an interrupted move, only a member that lags may still have the old URLs. It would not find the others. */
function needsMove({ members }: ClusterConfig, { stored, newest, pending }: History): boolean {
  return members.some((member) => {
    const { id } = newest.find(({ name }) => name === member.name)!;
    return [...stored, ...pending].flat().some((one) => one.id === id && !isSameMember(member, one));
  });
}

/** Whether new peer URLs keep the members from electing a leader. */
function lacksQuorum({ config, data, listeners }: StartFacts, list: Members): boolean {
  const moved = config.members.filter((member) => data.has(member.name) && !isInPlace(member, list));
  const voters = list.filter(({ isLearner }) => !isLearner);
  const mayVote = (voter: StoredMember): boolean => {
    const named = config.members.find(({ name }) => name === voter.name);
    // The only voter dials nobody.
    if (named !== undefined && voters.length === 1) return true;
    if ((named === undefined ? config.members : [named]).some((member) => isReachedAt(member, voter))) return true;
    // The listener may be a proxy, or a member that runs elsewhere. A cluster that lists no URL of the file is neither.
    return voter.peerURLs.some((url) => {
      const response = listeners.get(url);
      return response === null || (response !== undefined && listedIn(config, response.members).length > 0);
    });
  };
  return moved.length > 0 && voters.filter(mayVote).length < majority(voters.length);
}

function strandedText({ file }: ClusterConfig, { newest }: History, obstacle: string): string {
  const stored = newest.map(({ name, peerURLs }) => `${name ?? 'a new member'} at ${peerURLs.join()}`).sort();
  return (
    `the members cannot elect a leader at the peer URLs in ${file}. The data has ${stored.join(', ')}. ${obstacle}. ` +
    'Go back to those URLs, and change them when the cluster runs with the members of the file. No member was started'
  );
}

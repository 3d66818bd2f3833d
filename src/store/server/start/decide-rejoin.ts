/**
 * Decides for an empty member with --auto-rejoin, which waits until it is clear whether to found a cluster or to join, and under which ID.
 * Each row of the table in DESIGN.md is a function, which returns null if the row does not fit.
 */
import { hex } from '../../../base/util/bytes/hex.js';
import type { MembersResponse } from '../../peer/index.js';
import { rejoinIdsOf } from '../ids.js';
import { urlsKey } from '../requests/peer-urls.js';
import { backupObstacle } from './decide-backup.js';
import type { Action, DiscoveryState, Flags, Peer, ReportedMember, RespondingPeer } from './facts.js';
import { foundingOf, hasRun, joinAs, offeredVolume, restoreDigest, restoredClusterId } from './identity.js';
import { listFlag } from './listed.js';

interface RejoinFacts {
  readonly discovery: DiscoveryState;
  readonly answered: readonly RespondingPeer[];
  readonly flags: Flags;
  readonly hasDownload: boolean;
}

export function decideRejoin(facts: RejoinFacts): Action {
  return (
    awaitSameRestoreFlags(facts) ??
    foundFirst(facts) ??
    followFounder(facts) ??
    joinAsFounder(facts) ??
    takeListedId(facts) ??
    askForNewId(facts) ??
    keepWaiting(facts)
  );
}

function awaitSameRestoreFlags({ discovery, answered, flags }: RejoinFacts): Action | null {
  if (allVolumes(discovery) === null) return null;
  const dissenter = answered.find(({ response }) => response.rejoin?.restore !== restoreDigest(flags));
  return dissenter !== undefined ? { kind: 'ask', reason: otherRestoreFlags(dissenter) } : null;
}

/** Only the member with the lowest ID founds the cluster, so that two members never found it with different volumes. */
function foundFirst({ discovery, answered, flags, hasDownload }: RejoinFacts): Action | null {
  const { nodeId, ids } = foundingOf(flags);
  const founders = allVolumes(discovery);
  if (founders === null || ids.some((id) => id < nodeId)) return null;
  if (!flags.restoreFrom) return foundWith(founders, answered);
  return hasDownload ? { kind: 'restore', founders } : { kind: 'download' };
}

/** The other members follow if their own volume is among the founders. */
function followFounder(facts: RejoinFacts): Action | null {
  const { discovery, answered, flags } = facts;
  const id = hex(foundingOf(flags).nodeId);
  const isListedByAll = answered.every(({ response, own }) => response.members.length === 0 || own?.id === id);
  if (!isListedByAll || discovery.givenUp.includes(id)) return null;
  const founding = foundingsWithThisVolume(facts).find(({ response, founders }) => {
    const clusterId = hex(foundingOf(flags, founders).clusterId);
    return [response.clusterId, ...discovery.clusters].every((seen) => seen === clusterId);
  });
  if (founding === undefined) return null;
  return awaitRestore(facts) ?? foundWith(founding.founders, answered);
}

/** A founder gets its state from the leader if the cluster was restored, or if --members-file has changed since it offered its volume. */
function joinAsFounder(facts: RejoinFacts): Action | null {
  const seat = unusedFounderSeats(facts).find((one) => isRestored(one) || facts.flags.membersFile);
  if (seat === undefined) return null;
  const join = joinAs(seat.own, seat.response);
  if (isRestored(seat)) return { ...join, founders: seat.founders };
  return awaitRestore(facts) ?? { ...join, isFounder: true };
}

/** Takes an ID that the leader has made for this process, or one that has never run. */
function takeListedId(facts: RejoinFacts): Action | null {
  const { discovery, answered, flags } = facts;
  const { nodeId, clusterId } = foundingOf(flags);
  const leader = leaderAmong(answered);
  const witness = answered.find((peer) => {
    const { own, response } = peer;
    if (own === undefined || discovery.givenUp.includes(own.id)) return false;
    const isCurrent = leader === undefined || peer === leader;
    return discovery.newIds.includes(own.id) || (isCurrent && isUnused(own, response, answered, nodeId));
  });
  if (witness?.own === undefined) return null;
  const { own, response } = witness;
  const flagsGiveFirstLog =
    own.id === hex(nodeId) && response.clusterId === hex(clusterId) && flags.initialClusterState === 'new';
  if (!flagsGiveFirstLog) return joinAs(own, response);
  return awaitRestore(facts) ?? foundWith([], answered);
}

function askForNewId({ discovery, answered }: RejoinFacts): Action | null {
  const leader = leaderAmong(answered);
  if (leader === undefined) return null;
  // A member that was added by hand should keep its ID, so the other members get some time to confirm it.
  const mayAsk = discovery.hasListened || leader.own?.name !== '';
  return { kind: 'ask', reason: 'it has asked the leader for a new id', ...(mayAsk && { leader }) };
}

function keepWaiting({ discovery, answered, flags }: RejoinFacts): Action {
  return { kind: 'ask', reason: reasonToWait(discovery, answered, flags) };
}

/** A member with --restore-from does not help an empty cluster to its first leader. */
function awaitRestore({ answered, flags }: RejoinFacts): Action | null {
  const isLive = answered.some(({ response }) => response.isLeader);
  return flags.restoreFrom && !isLive ? { kind: 'ask', reason: FOUNDED_EMPTY } : null;
}

function foundWith(founders: readonly string[], answered: readonly RespondingPeer[]): Action {
  // This member gives no vote in the other members' term, since its ID may have voted in that term on a volume that is now lost.
  const term = Math.max(1, ...answered.map(({ response }) => response.rejoin?.term ?? 0));
  return { kind: 'found', founders, term };
}

function leaderAmong(answered: readonly RespondingPeer[]): RespondingPeer | undefined {
  return answered.find(({ response }) => response.rejoin?.isLeader);
}

/** Returns the volumes of this member and of all its peers; null unless each of them offers one. */
function allVolumes(discovery: DiscoveryState): string[] | null {
  const volumes = [
    offeredVolume(discovery),
    ...discovery.peers.map(({ response }) => response?.rejoin?.volume ?? null),
  ];
  return volumes.every((volume) => volume !== null) ? volumes : null;
}

interface Founding {
  readonly response: MembersResponse;
  readonly founders: readonly string[];
}

function isRestored({ response, founders }: Founding): boolean {
  const memberIds = response.members.map(({ id }) => BigInt(`0x${id}`));
  return response.clusterId === hex(restoredClusterId(memberIds, founders));
}

function foundingsWithThisVolume({ discovery, answered }: RejoinFacts): Founding[] {
  return answered
    .map(({ response }) => ({ response, founders: response.rejoin?.founders ?? [] }))
    .filter(({ founders }) => founders.some((volume) => volume === discovery.volume));
}

/** Finds this member by its name, and under an ID that has never run, if the only cluster in sight was founded with this volume. */
function unusedFounderSeats(facts: RejoinFacts): (Founding & { readonly own: ReportedMember })[] {
  const { discovery, flags } = facts;
  if (discovery.clusters.length !== 1) return [];
  return foundingsWithThisVolume(facts).flatMap((founding) => {
    const own = founding.response.members.find(({ name }) => name === flags.name);
    return own === undefined || hasRun(own) || discovery.givenUp.includes(own.id) ? [] : [{ ...founding, own }];
  });
}

/**
 * Whether this member may take a listed ID, as it would without --auto-rejoin. Either an operator has added the ID, or the cluster has
 * members that cannot replace an ID. Every other member must confirm that the ID has never run.
 */
function isUnused(
  own: ReportedMember,
  { members }: MembersResponse,
  answered: readonly RespondingPeer[],
  foundingId: bigint,
): boolean {
  // Never take an ID that a leader made for an earlier process. The low half of such an ID is that process's nonce.
  if (rejoinIdsOf(own.peerUrls, Number(BigInt(`0x${own.id}`) & 0xffff_ffffn)).includes(own.id)) return false;
  const wasAdded = own.name === '' && own.id !== hex(foundingId);
  const foundsLikeEtcd = ({ response }: RespondingPeer): boolean => response.rejoin === undefined;
  if (!wasAdded && !answered.some(foundsLikeEtcd)) return false;
  if (answered.some((peer) => (peer.own ?? own).id !== own.id)) return false;
  const witnesses = members.filter((member) => member !== own && !(wasAdded && member.name === ''));
  return witnesses.every(({ peerUrls }) => answered.some(({ urls }) => urlsKey(urls) === urlsKey(peerUrls)));
}

function reasonToWait(discovery: DiscoveryState, answered: readonly RespondingPeer[], flags: Flags): string {
  if (flags.restoreFrom) return reasonNotRestored(discovery, flags);
  const obstacle = discovery.clusters.length === 0 ? backupObstacle(discovery.backup, flags) : null;
  if (obstacle !== null) return obstacle;
  if (offeredVolume(discovery) !== null)
    return `a new cluster starts when all members of ${listFlag(flags)} answer, and none has data or waits for its backup`;
  if (discovery.peers.length === 0)
    return `${listFlag(flags)} names no other member; list the members of its cluster there`;
  if (answered.some(({ response }) => response.rejoin === undefined)) {
    return (
      'not all members run Keel with --auto-rejoin; give them the flag, ' +
      'or remove this member and add it again (keelctl member remove, member add)'
    );
  }
  return 'it can only rejoin a cluster that has a leader; if most members have lost their data, see "The quorum is lost" in the runbook';
}

function reasonNotRestored(discovery: DiscoveryState, flags: Flags): string {
  if (discovery.volume === null) {
    return 'it finds no leader, and --restore-from does nothing with --initial-cluster-state existing, or beside the data of a removed member';
  }
  if (discovery.clusters.length > 0) {
    return (
      'a member with data has shown itself, so --restore-from does nothing; if that data is gone now, restart the empty members, ' +
      'and otherwise see "The quorum is lost" in the runbook'
    );
  }
  const { ids } = foundingOf(flags);
  const founder = flags.initialCluster[ids.findIndex((id) => ids.every((other) => other >= id))];
  return `member ${founder?.name} restores the backup when all members respond, have the same --restore-* flags, and are empty; its log has the progress or the error`;
}

const FOUNDED_EMPTY =
  'members without --restore-from have founded a cluster; to restore, stop all members, give them the flag, and move their data directories aside';

function otherRestoreFlags({ urls }: Peer): string {
  return `the member at ${urls.join()} differs in --restore-from, --restore-time or --restore-history; give all members the same flags`;
}

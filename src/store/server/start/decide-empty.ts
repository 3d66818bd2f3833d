/** The part of `decide` that gives an empty data directory its identity. */
import { hex } from '../../../base/util/hex.js';
import { sha256 } from '../../../base/util/sha.js';
import { compareVersions, ETCD_VERSION, MIN_CLUSTER_VERSION } from '../../../base/util/versions.js';
import type { Metadata } from '../../../base/wire/index.js';
import { storeFolder } from '../data-dir/paths.js';
import { clusterIdOf, memberIdOf, rejoinIdsOf } from '../ids.js';
import type { MembersResponse } from '../replication/peer-request-shapes.js';
import { urlsKey } from '../requests/peer-urls.js';
import type { Action, Decision, Facts, Flags, Heard, Listed, Peer } from './facts.js';
import { awaitListing, listFlag } from './listed.js';
import * as refuse from './refusals.js';

type Answered = Peer & { readonly response: MembersResponse };

/** Computes the IDs that --initial-cluster gives to this member, to its cluster, and to all members. */
export function foundingOf(flags: Flags, founders: readonly string[] = []): Metadata & { ids: bigint[] } {
  const token = flags.initialClusterToken;
  const ids = flags.initialCluster.map(({ peerUrls }) => memberIdOf(peerUrls, token));
  const clusterId = foundedClusterId(ids, founders);
  return { nodeId: memberIdOf(listedUrls(flags), token), clusterId, ids };
}

/** The ID of a restored cluster. It differs from the ID of an empty cluster on the same volumes, so the other founders can tell. */
export function restoredClusterId(memberIds: readonly bigint[], founders: readonly string[]): bigint {
  return clusterIdOf([foundedClusterId(memberIds, founders)]);
}

function foundedClusterId(memberIds: readonly bigint[], founders: readonly string[]): bigint {
  return clusterIdOf([...memberIds, ...founders.map((volume) => BigInt(`0x${volume}`))]);
}

/** Returns a hash of the --restore-* flags, which empty members compare. It is hashed since anybody can ask for it at the peer port. */
export function restoreDigest({ restoreFrom, restoreTime = '', restoreHistory = '' }: Flags): string | undefined {
  if (!restoreFrom) return undefined;
  return sha256(Buffer.from(JSON.stringify([restoreFrom, restoreTime, restoreHistory]))).toString('hex');
}

/** Returns this member's peer URLs as --initial-cluster spells them. Member IDs are hashes of that text. */
export function listedUrls({ initialCluster, name, advertisePeerUrls }: Flags): readonly string[] {
  return initialCluster.find((member) => member.name === name)?.peerUrls ?? advertisePeerUrls;
}

/** A member publishes its client URLs at its first start. */
export function hasRun(member: Listed | undefined): boolean {
  return member !== undefined && member.clientUrls.length > 0;
}

/** Returns the volume ID that this member offers for founding a cluster; null while it first listens, or once it has seen a cluster. */
export function offeredVolume({ volume, hasListened, clusters }: Heard): string | null {
  return hasListened && clusters.length === 0 ? volume : null;
}

export function decideEmpty({ files, store, list, heard, hasDownload }: Facts, flags: Flags): Decision {
  const trace = files.traces[0] ?? (store?.owner ? storeFolder(flags.dataDir) : undefined);
  if (trace !== undefined && flags.initialClusterState === 'new') {
    return refuse.dataIsGone(trace, flags);
  }
  const waiting = awaitListing(list, flags);
  if (waiting !== null) return waiting;
  if (heard === null) return { kind: 'ask' };
  const answered = heard.peers.filter((peer): peer is Answered => peer.response !== null);
  if (flags.initialClusterState === 'new' && !flags.autoRejoin) return decideFounding(heard, answered, flags);
  const why = answered.map(({ response }) => incompatible(response.clusterVersion)).find((text) => text !== null);
  if (why) return refuse.incompatibleCluster(why);
  if (!flags.autoRejoin) return decideJoin(heard, answered, flags);
  const decision = decideRejoin(heard, answered, flags, hasDownload);
  const foundsEmpty = decision.kind === 'found' || (decision.kind === 'join' && decision.isFounder);
  const isLive = answered.some(({ response }) => response.isLeader);
  return foundsEmpty && flags.restoreFrom && !isLive ? { kind: 'ask', reason: FOUNDED_EMPTY } : decision;
}

/** Returns why this build cannot join a cluster of `clusterVersion`, in etcd's words; null if it can. */
export function incompatible(clusterVersion: string | null): string | null {
  if (clusterVersion === null) return null;
  if (compareVersions(clusterVersion, MIN_CLUSTER_VERSION) < 0) {
    return `the running cluster version(${clusterVersion}) is lower than the minimal cluster version(${MIN_CLUSTER_VERSION}) supported`;
  }
  if (compareVersions(clusterVersion, ETCD_VERSION) <= 0) return null;
  return `the running cluster version(${clusterVersion}) is higher than the maximum cluster version(${ETCD_VERSION}) supported`;
}

function decideFounding({ peers }: Heard, answered: readonly Answered[], flags: Flags): Decision {
  const id = hex(foundingOf(flags).nodeId);
  const wiped = answered
    .flatMap(({ response, own }) => [own, response.members.find((one) => one.id === id)])
    .find(hasRun);
  if (wiped !== undefined) return refuse.wipedMember(wiped);
  return peers.some(({ isPending }) => isPending) ? { kind: 'ask' } : { kind: 'found', founders: [], term: 1 };
}

/** Joins as soon as one peer lists this member. Another peer may lag, and may never catch up if the quorum needs this member's vote. */
function decideJoin({ peers }: Heard, answered: readonly Answered[], flags: Flags): Decision {
  const wiped = answered.map(({ own }) => own).find(hasRun);
  if (wiped !== undefined) return refuse.wipedMember(wiped);
  for (const { own, response } of answered) if (own !== undefined) return joinAs(own, response);
  if (peers.some(({ isPending }) => isPending)) return { kind: 'ask' };
  return answered[0] === undefined ? refuse.noPeerAnswers(peers) : refuse.notListed(answered[0], flags);
}

function joinAs(own: Listed, { clusterId }: MembersResponse): Action & { kind: 'join' } {
  return { kind: 'join', owner: { nodeId: BigInt(`0x${own.id}`), clusterId: BigInt(`0x${clusterId}`) } };
}

/** Decides for a member with --auto-rejoin, which waits until it is clear whether to found a cluster or to join, and under which ID. */
function decideRejoin(heard: Heard, answered: readonly Answered[], flags: Flags, hasDownload: boolean): Action {
  const { nodeId, clusterId, ids } = foundingOf(flags);
  // This member gives no vote in the other members' term, since its ID may have voted in that term on a volume that is now lost.
  const term = Math.max(1, ...answered.map(({ response }) => response.rejoin?.term ?? 0));

  // Only the member with the lowest ID founds the cluster, so that two members never found it with different volumes.
  const volumes = [offeredVolume(heard), ...heard.peers.map(({ response }) => response?.rejoin?.volume ?? null)];
  const hasLowestId = ids.every((id) => id >= nodeId);
  if (volumes.every((volume) => volume !== null)) {
    const dissenter = answered.find(({ response }) => response.rejoin?.restore !== restoreDigest(flags));
    if (dissenter !== undefined) return { kind: 'ask', reason: otherRestoreFlags(dissenter) };
    if (hasLowestId && !flags.restoreFrom) return { kind: 'found', founders: volumes, term };
    if (hasLowestId) return hasDownload ? { kind: 'restore', founders: volumes } : { kind: 'download' };
  }
  // The other members follow if their own volume is among the founders.
  const isUnclaimed =
    !heard.givenUp.includes(hex(nodeId)) &&
    answered.every(({ response, own }) => response.members.length === 0 || own?.id === hex(nodeId));
  for (const { response } of isUnclaimed && heard.volume !== null ? answered : []) {
    const founders = response.rejoin?.founders ?? [];
    const isOnlyCluster = [response.clusterId, ...heard.clusters].every(
      (id) => id === hex(foundingOf(flags, founders).clusterId),
    );
    if (isOnlyCluster && founders.some((volume) => volume === heard.volume)) return { kind: 'found', founders, term };
  }

  // A founder gets its state from the leader if the cluster was restored, or if --members-file has changed since it offered its volume.
  for (const { response } of heard.clusters.length === 1 ? answered : []) {
    const own = response.members.find(({ name }) => name === flags.name);
    const founders = response.rejoin?.founders ?? [];
    const isFounder = founders.some((volume) => volume === heard.volume);
    if (!isFounder || own === undefined || hasRun(own) || heard.givenUp.includes(own.id)) continue;
    const memberIds = response.members.map(({ id }) => BigInt(`0x${id}`));
    if (response.clusterId === hex(restoredClusterId(memberIds, founders)))
      return { ...joinAs(own, response), founders };
    if (flags.membersFile) return { ...joinAs(own, response), isFounder };
  }

  const leader = answered.find(({ response }) => response.rejoin?.isLeader);
  for (const peer of answered) {
    const { own, response } = peer;
    if (own === undefined || heard.givenUp.includes(own.id)) continue;
    const isCurrent = leader === undefined || peer === leader;
    const mayTakeId = heard.newIds.includes(own.id) || (isCurrent && isUnused(own, response, answered, nodeId));
    if (!mayTakeId) continue;
    const isFounder =
      own.id === hex(nodeId) && response.clusterId === hex(clusterId) && flags.initialClusterState === 'new';
    return isFounder ? { kind: 'found', founders: [], term } : joinAs(own, response);
  }
  if (leader === undefined) return { kind: 'ask', reason: reasonToWait(heard, answered, flags) };
  // A member that was added by hand should keep its ID, so the other members get some time to confirm it.
  const mayAsk = heard.hasListened || leader.own?.name !== '';
  return { kind: 'ask', reason: 'it has asked the leader for a new id', ...(mayAsk && { leader }) };
}

/**
 * Whether this member may take a listed ID, as it would without --auto-rejoin. Either an operator has added the ID, or the cluster has
 * members that cannot replace an ID. Every other member must confirm that the ID has never run.
 */
function isUnused(
  own: Listed,
  { members }: MembersResponse,
  answered: readonly Answered[],
  foundingId: bigint,
): boolean {
  // Never take an ID that a leader made for an earlier process. The low half of such an ID is that process's nonce.
  if (rejoinIdsOf(own.peerUrls, Number(BigInt(`0x${own.id}`) & 0xffff_ffffn)).includes(own.id)) return false;
  const wasAdded = own.name === '' && own.id !== hex(foundingId);
  // Of the members that have a log, only a founder that runs Keel 0.3.0 calls itself fresh.
  const foundsLikeEtcd = ({ response }: Answered): boolean =>
    response.rejoin === undefined || (response.rejoin.isFresh && response.members.length > 0);
  if (!wasAdded && !answered.some(foundsLikeEtcd)) return false;
  if (answered.some((peer) => (peer.own ?? own).id !== own.id)) return false;
  const witnesses = members.filter((member) => member !== own && !(wasAdded && member.name === ''));
  return witnesses.every(({ peerUrls }) => answered.some(({ urls }) => urlsKey(urls) === urlsKey(peerUrls)));
}

function reasonToWait(heard: Heard, answered: readonly Answered[], flags: Flags): string {
  if (flags.restoreFrom) return reasonNotRestored(heard, flags);
  if (offeredVolume(heard) !== null)
    return `a new cluster starts when all members of ${listFlag(flags)} answer, and none has data`;
  if (answered.some(({ response }) => response.rejoin === undefined)) {
    return (
      'not all members run Keel with --auto-rejoin; give them the flag, ' +
      'or remove this member and add it again (keelctl member remove, member add)'
    );
  }
  return 'it can only rejoin a cluster that has a leader; if most members have lost their data, see "The quorum is lost" in the runbook';
}

function reasonNotRestored(heard: Heard, flags: Flags): string {
  if (heard.volume === null) {
    return 'it finds no leader, and --restore-from does nothing with --initial-cluster-state existing, or beside the data of a removed member';
  }
  if (heard.clusters.length > 0) {
    return (
      'a member with data has shown itself, so --restore-from does nothing; if that data is gone now, restart the empty members, ' +
      'and otherwise see "The quorum is lost" in the runbook'
    );
  }
  const { ids } = foundingOf(flags);
  const founder = flags.initialCluster[ids.findIndex((id) => ids.every((other) => other >= id))];
  return `member ${founder?.name} restores the backup when all members answer and none has data; its log has the progress or the error`;
}

const FOUNDED_EMPTY =
  'members without --restore-from have founded a cluster; to restore, stop all members, give them the flag, and move their data directories aside';

function otherRestoreFlags({ urls }: Peer): string {
  return `the member at ${urls.join()} differs in --restore-from, --restore-time or --restore-history; give all members the same flags`;
}

/** The IDs that an empty member can get, and what it offers for a founding. */
import { hex } from '../../../base/util/bytes/hex.js';
import { sha256 } from '../../../base/util/bytes/sha.js';
import type { Metadata } from '../../../base/wire/index.js';
import type { MembersResponse } from '../../peer/index.js';
import { clusterIdOf, memberIdOf } from '../ids.js';
import type { Action, DiscoveryState, Flags, ReportedMember } from './facts.js';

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

/** --force-new-cluster says that some member has data. So an empty member that has the flag and lists peers can only join. */
export function expectsSurvivor({ forceNewCluster, initialCluster }: Flags): boolean {
  return forceNewCluster && initialCluster.length > 1;
}

/** Whether the flags allow an empty member to found a cluster. */
export function mayFound(flags: Flags): boolean {
  return flags.initialClusterState === 'new' && !expectsSurvivor(flags);
}

/** Returns this member's peer URLs as --initial-cluster spells them. Member IDs are hashes of that text. */
export function listedUrls({ initialCluster, name, advertisePeerUrls }: Flags): readonly string[] {
  return initialCluster.find((member) => member.name === name)?.peerUrls ?? advertisePeerUrls;
}

/** A member publishes its client URLs at its first start. */
export function hasRun(member: ReportedMember | undefined): boolean {
  return member !== undefined && member.clientUrls.length > 0;
}

/** Whether a response comes from a cluster that has this member. A member of any other cluster may answer at a listed address. */
export function hasMember({ clusterId, members }: MembersResponse, member: Metadata): boolean {
  return clusterId === hex(member.clusterId) && members.some(({ id }) => id === hex(member.nodeId));
}

/**
 * Returns the volume ID that this member offers for founding a cluster. It is null while the member first listens, while its backup may
 * have keys, and once it has seen a cluster.
 */
export function offeredVolume({ volume, hasListened, clusters, backup }: DiscoveryState): string | null {
  return hasListened && clusters.length === 0 && backup.state === 'clear' ? volume : null;
}

export function joinAs(own: ReportedMember, { clusterId }: MembersResponse): Action & { kind: 'join' } {
  return { kind: 'join', owner: { nodeId: BigInt(`0x${own.id}`), clusterId: BigInt(`0x${clusterId}`) } };
}

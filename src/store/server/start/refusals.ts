/** The texts with which `decide` refuses a start. Each says what was found, and which command helps. */

import { ETCD_VERSION } from '../../../base/release/versions.js';
import { hex } from '../../../base/util/bytes/hex.js';
import type { Metadata } from '../../../base/wire/index.js';
import type { InitialMember } from '../config.js';
import type { DamagedPart } from '../data-dir/damage.js';
import type { Files } from '../data-dir/inspect.js';
import { logFolder, memberFolder, notePath, snapFolder } from '../data-dir/paths.js';
import type { Flags, KnownMember, Peer, ReportedMember } from './facts.js';
import { listFlag } from './listed.js';

function nameOf({ nodeId, clusterId }: Metadata): string {
  return `member ${hex(nodeId)} of cluster ${hex(clusterId)}`;
}

// Whose directory it is, and work that was left unfinished.

export function unfinishedRestore({ dataDir, walDir }: Flags): string {
  const folders = walDir ? `${dataDir} and ${walDir}` : dataDir;
  return (
    `${dataDir} holds a restore that did not finish (member.restoring); ` +
    `unless it is still running, empty ${folders} and run "keelutl snapshot restore" again`
  );
}

export function cannotReopen({ dataDir }: Flags): string {
  return `${dataDir} is not as this member has left it; check that it holds the right data, and restart the member`;
}

export function usedByBoth(files: Files, { dataDir }: Flags): string {
  const names = ['keel', 'wal.synced', ...(files.unfinished === 'import' ? ['importing'] : [])];
  const keels = [...names.map((name) => `${memberFolder(dataDir)}/${name}`), ...files.kept];
  return (
    `${dataDir} holds the data of both Keel and etcd, and is left as it is: ` +
    `etcd has run on it, or its files were copied there (${snapFolder(dataDir)}). ` +
    `To go on with etcd's data, move ${keels.join(', ')} elsewhere, and start with --import-etcd-data. ` +
    `To go on with Keel's, run "keelutl snapshot save FILE --data-dir ${dataDir}", ` +
    'and restore that file into a new directory'
  );
}

export function importedBefore({ kept }: Files, { dataDir }: Flags): string {
  return (
    `cannot import etcd's data directory ${dataDir}, which is left as it is: ` +
    `an earlier import has left etcd's files in ${kept.join(' and ')}; ` +
    'put them back in place, or move them out if etcd runs without them'
  );
}

export function belongsToEtcd({ dataDir }: Flags): string {
  return (
    `${dataDir} holds a database of etcd (member/snap/db), and is left as it is; ` +
    'add --import-etcd-data to convert it and go on as the same member, ' +
    'or make a new cluster from a snapshot of that etcd (keelutl snapshot restore)'
  );
}

/** @param noted the message that the member recorded when it stopped, which names the remedy */
export function stateDiffers(noted: string, { dataDir }: Flags): string {
  return `${notePath(dataDir, 'state.differs')}: ${noted}`;
}

// A log and a store that do not belong together.

export function logOfAnother(found: Metadata, own: Metadata, flags: Flags): string {
  return (
    `${logFolder(flags)} holds the log of ${nameOf(found)}, but ${flags.dataDir} belongs to ${nameOf(own)}; ` +
    "correct --wal-dir, or put this member's own log back"
  );
}

export function logInStore(flags: Flags): string {
  return `--wal-dir=${logFolder(flags)} is within the store; give the log a directory of its own`;
}

export function logWithoutData(logOwner: Metadata | null, flags: Flags): string {
  const log = logOwner === null ? 'a log' : `the log of ${nameOf(logOwner)}`;
  return (
    `${logFolder(flags)} holds ${log}, but ${flags.dataDir} has no data; ` +
    'correct --data-dir or --wal-dir, or for a new member give two empty directories'
  );
}

export function logElsewhere(last: string, flags: Flags): string {
  return (
    `the log of ${flags.dataDir} is in ${last}, not in ${logFolder(flags)}; ` +
    `give --wal-dir=${last}, or move its *.wal files while the member is stopped`
  );
}

export function logDiskMissing(last: string, flags: Flags): string {
  const note = notePath(flags.dataDir, 'log.damaged');
  return (
    `${logFolder(flags)} holds no log, and that of ${flags.dataDir} was last in ${last}; ` +
    'mount its disk, or correct --wal-dir. ' +
    `If the log is lost, create the empty file ${note} to have it rebuilt from the peers`
  );
}

export function storeWithoutLog(applied: number, flags: Flags): string {
  return (
    `${logFolder(flags)} is missing, but the store beside it is at index ${applied}; ` +
    'put it back, or save what the store holds (keelutl snapshot save --data-dir)'
  );
}

// Flags or a release that do not fit the directory.

export function newerCluster(version: string): string {
  return (
    `invalid downgrade; server version is lower than determined cluster version: ${ETCD_VERSION} < ${version}; ` +
    "start the newer release, and lower the cluster's version first (keelctl downgrade enable)"
  );
}

export function foundedWithOtherFlags(owner: Metadata, { dataDir }: Flags): string {
  return (
    `${dataDir} belongs to ${nameOf(owner)}, whose first start did not finish; ` +
    'give the --initial-* flags of that start, or empty it: it holds no data yet'
  );
}

export function nothingToForce({ dataDir }: Flags): string {
  return (
    `--force-new-cluster: ${dataDir} has no entries of a cluster that has served, ` +
    'since it is new, restored or being repaired; remove the flag. For a cluster of one from a snapshot, ' +
    'restore it with an --initial-cluster of one member (keelutl snapshot restore)'
  );
}

export function noSurvivor({ dataDir }: Flags): string {
  return (
    `--force-new-cluster has nothing to force: ${dataDir} is empty, and no member with data responds; ` +
    'start the surviving member, and put its data back if you have set it aside ("The quorum is lost" in the runbook). ' +
    'For a restore or a new, empty cluster, remove the flag'
  );
}

export function flagsOfAnother(own: KnownMember, { clusterId }: Metadata, { dataDir, name }: Flags): string {
  return (
    `${dataDir} belongs to member "${own.name}" (${hex(own.id)} of cluster ${hex(clusterId)}), not "${name}"; ` +
    'correct --data-dir or --name. If the other members are lost for good, start it once with --force-new-cluster'
  );
}

export function cloneOfListedMember({ name, peerUrls }: InitialMember, flags: Flags): string {
  return (
    `${flags.dataDir} holds the data of member "${name}", which ${listFlag(flags)} lists at ${peerUrls.join()}, ` +
    'and a copy would serve as a second cluster. To join that member, give this one a new --data-dir. ' +
    'If the member has moved here, or this is to be a separate cluster, take that entry out of the list'
  );
}

// An empty directory that gets no identity.

/** @param trace a file that only a member with data leaves behind */
export function dataIsGone(trace: string, { dataDir }: Flags): string {
  return (
    `${dataDir} has no log and no data, but ${trace} shows that it had some; ` +
    `put the missing files back, or mount their disk. To begin anew, empty ${dataDir}`
  );
}

/** A member that has run before has lost its votes and the entries that it acknowledged, and could vote twice in a term. */
export function wipedMember({ id }: ReportedMember): string {
  return (
    `member ${id} has already been bootstrapped, and its data directory is empty; ` +
    'mount its disk, or replace the member (keelctl member remove, member add)'
  );
}

/** The flags give this member another ID than its peer lists. It may have been added later, or the token may be a new one. */
export function wipedMemberOrOldCluster(member: ReportedMember, { urls }: Peer): string {
  return (
    `${wipedMember(member)}. To found a new cluster with a new --initial-cluster-token, ` +
    `first stop all members of the old cluster, such as the one at ${urls.join()}`
  );
}

export function incompatibleCluster(why: string): string {
  return `incompatible with current running cluster: ${why}; start a release that supports it`;
}

export function notListed({ error }: Peer, { advertisePeerUrls }: Flags): string {
  return `the cluster has no member with the peer URLs ${advertisePeerUrls.join()}; add it first${error}`;
}

export function noPeerAnswers(peers: readonly Peer[]): string {
  const why =
    peers.length === 0
      ? '--initial-cluster names no other member'
      : `${peers.flatMap(({ urls }) => urls).join()}: ${peers.at(-1)?.error}`;
  return `cannot fetch cluster info from peer urls: ${why}; start those members, or correct --initial-cluster`;
}

// Damage that is not repaired. These texts follow the description of the damage.

export const REPAIR_IS_OFF =
  'it was left as it is (--on-disk-damage=stop); start the member without that flag to have it set aside and repaired';

export const DAMAGED_AGAIN =
  'and what took its place is damaged too: is the disk failing? ' +
  'Replace it, and then this member (keelctl member remove, member add)';

export const VOTE_IS_LOST =
  'and wal.synced cannot be read, so that nobody knows what this member has voted for: remove it from the cluster ' +
  '(keelctl member remove), and only when that is done empty its data directory and add it again';

export function damagedBeforeFirstEntry({ dataDir, walDir }: Flags): string {
  const folders = walDir ? `${dataDir} and ${walDir}` : dataDir;
  return `the member's first start ended before it wrote an entry, so it has no data yet: empty ${folders}, and start it again`;
}

/** How a member without peers gets its data back. The store has the log's entries up to the store's last flush. */
const RESCUE: Readonly<Record<DamagedPart, string>> = {
  log:
    'save what its store holds (keelutl snapshot save --data-dir) ' +
    'and restore that into a new directory (keelutl snapshot restore), and keep this one',
  store:
    'save what is intact (keelutl snapshot save --data-dir --skip-damaged) and restore that, ' +
    'or restore its last backup into a new directory (keelutl snapshot restore), and keep this one',
};

export function lostSyncedWrites({ forcedAs }: Files, { dataDir }: Flags): string {
  const note = forcedAs === null ? '' : `delete ${notePath(dataDir, 'forced')} and `;
  return (
    'the disk has lost writes that this member may have acknowledged, and it has no peers that hold them; ' +
    `restore a backup that has them, or, to go on without them, ${note}start once with --force-new-cluster`
  );
}

export function noPeersNamed(part: DamagedPart): string {
  return `--initial-cluster names no peers to repair it from; if it has some, name them there; else ${RESCUE[part]}`;
}

export function onlyVoter(part: DamagedPart): string {
  return `a cluster of one voter has no peers to repair it from: ${RESCUE[part]}`;
}

/** Decides each step of a start. The functions here are pure, and DESIGN.md has their rules as a table. */
import { canonicalUrl } from '../../../base/util/addresses.js';
import { assert } from '../../../base/util/assert.js';
import { hex } from '../../../base/util/hex.js';
import { compareVersions, ETCD_VERSION } from '../../../base/util/versions.js';
import type { Metadata } from '../../../base/wire/index.js';
import type { Damage, DamagedPart } from '../data-dir/damage.js';
import type { Files, Remains } from '../data-dir/inspect.js';
import { logFolder, memberFolder, notePath, snapFolder } from '../data-dir/paths.js';
import { decideEmpty, foundingOf } from './decide-empty.js';
import type { Decision, Facts, Flags, KnownMember, LogFacts, StoreFacts } from './facts.js';

export function decide(facts: Facts, flags: Flags): Decision {
  const { files, store, log, damage } = facts;
  const early = decideByFiles(files, flags) ?? checkLogFolder(files, flags);
  if (early !== null) return early;
  if (!facts.isLocked) return { kind: 'lock' };

  const hadLog = files.hasLog || files.promise !== null;
  // Opening creates a missing store. An empty directory gets one only when it has an identity.
  if (store === null && damage === null && (files.hasStore || hadLog || files.noted !== null))
    return { kind: 'open-store' };
  const misfit = checkStore(facts, flags);
  if (misfit !== null) return misfit;
  if (damage !== null) return decideRepair(facts, damage, flags);
  if (!hadLog) {
    if (store === null || store.applied === 0) return decideEmpty(facts, flags);
    return `${logFolder(flags)} is missing, but the store beside it is at index ${store.applied}; put it back, or save what the store holds (keelutl snapshot save --data-dir)`;
  }
  assert(store !== null && files.hasLog, () => 'a missing log or store was not reported as damage');
  return log === null ? { kind: 'open-log' } : decideOpened(facts, store, log, flags);
}

/** Finds out whose directory it is, and whether another program has left its work unfinished. */
export function decideByFiles(files: Files, flags: Flags): Decision | null {
  const { dataDir, walDir } = flags;
  if (files.unfinished === 'restore') {
    return `${dataDir} holds a restore that did not finish (member.restoring); unless it is still running, empty ${dataDir}${walDir ? ` and ${walDir}` : ''} and run "keelutl snapshot restore" again`;
  }
  if (files.etcd === 'used' && (files.hasOwnFiles || files.unfinished === 'import')) {
    const member = memberFolder(dataDir);
    const names = ['keel', 'wal.synced', ...(files.unfinished === 'import' ? ['importing'] : [])];
    const keels = [...names.map((name) => `${member}/${name}`), ...files.kept];
    return `${dataDir} holds the data of both Keel and etcd, and is left as it is: etcd has run on it, or its files were copied there (${snapFolder(dataDir)}). To go on with etcd's data, move ${keels.join(', ')} elsewhere, and start with --import-etcd-data. To go on with Keel's, run "keelutl snapshot save FILE --data-dir ${dataDir}", and restore that file into a new directory`;
  }
  // An import that has begun to move files is finished even without the flag, since etcd cannot start any more.
  if (files.unfinished === 'import') return { kind: 'import' };
  const isKeels = files.hasOwnFiles || files.marker !== null;
  if (!isKeels && flags.importEtcdData && (files.etcd !== 'none' || (files.hasLog && files.walDir === null))) {
    if (files.kept.length === 0) return { kind: 'import' };
    return `cannot import etcd's data directory ${dataDir}, which is left as it is: an earlier import has left etcd's files in ${files.kept.join(' and ')}; put them back in place, or move them out if etcd runs without them`;
  }
  if (!isKeels && files.etcd !== 'none') {
    return `${dataDir} holds a database of etcd (member/snap/db), and is left as it is; add --import-etcd-data to convert it and go on as the same member, or make a new cluster from a snapshot of that etcd (keelutl snapshot restore)`;
  }
  return files.differs === null ? null : `${notePath(dataDir, 'state.differs')}: ${files.differs}`;
}

/**
 * With --wal-dir a member's data are in two places, and a flag that is missing or wrong looks like a lost or a damaged log. A
 * repair would then drop acknowledged entries, or move the log of another member aside.
 */
function checkLogFolder(files: Files, flags: Flags): Decision | null {
  const [{ dataDir }, dir] = [flags, logFolder(flags)];
  const { walDir, owner, logOwner, promise } = files;
  if (logOwner !== null && owner !== null && nameOf(logOwner) !== nameOf(owner))
    return refuseLog(logOwner, owner, flags);
  if (walDir === null) return null;
  if (walDir.isInStore) return `--wal-dir=${dir} is within the store; give the log a folder of its own`;
  if (files.hasLog) {
    if (owner !== null) return null;
    return `${dir} holds ${logOwner === null ? 'a log' : `the log of ${nameOf(logOwner)}`}, but ${dataDir} has no data; correct --data-dir or --wal-dir, or for a new member give two empty folders`;
  }
  if (walDir.isLeftThere) {
    return `the log of ${dataDir} is in ${walDir.last}, not in ${dir}; give --wal-dir=${walDir.last}, or move its *.wal files while the member is stopped`;
  }
  if (promise === null || files.noted?.part === 'log' || files.unfinished === 'repair') return null;
  return `${dir} holds no log, and that of ${dataDir} was last in ${walDir.last}; mount its disk, or correct --wal-dir. If the log is lost, create the empty file ${notePath(dataDir, 'log.damaged')} to have it rebuilt from the peers`;
}

function checkStore({ files, store }: Facts, flags: Flags): Decision | null {
  const logOwner = files.logOwner ?? files.promise?.metadata;
  if (store?.owner && logOwner && nameOf(store.owner) !== nameOf(logOwner))
    return refuseLog(logOwner, store.owner, flags);
  // This build may not know all entries of a cluster with a newer version.
  if (!store?.version || compareVersions(store.version, ETCD_VERSION) <= 0) return null;
  return `invalid downgrade; server version is lower than determined cluster version: ${ETCD_VERSION} < ${store.version}; start the newer release, and lower the cluster's version first (keelctl downgrade enable)`;
}

function refuseLog(found: Metadata, own: Metadata, flags: Flags): Decision {
  return `${logFolder(flags)} holds the log of ${nameOf(found)}, but ${flags.dataDir} belongs to ${nameOf(own)}; correct --wal-dir, or put this member's own log back`;
}

function nameOf({ nodeId, clusterId }: Metadata): string {
  return `member ${hex(nodeId)} of cluster ${hex(clusterId)}`;
}

const STOP =
  'it was left as it is (--on-disk-damage=stop); start the member without that flag to have it set aside and repaired';
const AGAIN =
  'and what took its place is damaged too: is the disk failing? Replace it, and then this member (keelctl member remove, member add)';
const VOTE =
  'and wal.synced cannot be read, so that nobody knows what this member has voted for: remove it from the cluster (keelctl member remove), and only when that is done empty its data folder and add it again';

/** How a member without peers gets its data back. The store has the log's entries up to its last flush. */
const WAY_OUT: Readonly<Record<DamagedPart, string>> = {
  log: 'save what its store holds (keelutl snapshot save --data-dir) and restore that into a new folder (keelutl snapshot restore)',
  store:
    'save what is intact (keelutl snapshot save --data-dir --skip-damaged) and restore that, or restore its last backup into a new folder (keelutl snapshot restore)',
};

function decideRepair(facts: Facts, damage: Damage & Remains, flags: Flags): Decision {
  const { files, store, repaired } = facts;
  const stop = (why: string): Decision => ({ kind: 'give-up', damage, why });
  if (flags.onDiskDamage === 'stop') return stop(STOP);
  // The store counts even if the log has added voters since: with a new log after this store, the member would elect itself.
  const known = followsAnother(files) || (store?.hasPeers ?? damage.logHasPeers ?? (damage.hadPeers || null));
  // The flags are a last resort: the first member of a cluster that has grown names itself alone in --initial-cluster, for good.
  const hasPeers = known ?? flags.initialCluster.length > 1;
  const forces = wantsForce(files, flags);
  // A member with peers must not start from a copy: they count on its vote, and on the entries that it has acknowledged.
  const isAlone = known === false && files.logOwner !== null && damage.logHasPeers !== true;
  if (files.noted === null && damage.endOfCopy !== null && (isAlone || forces)) return { kind: 'accept-copy' };
  const isLogGone = files.noted === null && damage.part === 'log' && !files.hasLog && files.promise !== null;
  if (isLogGone && hasPeers) return { kind: 'replace-log' };
  if (repaired.includes(damage.part)) return stop(AGAIN);
  if (damage.part === 'store' && damage.isLogComplete) return { kind: 'set-aside', damage, parts: ['store'] };
  if (forces || !hasPeers) {
    const why =
      known === null && !forces
        ? '--initial-cluster names no peers to repair it from; if it has some, name them there; else'
        : 'a cluster of one voter has no peers to repair it from:';
    return stop(`${why} ${WAY_OUT[damage.part]}, and keep this one`);
  }
  if (files.promise !== null)
    return { kind: 'set-aside', damage, parts: damage.part === 'log' ? ['log'] : ['store', 'log'] };
  return stop(VOTE);
}

/** Whether the member's last term was another member's. A single voter elects itself in every term but the first. */
export function followsAnother({ promise }: Pick<Files, 'promise'>): boolean {
  return promise !== null && promise.term > 1 && promise.vote !== promise.metadata.nodeId;
}

/** --force-new-cluster acts only at the first of the starts that have it, so that a flag that is left on does no harm. */
function wantsForce({ forcedAs }: Files, flags: Flags): boolean {
  return flags.forceNewCluster && forcedAs !== flags.name;
}

function decideOpened({ files, heard }: Facts, store: StoreFacts, log: LogFacts, flags: Flags): Decision {
  const { owner } = log;
  if (log.isBlank && flags.initialClusterState === 'new') {
    const founding = foundingOf(flags, files.founders);
    if (nameOf(founding) === nameOf(owner)) return { kind: 'found', founders: files.founders, term: 1 };
    // A member that has rejoined keeps --initial-cluster-state=new, and its log is empty until the leader fills it.
    if (!flags.autoRejoin) {
      return `${flags.dataDir} belongs to ${nameOf(owner)}, whose first start did not finish; give the --initial-* flags of that start, or empty it: it holds no data yet`;
    }
  }
  if (!wantsForce(files, flags)) {
    const mistaken = log.isAlone ? null : mistakenMember(owner, store.members, flags);
    if (mistaken !== null) return mistaken;
    const note = notePath(flags.dataDir, 'forced');
    const ignoresForce = `the last start had it too; remove the flag, or delete ${note} to force a new cluster again`;
    return flags.forceNewCluster && !log.isAlone ? { kind: 'serve', ignoresForce } : { kind: 'serve' };
  }
  if (log.isAlone) return { kind: 'force' };
  // A copy on another machine is not the member that the cluster counts on, so it may go its own way.
  const own = store.members.find(({ id }) => id === owner.nodeId);
  if (own === undefined || keepsPeerUrl(own, flags)) {
    const leader = heard?.peers.find(({ answer }) => answer?.isLeader && answer.clusterId === hex(owner.clusterId));
    if (leader)
      return { kind: 'serve', ignoresForce: `the cluster has a leader at ${leader.urls.join()}; remove the flag` };
    if (heard === null || heard.peers.some(({ isPending }) => isPending)) return { kind: 'ask' };
  }
  if (log.hasServed) return { kind: 'force' };
  return `--force-new-cluster: ${flags.dataDir} has no entries of a cluster that has served, since it is new, restored or being repaired; remove the flag. For a cluster of one from a snapshot, restore it with an --initial-cluster of one member (keelutl snapshot restore)`;
}

/**
 * Says so if the flags are meant for another member than the owner of the directory. As in etcd, a member takes a new name from its
 * flags: after a restore, when it has not yet published client URLs, or if it keeps a peer URL.
 */
export function mistakenMember(owner: Metadata, members: readonly KnownMember[], flags: Flags): string | null {
  const own = members.find(({ id }) => id === owner.nodeId);
  if (own === undefined || own.name === '' || own.name === flags.name) return null;
  const isNameTaken = members.some(({ name }) => name === flags.name);
  if (!isNameTaken && (own.clientUrls.length === 0 || keepsPeerUrl(own, flags))) return null;
  return `${flags.dataDir} belongs to member "${own.name}" (${hex(own.id)} of cluster ${hex(owner.clusterId)}), not "${flags.name}"; correct --data-dir or --name. If the other members are lost for good, start it once with --force-new-cluster`;
}

export function keepsPeerUrl(own: KnownMember, { advertisePeerUrls }: Flags): boolean {
  const advertised = advertisePeerUrls.map((url) => canonicalUrl(url));
  return own.peerUrls.some((url) => advertised.includes(canonicalUrl(url)));
}

/** Decides each step of a start. The functions here are pure, and DESIGN.md has their rules as a table. */

import { compareVersions, ETCD_VERSION } from '../../../base/release/versions.js';
import { assert } from '../../../base/util/assert.js';
import { hex } from '../../../base/util/bytes/hex.js';
import { canonicalUrl } from '../../../base/util/net/addresses.js';
import type { Metadata } from '../../../base/wire/index.js';
import type { Damage } from '../data-dir/damage.js';
import type { Files, Remains } from '../data-dir/inspect.js';
import { notePath } from '../data-dir/paths.js';
import { othersHaveQuorum } from '../maintenance/divergence-repair.js';
import { decideClone } from './decide-clone.js';
import { decideEmpty } from './decide-empty.js';
import type { Action, Decision, Facts, Flags, KnownMember, LogFacts, StoreFacts } from './facts.js';
import { foundingOf } from './identity.js';
import { decideRemoved } from './listed.js';
import * as refuse from './refusals.js';

export function decide(facts: Facts, flags: Flags): Decision {
  const { files, store, log, damage } = facts;
  if (files.unfinished === 'removal') return facts.isLocked ? { kind: 'set-removed-aside' } : { kind: 'lock' };
  const early = decideByFiles(files, flags) ?? checkLogFolder(files, flags);
  if (early !== null) return early;
  if (!facts.isLocked) return { kind: 'lock' };

  const hadLog = files.hasLog || files.promise !== null;
  const hadData = files.hasStore || hadLog || files.noted !== null;
  // Open the store only if there was data. Opening creates a missing store, and an empty directory must get an identity first.
  if (store === null && damage === null && hadData) return { kind: 'open-store' };
  const misfit = checkStore(facts, flags);
  if (misfit !== null) return misfit;
  if (damage !== null) return decideRepair(facts, damage, flags);
  if (!hadLog) {
    if (store === null || store.applied === 0) return decideEmpty(facts, flags);
    const { owner } = store;
    if (owner !== null && files.restoredAs === hex(owner.clusterId))
      return { kind: 'join', owner, founders: files.founders };
    return refuse.storeWithoutLog(store.applied, flags);
  }
  assert(store !== null && files.hasLog, () => 'a missing log or store was not reported as damage');
  return log === null ? { kind: 'open-log' } : decideOpened(facts, store, log, flags);
}

/** The actions of a start after a crash. All others would give the member another cluster, identity or past. */
const REOPENING: readonly Action['kind'][] = [
  'lock',
  'open-store',
  'open-log',
  'ask',
  'rebuild',
  'set-aside',
  'replace-log',
  'give-up',
  'serve',
];

/** Decides for a member that opens its own files again, after they were lost and have come back. */
export function decideReopening(facts: Facts, flags: Flags): Decision {
  const hasLog = facts.files.hasLog || facts.repaired.includes('log');
  const decision = decide(facts, flags);
  const isAllowed = typeof decision === 'string' || (hasLog && REOPENING.includes(decision.kind));
  return isAllowed ? decision : refuse.cannotReopen(flags);
}

/** Decides by the files alone: whether the directory is Keel's or etcd's, and whether a restore or an import is unfinished. */
export function decideByFiles(files: Files, flags: Flags): Decision | null {
  if (files.unfinished === 'restore') return refuse.unfinishedRestore(flags);
  const keelHasWritten = files.hasOwnFiles || files.unfinished === 'import';
  if (files.etcd === 'used' && keelHasWritten) return refuse.usedByBoth(files, flags);
  // Finish an import that has begun to move files even without --import-etcd-data, since etcd cannot start any more.
  if (files.unfinished === 'import') return { kind: 'import' };
  const isKeels = files.hasOwnFiles || files.marker !== null;
  const mayBeEtcds = files.etcd !== 'none' || (files.hasLog && files.walDir === null);
  if (!isKeels && flags.importEtcdData && mayBeEtcds) {
    return files.kept.length === 0 ? { kind: 'import' } : refuse.importedBefore(files, flags);
  }
  if (!isKeels && files.etcd !== 'none') return refuse.belongsToEtcd(flags);
  return files.differs === null ? null : refuse.stateDiffers(files.differs, flags);
}

/**
 * Refuses a log folder that does not fit the data directory. With --wal-dir a member's data is in two places, and a missing or wrong flag
 * looks like a lost or damaged log. A repair would then drop acknowledged entries, or move another member's log aside.
 */
function checkLogFolder(files: Files, flags: Flags): Decision | null {
  const { walDir, owner, logOwner, promise } = files;
  if (logOwner !== null && owner !== null && !isSameMember(logOwner, owner))
    return refuse.logOfAnother(logOwner, owner, flags);
  if (walDir === null) return null;
  if (walDir.isInStore) return refuse.logInStore(flags);
  if (files.hasLog) return owner === null ? refuse.logWithoutData(logOwner, flags) : null;
  if (walDir.isLeftThere) return refuse.logElsewhere(walDir.last, flags);
  const isGivenUp = files.noted?.part === 'log' || files.unfinished === 'repair';
  return promise === null || isGivenUp ? null : refuse.logDiskMissing(walDir.last, flags);
}

function checkStore({ files, store }: Facts, flags: Flags): Decision | null {
  const logOwner = files.logOwner ?? files.promise?.metadata;
  if (store?.owner && logOwner && !isSameMember(store.owner, logOwner))
    return refuse.logOfAnother(logOwner, store.owner, flags);
  // This build may not know all entries of a cluster with a newer version.
  if (!store?.version || compareVersions(store.version, ETCD_VERSION) <= 0) return null;
  return refuse.newerCluster(store.version);
}

function isSameMember(a: Metadata, b: Metadata): boolean {
  return a.nodeId === b.nodeId && a.clusterId === b.clusterId;
}

function decideRepair(facts: Facts, damage: Damage & Remains, flags: Flags): Decision {
  const { files, store, repaired } = facts;
  const stop = (why: string): Decision => ({ kind: 'give-up', damage, why });
  if (flags.onDiskDamage === 'stop') return stop(refuse.REPAIR_IS_OFF);
  const evidence = peerEvidence(facts, damage);
  // Use the flags only as a last resort: the first member of a cluster that has since grown still names only itself in --initial-cluster.
  const hasPeers = evidence === 'unknown' ? flags.initialCluster.length > 1 : evidence === 'peers';
  const forces = wantsForce(files, flags);
  // A member with peers must not start from a copy: the peers rely on its vote, and on the entries that it has acknowledged.
  const isAlone = evidence === 'alone' && files.logOwner !== null && damage.logHasPeers !== true;
  const looksLikeCopy = files.noted === null && damage.endOfCopy !== null;
  if (looksLikeCopy && forces) return { kind: 'accept-copy', forces };
  if (looksLikeCopy && isAlone)
    return files.logOrigin === 'own' ? stop(refuse.lostSyncedWrites(files, flags)) : { kind: 'accept-copy', forces };
  const isLogGone = files.noted === null && damage.part === 'log' && !files.hasLog && files.promise !== null;
  if (isLogGone && hasPeers) return { kind: 'replace-log' };
  if (repaired.includes(damage.part)) return stop(refuse.DAMAGED_AGAIN);
  if (damage.part === 'store' && damage.isLogComplete) return { kind: 'set-aside', damage, parts: ['store'] };
  const hasNothing = damage.isLogUnwritten && store?.applied === 0;
  if (hasNothing) return stop(refuse.damagedBeforeFirstEntry(flags));
  if (forces) return stop(refuse.onlyVoter(damage.part));
  if (!hasPeers) return stop(evidence === 'unknown' ? refuse.noPeersNamed(damage.part) : refuse.onlyVoter(damage.part));
  if (files.promise === null) return stop(refuse.VOTE_IS_LOST);
  return { kind: 'set-aside', damage, parts: damage.part === 'log' ? ['log'] : ['store', 'log'] };
}

/** Says whether the damaged directory shows other voters. The first source that has an answer decides. */
function peerEvidence({ files, store }: Facts, remains: Remains): 'peers' | 'alone' | 'unknown' {
  if (followsAnother(files)) return 'peers';
  // Trust the store even if the log has added voters since: with this store and a new log, the member would elect itself.
  if (store !== null && store.hasPeers !== null) return store.hasPeers ? 'peers' : 'alone';
  if (remains.logHasPeers !== null) return remains.logHasPeers ? 'peers' : 'alone';
  return remains.hadPeers ? 'peers' : 'unknown';
}

/**
 * Whether the member did not vote for itself in its last term. That implies peers: a single voter elects itself in every term but the
 * first.
 */
export function followsAnother({ promise }: Pick<Files, 'promise'>): boolean {
  return promise !== null && promise.term > 1 && promise.vote !== promise.metadata.nodeId;
}

/** --force-new-cluster acts only at the first of consecutive starts with the flag, so that leaving the flag on does no harm. */
function wantsForce({ forcedAs }: Files, flags: Flags): boolean {
  return flags.forceNewCluster && forcedAs !== flags.name;
}

function decideOpened(facts: Facts, store: StoreFacts, log: LogFacts, flags: Flags): Decision {
  const { files, discovery } = facts;
  const { owner } = log;
  if (log.isBlank && flags.initialClusterState === 'new') {
    const founding = foundingOf(flags, files.founders);
    if (isSameMember(founding, owner)) return { kind: 'found', founders: files.founders, term: 1 };
    // A member that has rejoined keeps --initial-cluster-state=new, and its log is empty until the leader fills it.
    if (!flags.autoRejoin) return refuse.foundedWithOtherFlags(owner, flags);
  }
  // Finish an interrupted recovery even without the flag. A member that still has peers was not changed by it.
  if (files.isForcing && log.isAlone) return { kind: 'force' };
  // A copy may be older than the start that its note describes. With peers, a flag that was left on could split the cluster.
  if (flags.forceNewCluster && log.isAlone && files.logOrigin === 'copy') return { kind: 'force' };
  if (!wantsForce(files, flags)) {
    const mistaken = log.isAlone || log.name === flags.name ? null : mistakenMember(owner, store.members, flags);
    if (mistaken !== null) return mistaken;
    const clone = log.isAlone ? decideClone(facts, owner, flags) : null;
    if (clone !== null) return clone;
    if (files.wasRemoved && facts.list !== null) return decideRemoved(facts, owner, flags);
    const repair = decideDiverged(facts, store, log, flags);
    if (repair !== null) return repair;
    const note = notePath(flags.dataDir, 'forced');
    const ignoresForce = `the last start had it too; remove the flag, or delete ${note} to force a new cluster again`;
    return flags.forceNewCluster ? { kind: 'serve', ignoresForce } : { kind: 'serve' };
  }
  if (log.isAlone) return { kind: 'force' };
  // Ask the peers first, unless the peer URLs have changed. A copy on another machine is not the member that the cluster relies on.
  const own = store.members.find(({ id }) => id === owner.nodeId);
  if (own === undefined || keepsPeerUrl(own, flags)) {
    const leader = discovery?.peers.find(
      ({ response }) => response?.isLeader && response.clusterId === hex(owner.clusterId),
    );
    if (leader)
      return { kind: 'serve', ignoresForce: `the cluster has a leader at ${leader.urls.join()}; remove the flag` };
    if (discovery === null || discovery.peers.some(({ isPending }) => isPending)) return { kind: 'ask' };
  }
  if (log.hasServed) return { kind: 'force' };
  return refuse.nothingToForce(flags);
}

/** Returns null unless a diverged store may be rebuilt now. A member that keeps such a store runs in quarantine, and votes. */
function decideDiverged({ files, discovery }: Facts, store: StoreFacts, log: LogFacts, flags: Flags): Decision | null {
  if (files.diverged === null || flags.onDiskDamage === 'stop') return null;
  const peers = discovery?.peers ?? [];
  const heard = { own: log.owner, voters: log.voters, members: store.members, peers };
  if (log.canRebuild || othersHaveQuorum(heard)) return { kind: 'rebuild', reason: files.diverged };
  const mayHearMore = discovery === null || peers.some(({ isPending }) => isPending);
  return mayHearMore && !log.isAlone ? { kind: 'ask' } : null;
}

/**
 * Returns a refusal if the flags are meant for another member than the directory's owner; else null. As in etcd, a member may take a new
 * name from its flags: after a restore, before it has published client URLs, or if it keeps one of its peer URLs.
 */
export function mistakenMember(owner: Metadata, members: readonly KnownMember[], flags: Flags): string | null {
  const own = members.find(({ id }) => id === owner.nodeId);
  if (own === undefined || own.name === '' || own.name === flags.name) return null;
  const isNameTaken = members.some(({ name }) => name === flags.name);
  const mayBeRenamed = own.clientUrls.length === 0 || keepsPeerUrl(own, flags);
  if (!isNameTaken && mayBeRenamed) return null;
  return refuse.flagsOfAnother(own, owner, flags);
}

export function keepsPeerUrl(own: KnownMember, { advertisePeerUrls }: Flags): boolean {
  const advertised = advertisePeerUrls.map((url) => canonicalUrl(url));
  return own.peerUrls.some((url) => advertised.includes(canonicalUrl(url)));
}

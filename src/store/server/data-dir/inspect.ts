/** Reads a data directory into plain facts. Nothing here writes or decides. */
import { resolve, sep } from 'node:path';
import type { Disk } from '../../../base/util/interfaces/env.js';
import type { Metadata } from '../../../base/wire/index.js';
import { BackendError, readKeelFile } from '../../storage/backend/index.js';
import { BboltError, BboltReader, blockReader } from '../../storage/bbolt/index.js';
import type { WalPromise } from '../../storage/wal/index.js';
import { endOfEarlyCopy, readLoggedMembers, readMark, readOwner, Wal } from '../../storage/wal/index.js';
import { membersAt } from '../state/conf-changes.js';
import type { Damage } from './damage.js';
import { readNotedDamage } from './damage.js';
import type { Marker } from './markers.js';
import { identifyLog, readFounders, readMarker, readNote } from './markers.js';
import type { Folders } from './paths.js';
import * as paths from './paths.js';

/** The facts that can be read without a lock, and without opening the store or the log. */
export interface Files {
  readonly marker: Marker | null;
  /** etcd's files in `member/snap`. An etcd that failed to start leaves a database that is `unused`. */
  readonly etcd: 'none' | 'unused' | 'used';
  /** `member/` has an entry that only Keel creates: the store's folder, or the log's mark. */
  readonly hasOwnFiles: boolean;
  readonly hasStore: boolean;
  readonly hasLog: boolean;
  /** Owner according to the log's mark, or else to the store's file KEEL; null if neither names an owner. */
  readonly owner: Metadata | null;
  /** Owner of the log; null if no segment has an intact header. */
  readonly logOwner: Metadata | null;
  /** Owner, term and vote from the log's mark; null if nothing was ever written to a log, or the mark is unreadable. */
  readonly promise: WalPromise | null;
  /** Where the log should be. Null if the flags and the last start both have it in `member/wal`. */
  readonly walDir: { readonly last: string; readonly isLeftThere: boolean; readonly isInStore: boolean } | null;
  /**
   * The task that was interrupted: a restore, the renames that end an import, a repair that has set the log aside, or the move of
   * a removed member's data.
   */
  readonly unfinished: 'restore' | 'import' | 'repair' | 'removal' | null;
  /** Folders in which an earlier import has kept etcd's files. */
  readonly kept: readonly string[];
  /** Paths that exist only where a member has had data. */
  readonly traces: readonly string[];
  /** Damage that was found while the member ran. */
  readonly noted: Damage | null;
  /** Why the member has stopped with a state that differs from its cluster's. */
  readonly differs: string | null;
  /** How the state has differed from the majority's, unless the store has been rebuilt since. */
  readonly diverged: string | null;
  /** The last run ended because a peer refused the member as removed. */
  readonly wasRemoved: boolean;
  /** The data of an earlier member of this directory is set aside here. */
  readonly hasRemovedData: boolean;
  readonly founders: readonly string[];
  /** The ID of the cluster that --restore-from has made here, until the member first runs. */
  readonly restoredAs: string | null;
  /** The member's name, if its last start had --force-new-cluster. */
  readonly forcedAs: string | null;
  /** A start has begun to force a new cluster, and has not finished. */
  readonly isForcing: boolean;
  /** Whether the log's folder is the one in which the member last ran; null if no start has noted that folder. */
  readonly logOrigin: 'own' | 'copy' | null;
}

/** @throws BackendError ERR_FORMAT for a directory of a later format, about which nothing can be known */
export function inspect(disk: Disk, folders: Folders): Files {
  const { dataDir } = folders;
  const member = paths.memberFolder(dataDir);
  const store = paths.storeFolder(dataDir);
  const log = paths.logFolder(folders);
  const ownerOfStore = storeOwner(disk, store);
  const names = disk.list(member);
  const marker = readMarker(disk, dataDir);
  const logIdentity = readNote(disk, dataDir, 'wal.identity');
  const hasStore = disk.list(store).some((name) => name === 'KEEL' || name.startsWith('db-'));
  const kept = [paths.keptSnapFolder(dataDir), paths.keptLogFolder(folders)].filter((dir) => disk.isDirectory(dir));
  // A marker without a store means that data was lost, since a first start creates the store before the marker.
  const isTrace = (name: string): boolean =>
    paths.SET_ASIDE.test(name) || name === 'backup.history' || (name === 'snap' && marker !== null && !hasStore);
  return {
    marker,
    etcd: marker === null ? useByEtcd(disk, paths.snapFolder(dataDir)) : 'none',
    hasOwnFiles: names.includes('keel') || names.includes('wal.synced'),
    hasStore,
    hasLog: Wal.exists(disk, log),
    owner: readMark(disk, log, paths.markFile(dataDir))?.metadata ?? ownerOfStore,
    logOwner: readOwner(disk, log),
    promise: Wal.promise(disk, log, paths.markFile(dataDir)),
    walDir: walDirOf(disk, folders),
    unfinished: unfinishedTask(disk, dataDir),
    kept,
    traces: [...kept, ...names.filter(isTrace).map((name) => `${member}/${name}`)],
    noted: readNotedDamage(disk, folders),
    differs: readNote(disk, dataDir, 'state.differs'),
    diverged: readNote(disk, dataDir, 'state.diverged') || null,
    wasRemoved: readNote(disk, dataDir, 'removed') !== null,
    hasRemovedData: names.some((name) => paths.REMOVED_DATA.test(name)),
    founders: readFounders(disk, dataDir),
    restoredAs: readNote(disk, dataDir, 'restored'),
    forcedAs: readNote(disk, dataDir, 'forced'),
    isForcing: readNote(disk, dataDir, 'forcing') !== null,
    logOrigin: logIdentity === null ? null : logIdentity === identifyLog(disk, folders) ? 'own' : 'copy',
  };
}

function storeOwner(disk: Disk, store: string): Metadata | null {
  try {
    const owner = readKeelFile(disk, store)?.owner;
    return owner ? { nodeId: owner.memberId, clusterId: owner.clusterId } : null;
  } catch (err) {
    // Ignore damage here: opening the store reports it.
    if (err instanceof BackendError && err.code === 'ERR_CORRUPT') return null;
    throw err;
  }
}

/** etcd creates its database before it looks at the log, and first writes an index to it when it has applied an entry. */
function useByEtcd(disk: Disk, snap: string): Files['etcd'] {
  const size = disk.size(`${snap}/db`);
  if (disk.list(snap).some((name) => /\.snap(\.db)?$/.test(name))) return 'used';
  if (size < 0) return 'none';
  // No database is smaller than a page. A crash can leave a new one as zeros.
  if (size < 4096) return 'unused';
  const isAllZeros = size <= 1 << 20 && disk.read(`${snap}/db`, 0, size).every((byte) => byte === 0);
  if (isAllZeros) return 'unused';
  try {
    for (const bucket of new BboltReader(blockReader(disk, `${snap}/db`, 4096)).buckets()) {
      for (const [key, value] of bucket.name === 'key' || bucket.name === 'meta' ? bucket.rows() : []) {
        const hasApplied = String(key) === 'consistent_index' && value.some(Boolean);
        if (bucket.name === 'key' || hasApplied) return 'used';
      }
    }
    return 'unused';
  } catch (err) {
    if (err instanceof BboltError) return 'used';
    throw err;
  }
}

function walDirOf(disk: Disk, folders: Folders): Files['walDir'] {
  const { dataDir } = folders;
  const noted = readNote(disk, dataDir, 'wal.path');
  if (!noted && !paths.hasSeparateLog(folders)) return null;
  const dir = resolve(paths.logFolder(folders));
  const last = noted || paths.logFolder({ dataDir });
  const isInStore = (dir + sep).startsWith(resolve(paths.storeFolder(dataDir)) + sep);
  return { last, isLeftThere: resolve(last) !== dir && Wal.exists(disk, last), isInStore };
}

export function unfinishedTask(disk: Disk, dataDir: string): Files['unfinished'] {
  const has = (dir: string): boolean => disk.isDirectory(dir);
  if (has(paths.restoreFolder(dataDir)) && disk.size(`${paths.storeFolder(dataDir)}/KEEL`) < 0) return 'restore';
  const workFolder = paths.newMemberFolder(dataDir);
  const hasBothSnapFolders = has(paths.snapFolder(dataDir)) && has(`${workFolder}/snap`);
  if (has(workFolder) && has(paths.keptSnapFolder(dataDir)) && !hasBothSnapFolders) return 'import';
  if (readNote(disk, dataDir, 'removed.moving') !== null) return 'removal';
  return readNote(disk, dataDir, 'wal.replacing') === null ? null : 'repair';
}

/** The facts that can still be read from a damaged directory. Reading them scans the whole log, so only a repair does it. */
export interface Remains {
  /** The log is intact and has every entry, so that it can rebuild the store. */
  readonly isLogComplete: boolean;
  /** The mark is readable, and says that the log was created but never written to. */
  readonly isLogUnwritten: boolean;
  /** Whether the log names other voters; null if too little of it is left to tell. */
  readonly logHasPeers: boolean | null;
  /** A repair has set a log aside here, which only a member with peers does. */
  readonly hadPeers: boolean;
  /** The log's last index if the log is intact but ends before its mark, as in a copy of a running member; else null. */
  readonly endOfCopy: number | null;
}

/** @param applied index of the store; 0 if it is unknown */
export function inspectRemains(disk: Disk, folders: Folders, applied: number): Remains {
  const log = paths.logFolder(folders);
  const mark = paths.markFile(folders.dataDir);
  const member = paths.memberFolder(folders.dataDir);
  const owner = readOwner(disk, log);
  const { confState, changes, isWhole } = readLoggedMembers(disk, log);
  const members = [...membersAt(confState ?? { voters: [], learners: [] }, changes)];
  const namesPeers = members.some(([id, { isLearner }]) => id !== owner?.nodeId && !isLearner);
  return {
    isLogComplete: Wal.isComplete(disk, log, mark),
    isLogUnwritten: readMark(disk, log, mark) !== null && Wal.promise(disk, log, mark) === null,
    logHasPeers: owner !== null && (namesPeers || isWhole) ? namesPeers : null,
    hadPeers: disk
      .list(member)
      .some((name) => paths.SET_ASIDE.test(name) && disk.size(`${member}/${name}/wal.synced`) >= 0),
    endOfCopy: endOfEarlyCopy(disk, log, mark, applied),
  };
}

/** --import-etcd-data: turns a data directory of etcd into Keel's, for the same member (DESIGN.md). */
import { dirname, resolve } from 'node:path';
import { crc32c } from '../../../../base/util/bytes/crc32c.js';
import { hex } from '../../../../base/util/bytes/hex.js';
import type { Disk, Env } from '../../../../base/util/interfaces/env.js';
import type { Task } from '../../../../base/util/time/task.js';
import { BboltError } from '../../../storage/bbolt/index.js';
import { fsyncIfAllowed, segmentsAmong, WalError } from '../../../storage/wal/index.js';
import { forgetHistory } from '../../backup/history.js';
import type { MemberConfig } from '../../config.js';
import { ConfigError } from '../../config.js';
import { bestEffort } from '../../data-dir/damage.js';
import { inspect, unfinishedTask } from '../../data-dir/inspect.js';
import { COPIES_HAVE_NO_KEYS, lockFolder, writeFile, writeMarker } from '../../data-dir/markers.js';
import type { Folders } from '../../data-dir/paths.js';
import * as paths from '../../data-dir/paths.js';
import { decideByFiles } from '../decide.js';
import { mustHaveRoom, writeLog, writeStore } from './convert.js';
import type { EtcdData } from './etcd-data.js';
import { readEtcdData } from './etcd-data.js';

/** Interval of the log lines that show progress, ms. */
const PROGRESS_MS = 2000;

/**
 * Converts the directory, or finishes an interrupted switch. After an error before the switch, the directory is as etcd left it. That is
 * why the import's lock file is inside the import's work folder.
 */
export function* importEtcdData(env: Env, config: MemberConfig): Task<void> {
  const [{ disk }, { dataDir }] = [env, config];
  const isSwitching = (): boolean => unfinishedTask(disk, dataDir) === 'import';
  const removeWorkFolder = (): void => {
    disk.removeTree(paths.newLogFolder(config));
    disk.removeTree(paths.newMemberFolder(dataDir));
    disk.fsyncDir(paths.memberFolder(dataDir));
  };
  let unlock: (() => void) | null = null;
  try {
    unlock = lockFolder(disk, paths.newMemberFolder(dataDir));
    if (unlock === null) throw new ConfigError('another process is importing it');
    // Inspect again: another process may have finished the import before this process got the lock.
    const decision = decideByFiles(inspect(disk, config), config);
    if (typeof decision !== 'string' && decision?.kind === 'import')
      yield* convertAndSwitch(env, config, isSwitching());
    // Unlock first: Windows cannot remove a folder that contains an open file.
    unlock();
    removeWorkFolder();
  } catch (err) {
    unlock?.();
    if (unlock !== null && !isSwitching()) bestEffort(removeWorkFolder);
    throw explained(err as Error, dataDir, !disk.isDirectory(paths.keptSnapFolder(dataDir)));
  }
}

function* convertAndSwitch(env: Env, config: MemberConfig, isConverted: boolean): Task<void> {
  const [{ disk, clock }, { dataDir }] = [env, config];
  const log = env.log.with({ caller: 'store/server/start/import/index.ts' });
  const began = clock.now();
  let reported = began;
  const report = (step: string, bytes: number, total: number): void => {
    if (clock.now() - reported < PROGRESS_MS) return;
    reported = clock.now();
    log.info("import of etcd's data is in progress", {
      step,
      percent: Math.min(99, Math.floor((100 * bytes) / total)),
    });
  };
  if (isConverted) log.info("finishing an interrupted import of etcd's data", { 'data-dir': dataDir });
  else {
    log.info("importing etcd's data", { 'data-dir': dataDir, 'wal-dir': paths.logFolder(config) });
    const workFolder = paths.newMemberFolder(dataDir);
    mustBeStopped(disk, config);
    for (const name of disk.list(workFolder)) if (name !== 'lock') disk.removeTree(`${workFolder}/${name}`);
    disk.removeTree(paths.newLogFolder(config));

    const before = fingerprint(disk, config);
    const data = readEtcdData(env, config, (bytes, total) => report('check', bytes, total));
    mustHaveRoom(disk, config, data);
    log.info("checked etcd's data", summaryOf(data));
    yield* writeStore(env, config, data, (bytes) => report('write', bytes, data.bytes));
    yield* writeLog(env, config, data);
    prepareSwitch(disk, config);

    mustBeStopped(disk, config);
    if (fingerprint(disk, config) !== before) throw new ConfigError('etcd has run on it meanwhile; start Keel again');
  }
  // Forget the backup history: an earlier attempt with Keel may have backed up writes that etcd's data does not have.
  forgetHistory(disk, dataDir);
  switchOver(disk, config);
  log.info("imported etcd's data; etcd's own files are kept until you delete them", {
    kept: [paths.keptSnapFolder(dataDir), paths.keptLogFolder(config)],
    took: `${((clock.now() - began) / 1000).toFixed(1)}s`,
  });
  log.warn(COPIES_HAVE_NO_KEYS);
}

/** Throws if etcd is running. A running etcd locks its database, and the WAL segments from its last snapshot on. */
function mustBeStopped(disk: Disk, config: MemberConfig): void {
  const dir = paths.logFolder(config);
  const last = segmentsAmong(disk.list(dir)).slice(-1);
  for (const path of [`${paths.snapFolder(config.dataDir)}/db`, ...last.map(({ name }) => `${dir}/${name}`)]) {
    const unlock = disk.lock(path, 'shared');
    if (unlock === null) throw new ConfigError(`etcd is still running on it (${path} is locked); stop that etcd first`);
    unlock();
  }
}

/** The folder that collects etcd's segments. It is renamed to `keptLogFolder` once it has them all. */
const collectingFolder = (folders: Folders): string => `${paths.newLogFolder(folders)}/etcd`;

/** Creates the remaining files for the switch, and syncs the folders. The new store and log must be complete. */
function prepareSwitch(disk: Disk, folders: Folders): void {
  const [member, log] = [paths.newMemberFolder(folders.dataDir), paths.newLogFolder(folders)];
  if (paths.hasSeparateLog(folders)) writeFile(disk, `${member}/wal.path`, `${resolve(paths.logFolder(folders))}\n`);
  writeMarker(disk, `${member}/snap`, 'imported');
  disk.mkdirp(collectingFolder(folders));
  for (const dir of [dirname(member), log, dirname(log)]) disk.fsyncDir(dir);
  fsyncIfAllowed(disk, folders.dataDir);
}

/**
 * Moves etcd's files aside and Keel's into their place. Skips the steps that were done before a crash.
 * @throws ConfigError if the new log is not in the folder that the flags name
 */
function switchOver(disk: Disk, folders: Folders): void {
  const { dataDir } = folders;
  const [member, newMember] = [paths.memberFolder(dataDir), paths.newMemberFolder(dataDir)];
  const [log, newLog, collecting] = [paths.logFolder(folders), paths.newLogFolder(folders), collectingFolder(folders)];
  const move = (from: string, to: string): void => {
    if (disk.size(from) < 0) return;
    disk.rename(from, to);
    disk.fsyncDir(dirname(to));
    disk.fsyncDir(dirname(from));
  };
  if (disk.isDirectory(`${newMember}/keel`) && !disk.isDirectory(newLog)) {
    throw new ConfigError(`${log} is not the log's directory with which the import began; give the same --wal-dir`);
  }
  // Sync the folders first: a process that crashed may have renamed a file without a sync.
  for (const dir of [member, newMember, log, newLog, collecting]) if (disk.isDirectory(dir)) disk.fsyncDir(dir);

  if (disk.isDirectory(`${newMember}/snap`)) {
    move(paths.snapFolder(dataDir), paths.keptSnapFolder(dataDir));
    move(`${newMember}/snap`, paths.snapFolder(dataDir));
  }
  if (disk.isDirectory(collecting)) {
    const isOfEtcd = (name: string): boolean => /\.(wal|tmp|broken)$/.test(name);
    for (const name of disk.list(log).filter(isOfEtcd)) move(`${log}/${name}`, `${collecting}/${name}`);
    move(collecting, paths.keptLogFolder(folders));
  }
  for (const name of disk.list(newLog)) move(`${newLog}/${name}`, `${log}/${name}`);
  for (const name of ['wal.synced', 'wal.path', 'keel']) move(`${newMember}/${name}`, `${member}/${name}`);
  disk.removeTree(newLog);
  if (disk.isDirectory(log)) disk.fsyncDir(log);
}

/** Length of a database's prefix that holds both meta pages, even at the largest page size. */
const META_BYTES = 128 << 10;

/** Returns a checksum of the database's meta pages. It changes whenever etcd starts on the directory, since etcd then commits. */
function fingerprint(disk: Disk, { dataDir }: MemberConfig): number {
  const path = `${paths.snapFolder(dataDir)}/db`;
  return disk.size(path) < 0 ? -1 : crc32c(disk.read(path, 0, META_BYTES));
}

function summaryOf({ metadata, hardState, log, bytes, clusterVersion }: EtcdData): Record<string, string | number> {
  return {
    'local-member-id': hex(metadata.nodeId),
    'cluster-id': hex(metadata.clusterId),
    'cluster-version': clusterVersion.decided ?? '',
    ...(clusterVersion.downgradeTo !== null && { 'downgrade-in-progress-to': clusterVersion.downgradeTo }),
    term: hardState.term,
    vote: hex(hardState.vote),
    'applied-index': log.applied.index,
    'last-index': log.base.index + log.entries.length,
    bytes,
  };
}

const DAMAGE_WAY_OUT =
  'If etcd still starts on it, let it catch up, stop it, and import again; else remove this member from its cluster and add it again with an empty data directory, or restore a snapshot';

function explained(err: Error, dataDir: string, isUntouched: boolean): Error {
  const isDamage = err instanceof BboltError || (err instanceof WalError && err.code !== 'ERR_WAL_IO');
  const isMounted = ['EBUSY', 'EXDEV'].includes((err as { code?: string }).code ?? '');
  const mounted = `a mount point is in the way (${err.message}); mount the volume at the data directory, at member/wal or at --wal-dir, and nothing below them`;
  const why = isDamage ? `it is damaged: ${err.message}. ${DAMAGE_WAY_OUT}` : isMounted ? mounted : err.message;
  const text = `cannot import etcd's data directory ${dataDir}${isUntouched ? ', which is left as it is' : ''}: ${why}`;
  return new ConfigError(text, { cause: err });
}

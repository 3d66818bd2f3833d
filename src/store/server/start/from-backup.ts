/** --restore-from: the two actions by which the founder of a cluster gets its store from a backup (DESIGN.md). */

import { AssertionError } from '../../../base/util/assert.js';
import { hex } from '../../../base/util/bytes/hex.js';
import type { Disk, Env } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import { identitiesIn } from '../../../base/util/interfaces/packer.js';
import { isoTime } from '../../../base/util/text/iso-time.js';
import type { Task } from '../../../base/util/time/task.js';
import { wait } from '../../../base/util/time/task.js';
import { putCompactedJump, REVISION_JUMP } from '../../mvcc/index.js';
import type { StoredBackend } from '../../storage/backend/index.js';
import { OFFLINE_RULES, openBackend } from '../../storage/backend/index.js';
import type { Archive, Catalog } from '../backup/index.js';
import { Replica, rangeText, readCatalogs, rebuild } from '../backup/index.js';
import type { FlagNames } from '../backup/layout/file-bytes.js';
import type { RebuildEvents } from '../backup/read/export.js';
import { RestoreSource } from '../backup/read/source.js';
import type { MemberConfig } from '../config.js';
import { ConfigError, restoreTargetOf } from '../config.js';
import { bestEffort } from '../data-dir/damage.js';
import { setNote } from '../data-dir/markers.js';
import { downloadedStore, downloadFolder, memberFolder, storeFolder } from '../data-dir/paths.js';
import { rowsOf } from '../state/load.js';
import type { Bootstrap } from './bootstrap.js';
import { buildFromSnapshot } from './from-snapshot.js';
import { CLUSTER_BUCKETS, membersOf, putMembers } from './restore.js';
import type { PeerView } from './source-views.js';
import { mustCoverViews } from './source-views.js';

/** Interval between log lines about the progress, ms. */
const REPORT_MS = 10_000;
const IDENTITY_FILE_BYTES_MAX = 1 << 16;
const UNUSED_IDENTITY = '--restore-identity-file has no effect, because the source is not encrypted';
const FLAG_NAMES: FlagNames = {
  identity: '--restore-identity-file',
  target: '--restore-time',
  exactTarget: 'an earlier or later --restore-time',
};

/**
 * Builds the chosen state of the backup as a store that belongs to no cluster. The data directory still counts as empty.
 * @param views what the peers see at the same URL
 * @returns a description of that state
 * @throws ConfigError with the reason and the remedy
 */
export function* downloadBackup(env: Env, config: MemberConfig, views: readonly PeerView[]): Task<string> {
  const { dataDir, restoreFrom: url = '', restoreIdentityFile } = config;
  const log = env.log.with({ caller: 'store/server/start/from-backup.ts' });
  log.info('all members are empty; restoring the cluster from its backup', { url });
  discardDownload(env.disk, dataDir);
  const source = new RestoreSource(env, url, {
    onWait: (reason) => log.warn('the restore waits for the backup', { reason }),
  });
  try {
    const content = yield* source.find();
    const { store } = content;
    yield* mustCoverViews(content, views);
    if (content.kind === 'file') {
      if (restoreIdentityFile) log.warn(UNUSED_IDENTITY);
      return yield* buildFromSnapshot(env, config, store, content.name);
    }
    const identities = restoreIdentityFile ? readIdentities(env.disk, restoreIdentityFile) : [];
    return yield* buildState(env, log, config, { store, packer: env.packer, identities, flagNames: FLAG_NAMES });
  } catch (err) {
    if (err instanceof AssertionError) throw err;
    bestEffort(() => discardDownload(env.disk, dataDir));
    throw new ConfigError(`cannot restore the cluster from ${url}: ${(err as Error).message}`, { cause: err });
  } finally {
    source.close();
  }
}

function* buildState(env: Env, log: Logger, config: MemberConfig, archive: Archive): Task<string> {
  const catalogs = yield* readCatalogs(archive.store);
  const catalog = chooseHistory(catalogs, config.restoreHistory);
  const isUnencrypted = catalog.unencryptedFiles === catalog.snapshots.length + catalog.logFiles;
  if (isUnencrypted && config.restoreIdentityFile) log.warn(UNUSED_IDENTITY);
  const replica = yield* Replica.create(env, downloadedStore(config.dataDir));
  const { backend } = replica;
  try {
    const reached = yield* rebuild(replica, archive, catalog, restoreTargetOf(config), loggedEvents(env, log));
    // Bump past every history: clients may have seen later revisions than the restored one, even in a cluster from an earlier restore.
    const bumped = REVISION_JUMP + Math.max(...catalogs.map(({ newest }) => newest?.revision ?? 0));
    putCompactedJump(backend, bumped);
    backend.endLocal();
    yield* wait((done) => backend.flush(done));
    log.info('read the backup', {
      history: catalog.history,
      'backup-revision': reached.revision,
      'backup-time': isoTime(reached.time),
      'new-revision': bumped,
    });
    return `revision ${reached.revision} of ${isoTime(reached.time)} in the history ${catalog.history}`;
  } finally {
    yield* replica.close();
  }
}

/**
 * Requires a name if there are several histories. The newest is not safe to pick: members that came back empty without --restore-from
 * have also begun a history.
 */
function chooseHistory(catalogs: readonly Catalog[], name = ''): Catalog {
  if (catalogs.length === 0) {
    throw new Error(
      'there is no backup; give --restore-from the --backup-url of the lost cluster, or the URL of a snapshot file',
    );
  }
  const [chosen, another] = catalogs.filter(({ history }) => name === '' || history === name);
  if (chosen !== undefined && another === undefined) return chosen;
  const found = name === '' ? 'several histories' : `no history ${name}`;
  const choices = catalogs.map(
    ({ history, ranges }) => `${history} (${ranges.map(rangeText).join('; ') || 'incomplete'})`,
  );
  throw new Error(`the backup has ${found}; choose one of these with --restore-history: ${choices.join(', ')}`);
}

/** Errors never quote the path, since the operator may have passed the secret key itself by mistake. */
function readIdentities(disk: Disk, path: string): string[] {
  if (disk.size(path) < 0 || disk.isDirectory(path)) throw new Error('--restore-identity-file names no file');
  const identities = identitiesIn(disk.read(path, 0, IDENTITY_FILE_BYTES_MAX).toString());
  if (identities.some((line) => line.startsWith('AGE-SECRET-KEY-'))) return identities;
  throw new Error('--restore-identity-file has no secret key in the age format, which begins with AGE-SECRET-KEY-');
}

function loggedEvents({ clock }: Env, log: Logger): RebuildEvents {
  let reportedAt = clock.now();
  return {
    onProgress: (step, done, total) => {
      if (clock.now() - reportedAt < REPORT_MS) return;
      reportedAt = clock.now();
      log.info('reading the backup', { step, percent: Math.floor((100 * done) / Math.max(1, total)) });
    },
    onWarning: (message) => log.warn(message),
  };
}

/**
 * Gives the downloaded store the members and the IDs of the new cluster, and makes it the member's store. The last rename is the commit
 * point. After a crash before it, the directory still counts as empty. After it, the notes let the next start create the log.
 */
export function* installDownload(
  env: Env,
  dataDir: string,
  cluster: Bootstrap,
  founders: readonly string[],
): Task<void> {
  const { disk } = env;
  const { memberId, clusterId } = cluster;
  const backend = yield* wait<StoredBackend>((done) => openBackend(env, downloadedStore(dataDir), OFFLINE_RULES, done));
  try {
    for (const bucket of CLUSTER_BUCKETS) {
      for (const [key] of yield* rowsOf(backend, bucket)) backend.del(bucket, key);
      backend.endLocal();
    }
    putMembers(backend, membersOf(cluster));
    // A snapshot file gives no index. Its store is placed after a first election, ahead of the other founders with their empty logs.
    if (backend.appliedIndex === 0) backend.setApplied(cluster.entries.length + 1, 2);
    else backend.endLocal();
    backend.adopt({ memberId, clusterId });
  } finally {
    yield* wait((done) => backend.close(done));
  }
  disk.fsyncDir(downloadFolder(dataDir));
  setNote(disk, dataDir, 'founders', founders.join(' '));
  setNote(disk, dataDir, 'restored', hex(clusterId));
  // An interrupted first start may have left a store to which nothing was ever written.
  if (disk.isDirectory(storeFolder(dataDir))) disk.rename(storeFolder(dataDir), `${downloadFolder(dataDir)}/unused`);
  disk.rename(downloadedStore(dataDir), storeFolder(dataDir));
  disk.fsyncDir(memberFolder(dataDir));
}

export function discardDownload(disk: Disk, dataDir: string): void {
  if (disk.isDirectory(downloadFolder(dataDir))) disk.removeTree(downloadFolder(dataDir));
}

import { dirname } from 'node:path';
import type { Disk } from '../../../base/util/env.js';
import { fsyncIfAllowed } from '../../storage/wal/index.js';
import { ConfigError } from '../config.js';
import type { Folders } from '../data-dir/paths.js';
import { storeFolder } from '../data-dir/paths.js';

/**
 * Creates a member's folder and syncs it, its parent, and every folder that had to be created above. A folder's name is
 * stored in its parent: without that fsync a power cut can take the name, and the whole log with it. Synced at every
 * start, since an earlier one may have crashed between mkdir and fsync.
 */
export function makeMemberFolder(disk: Disk, dataDir: string): void {
  const member = `${dataDir}/member`;
  const parents = [dataDir, dirname(dataDir)];
  for (let above = dirname(dataDir); !disk.isDirectory(above) && dirname(above) !== above; ) {
    above = dirname(above);
    parents.push(above);
  }
  disk.mkdirp(member);
  disk.fsyncDir(member);
  for (const parent of parents) fsyncIfAllowed(disk, parent);
}

/** Names that only a Keel member creates in `member/`: the store and the log's mark. */
const OWN = new Set(['keel', 'wal.synced']);

export function hasOwnFiles(disk: Disk, dataDir: string): boolean {
  return disk.list(`${dataDir}/member`).some((name) => OWN.has(name));
}

/**
 * Refuses to start on etcd's data. An etcd started by mistake on a folder of Keel leaves a database there too; such a
 * folder is still accepted.
 * @throws ConfigError
 */
export function refuseForeignFolder(disk: Disk, dataDir: string): void {
  if (disk.size(`${dataDir}/member/snap/db`) < 0 || hasOwnFiles(disk, dataDir)) return;
  throw new ConfigError(
    `${dataDir} holds a database of etcd (member/snap/db), and is left as it is; add --import-etcd-data to convert it and go on ` +
      'as the same member, or make a new cluster from a snapshot of that etcd (keelutl snapshot restore)',
  );
}

/** Folder in which a restore works until its result is complete. The next restore replaces one that a crash has left. */
export function restoreFolder(dataDir: string): string {
  return `${dataDir}/member.restoring`;
}

/**
 * Refuses to start where a restore has begun and has not finished. Clients would take a new, empty cluster for the backup.
 * @throws ConfigError
 */
export function refuseUnfinishedRestore(disk: Disk, { dataDir, walDir }: Folders): void {
  if (!disk.isDirectory(restoreFolder(dataDir)) || disk.size(`${storeFolder(dataDir)}/KEEL`) >= 0) return;
  throw new ConfigError(
    `${dataDir} holds a restore that did not finish (member.restoring); unless it is still running, empty ${dataDir}${walDir ? ` and ${walDir}` : ''} and run "keelutl snapshot restore" again`,
  );
}

/** Adds the way out to the error of a start on a read-only file system. */
export function explainReadOnly(err: Error, { dataDir }: Folders): Error {
  if (!/EROFS|read-only file system/i.test(err.message)) return err;
  err.message += `; a member must write to its data directory: mount it read-write, copy it to another disk, or save its keys with "keelutl snapshot save FILE --data-dir ${dataDir}"`;
  return err;
}

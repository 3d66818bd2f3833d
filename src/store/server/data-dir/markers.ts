/** The lock of a data directory, its notes, and the marker that says that Keel ran on it last. */
import { dirname, resolve } from 'node:path';
import type { Disk, Env, Unlock } from '../../../base/util/interfaces/env.js';
import { isoTime } from '../../../base/util/text/iso-time.js';
import { BackendError } from '../../storage/backend/index.js';
import { fsyncIfAllowed } from '../../storage/wal/index.js';
import type { Folders, Note } from './paths.js';
import { hasSeparateLog, lockFile, logFolder, memberFolder, notePath, snapFolder } from './paths.js';

/**
 * Creates `member/`, and syncs it and the folders above it. A folder's name is stored in its parent, so without that fsync a
 * power cut can lose the whole log. Every start syncs them, since an earlier start may have crashed between mkdir and fsync.
 */
export function makeMemberFolder(disk: Disk, dataDir: string): void {
  const parents = [dataDir, dirname(dataDir)];
  for (let above = dirname(dataDir); !disk.isDirectory(above) && dirname(above) !== above; ) {
    above = dirname(above);
    parents.push(above);
  }
  disk.mkdirp(memberFolder(dataDir));
  disk.fsyncDir(memberFolder(dataDir));
  for (const parent of parents) fsyncIfAllowed(disk, parent);
}

/** Locks a data directory and its --wal-dir, and creates them if they are missing. @throws BackendError ERR_LOCKED */
export function lockDataDir(disk: Disk, folders: Folders): Unlock {
  makeMemberFolder(disk, folders.dataDir);
  const unlock = disk.lock(lockFile(folders.dataDir), 'exclusive');
  if (unlock === null) throw inUse(`--data-dir=${folders.dataDir}`);
  try {
    const unlockLog = hasSeparateLog(folders) ? lockFolder(disk, logFolder(folders)) : () => {};
    if (unlockLog === null) throw inUse(`--wal-dir=${folders.walDir}`);
    return () => {
      unlockLog();
      unlock();
    };
  } catch (err) {
    unlock();
    throw err;
  }
}

/** Locks the folder of --wal-dir or of an import. @returns null if another process holds it */
export function lockFolder(disk: Disk, dir: string): Unlock | null {
  disk.mkdirp(`${dir}/lock`);
  return disk.lock(`${dir}/lock/LOCK`, 'exclusive');
}

function inUse(flag: string): BackendError {
  const text = `${flag}: another process has it open, and holds its lock; stop that one, or give each member its own`;
  return new BackendError('ERR_LOCKED', text);
}

/** Texts that take the place of etcd's database. etcd cannot open such a file and exits, instead of serving an empty store. */
const MARKERS = {
  own: 'This is a data directory of Keel. Keep this file: it stops etcd from starting here.\n',
  // An imported directory is recognized by exactly this text.
  imported:
    'Keel has imported this data directory (--import-etcd-data). Keep this file: it stops etcd from starting here.\n',
};

export type Marker = keyof typeof MARKERS;

/** The warning for operators who come from etcd, whose manual allows a copy of that file as a backup. */
export const COPIES_HAVE_NO_KEYS =
  'A job that copies member/snap/db saves no key from Keel, where that file is only a marker. Use "keelctl snapshot save" or --backup-url.';

/** Whether a file that should be a database is a copy of a marker. */
export function isMarker(file: { readonly size: number; read(offset: number, length: number): Buffer }): boolean {
  return Object.values(MARKERS).some((text) => file.size === text.length && String(file.read(0, file.size)) === text);
}

export function readMarker(disk: Disk, dataDir: string): Marker | null {
  const text = readText(disk, `${snapFolder(dataDir)}/db`);
  return text === MARKERS.own ? 'own' : text === MARKERS.imported ? 'imported' : null;
}

/** Writes the marker atomically, since etcd would treat an empty file as a new database. */
export function writeMarker(disk: Disk, snap: string, marker: Marker): void {
  disk.mkdirp(snap);
  writeFile(disk, `${snap}/db.new`, MARKERS[marker]);
  disk.rename(`${snap}/db.new`, `${snap}/db`);
  for (const dir of [snap, dirname(snap)]) disk.fsyncDir(dir);
}

/** @returns null if there is no such note */
export function readNote(disk: Disk, dataDir: string, note: Note): string | null {
  return readText(disk, notePath(dataDir, note))?.trimEnd() ?? null;
}

/** Durably writes a note, or removes it if `text` is null. Writes nothing if the note is unchanged. */
export function setNote(disk: Disk, dataDir: string, note: Note, text: string | null): void {
  if (readNote(disk, dataDir, note) === text) return;
  if (text !== null) return writeFile(disk, notePath(dataDir, note), `${text}\n`);
  disk.unlink(notePath(dataDir, note));
  disk.fsyncDir(memberFolder(dataDir));
}

/** Notes for the operator where a recovery has taken the data from. The runbook shows this note, and Keel never reads it. */
export function noteSource({ disk, clock }: Pick<Env, 'disk' | 'clock'>, dataDir: string, what: string): void {
  setNote(disk, dataDir, 'source', `${isoTime(clock.wall())}: ${what}`);
}

/** Notes where the log is, so that a start without --wal-dir, or without its disk, is refused. */
export function noteLogFolder(disk: Disk, folders: Folders): void {
  setNote(disk, folders.dataDir, 'wal.replacing', null);
  setNote(disk, folders.dataDir, 'wal.path', hasSeparateLog(folders) ? resolve(logFolder(folders)) : null);
}

/** Describes the log's folder, in words that change with a copy and stay after a reboot. Null if there is no folder to describe. */
export function identifyLog(disk: Disk, folders: Folders): string | null {
  const identity = disk.isDirectory(logFolder(folders)) ? disk.identify?.(logFolder(folders)) : undefined;
  return identity === undefined
    ? null
    : `inode ${identity.inode}, created ${identity.createdAt || 'at an unknown time'}`;
}

/** Reads the IDs of the volumes on which --auto-rejoin has founded the cluster. Other clusters have none. */
export function readFounders(disk: Disk, dataDir: string): string[] {
  return readNote(disk, dataDir, 'founders')?.match(/\b[0-9a-f]{16}\b/g) ?? [];
}

/** Writes a small file, and syncs the file and its directory. */
export function writeFile(disk: Disk, path: string, content: string | Buffer): void {
  const bytes = Buffer.from(content);
  const file = disk.open(path, { create: true });
  try {
    file.writeSync(0, bytes);
    file.truncateSync(bytes.length);
    file.syncSync();
  } finally {
    file.close();
  }
  disk.fsyncDir(dirname(path));
}

function readText(disk: Disk, path: string): string | null {
  return disk.size(path) < 0 ? null : disk.read(path, 0, 4096).toString();
}

/**
 * Checks of the log's folder. With --wal-dir a member's data are in two places, and a flag that is missing or wrong looks like
 * a lost or a damaged log. A repair would then drop acknowledged entries, or move the log of another member aside.
 */
import { resolve, sep } from 'node:path';
import type { Disk } from '../../../base/util/env.js';
import { hex } from '../../../base/util/hex.js';
import type { Metadata } from '../../../base/wire/index.js';
import { readKeelFile } from '../../storage/backend/index.js';
import { readMark, readOwner, Wal } from '../../storage/wal/index.js';
import { ConfigError } from '../config.js';
import { notePath } from '../data-dir/damage.js';
import type { Folders } from '../data-dir/paths.js';
import { logFolder, markFile, memberFolder, storeFolder } from '../data-dir/paths.js';

/** Lock in a separate folder of the log, which the store's lock does not cover. */
export const LOG_LOCK = 'lock';

/** Whether the log is elsewhere than in `<data-dir>/member/wal`. */
export function hasSeparateLog(folders: Folders): boolean {
  return resolve(logFolder(folders)) !== resolve(logFolder({ dataDir: folders.dataDir }));
}

/** Whether this member has ever written to a log. */
export function hasStarted(disk: Disk, folders: Folders): boolean {
  return Wal.promise(disk, logFolder(folders), markFile(folders.dataDir)) !== null;
}

/**
 * Checks that the folder holds this member's log, or that a new log may be made there. Writes nothing.
 * @throws ConfigError
 */
export function checkLogFolder(disk: Disk, folders: Folders): void {
  const { dataDir } = folders;
  const dir = logFolder(folders);
  const last = lastFolder(disk, dataDir);
  if (!hasSeparateLog(folders) && last === null) return;
  if ((resolve(dir) + sep).startsWith(resolve(storeFolder(dataDir)) + sep)) {
    throw new ConfigError(`--wal-dir=${dir} is within the store; give the log a folder of its own`);
  }
  if (Wal.exists(disk, dir)) return mustBeOwnLog(disk, dataDir, dir);
  const before = last ?? logFolder({ dataDir });
  if (resolve(before) !== resolve(dir) && Wal.exists(disk, before)) {
    throw new ConfigError(
      `the log of ${dataDir} is in ${before}, not in ${dir}; give --wal-dir=${before}, or move its *.wal files while the member is stopped`,
    );
  }
  const consent = notePath(dataDir, 'log');
  if (!hasStarted(disk, folders) || disk.size(consent) >= 0 || disk.size(replacingNote(dataDir)) >= 0) return;
  throw new ConfigError(
    `${dir} holds no log, and that of ${dataDir} was last in ${before}; mount its disk, or correct --wal-dir. If the log is lost, create the empty file ${consent} to have it rebuilt from the peers`,
  );
}

function mustBeOwnLog(disk: Disk, dataDir: string, dir: string): void {
  const found = readOwner(disk, dir);
  const own = readMark(disk, dir, markFile(dataDir))?.metadata ?? storeOwner(disk, dataDir);
  const whose = found === null ? 'a log' : `the log of ${nameOf(found)}`;
  if (own === null) {
    throw new ConfigError(
      `${dir} holds ${whose}, but ${dataDir} has no data; correct --data-dir or --wal-dir, or for a new member give two empty folders`,
    );
  }
  if (found !== null && nameOf(found) !== nameOf(own)) {
    throw new ConfigError(`${dir} holds ${whose}, but ${dataDir} belongs to ${nameOf(own)}; correct --wal-dir`);
  }
}

function storeOwner(disk: Disk, dataDir: string): Metadata | null {
  const owner = readKeelFile(disk, storeFolder(dataDir))?.owner;
  return owner ? { nodeId: owner.memberId, clusterId: owner.clusterId } : null;
}

function nameOf({ nodeId, clusterId }: Metadata): string {
  return `member ${hex(nodeId)} of cluster ${hex(clusterId)}`;
}

/** Empty file that exists from before a repair sets the log aside until there is a new one. No disk is missing meanwhile. */
export function replacingNote(dataDir: string): string {
  return `${memberFolder(dataDir)}/wal.replacing`;
}

/** File in `member/` with the path of a separate log. */
const PATH_NOTE = 'wal.path';

function lastFolder(disk: Disk, dataDir: string): string | null {
  const path = `${memberFolder(dataDir)}/${PATH_NOTE}`;
  return disk.size(path) <= 0 ? null : disk.read(path, 0, 4096).toString().trimEnd();
}

/**
 * Notes where the log is, so that a start without --wal-dir, or without its disk, is refused.
 * @param member folder that is `<data-dir>/member`, or will be
 */
export function noteLogFolder(disk: Disk, folders: Folders, member = memberFolder(folders.dataDir)): void {
  if (disk.size(replacingNote(folders.dataDir)) >= 0) {
    disk.unlink(replacingNote(folders.dataDir));
    disk.fsyncDir(member);
  }
  const now = hasSeparateLog(folders) ? resolve(logFolder(folders)) : null;
  if (now === lastFolder(disk, folders.dataDir)) return;
  const path = `${member}/${PATH_NOTE}`;
  if (now === null) disk.unlink(path);
  else {
    const file = disk.open(path, { create: true });
    try {
      const text = Buffer.from(`${now}\n`);
      file.writeSync(0, text);
      file.truncateSync(text.length);
      file.syncSync();
    } finally {
      file.close();
    }
  }
  disk.fsyncDir(member);
}

import type { Disk } from '../../../base/util/env.js';
import { BackendError } from '../../storage/backend/index.js';
import { WalError } from '../../storage/wal/index.js';
import type { Folders } from './paths.js';
import { logFolder, memberFolder, storeFolder } from './paths.js';

export type DamagedPart = 'log' | 'store';

export interface Damage {
  readonly part: DamagedPart;
  /** Damaged file, or its folder if no single file is known. */
  readonly file: string;
  /** Byte offset in the file, or -1. */
  readonly offset: number;
  readonly reason: string;
}

/** Damage that the member cannot repair by itself; the message names the way out. */
export class DamageError extends Error {
  override readonly name = 'DamageError';
  readonly code = 'ERR_DAMAGED';
  readonly damage: Damage;

  constructor(damage: Damage, wayOut: string) {
    super(`damaged ${damage.part}: ${where(damage)}: ${damage.reason}; ${wayOut}`);
    this.damage = damage;
  }
}

export function where({ file, offset }: Damage): string {
  return offset < 0 ? file : `${file} at byte ${offset}`;
}

/**
 * Returns the damage if the error means that the disk's bytes differ from those written. Null for failed reads and writes
 * (EIO, ENOSPC, fsync), which need not have damaged anything, and for errors of configuration.
 */
export function damageOf(err: Error, folders: Folders): Damage | null {
  if (err instanceof WalError) {
    if (err.code !== 'ERR_WAL_ROT' && err.code !== 'ERR_WAL_MISSING' && err.code !== 'ERR_WAL_GAP') return null;
    return { part: 'log', file: err.file || logFolder(folders), offset: err.offset, reason: err.reason };
  }
  if (err instanceof BackendError) {
    if (err.code !== 'ERR_CORRUPT' && err.code !== 'ERR_HOLE') return null;
    return { part: 'store', file: storeFolder(folders.dataDir), offset: -1, reason: err.message };
  }
  return null;
}

/** File that makes the next start set a part aside, because damage was found while the member ran. */
export function notePath(dataDir: string, part: DamagedPart): string {
  return `${memberFolder(dataDir)}/${part}.damaged`;
}

/**
 * Notes on disk that a part is damaged; the caller then stops the member. The next start might not notice by itself: it does
 * not read every row, and a log that lost its end can look intact.
 */
export function noteDamage(disk: Disk, dataDir: string, part: DamagedPart, reason: string): void {
  writeNote(disk, dataDir, notePath(dataDir, part), reason);
}

/** Notes that the state differs from the cluster's, which the log would only repeat. The member does not start again. */
export function noteDiffering(disk: Disk, dataDir: string, reason: string): void {
  writeNote(disk, dataDir, differsPath(dataDir), reason);
}

/** @throws Error with the reason given to `noteDiffering` */
export function mustNotDiffer(disk: Disk, dataDir: string): void {
  const path = differsPath(dataDir);
  const size = disk.size(path);
  if (size >= 0) throw new Error(`${path}: ${disk.read(path, 0, Math.min(size, 4096)).toString().trim()}`);
}

function differsPath(dataDir: string): string {
  return `${memberFolder(dataDir)}/state.differs`;
}

function writeNote(disk: Disk, dataDir: string, path: string, reason: string): void {
  try {
    const file = disk.open(path, { create: true });
    file.truncateSync(0);
    file.writeSync(0, Buffer.from(`${reason}\n`));
    file.syncSync();
    file.close();
    disk.fsyncDir(memberFolder(dataDir));
  } catch {
    // Without the note the damage is found when it is next read.
  }
}

export function readNote(disk: Disk, folders: Folders): Damage | null {
  const { dataDir } = folders;
  for (const part of ['store', 'log'] as const) {
    const path = notePath(dataDir, part);
    const size = disk.size(path);
    if (size < 0) continue;
    const reason = disk.read(path, 0, Math.min(size, 4096)).toString().trim();
    const file = part === 'store' ? storeFolder(dataDir) : logFolder(folders);
    return { part, file, offset: -1, reason: reason || 'found while the member ran' };
  }
  return null;
}

/** Damaged files: how they are recognized, noted for the next start, and set aside during that start. */
import { basename } from 'node:path';
import type { Disk, Env } from '../../../base/util/interfaces/env.js';
import { BackendError } from '../../storage/backend/index.js';
import { segmentsAmong, WalError } from '../../storage/wal/index.js';
import { readNote, setNote, writeFile } from './markers.js';
import type { Folders } from './paths.js';
import { logFolder, markFile, memberFolder, notePath, REMOVED_DATA, SET_ASIDE, storeFolder } from './paths.js';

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

function where({ file, offset }: Damage): string {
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

/**
 * Notes on disk that a part is damaged; the caller then stops the member. The next start might not notice by itself: it does
 * not read every row, and a log that lost its end can look intact.
 */
export function noteDamage(disk: Disk, dataDir: string, part: DamagedPart, reason: string): void {
  bestEffort(() => writeFile(disk, notePath(dataDir, `${part}.damaged`), `${reason}\n`));
}

/** Notes that the state differs from the cluster's. The member does not start again, since a replay would reach the same state. */
export function noteDiffering(disk: Disk, dataDir: string, reason: string): void {
  bestEffort(() => writeFile(disk, notePath(dataDir, 'state.differs'), `${reason}\n`));
}

export function readNotedDamage(disk: Disk, folders: Folders): Damage | null {
  for (const part of ['log', 'store'] as const) {
    const reason = readNote(disk, folders.dataDir, `${part}.damaged`);
    const file = part === 'store' ? storeFolder(folders.dataDir) : logFolder(folders);
    if (reason !== null) return { part, file, offset: -1, reason: reason || 'found while the member ran' };
  }
  return null;
}

/** Runs a write and ignores its errors. A full or failing disk must neither hide the damage being noted nor prevent its repair. */
export function bestEffort(write: () => void): void {
  try {
    write();
  } catch {
    // The member logs the same information.
  }
}

/**
 * Removes the log's mark, so that a single voter can start from a copy made while it ran. In such a copy the mark is newer than the log.
 */
export function acceptCopy({ disk, log }: Env, folders: Folders, lastIndex: number): void {
  disk.unlink(markFile(folders.dataDir));
  disk.fsyncDir(memberFolder(folders.dataDir));
  log.warn(
    'the write-ahead log ends before its last sync, as in a copy of a running member; the writes after its end are missing',
    { caller: 'store/server/data-dir/damage.ts', dir: logFolder(folders), 'last-index': lastIndex },
  );
}

/**
 * Moves parts to member/damaged-<n>, where they can be examined or restored. After a crash during the move, the next start
 * finds files missing and continues the repair.
 */
export function setAside(env: Env, config: Folders, parts: readonly DamagedPart[], damage: Damage): void {
  const { disk } = env;
  const { dataDir } = config;
  const [log, store] = [logFolder(config), storeFolder(dataDir)];
  const member = memberFolder(dataDir);
  const used = [member, log, store]
    .flatMap((dir) => disk.list(dir))
    .map((name) => Number(SET_ASIDE.exec(name)?.[1] ?? 0));
  const aside = `${member}/damaged-${Math.max(0, ...used) + 1}`;
  const places = new Set([aside]);
  disk.mkdirp(aside);
  const text = { 'wall-ms': env.clock.wall(), part: damage.part, where: where(damage), reason: damage.reason };
  bestEffort(() => writeFile(disk, `${aside}/REASON`, `${JSON.stringify(text)}\n`));
  if (parts.includes('log')) {
    const mark = markFile(dataDir);
    // Copy the mark, since it holds our vote and the new log needs it.
    bestEffort(() => writeFile(disk, `${aside}/wal.synced`, disk.read(mark, 0, Math.max(0, disk.size(mark)))));
    // Leave a note until the new log exists, or the next start would mistake the empty --wal-dir for a missing disk.
    setNote(disk, dataDir, 'wal.replacing', '');
    // Move only the segments: other files in --wal-dir are not ours.
    const segments = segmentsAmong(disk.list(log)).map(({ name }) => name);
    places.add(moveContent(disk, log, segments, aside, 'wal'));
  }
  if (parts.includes('store')) places.add(moveContent(disk, store, disk.list(store), aside, 'keel'));
  // Sync the moves before deleting the notes: a crash must not leave damaged parts in place without their note.
  disk.fsyncDir(aside);
  disk.fsyncDir(member);
  for (const part of parts) setNote(disk, dataDir, `${part}.damaged`, null);
  // An empty note says that the store is new, but that its hash has yet to agree.
  if (parts.includes('store') && readNote(disk, dataDir, 'state.diverged'))
    setNote(disk, dataDir, 'state.diverged', '');
  env.log.error('damaged data was set aside; this member is repaired from its log or from its peers', {
    caller: 'store/server/data-dir/damage.ts',
    damaged: damage.part,
    file: damage.file,
    offset: damage.offset,
    reason: damage.reason,
    'set-aside': parts.join(' and '),
    to: [...places].join(' and '),
  });
}

/**
 * Moves `names` in `from` to `aside/name`. Keeps the folder itself, which may be a mount point or a link to another disk; in
 * that case the files move to a new folder within it.
 * @returns the folder that now holds the files: `aside`, or the new folder within `from`
 */
export function moveContent(disk: Disk, from: string, names: string[], aside: string, name: string): string {
  // Move the last files first: the files left after a crash are then incomplete, which the next start detects as damage.
  const files = names.filter((file) => file !== 'lost+found' && !SET_ASIDE.test(file) && !REMOVED_DATA.test(file));
  const [first, ...others] = files.reverse();
  if (first === undefined) return aside;
  let to = `${aside}/${name}`;
  disk.mkdirp(to);
  try {
    disk.rename(`${from}/${first}`, `${to}/${first}`);
  } catch (err) {
    if ((err as { code?: string }).code !== 'EXDEV') throw err;
    disk.removeTree(to);
    to = `${from}/${basename(aside)}`;
    disk.mkdirp(to);
    disk.rename(`${from}/${first}`, `${to}/${first}`);
  }
  for (const file of others) disk.rename(`${from}/${file}`, `${to}/${file}`);
  disk.fsyncDir(to);
  disk.fsyncDir(from);
  return to.startsWith(aside) ? aside : to;
}

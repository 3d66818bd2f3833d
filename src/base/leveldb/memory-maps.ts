/**
 * Makes LevelDB read its tables instead of mapping them: a disk error in a mapped file kills the process with SIGBUS, where
 * a read just fails. LevelDB has no option for it, so a store of empty tables, a filler, uses up all maps while a real store
 * is open. LevelDB counts its maps for the process, but a filler belongs to one thread and is closed with it.
 */

import { randomBytes } from 'node:crypto';
import { linkSync, mkdirSync, readFileSync, rmSync, truncateSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isMainThread } from 'node:worker_threads';
import { ClassicLevel } from 'classic-level';
import { crc32c } from '../util/bytes/crc32c.js';
import { varints } from '../util/bytes/varint.js';
import type { Logger } from '../util/interfaces/log.js';
import { usesTrick } from '../util/runtime/tricks.js';
import { masked } from './manifest.js';
import { TABLE_MAGIC } from './tables.js';

/** Number of tables that LevelDB maps into memory in a process (env_posix.cc, MaxMmaps). It reads all others. */
const MAPS = 1000;
const LAST_LEVEL = 6;
/** Interval of checks whether another thread still has its fillers. */
const CHECK_MS = 1000;
const RISK = 'a disk error may end the process with SIGBUS instead of failing a read';

interface Holder {
  readonly dir: string;
  readonly log: Logger;
}

/** Name of this thread's fillers, by which it finds them among the maps of the process. */
const OWN = randomBytes(4).toString('hex');
/** Open stores of this thread. */
const holders = new Set<Holder>();
let fillers: ClassicLevel<Buffer, Buffer>[] = [];
/** Maps that the fillers of all threads had at the last check. */
let lastSeen = MAPS;
let timer: NodeJS.Timeout | undefined;
let steps = Promise.resolve();

/**
 * Keeps the maps used up until the returned function is called. Logs a warning where that cannot be ensured.
 * @param dir parent of a temporary folder
 */
export async function holdMaps(dir: string, log: Logger): Promise<() => Promise<void>> {
  if (!usesTrick('level-maps')) return async () => {};
  // LevelDB maps nothing on Windows or with 32 bits.
  if (process.platform === 'win32' || ['arm', 'ia32'].includes(process.arch)) return async () => {};
  const holder = { dir, log };
  await inTurn(async () => {
    holders.add(holder);
    await fill(holder);
  });
  return () => inTurn(async () => (holders.delete(holder) && holders.size === 0 ? release() : undefined));
}

function inTurn(step: () => Promise<void>): Promise<void> {
  steps = steps.then(step);
  return steps;
}

/** Takes the maps that no filler has, for a new store or, without one, after another thread has given some back. */
async function fill(opened?: Holder): Promise<void> {
  const [first] = holders;
  const holder = opened ?? first;
  if (holder === undefined) return;
  const { dir, log } = holder;
  let seen = countMaps();
  const used = seen?.all ?? fillers.length * MAPS;
  if (used < (opened === undefined ? lastSeen : MAPS)) {
    if (opened === undefined)
      log.warn(`a member in another thread has ended; tables opened since may be mapped, where ${RISK}`);
    await openFiller(join(dir, 'maps'), MAPS - used).catch((err: Error) =>
      log.warn(`the store's tables are mapped into memory: ${RISK}`, { error: err.message }),
    );
    seen = countMaps();
  }
  if (seen === null) {
    if (!isMainThread) log.warn(`this member runs in a worker thread: once one in another thread has ended, ${RISK}`);
    return;
  }
  lastSeen = seen.all;
  clearTimeout(timer);
  if (seen.own < seen.all) timer = setTimeout(() => void inTurn(() => fill()), CHECK_MS).unref();
}

async function release(): Promise<void> {
  clearTimeout(timer);
  await Promise.allSettled(fillers.map((db) => db.close()));
  fillers = [];
}

/** @returns the maps of all fillers and of this thread's; null on a system without /proc */
function countMaps(): { all: number; own: number } | null {
  try {
    const names = readFileSync('/proc/self/maps', 'latin1').match(/\/maps\/[0-9a-f]{8}\/\d{6}\.ldb/g) ?? [];
    return { all: names.length, own: names.filter((name) => name.includes(OWN)).length };
  } catch {
    return null;
  }
}

/** Opens a filler of `count` tables, and deletes its files. */
async function openFiller(parent: string, count: number): Promise<void> {
  const dir = join(parent, OWN);
  rmSync(parent, { recursive: true, force: true });
  try {
    mkdirSync(parent, { mode: 0o700 });
    mkdirSync(dir);
    const table = emptyTable();
    const first = join(dir, nameOf(0));
    writeFileSync(first, table);
    for (let i = 1; i < count; i++) linkSync(first, join(dir, nameOf(i)));
    writeFileSync(join(dir, 'MANIFEST-000001'), manifest(table.length, count));
    writeFileSync(join(dir, 'CURRENT'), 'MANIFEST-000001\n');
    const db = new ClassicLevel<Buffer, Buffer>(dir, { keyEncoding: 'buffer', maxOpenFiles: 2 * MAPS });
    await db.open();
    fillers.push(db);
    // A table is mapped at its first read.
    for (let i = 0; i < count; i++) db.getSync(keyOf(i));
    // All maps are of this one file, and nobody reads them again: their pages, 4 MB in all, are given back.
    truncateSync(first);
    // Faster than letting rmSync list them.
    for (let i = 0; i < count; i++) unlinkSync(join(dir, nameOf(i)));
  } finally {
    rmSync(parent, { recursive: true, force: true });
  }
}

const FIRST_NUMBER = 10;

function nameOf(i: number): string {
  return `${String(FIRST_NUMBER + i).padStart(6, '0')}.ldb`;
}

function keyOf(i: number): Buffer {
  return Buffer.from([i >>> 8, i & 0xff]);
}

/** A table of one empty block, used as index and metaindex, and the footer (format: tables.ts). */
function emptyTable(): Buffer {
  const block = Buffer.from([0, 0, 0, 0, 1, 0, 0, 0, 0]);
  const footer = Buffer.alloc(48);
  footer.set([0, 8, 0, 8]);
  footer.writeBigUInt64LE(TABLE_MAGIC, 40);
  return Buffer.concat([block, u32(masked(crc32c(block))), footer]);
}

/** A MANIFEST with all tables, each with its own key in the last level, which is never compacted. */
function manifest(tableBytes: number, count: number): Buffer {
  const comparator = Buffer.from('leveldb.BytewiseComparator');
  const edit = [Buffer.from([1, comparator.length]), comparator, varints(2, 3, 3, FIRST_NUMBER + MAPS, 4, 1)];
  for (let i = 0; i < count; i++) {
    const key = Buffer.concat([Buffer.from([10]), keyOf(i), Buffer.from([1, 1, 0, 0, 0, 0, 0, 0])]);
    edit.push(varints(7, LAST_LEVEL, FIRST_NUMBER + i, tableBytes), key, key);
  }
  const record = Buffer.concat([Buffer.from([1]), ...edit]);
  const length = record.length - 1;
  return Buffer.concat([u32(masked(crc32c(record))), Buffer.from([length & 0xff, length >>> 8]), record]);
}

function u32(n: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(n);
  return bytes;
}

/** Separates the intact rows of a damaged store from the damaged rows, and finds out which keys the damaged rows belonged to. */

import { crc32c } from '../../base/util/bytes/crc32c.js';
import { withoutFlippedBit } from '../../base/util/bytes/flipped-bit.js';
import { TextMap } from '../../base/util/collections/text-map.js';
import type { KvRow } from '../../base/util/interfaces/env.js';
import { decodeKeyValue, encodeKeyValueKeyOnly } from '../../base/wire/key-value.js';
import { Reader } from '../../base/wire/reader.js';
import type { StoredRows } from '../storage/backend/index.js';
import { BUCKET_MAX, BUCKET_NAMES, Bucket, storedRow } from '../storage/backend/index.js';
import { bucketEnd, CRC_BYTES, EMPTY_BYTES, rowBytes, rowKey, sealed, unsealed } from '../storage/backend/row.js';
import { SCHEDULED_COMPACT } from './compactor.js';
import { EntryReader } from './keys/checkpoint-entry.js';
import { encodeRevision, mainOf, REVISION_BYTES, subOf } from './revision.js';
import { jumpOrigin } from './skips.js';

/** A write that cannot be read any more. */
export interface LostWrite {
  readonly revision: number;
  /** Null if nothing tells which key was written. */
  readonly key: string | null;
  /** Whether the key has a newer write, so that only its history is affected. */
  readonly isSuperseded: boolean;
}

export interface Salvage {
  /**
   * The intact rows, plus a tombstone for each key whose newest write is lost. Without the tombstone, the key's older value would be
   * mistaken for its current value.
   */
  readonly rows: StoredRows;
  /** Number of rows in the store's files, intact or not. */
  readonly foundRows: number;
  /** Highest revision of which a row is left, or that was compacted. */
  readonly lastRevision: number;
  readonly rowCount: number;
  readonly sizeInUse: number;
  readonly lostWrites: readonly LostWrite[];
  /** Ranges of revisions, both ends included, of which no row is left and no key is known. */
  readonly gaps: readonly (readonly [number, number])[];
  /** Damaged rows of leases, users, roles and the like. */
  readonly lostRows: readonly { readonly bucket: string; readonly key: Buffer }[];
}

interface Write {
  readonly main: number;
  readonly sub: number;
  key: string | null;
}

const FIRST_ROW = Buffer.from([Bucket.key]);

/**
 * Reads the whole store once. Holds every key in memory, but no values.
 * @param checkpoint blocks of the store's index checkpoint, as far as they can be read: it has the key of each revision
 */
export function salvage(stored: StoredRows, checkpoint: Iterable<Buffer>): Salvage {
  const lost = new TextMap<Write>();
  const lostRows: Salvage['lostRows'][number][] = [];
  const gaps: [number, number][] = [];
  /** Newest intact write of each key. */
  const newest = new TextMap<Write>();
  const totals = { foundRows: 0, rowCount: 0, sizeInUse: EMPTY_BYTES };
  const count = ([key, value]: KvRow): void => {
    totals.rowCount++;
    totals.sizeInUse += rowBytes(key.length - 1, value.length - CRC_BYTES);
  };
  let last = Math.max(compactRevision(stored), 1);
  for (const row of stored(FIRST_ROW, bucketEnd(BUCKET_MAX))) {
    const value = intactValue(row);
    const [bucket, key] = [row[0][0]!, row[0].subarray(1)];
    totals.foundRows++;
    if (value !== null) count(row);
    if (bucket !== Bucket.key || !isRevision(key)) {
      if (value === null) lostRows.push({ bucket: BUCKET_NAMES[bucket]!, key });
      continue;
    }
    const write = { main: mainOf(key), sub: subOf(key), key: value ? decodeKeyValue(value).key : guessKey(row) };
    if (value === null) lost.set(idOf(write), write);
    else newest.set(write.key!, write);
    // Every revision after the last compaction has a row, unless a recovery has skipped it.
    const previous = (value !== null && jumpOrigin(value)) || write.main - 1;
    if (previous > last) gaps.push([last + 1, previous]);
    last = Math.max(last, write.main);
  }
  for (const write of writesOf(checkpoint)) {
    const isMissing = write.isLive && isBefore(newest.get(write.key!), write);
    if (isMissing || lost.has(idOf(write))) lost.set(idOf(write), write);
  }
  const writes = [...lost.values()].sort((a, b) => a.main - b.main || a.sub - b.sub);
  for (const write of writes)
    if (write.key !== null && isBefore(newest.get(write.key), write)) newest.set(write.key, write);
  const isNewest = (write: Write): boolean => write.key === null || newest.get(write.key) === write;
  const deletions = writes.filter((write) => write.key !== null && isNewest(write)).map(deletionOf);
  deletions.forEach(count);
  return {
    rows: (gte, lt) =>
      intactRows(
        stored(gte, lt),
        deletions.filter(([key]) => key.compare(gte) >= 0 && key.compare(lt) < 0),
      ),
    ...totals,
    lastRevision: last,
    lostWrites: writes.map((write) => ({ revision: write.main, key: write.key, isSuperseded: !isNewest(write) })),
    gaps,
    lostRows,
  };
}

function* intactRows(rows: Iterable<KvRow>, deletions: readonly KvRow[]): Generator<KvRow, void> {
  let next = 0;
  for (const row of rows) {
    if (intactValue(row) === null) continue;
    while (next < deletions.length && deletions[next]![0].compare(row[0]) < 0) yield deletions[next++]!;
    yield row;
  }
  yield* deletions.slice(next);
}

function intactValue([key, stored]: KvRow): Buffer | null {
  try {
    return unsealed(key, stored);
  } catch {
    return null;
  }
}

function compactRevision(stored: StoredRows): number {
  const key = rowKey(Bucket.meta, SCHEDULED_COMPACT);
  const value = intactValue([key, storedRow(stored, key) ?? Buffer.alloc(0)]);
  return value === null ? 0 : mainOf(value);
}

function isRevision(key: Buffer): boolean {
  return key.length >= REVISION_BYTES && key.toString('latin1', 8, 9) === '_';
}

function idOf({ main, sub }: Write): string {
  return `${main}.${sub}`;
}

function isBefore(a: Write | undefined, b: Write): boolean {
  return a === undefined || (a.main - b.main || a.sub - b.sub) < 0;
}

function deletionOf({ main, sub, key }: Write): KvRow {
  const id = rowKey(Bucket.key, encodeRevision(main, sub, { isTombstone: true }));
  return [id, sealed(id, encodeKeyValueKeyOnly(key!))];
}

/**
 * Reads the key at the start of a damaged row. The key is trusted if a single flipped bit can be repaired, or if the row's own revision
 * still follows the key.
 */
function guessKey([id, stored]: KvRow): string | null {
  if (stored.length < CRC_BYTES) return null;
  const value = stored.subarray(0, -CRC_BYTES);
  const mended = withoutFlippedBit(value, crc32c(value, crc32c(id)) ^ stored.readUInt32BE(value.length));
  try {
    if (mended !== null) return decodeKeyValue(mended).key;
    const r = new Reader(stored);
    const key = r.tag() === 0x0a ? r.latin1() : null;
    const isPlausible = r.tag() === 0x10 && r.int() > 0 && r.tag() === 0x18 && r.int() === mainOf(id.subarray(1));
    return isPlausible ? key : null;
  } catch {
    return null;
  }
}

/** @returns writes with `isLive` set if they made the newest value of their key */
function* writesOf(checkpoint: Iterable<Buffer>): Generator<Write & { isLive: boolean }, void> {
  for (const block of checkpoint) {
    for (const entry = new EntryReader(block); entry.at < block.length; ) {
      entry.next();
      const { key } = entry;
      yield { key, main: entry.main, sub: entry.sub, isLive: entry.version > 0 };
      while (entry.nextOlder()) yield { key, main: entry.olderMain, sub: entry.olderMark >>> 1, isLive: false };
    }
  }
}

import { crc32c } from '../../../base/util/crc32c.js';
import type { ObjectStore } from '../../../base/util/object-store.js';
import type { Task } from '../../../base/util/task.js';
import { putUint32 } from '../../../base/util/uint32.js';
import { decodeEntry, entryWire } from '../../../base/wire/index.js';
import type { Entry } from '../../raft/index.js';
import type { BackupFile, Mark } from './layout.js';
import { DamagedFile, linkOf, linksDiffer, readPart } from './layout.js';

/*
 * A file of the log. All numbers are big-endian.
 *
 *   file    | "KEELBLG1" | link of the entry before the first u32 | record ... | CRC-32C of all before u32 |
 *   record  | time f64 | revision after it f64 | entries u32 | length u32 | raftpb.Entry | length u32 | ... |
 *
 * A record has the entries that a member applied together.
 */
const MAGIC = Buffer.from('KEELBLG1');
const HEAD_BYTES = MAGIC.length + 4;
const RECORD_HEAD_BYTES = 20;
const CRC_BYTES = 4;

/** Files and bytes that are read ahead. A day of log is some 40,000 small files, each a round trip to S3. */
const AHEAD_FILES = 32;
const AHEAD_BYTES = 8 << 20;

export interface LogRecord {
  readonly time: number;
  readonly revision: number;
  readonly entries: readonly Entry[];
}

export function recordBytes(entries: readonly Entry[]): number {
  let bytes = RECORD_HEAD_BYTES;
  for (const entry of entries) bytes += 4 + entryWire(entry).length;
  return bytes;
}

/** @param out has the length of `recordBytes` */
export function writeRecord(out: Buffer, { time, revision }: Mark, entries: readonly Entry[]): Buffer {
  out.writeDoubleBE(time, 0);
  out.writeDoubleBE(revision, 8);
  let at = putUint32(out, 16, entries.length);
  for (const entry of entries) {
    const wire = entryWire(entry);
    out.set(wire, putUint32(out, at, wire.length));
    at += 4 + wire.length;
  }
  return out;
}

export function logFileBytes(records: readonly Buffer[]): number {
  return records.reduce((bytes, record) => bytes + record.length, HEAD_BYTES + CRC_BYTES);
}

/** @param out has the length of `logFileBytes` */
export function writeLogFile(out: Buffer, linkBefore: number, records: readonly Buffer[]): Buffer {
  let at = HEAD_BYTES;
  for (const record of records) at += record.copy(out, at);
  MAGIC.copy(out);
  out.writeUInt32BE(linkBefore, MAGIC.length);
  out.writeUInt32BE(crc32c(out.subarray(0, -CRC_BYTES)) >>> 0, out.length - CRC_BYTES);
  return out;
}

/**
 * Decodes a file, and checks it against its name.
 * @param after the state that it is to continue, if any. Entries up to that are left out
 * @throws DamagedFile
 */
export function decodeLogFile(
  file: BackupFile,
  bytes: Buffer,
  after: Pick<Mark, 'index' | 'link'> | null,
): LogRecord[] {
  const end = bytes.length - CRC_BYTES;
  if (end < HEAD_BYTES || crc32c(bytes.subarray(0, end)) >>> 0 !== bytes.readUInt32BE(end)) {
    throw new DamagedFile(file, 'fails its checksum: it is cut short or changed');
  }
  const records = MAGIC.equals(bytes.subarray(0, MAGIC.length)) ? readRecords(bytes.subarray(HEAD_BYTES, end)) : [];
  const entries = records.flatMap((record) => record.entries);
  const last = entries.at(-1);
  if (
    last?.index !== file.index ||
    linkOf(last) !== file.link ||
    entries.some(({ index }, i) => index !== file.first + i)
  ) {
    throw new DamagedFile(file, 'does not hold the entries that its name says');
  }
  if (after === null) return records;
  const shared = entries[after.index - file.first];
  if (linksDiffer(after.link, shared === undefined ? bytes.readUInt32BE(MAGIC.length) : linkOf(shared))) {
    throw new DamagedFile(file, 'does not continue the files before it: a copy of the cluster has written it');
  }
  return records
    .map((record) => ({ ...record, entries: record.entries.filter(({ index }) => index > after.index) }))
    .filter((record) => record.entries.length > 0);
}

/** @returns no records if the bytes are not records */
function readRecords(bytes: Buffer): LogRecord[] {
  const records: LogRecord[] = [];
  try {
    for (let at = 0; at < bytes.length; ) {
      const entries: Entry[] = [];
      records.push({ time: bytes.readDoubleBE(at), revision: bytes.readDoubleBE(at + 8), entries });
      const count = bytes.readUInt32BE(at + 16);
      for (at += RECORD_HEAD_BYTES; entries.length < count; ) {
        const end = at + 4 + bytes.readUInt32BE(at);
        entries.push(decodeEntry(bytes.subarray(at + 4, end)));
        at = end;
      }
    }
  } catch {
    return [];
  }
  return records;
}

/** Reads files of the log in order, several at a time. */
export class LogReader {
  readonly #store: ObjectStore;
  readonly #files: readonly BackupFile[];
  readonly #ahead: Task<Buffer>[] = [];
  #aheadBytes = 0;
  #taken = 0;

  constructor(store: ObjectStore, files: readonly BackupFile[]) {
    this.#store = store;
    this.#files = files;
  }

  /** Returns the bytes of the next file. @throws DamagedFile if it is gone */
  next(): Task<Buffer> {
    while (this.#ahead.length < AHEAD_FILES && this.#aheadBytes < AHEAD_BYTES) {
      const file = this.#files[this.#taken + this.#ahead.length];
      if (file === undefined) break;
      this.#ahead.push(readPart(this.#store, file, 0, file.size));
      this.#aheadBytes += file.size;
    }
    this.#aheadBytes -= (this.#files[this.#taken++] as BackupFile).size;
    return this.#ahead.shift() as Task<Buffer>;
  }
}

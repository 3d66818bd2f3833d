import { crc32c } from '../../../../base/util/bytes/crc32c.js';
import { putUint32 } from '../../../../base/util/bytes/uint32.js';
import { decodeEntry, entryWire } from '../../../../base/wire/index.js';
import type { Entry } from '../../../raft/index.js';
import type { BackupFile, Bounds, HistoryMark } from './layout.js';
import { DamagedFile, linkOf, linksDiffer } from './layout.js';
import { eraseSecrets, hasSecrets } from './login-secrets.js';

/*
 * A file of the log, before it is compressed. All numbers are big-endian.
 *
 *   file    | "KEELBLG2" | link of the entry before the first u32 | record ... | CRC-32C of all before u32 |
 *   record  | earliest f64 | time f64 | revision after it f64 | entries u32 | length u32 | raftpb.Entry | length u32 | ... |
 *
 * A record has the entries that a member applied together. In layout 1 the file begins with "KEELBLG1", and a record has no
 * earliest time.
 */
const MAGIC = 'KEELBLG2';
const HEAD_BYTES = MAGIC.length + 4;
const BOUNDS_BYTES = 16;
const BODY_HEAD_BYTES = 12;
const CRC_BYTES = 4;

export interface LogRecord extends Bounds {
  readonly revision: number;
  readonly entries: readonly Entry[];
}

/** Returns the size of a record without its time bounds, which are computed only when the log file is written. */
export function bodyBytes(entries: readonly Entry[]): number {
  let bytes = BODY_HEAD_BYTES;
  for (const entry of entries) bytes += 4 + entryWire(entry).length;
  return bytes;
}

/**
 * Copies entries for the backup, without the secrets of logins.
 * @param out has the length of `bodyBytes`
 */
export function writeBody(out: Buffer, revision: number, entries: readonly Entry[]): Buffer {
  let at = putUint32(out, out.writeDoubleBE(revision, 0), entries.length);
  for (const entry of entries) {
    const wire = entryWire(entry);
    out.set(wire, putUint32(out, at, wire.length));
    at += 4 + wire.length;
    if (hasSecrets(entry)) eraseSecrets(decodeEntry(out.subarray(at - wire.length, at)));
  }
  return out;
}

/** Decodes the body of a record that begins at `start`. @throws RangeError or WireError if the bytes are not a valid body */
export function readBody(bytes: Buffer, start = 0): { revision: number; entries: Entry[]; end: number } {
  const entries: Entry[] = [];
  let end = start + BODY_HEAD_BYTES;
  for (let left = bytes.readUInt32BE(start + 8); left > 0; left--) {
    const at = end + 4;
    end = at + bytes.readUInt32BE(end);
    entries.push(decodeEntry(bytes.subarray(at, end)));
  }
  return { revision: bytes.readDoubleBE(start), entries, end };
}

export function logFileBytes(records: readonly { readonly body: Buffer }[]): number {
  return records.reduce((bytes, { body }) => bytes + BOUNDS_BYTES + body.length, HEAD_BYTES + CRC_BYTES);
}

/** @param out has the length of `logFileBytes` */
export function writeLogFile<R extends { readonly body: Buffer }>(
  out: Buffer,
  linkBefore: number,
  records: readonly R[],
  boundsOf: (record: R) => Bounds,
): Buffer {
  let at = out.writeUInt32BE(linkBefore, out.write(MAGIC));
  for (const record of records) {
    const { earliest, time } = boundsOf(record);
    at = out.writeDoubleBE(time, out.writeDoubleBE(earliest, at));
    at += record.body.copy(out, at);
  }
  out.writeUInt32BE(crc32c(out.subarray(0, at)) >>> 0, at);
  return out;
}

/**
 * Decodes a file, and checks it against its name.
 * @param after the state that the file must continue, if any. Entries up to that state's index are left out
 * @throws DamagedFile
 */
export function decodeLogFile(
  file: BackupFile,
  bytes: Buffer,
  after: Pick<HistoryMark, 'index' | 'link'> | null,
): LogRecord[] {
  const end = bytes.length - CRC_BYTES;
  if (end < HEAD_BYTES || crc32c(bytes.subarray(0, end)) >>> 0 !== bytes.readUInt32BE(end)) {
    throw new DamagedFile(file, 'fails its checksum: it is cut short or changed');
  }
  const hasMagic = bytes.toString('latin1', 0, MAGIC.length) === `KEELBLG${file.layout}`;
  const records = hasMagic ? readRecords(bytes.subarray(HEAD_BYTES, end), file.layout) : [];
  const entries = records.flatMap((record) => record.entries);
  const last = entries.at(-1);
  if (
    last?.index !== file.index ||
    linkOf(last) !== file.link ||
    entries.some(({ index }, i) => index !== file.first + i)
  ) {
    throw new DamagedFile(file, 'does not hold the entries that its name says');
  }
  const shared = after === null ? undefined : entries[after.index - file.first];
  if (linksDiffer(after?.link ?? 0, shared === undefined ? bytes.readUInt32BE(MAGIC.length) : linkOf(shared))) {
    throw new DamagedFile(file, 'does not continue the files before it: a copy of the cluster has written it');
  }
  // Layout 1 stamped the entries from before a restart with the time of the restart. Such entries are recognized by their older term.
  const isUndated = (record: LogRecord): boolean => file.layout === 1 && record.entries[0]?.term !== last.term;
  return records
    .map((record) => ({
      ...record,
      earliest: isUndated(record) ? 0 : record.earliest,
      entries: record.entries.filter(({ index }) => index > (after?.index ?? 0)),
    }))
    .filter((record) => record.entries.length > 0);
}

/** @returns an empty array if the bytes are not valid records */
function readRecords(bytes: Buffer, layout: number): LogRecord[] {
  const records: LogRecord[] = [];
  try {
    for (let at = 0; at < bytes.length; ) {
      const timeAt = layout === 1 ? at : at + 8;
      const { revision, entries, end } = readBody(bytes, timeAt + 8);
      records.push({ earliest: bytes.readDoubleBE(at), time: bytes.readDoubleBE(timeAt), revision, entries });
      at = end;
    }
  } catch {
    return [];
  }
  return records;
}

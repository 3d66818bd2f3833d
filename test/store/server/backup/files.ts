/**
 * Files of a backup, built by hand as docs/internals/backup.md describes them. Unless a test says otherwise, the entry at
 * index N is a put that makes the revision 100 + N, at the Unix time of 10 N seconds.
 */
import { crc32c } from '../../../../src/base/util/bytes/crc32c.js';
import {
  Entry,
  EntryType,
  encodeInternalRequest,
  encodeKeyValue,
  encodePutRequest,
  entryWire,
  InternalKind,
  makeKeyValue,
  makePutRequest,
} from '../../../../src/base/wire/index.js';
import { encodeRevision } from '../../../../src/store/mvcc/revision.js';
import type { BackupFile, HistoryMark } from '../../../../src/store/server/backup/layout/layout.js';
import { linkOf } from '../../../../src/store/server/backup/layout/layout.js';
import type { LogRecord } from '../../../../src/store/server/backup/layout/log-file.js';
import { Bucket } from '../../../../src/store/storage/backend/index.js';
import { EMPTY_BYTES, rowBytes, rowCrc } from '../../../../src/store/storage/backend/row.js';
import { ChunkType, ChunkWriter, encodeHeader, encodeTotals } from '../../../../src/store/storage/snapshot/format.js';

export const HISTORY = '1700000000-c1-0000000a';

export interface TestFile extends BackupFile {
  readonly bytes: Buffer;
  /** Name of the empty file with a snapshot's sum. */
  readonly sumName: string | null;
}

export function request(index: number, kind: number, body: Buffer = Buffer.alloc(0), term = 1): Entry {
  return new Entry(EntryType.NORMAL, term, index, encodeInternalRequest(BigInt(index), '', 0, kind, body));
}

export function put(index: number, term = 1, value: Buffer = Buffer.from('v')): Entry {
  return request(index, InternalKind.PUT, encodePutRequest({ ...makePutRequest(), key: `k${index}`, value }), term);
}

/** Returns the numbers from `first` to `last`. */
export function span(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

export function markAt(index: number): HistoryMark {
  return { index, revision: 100 + index, earliest: index * 10_000, time: index * 10_000, link: linkOf(put(index)) };
}

/** Returns a record of entries that were applied together. */
export function record(first: number, last = first, more: Partial<LogRecord> = {}): LogRecord {
  const { revision, earliest, time } = markAt(last);
  return { revision, earliest, time, entries: span(first, last).map((index) => put(index)), ...more };
}

export function u32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value >>> 0);
  return bytes;
}

function f64(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeDoubleBE(value);
  return bytes;
}

export function withCrc(...parts: Buffer[]): Buffer {
  return Buffer.concat([...parts, u32(crc32c(Buffer.concat(parts)))]);
}

/** Returns the bytes as the packer of machine.ts stores them. */
export function packed(plain: Buffer, key = ''): Buffer {
  return Buffer.concat([Buffer.from(`packed for ${key}\n`), plain]);
}

export function logBytes(records: readonly LogRecord[], linkBefore: number, layout = 2): Buffer {
  const parts = records.flatMap(({ earliest, time, revision, entries }) => [
    ...(layout === 1 ? [time, revision] : [earliest, time, revision]).map(f64),
    u32(entries.length),
    ...entries.map(entryWire).flatMap((wire) => [u32(wire.length), wire]),
  ]);
  return withCrc(Buffer.from(`KEELBLG${layout}`), u32(linkBefore), ...parts);
}

export function framed(chunks: readonly Buffer[]): Buffer {
  return Buffer.concat(chunks.flatMap((chunk) => [u32(chunk.length), u32(~chunk.length), chunk]));
}

/** Returns the chunks of a store whose only key, `base`, has the revision of that index. */
export function snapshotChunks(index: number): Buffer[] {
  const { revision } = markAt(index);
  const key = encodeRevision(revision, 0);
  const kv = { ...makeKeyValue(), key: 'base', createRevision: revision, modRevision: revision, version: 1 };
  const value = encodeKeyValue(kv);
  const sizeInUse = EMPTY_BYTES + rowBytes(key.length, value.length);
  const writer = new ChunkWriter();
  const header = { index, term: 1, confState: undefined, sizeInUse, rowCount: 1, stateHash: -1 };
  const head = writer.chunk(ChunkType.header, encodeHeader(header));
  writer.addRow(Bucket.key, key, value, rowCrc(Bucket.key, key, value));
  const rows = writer.endRows()!;
  return [head, rows, writer.chunk(ChunkType.end, encodeTotals({ rows: 1, bytes: key.length + value.length }))];
}

export interface FileOptions {
  readonly history?: string;
  readonly layout?: number;
  /** The key to which the file is encrypted. */
  readonly key?: string;
  /** What the name says, where it is to differ from the default. */
  readonly mark?: Partial<HistoryMark>;
  /** The bytes before they are packed, or as they are stored, where they are to differ from the default. */
  readonly plain?: Buffer;
  readonly stored?: Buffer;
}

function describeFile(mark: HistoryMark, plain: Buffer, kind: string, options: FileOptions) {
  const { history = HISTORY, layout = 2, key = '' } = options;
  const { index, revision, earliest, time, link } = mark;
  const bytes = options.stored ?? (layout === 1 ? plain : packed(plain, key));
  const sum = layout === 1 ? null : { size: bytes.length, crc: crc32c(bytes) >>> 0 };
  const times = layout === 1 ? time : `${earliest}-${time}`;
  return {
    stem: `v${layout}/${history}/${kind}/${`${index}`.padStart(16, '0')}-${revision}-${times}-${u32(link).toString('hex')}`,
    sumText: sum === null ? '' : `-${sum.size}-${u32(sum.crc).toString('hex')}`,
    age: key === '' ? '' : '.age',
    fields: { ...mark, layout, bytes, size: bytes.length, sum, modifiedAt: 1, isEncrypted: key !== '' },
  };
}

export function snapshot(index: number, options: FileOptions & { random?: string } = {}): TestFile {
  const plain = options.plain ?? framed(snapshotChunks(index));
  const { stem, sumText, age, fields } = describeFile(
    { ...markAt(index), ...options.mark },
    plain,
    'snapshots',
    options,
  );
  const name = `${stem}-${options.random ?? '0a'}`;
  const sumName = fields.sum === null ? null : `${name}${sumText}.sum`;
  return { ...fields, name: `${name}.snap${age}`, sumName, first: 0, isResumed: false };
}

export interface LogOptions extends FileOptions {
  readonly isResumed?: boolean;
  readonly linkBefore?: number;
  /** By default each entry has a record of its own. */
  readonly records?: readonly LogRecord[];
}

export function log(first: number, last: number, options: LogOptions = {}): TestFile {
  const { isResumed = false, records = span(first, last).map((index) => record(index)) } = options;
  const { revision, earliest, time, entries } = records.at(-1)!;
  const mark = { index: last, revision, earliest, time, link: linkOf(entries.at(-1)!), ...options.mark };
  const plain = options.plain ?? logBytes(records, options.linkBefore ?? linkOf(put(first - 1)), options.layout);
  const { stem, sumText, age, fields } = describeFile(mark, plain, 'log', options);
  const name = `${stem}-${first}${sumText}${isResumed ? '.resumed' : ''}.log${age}`;
  return { ...fields, name, sumName: null, first, isResumed };
}

export function namesOf(files: readonly { name: string }[]): string[] {
  return files.map(({ name }) => name);
}

import { update } from '../../../base/util/bytes/crc32c.js';
import { putUint32, uint32 } from '../../../base/util/bytes/uint32.js';
import type { StoredKeysHash } from '../backend/index.js';
import { BUCKET_MAX, isStoredKeysHash } from '../backend/index.js';
import { continueCrc, rowCrc } from '../backend/row.js';
import { SnapshotError } from './errors.js';

/*
 * A snapshot between members is a sequence of chunks, each delivered whole:
 *
 *   | type u8 | number u32 | payload | CRC-32C u32 |            all numbers big-endian
 *
 *   'H'  once, first     magic "KEELSNAP", version u32, then the header as JSON
 *   'R'  any number      rows: | bucket u8 | key length u32 | value length u32 | key | value | ...
 *   'E'  once, last      rows u64, bytes u64 (sum of key and value lengths)
 *
 * The checksum continues from chunk to chunk, so that a missing, repeated or misplaced chunk fails like a damaged one.
 * Both ends derive it from the checksums that the rows have in their stores. Rows are sorted by bucket, then by key.
 */
export const VERSION = 1;
const MAGIC = Buffer.from('KEELSNAP');
const HEAD_BYTES = 5;
const CRC_BYTES = 4;
const ROW_BYTES = 9;

export const ChunkType = { header: 0x48, rows: 0x52, end: 0x45 } as const;
export type ChunkType = (typeof ChunkType)[keyof typeof ChunkType];

/** Position, ConfState and counters of the exported state. */
export interface SnapshotHeader {
  readonly index: number;
  readonly term: number;
  /** ConfState as JSON; undefined if it was never set. */
  readonly confState: Buffer | undefined;
  readonly sizeInUse: number;
  readonly rowCount: number;
  /** Hash of all changes applied by the sender; -1 if unknown. */
  readonly stateHash: number;
  readonly keysHash?: StoredKeysHash | undefined;
}

export interface SnapshotTotals {
  readonly rows: number;
  readonly bytes: number;
}

export interface ChunkRow {
  readonly bucket: number;
  readonly key: Buffer;
  readonly value: Buffer;
  /** The row's checksum (rowCrc). */
  readonly crc: number;
}

/** Encodes chunks with a running checksum. */
export class ChunkWriter {
  #crc = 0;
  #number = 0;
  readonly #rowChunkBytes: number;
  /** Unfinished chunk of rows, and its used bytes. */
  #rows: Buffer | null = null;
  #used = 0;
  readonly #spare: Buffer[] = [];

  /** @param rowChunkBytes size of a chunk of rows, unless a single row is larger */
  constructor(rowChunkBytes = 0) {
    this.#rowChunkBytes = rowChunkBytes;
  }

  /**
   * Copies a row into the unfinished chunk.
   * @param crc the row's checksum (rowCrc)
   * @returns false if the row does not fit: call `endRows`, and add the row again
   */
  addRow(bucket: number, key: Buffer, value: Buffer, crc: number): boolean {
    const bytes = ROW_BYTES + key.length + value.length;
    const out = this.#rows ?? this.#beginRows(HEAD_BYTES + bytes + CRC_BYTES);
    const at = this.#used;
    if (at + bytes + CRC_BYTES > out.length) return false;
    out[at] = bucket;
    putUint32(out, putUint32(out, at + 1, key.length), value.length);
    out.set(key, at + ROW_BYTES);
    out.set(value, at + ROW_BYTES + key.length);
    this.#crc = continueCrc(update(this.#crc, out, at, at + ROW_BYTES), bucket, crc, bytes - ROW_BYTES);
    this.#used += bytes;
    return true;
  }

  #beginRows(bytesMin: number): Buffer {
    const spare = bytesMin <= this.#rowChunkBytes ? this.#spare.pop() : undefined;
    const out = spare ?? Buffer.allocUnsafeSlow(Math.max(bytesMin, this.#rowChunkBytes));
    out[0] = ChunkType.rows;
    this.#used = putUint32(out, 1, this.#number++);
    this.#crc = update(this.#crc, out, 0, HEAD_BYTES);
    this.#rows = out;
    return out;
  }

  /** @returns the chunk with the rows since the last call; null if there are none */
  endRows(): Buffer | null {
    const out = this.#rows;
    this.#rows = null;
    return out?.subarray(0, putUint32(out, this.#used, this.#crc)) ?? null;
  }

  /** Returns a chunk's buffer for reuse. Nobody may read the chunk afterwards. */
  recycle(chunk: Buffer): void {
    if (chunk[0] === ChunkType.rows && chunk.buffer.byteLength === this.#rowChunkBytes)
      this.#spare.push(Buffer.from(chunk.buffer));
  }

  chunk(type: ChunkType, payload: readonly Buffer[]): Buffer {
    let length = HEAD_BYTES + CRC_BYTES;
    for (const part of payload) length += part.length;
    const out = Buffer.allocUnsafe(length);
    out[0] = type;
    out.writeUInt32BE(this.#number++, 1);
    let at = HEAD_BYTES;
    for (const part of payload) at += part.copy(out, at);
    this.#crc = update(this.#crc, out, 0, at);
    out.writeUInt32BE(this.#crc, at);
    return out;
  }
}

/** Decodes chunks and checks their order and checksum. */
export class ChunkReader {
  #crc = 0;
  #number = 0;

  /**
   * @returns the chunk's type, and views of its payload and its rows
   * @throws SnapshotError ERR_CORRUPT
   */
  read(chunk: Buffer): { type: number; payload: Buffer; rows: ChunkRow[] } {
    const end = chunk.length - CRC_BYTES;
    if (end < HEAD_BYTES) throw corrupt(`chunk ${this.#number} has ${chunk.length} bytes`);
    const rows: ChunkRow[] = [];
    this.#crc = update(this.#crc, chunk, 0, chunk[0] === ChunkType.rows ? HEAD_BYTES : end);
    for (let at = HEAD_BYTES; chunk[0] === ChunkType.rows && at < end; ) at = this.#readRow(chunk, at, end, rows);
    if (this.#crc !== chunk.readUInt32BE(end)) throw corrupt(`chunk ${this.#number} fails its checksum`);
    const number = chunk.readUInt32BE(1);
    if (number !== this.#number) throw corrupt(`chunk ${number} where ${this.#number} should be`);
    this.#number++;
    return { type: chunk[0]!, payload: chunk.subarray(HEAD_BYTES, end), rows };
  }

  /** @returns the end of the row */
  #readRow(chunk: Buffer, at: number, end: number, into: ChunkRow[]): number {
    const keyAt = at + ROW_BYTES;
    if (keyAt > end) throw corrupt('a row is cut');
    const bucket = chunk[at]!;
    const valueAt = keyAt + uint32(chunk, at + 1);
    const rowEnd = valueAt + uint32(chunk, at + 5);
    if (rowEnd > end) throw corrupt('a row is cut');
    if (bucket < 1 || bucket > BUCKET_MAX || valueAt === keyAt) throw corrupt(`a row of bucket ${bucket}`);
    const key = chunk.subarray(keyAt, valueAt);
    const value = chunk.subarray(valueAt, rowEnd);
    const crc = rowCrc(bucket, key, value);
    this.#crc = continueCrc(update(this.#crc, chunk, at, keyAt), bucket, crc, rowEnd - keyAt);
    into.push({ bucket, key, value, crc });
    return rowEnd;
  }
}

export function encodeHeader(h: SnapshotHeader): Buffer[] {
  const version = Buffer.alloc(4);
  version.writeUInt32BE(VERSION);
  const json = {
    index: h.index,
    term: h.term,
    ...(h.confState && { confState: h.confState.toString('utf8') }),
    sizeInUse: h.sizeInUse,
    rowCount: h.rowCount,
    stateHash: h.stateHash,
    keysHash: h.keysHash,
  };
  return [MAGIC, version, Buffer.from(JSON.stringify(json))];
}

/** @throws SnapshotError ERR_FORMAT */
export function decodeHeader(payload: Buffer): SnapshotHeader {
  if (payload.length < MAGIC.length + 4 || !payload.subarray(0, MAGIC.length).equals(MAGIC))
    throw format('this is not a snapshot of keel');
  const version = payload.readUInt32BE(MAGIC.length);
  if (version > VERSION) throw format(`version ${version}; this version of keel reads up to ${VERSION}`);
  let json: { [name in 'index' | 'term' | 'sizeInUse' | 'rowCount']: number } & {
    confState?: string;
    stateHash?: number;
    keysHash?: unknown;
  };
  try {
    json = { ...JSON.parse(payload.toString('utf8', MAGIC.length + 4)) };
  } catch {
    throw format('the header cannot be read');
  }
  for (const name of ['index', 'term', 'sizeInUse', 'rowCount'] as const) {
    if (!Number.isSafeInteger(json[name]) || json[name] < 0) throw format(`the header's ${name} is invalid`);
  }
  const { index, term, sizeInUse, rowCount, confState, keysHash } = json;
  const stateHash = json.stateHash ?? -1;
  if (!Number.isSafeInteger(stateHash)) throw format("the header's stateHash is invalid");
  if (keysHash !== undefined && !isStoredKeysHash(keysHash)) throw format("the header's keysHash is invalid");
  if (confState !== undefined && typeof confState !== 'string') throw format("the header's confState is invalid");
  return {
    index,
    term,
    confState: confState === undefined ? undefined : Buffer.from(confState),
    sizeInUse,
    rowCount,
    stateHash,
    ...(keysHash && { keysHash }),
  };
}

export function encodeTotals({ rows, bytes }: SnapshotTotals): Buffer[] {
  const out = Buffer.allocUnsafe(16);
  out.writeBigUInt64BE(BigInt(rows), 0);
  out.writeBigUInt64BE(BigInt(bytes), 8);
  return [out];
}

export function decodeTotals(payload: Buffer): SnapshotTotals {
  if (payload.length !== 16) throw corrupt(`the end marker has ${payload.length} bytes`);
  return { rows: Number(payload.readBigUInt64BE(0)), bytes: Number(payload.readBigUInt64BE(8)) };
}

export function corrupt(what: string): SnapshotError {
  return new SnapshotError('ERR_CORRUPT', `snapshot: ${what}`);
}

function format(what: string): SnapshotError {
  return new SnapshotError('ERR_FORMAT', `snapshot: ${what}`);
}

import { crc32c } from '../util/bytes/crc32c.js';
import { withoutFlippedBit } from '../util/bytes/flipped-bit.js';

/*
 * Reads the list of live tables from the MANIFEST of a LevelDB store (LevelDB 1.20: log_format.h, version_edit.cc).
 *
 *   log     blocks of 32 KiB of records: | crc32c masked, 4 | length, 2 | type, 1 | data |     all little-endian
 *           type 1 whole, 2 first, 3 middle, 4 last; a rest of less than 7 bytes in a block is zeros
 *   record  a version edit: | tag varint | its fields | ...
 */
export const BLOCK_BYTES = 32 << 10;
const HEADER_BYTES = 7;
const MASK_DELTA = 0xa282ead8;

const TAG = { comparator: 1, log: 2, next: 3, sequence: 4, pointer: 5, deleted: 6, added: 7, previousLog: 9 } as const;

/** Gets a damaged place in a file. `mayHideRows` is false if no row can be missing or outdated without a trace because of it. */
export type OnDamage = (what: string, mayHideRows: boolean) => void;

export interface TableFile {
  readonly number: number;
  readonly bytes: number;
}

/** Masks a checksum as LevelDB stores it, because a CRC over data that contains CRCs is weak. */
export function masked(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + MASK_DELTA) >>> 0;
}

/**
 * Verifies bytes against their masked checksum.
 * @param mends whether to correct a single flipped bit
 * @returns null if they are damaged
 */
export function verified(bytes: Buffer, stored: number, mends: boolean): { bytes: Buffer; isMended: boolean } | null {
  const crc = crc32c(bytes);
  if (masked(crc) === stored) return { bytes, isMended: false };
  if (!mends) return null;
  const rotated = (stored - MASK_DELTA) >>> 0;
  const inChecksum = masked(crc) ^ stored;
  const isChecksumFlipped = (inChecksum & (inChecksum - 1)) === 0;
  const mended = isChecksumFlipped ? bytes : withoutFlippedBit(bytes, crc ^ ((rotated >>> 17) | (rotated << 15)));
  return mended && { bytes: mended, isMended: true };
}

/** @returns the live tables; null for a damaged MANIFEST */
export function liveTables(manifest: Buffer): TableFile[] | null {
  return parseManifest(manifest)?.tables ?? null;
}

interface LogPosition {
  /** The number of the first log that is not in the tables. */
  firstLog: number;
  /** No table has a change with a higher sequence number. */
  lastSequence: number;
}

/** @returns null for a damaged MANIFEST */
export function parseManifest(manifest: Buffer): ({ tables: TableFile[] } & LogPosition) | null {
  const state = { tables: new Map<number, TableFile>(), firstLog: 0, lastSequence: 0 };
  for (const { data } of logRecords(manifest)) {
    if (data === null || !applyEdit(data, state)) return null;
  }
  return { ...state, tables: [...state.tables.values()].sort((a, b) => a.number - b.number) };
}

export interface LogRecord {
  readonly at: number;
  /** Null for a damaged record. Reading goes on in the next block. */
  readonly data: Buffer | null;
  readonly isMended: boolean;
}

/** Yields the records of a MANIFEST or a log. @param mends whether to correct single flipped bits */
export function* logRecords(log: Buffer, mends = false): Generator<LogRecord, void> {
  let record: { at: number; parts: Buffer[]; isMended: boolean } | null = null;
  for (let at = 0; at + HEADER_BYTES <= log.length; ) {
    const left = BLOCK_BYTES - (at % BLOCK_BYTES);
    if (left < HEADER_BYTES) {
      at += left;
      continue;
    }
    const length = log.readUInt16LE(at + 4);
    // After a power cut a file may end in zeros instead of its last bytes. LevelDB ignores them too.
    if (log[at + 6] === 0 && isZero(log.subarray(at))) return;
    const end = at + HEADER_BYTES + length;
    // The last record may be incomplete. LevelDB ignores it too.
    if (end > log.length) return;
    const fragment = end > at + left ? null : verified(log.subarray(at + 6, end), log.readUInt32LE(at), mends);
    const type = fragment?.bytes[0] ?? 0;
    if (fragment === null || type < 1 || type > 4) {
      yield { at, data: null, isMended: false };
      record = null;
      at += left;
      continue;
    }
    if (type === 1 || type === 2) record = { at, parts: [], isMended: false };
    if (record !== null) {
      record.parts.push(fragment.bytes.subarray(1));
      record.isMended ||= fragment.isMended;
      if (type === 1 || type === 4)
        yield { at: record.at, data: Buffer.concat(record.parts), isMended: record.isMended };
    }
    at = end;
  }
}

function isZero(bytes: Buffer): boolean {
  return bytes.every((byte) => byte === 0);
}

function applyEdit(edit: Buffer, state: { tables: Map<number, TableFile> } & LogPosition): boolean {
  const { tables } = state;
  const r = new Varints(edit);
  while (!r.done) {
    switch (r.next()) {
      case TAG.comparator:
        r.skip();
        break;
      case TAG.log:
        state.firstLog = r.next();
        break;
      case TAG.sequence:
        state.lastSequence = r.next();
        break;
      case TAG.next:
      case TAG.previousLog:
        r.next();
        break;
      case TAG.pointer:
        r.next();
        r.skip();
        break;
      case TAG.deleted:
        r.next();
        tables.delete(r.next());
        break;
      case TAG.added: {
        r.next();
        const number = r.next();
        tables.set(number, { number, bytes: r.next() });
        r.skip();
        r.skip();
        break;
      }
      default:
        return false;
    }
  }
  return !r.overrun;
}

/** Reads varints and length-prefixed strings. Past the end it returns 0 and sets `overrun`. */
export class Varints {
  readonly #buf: Buffer;
  pos: number;
  overrun = false;

  constructor(buf: Buffer, pos = 0) {
    this.#buf = buf;
    this.pos = pos;
  }

  get done(): boolean {
    return this.pos >= this.#buf.length || this.overrun;
  }

  next(): number {
    let n = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = this.#buf[this.pos++];
      if (byte === undefined || scale > 2 ** 49) {
        this.overrun = true;
        return 0;
      }
      n += (byte & 0x7f) * scale;
      if (byte < 0x80) return n;
    }
  }

  bytes(): Buffer {
    const length = this.next();
    return this.#buf.subarray(this.pos, (this.pos += length));
  }

  skip(): void {
    const bytes = this.next();
    this.pos += bytes;
    if (this.pos > this.#buf.length) this.overrun = true;
  }
}

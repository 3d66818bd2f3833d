/** Reads a log that etcd has written, which has no mark. Nothing here writes. */
import type { Disk } from '../../../base/util/interfaces/env.js';
import type { Entry, HardState, Metadata } from '../../../base/wire/index.js';
import { decodeEntry, WalRecordType, WalSnapshot, WireError } from '../../../base/wire/index.js';
import { WalError } from './errors.js';
import { OVERHEAD_BYTES_MAX, paddingOf, segmentsAmong, WORD_BYTES } from './format.js';
import { CRC_MISMATCH, LogReader } from './open.js';
import { decodeState, faultOf } from './replay.js';
import type { SegmentReader } from './segment-reader.js';

const SECTOR_BYTES = 512;

/** Receives the records of a log in order. If a method throws a WireError, the record is treated as damaged. */
export interface LogVisitor {
  entry?(entry: Entry): void;
  hardState?(hardState: HardState): void;
  snapshot?(snapshot: WalSnapshot): void;
}

/**
 * Passes the entries, hard states and snapshot records of the newest consecutive segments to `visitor`. The only damage that is tolerated
 * is an interrupted last write. Any other damage may hide a vote or an acknowledged entry.
 * @throws WalError
 */
export function scanForeignLog(disk: Disk, dir: string, visitor: LogVisitor): Metadata {
  const all = segmentsAmong(disk.list(dir));
  const segments = all.slice(all.findLastIndex(({ sequence }, i) => all[i - 1]?.sequence !== sequence - 1));
  const add = (type: number, data: Buffer): string | null => {
    try {
      return visit(visitor, type, data);
    } catch (err) {
      if (err instanceof WireError) return `a record of type ${type} does not decode: ${err.message}`;
      throw err;
    }
  };
  const log = new LogReader(disk, dir, null, { add });
  for (const segment of segments) {
    const reader = log.read(segment);
    const isSound = reader.reason === '' && reader.nonZeroBehind(reader.offset, reader.size) < 0;
    if (isSound || (segment === segments.at(-1) && endsInInterruptedWrite(disk, reader))) continue;
    throw new WalError('ERR_WAL_ROT', reader.reason || 'zeros amid the records', reader.path, reader.offset);
  }
  if (log.metadata === null) throw new WalError('ERR_WAL_MISSING', 'there is no log', dir);
  return log.metadata;
}

/** @returns why no raft log can contain the record, or null */
function visit(visitor: LogVisitor, type: number, data: Buffer): string | null {
  if (type === WalRecordType.ENTRY) {
    // A copy, since a view would keep a megabyte of the file in memory.
    const entry = decodeEntry(visitor.entry === undefined ? data : Buffer.from(data));
    const fault = faultOf(entry);
    if (fault !== null) return fault;
    visitor.entry?.(entry);
  } else if (type === WalRecordType.STATE) {
    const hardState = decodeState(data);
    if (typeof hardState === 'string') return hardState;
    visitor.hardState?.(hardState);
  } else if (type === WalRecordType.SNAPSHOT) visitor.snapshot?.(WalSnapshot.decode(data));
  else return `a record of type ${type} does not belong here`;
  return null;
}

/** Whether the frame at the reader's offset was written up to a sector boundary, and nothing after that boundary. */
function endsInInterruptedWrite(disk: Disk, reader: SegmentReader): boolean {
  const { path, offset, size } = reader;
  const isBlankFrom = (at: number): boolean => reader.nonZeroBehind(at, size) < 0;
  const borderBefore = (end: number): number => Math.floor((end - 1) / SECTOR_BYTES) * SECTOR_BYTES;
  if (size - offset < WORD_BYTES) return true;
  const recordBytes = disk.read(path, offset, WORD_BYTES).readUIntLE(0, 6);
  const end = offset + WORD_BYTES + recordBytes + paddingOf(recordBytes);
  // A frame past the end of the file is torn only if the write was extending a full file. If the file has room left, the frame's length is
  // damaged.
  if (end > size) return !isBlankFrom(Math.max(offset, size - SECTOR_BYTES));
  // If a frame fails only its CRC, its header confirms its length, and the write may have stopped in its last sector. With any other
  // damage, the write must have stopped within the header.
  const border = borderBefore(reader.reason === CRC_MISMATCH ? end : Math.min(end, offset + OVERHEAD_BYTES_MAX));
  return border > offset && isBlankFrom(border);
}

/** Inspects a log that may be damaged or incomplete. Nothing here writes. */
import { crc32c } from '../../../base/util/bytes/crc32c.js';
import type { Disk } from '../../../base/util/interfaces/env.js';
import type { Entry, WalSnapshot } from '../../../base/wire/index.js';
import {
  decodeEntry,
  EntryType,
  WalRecordType,
  WalSnapshot as WalSnapshotCodec,
  WireError,
} from '../../../base/wire/index.js';
import { WalError } from './errors.js';
import { pathIn, segmentsAmong } from './format.js';
import { readMark } from './mark.js';
import { readLog, readLogWith } from './open.js';
import { SegmentReader } from './segment-reader.js';
import type { WalPoint } from './types.js';

/** The records of a log that tell who the members are. */
export interface LoggedMembers {
  /** Configuration of the newest snapshot record that has one. */
  readonly confState: NonNullable<WalSnapshot['confState']> | null;
  /** Configuration changes after the snapshot record of `confState`, committed or not. */
  readonly changes: readonly Entry[];
  /** Whether the log is complete from entry 1, or from the snapshot record of `confState`, to the end of the last segment. */
  readonly isWhole: boolean;
}

/** Reads every segment up to its end or its first damage. */
export function readLoggedMembers(disk: Disk, dir: string): LoggedMembers {
  let confState: LoggedMembers['confState'] = null;
  let changes: Entry[] = [];
  let isWhole = false;
  const add = (type: number, data: Buffer): void => {
    if (type === WalRecordType.ENTRY) {
      const entry = decodeEntry(data);
      isWhole ||= entry.index === 1;
      while ((changes.at(-1)?.index ?? 0) >= entry.index) changes.pop();
      if (entry.type === EntryType.CONF_CHANGE) changes.push(entry);
    } else if (type === WalRecordType.SNAPSHOT) {
      const snapshot = WalSnapshotCodec.decode(data);
      if (!snapshot.confState?.voters.length) return;
      confState = snapshot.confState;
      changes = changes.filter(({ index }) => index > snapshot.index);
      isWhole = true;
    }
  };
  for (const { name } of segmentsAmong(disk.list(dir))) {
    if (!readRecords(new SegmentReader(disk, pathIn(dir, name)), add)) isWhole = false;
  }
  return { confState, changes, isWhole };
}

/** @returns false if the segment is damaged */
function readRecords(reader: SegmentReader, add: (type: number, data: Buffer) => void): boolean {
  for (let crc = 0; ; reader.accept()) {
    const found = reader.next();
    if (found !== 'record') return found === 'end';
    if (reader.type !== WalRecordType.CRC && crc32c(reader.data, crc) !== reader.crc) return false;
    crc = reader.crc;
    try {
      add(reader.type, reader.data);
    } catch (err) {
      if (err instanceof WireError) return false;
      throw err;
    }
  }
}

/**
 * Recognizes a log that was copied before its mark while the member was writing: all records are sound, and the last record ends before the
 * mark. A disk that has lost its last writes looks the same.
 *
 * A copy may also lack the segment that was begun meanwhile, or have later bytes after a stretch of zeros. A deleted segment or a lost
 * write in the middle looks the same, so such a log is accepted only if the store has applied nothing beyond the log's end.
 * @param applied index of the store; 0 if it is unknown
 * @returns the index of the log's last entry; null if the log is not such a copy
 */
export function endOfEarlyCopy(disk: Disk, dir: string, markFile: string, applied: number): number | null {
  const mark = readMark(disk, dir, markFile);
  const last = segmentsAmong(disk.list(dir)).at(-1);
  if (mark === null || last === undefined || mark.sequence < last.sequence) return null;
  try {
    const { replay, offset, cut } = readLogWith(disk, dir, { index: applied || last.index, term: 0 }, 0, null);
    if (mark.sequence === last.sequence && mark.offset <= offset) return null;
    // A log that is older than its mark cannot have a later term.
    if ((replay.hardState?.term ?? 0) > mark.term) return null;
    const tail = new SegmentReader(disk, pathIn(dir, last.name));
    tail.offset = offset;
    if (tail.next() !== 'end') return null;
    const isPlain = cut === null && mark.sequence === last.sequence;
    return isPlain || (applied > 0 && applied <= replay.lastIndex) ? replay.lastIndex : null;
  } catch (err) {
    if (err instanceof WalError) return null;
    throw err;
  }
}

/**
 * Returns the index of the last entry that the member has saved. Reads only the last segment.
 * @throws WalError unless the mark proves that the log's end is complete
 */
export function provenLastIndex(disk: Disk, dir: string, markFile: string): number {
  const { replay, mark, uncertain } = readLog(disk, dir, { index: Number.MAX_SAFE_INTEGER, term: 0 }, 0, markFile);
  if (mark === null) throw new WalError('ERR_WAL_ROT', 'the mark is missing or damaged', markFile);
  if (uncertain) throw new WalError('ERR_WAL_ROT', 'an earlier start has found the end of the log damaged', dir);
  return replay.lastIndex;
}

/**
 * Reads the entries after `from`, and the stored commit index. It ignores the mark, so it also reads the copy of a running member's log.
 * @throws WalError
 */
export function readEntriesAfter(disk: Disk, dir: string, from: WalPoint): { entries: Entry[]; commit: number } {
  const { replay } = readLogWith(disk, dir, from, 0, null);
  replay.settle();
  return { entries: replay.entries, commit: replay.hardState?.commit ?? 0 };
}

import { crc32c } from '../../../base/util/bytes/crc32c.js';
import type { Disk } from '../../../base/util/interfaces/env.js';
import type { Metadata } from '../../../base/wire/index.js';
import { Metadata as MetadataCodec, WalRecordType } from '../../../base/wire/index.js';
import { WalError } from './errors.js';
import type { SegmentName } from './format.js';
import { pathIn, segmentsAmong } from './format.js';
import type { SyncMark } from './mark.js';
import { readMark } from './mark.js';
import { Replay } from './replay.js';
import { SegmentReader } from './segment-reader.js';
import type { WalCut, WalPoint } from './types.js';

/** Older segments are read for lagging members only up to this many bytes, because a member keeps no more in memory. */
const EARLIER_BYTES = 64_000_000;

/** Bytes past the end of the log to search for a torn write, if there is a mark. Reading a whole empty segment takes 70 ms. */
const TORN_BYTES = 1 << 20;

const ANOTHER_LOG = 'is this the log of another installation?';

/** Result of reading a log. A torn tail is only reported, in `cut`, and `Wal.open` repairs it. */
export interface Found {
  readonly metadata: Metadata;
  readonly metadataBytes: Buffer;
  readonly replay: Replay;
  /** All segments in the folder, oldest first; those before the first one read may have holes. */
  readonly segments: SegmentName[];
  /** The newest mark, or null. */
  readonly mark: SyncMark | null;
  /** Where the next record goes in the last segment, and the running CRC there. */
  readonly offset: number;
  readonly crc: number;
  readonly cut: WalCut | null;
  readonly uncertain: boolean;
}

/**
 * Reads a log, and uses the mark to tell rot from a torn tail (DESIGN.md, "Opening"). It writes nothing: `Wal.open` repairs a torn tail.
 *
 * Example: frames begin at bytes 400, 480 and 560, and the one at 480 fails its CRC.
 *
 *   mark at 480   Torn. No sync is known to have covered that frame, so the log is cut at 480. The sound frame at 560
 *                 goes too: a disk may write the sectors of one batch in any order.
 *   mark at 640   Rot. The frame was synced, and may have been acknowledged; a cut would lose it unnoticed.
 *   no mark       Either. The log is cut at 480 and is `uncertain` until a leader has caught the member up.
 *
 * @throws WalError
 */
export function readLog(
  disk: Disk,
  dir: string,
  from: WalPoint,
  keep = 0,
  markFile?: string,
  keepBytes?: number,
): Found {
  const mark = readMark(disk, dir, markFile);
  return readLogWith(disk, dir, from, keep, mark, keepBytes);
}

/** Like `readLog`, with the mark that the caller gives. */
export function readLogWith(
  disk: Disk,
  dir: string,
  from: WalPoint,
  keep: number,
  mark: SyncMark | null,
  keepBytes?: number,
): Found {
  const segments = segmentsAmong(disk.list(dir));
  const start = earlier(disk, dir, segments, startAt(dir, segments, from, mark), from.index - keep);
  const first = segments[start]!;
  const last = segments[segments.length - 1]!;
  const replay = new Replay(from, first.index, keep);
  const log = new LogReader(disk, dir, mark, replay);
  if (keepBytes !== undefined) replay.keepBytes = keepBytes;
  for (let i = start; i < segments.length - 1; i++) {
    // The next segment got its name only after this segment was fully synced, so damage here cannot be a torn write.
    const reader = log.read(segments[i]!);
    if (reader.reason !== '') throw rot(reader, reader.reason);
  }
  if (mark !== null && mark.sequence < last.sequence) checkEarlierMark(disk, dir, segments, mark);
  const tail = log.read(last);
  let cut = tail.reason === '' ? null : { file: tail.path, offset: tail.offset, reason: tail.reason };
  if (cut === null) {
    // Look for stray bytes past the end. With a mark, a short search is enough: they are only logged, and the tail is zeroed in any case.
    const at = tail.nonZeroBehind(tail.offset, mark === null ? tail.size : TORN_BYTES);
    if (at >= 0) cut = { file: tail.path, offset: tail.offset, reason: `the log ends, but byte ${at} is not zero` };
  }
  if (mark !== null && mark.sequence === last.sequence && mark.offset > tail.offset) {
    const why = cut === null ? 'the log ends' : cut.reason;
    throw rot(tail, `${why}, and it had been synced up to byte ${mark.offset}`);
  }
  return {
    metadata: log.metadata!,
    metadataBytes: log.metadataBytes!,
    replay,
    segments,
    mark,
    offset: tail.offset,
    crc: log.crc,
    cut,
    uncertain: (mark?.uncertain ?? false) || (cut !== null && mark === null),
  };
}

/** Checks a mark that is not in the last segment, as after a crash during a cut. The replay may begin after that segment. */
function checkEarlierMark(disk: Disk, dir: string, segments: readonly SegmentName[], mark: SyncMark): void {
  const reason = `the last sync ended at byte ${mark.offset} of segment ${mark.sequence}, which the log lacks; ${ANOTHER_LOG}`;
  const segment = segments.find(({ sequence }) => sequence === mark.sequence);
  if (segment === undefined) throw new WalError('ERR_WAL_ROT', reason, dir);
  const reader = new LogReader(disk, dir, mark, { add: () => null }).read(segment);
  if (reader.offset < mark.offset) throw rot(reader, reader.reason || reason);
}

/** Reads the member and cluster that a log belongs to, and writes nothing. Null if no segment has a sound head. */
export function readOwner(disk: Disk, dir: string): Metadata | null {
  for (const segment of segmentsAmong(disk.list(dir))) {
    const log = new LogReader(disk, dir, null, { add: () => null });
    try {
      log.head(new SegmentReader(disk, pathIn(dir, segment.name)), segment);
      return log.metadata;
    } catch (err) {
      if (!(err instanceof WalError)) throw err;
    }
  }
  return null;
}

/** Finds the last segment that begins at or before `from`. No later segment may be missing. */
function startAt(dir: string, segments: SegmentName[], from: WalPoint, mark: SyncMark | null): number {
  const last = segments[segments.length - 1];
  if (last === undefined) throw new WalError('ERR_WAL_MISSING', 'there is no log', dir);
  if (mark !== null && mark.sequence > last.sequence) {
    const lost = `segment ${mark.sequence} is gone, and it had been synced up to byte ${mark.offset}`;
    throw new WalError('ERR_WAL_ROT', lost, dir);
  }
  const start = segments.findLastIndex((s) => s.index <= from.index);
  if (start < 0) {
    throw new WalError(
      'ERR_WAL_MISSING',
      `the log begins at entry ${segments[0]!.index}, not at ${from.index + 1}`,
      dir,
    );
  }
  for (let i = start + 1; i < segments.length; i++) {
    const want = segments[i - 1]!.sequence + 1;
    const { sequence } = segments[i]!;
    if (sequence !== want) {
      const reason = sequence < want ? `segment ${sequence} is there twice` : `segment ${want} is gone`;
      throw new WalError('ERR_WAL_ROT', reason, dir);
    }
  }
  return start;
}

/** Moves `start` back to cover entries after `index` too, as far as the segments are contiguous. */
function earlier(disk: Disk, dir: string, segments: SegmentName[], start: number, index: number): number {
  let i = start;
  for (let bytes = 0; i > 0 && bytes < EARLIER_BYTES; i--) {
    if (segments[i]!.index <= index + 1 || segments[i - 1]!.sequence !== segments[i]!.sequence - 1) break;
    bytes += disk.size(pathIn(dir, segments[i - 1]!.name));
  }
  return i;
}

function rot(reader: SegmentReader, reason: string, offset = reader.offset): WalError {
  return new WalError('ERR_WAL_ROT', reason, reader.path, offset);
}

export const CRC_MISMATCH = 'CRC mismatch';

/** Carries the CRC chain and the metadata from segment to segment. */
export class LogReader {
  readonly #disk: Disk;
  readonly #dir: string;
  readonly #mark: SyncMark | null;
  readonly #records: Pick<Replay, 'add'>;
  crc = 0;
  /** True after the first segment: the next one's Crc record must continue the chain. */
  #chained = false;
  metadata: Metadata | null = null;
  metadataBytes: Buffer | null = null;

  constructor(disk: Disk, dir: string, mark: SyncMark | null, records: Pick<Replay, 'add'>) {
    this.#disk = disk;
    this.#dir = dir;
    this.#mark = mark;
    this.#records = records;
  }

  /** Reads a segment to its end or its first damage. The reader's `reason` is '' at a sound end. */
  read(segment: SegmentName): SegmentReader {
    const reader = new SegmentReader(this.#disk, pathIn(this.#dir, segment.name));
    const mark = this.#mark !== null && this.#mark.sequence === segment.sequence ? this.#mark : null;
    this.head(reader, segment);
    for (;;) {
      const begin = reader.offset;
      if (begin === mark?.offset) this.#atMark(reader, mark);
      const found = reader.next();
      if (found === 'end') {
        reader.reason = '';
        break;
      }
      if (found === 'damage') break;
      const crc = crc32c(reader.data, this.crc);
      const wrong = crc !== reader.crc ? CRC_MISMATCH : this.#records.add(reader.type, reader.data);
      if (wrong !== null) {
        reader.reason = wrong;
        break;
      }
      this.crc = crc;
      reader.accept();
      if (mark !== null && begin < mark.offset && mark.offset < reader.offset) {
        throw rot(reader, `the last sync ended at byte ${mark.offset}, within a sound record; ${ANOTHER_LOG}`, begin);
      }
    }
    this.#chained = true;
    return reader;
  }

  /**
   * Reads the Crc and Metadata records. They were synced before the segment got its name, so damage is rot in any
   * segment.
   */
  head(reader: SegmentReader, segment: SegmentName): void {
    this.#mustRecord(reader, WalRecordType.CRC, 'Crc');
    if (reader.data.length !== 0) throw rot(reader, 'its Crc record has data');
    if (this.#chained && reader.crc !== this.crc)
      throw rot(reader, 'it does not continue the CRC chain of the one before');
    if (segment.sequence === 0 && reader.crc !== 0)
      throw rot(reader, 'the CRC of the first segment does not begin at 0');
    this.crc = reader.crc;
    reader.accept();
    this.#mustRecord(reader, WalRecordType.METADATA, 'Metadata');
    const crc = crc32c(reader.data, this.crc);
    if (crc !== reader.crc) throw rot(reader, CRC_MISMATCH);
    if (this.metadataBytes === null) {
      this.metadataBytes = Buffer.from(reader.data);
      try {
        this.metadata = MetadataCodec.decode(this.metadataBytes);
      } catch (err) {
        throw rot(reader, `its metadata do not decode: ${(err as Error).message}`);
      }
    } else if (!this.metadataBytes.equals(reader.data)) throw rot(reader, 'its metadata are those of another log');
    this.crc = crc;
    reader.accept();
  }

  #mustRecord(reader: SegmentReader, type: number, name: string): void {
    const found = reader.next();
    if (found === 'damage') throw rot(reader, reader.reason);
    if (found === 'end' || reader.type !== type) throw rot(reader, `there is no ${name} record`);
  }

  /**
   * Compares the running CRC with the mark's CRC. `readLogWith` checks that the log reaches the mark.
   */
  #atMark(reader: SegmentReader, mark: SyncMark): void {
    if (this.crc !== mark.crc) {
      throw rot(reader, `the running CRC is ${this.crc}, and it was ${mark.crc} when this had been synced`);
    }
  }
}

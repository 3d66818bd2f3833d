/** Builds logs from the description of the format, without the encoder of the log, so that any content is possible. */
import { crc32c } from '../../../../src/base/util/bytes/crc32c.js';
import { Entry, entryWire, HardState, Metadata, WalSnapshot } from '../../../../src/base/wire/index.js';
import { encodeWalRecord } from '../../../../src/base/wire/wal.js';
import { segmentName } from '../../../../src/store/storage/wal/format.js';
import { encodeBoth, encodePromise } from '../../../../src/store/storage/wal/mark.js';
import { DIR, IDENTITY, MARK } from './harness.js';
import { WatchedDisk } from './watched-disk.js';

export interface LogRecord {
  readonly type: number;
  readonly data: Buffer;
  /** CRC to write in place of the right one. */
  readonly crc?: number;
}

export const START = { index: 0, term: 0 };

export const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');

export const crcRecord = (): LogRecord => ({ type: 4, data: Buffer.alloc(0) });

export const ownerRecord = (owner = IDENTITY): LogRecord => ({ type: 1, data: Metadata.encode(owner) });

export function entryRecord(index: number, term: number, dataBytes = 4, type = 0): LogRecord {
  return { type: 2, data: entryWire(new Entry(type, term, index, Buffer.alloc(dataBytes, 0x61))) };
}

/** Records of entries with these terms, the first at index `first`. */
export const entryRecords = (first: number, ...terms: number[]): LogRecord[] =>
  terms.map((term, i) => entryRecord(first + i, term));

export function stateRecord(term: number, vote = 0n, commit = 0): LogRecord {
  return { type: 3, data: HardState.encode({ term, vote, commit }) };
}

export function snapshotRecord(index: number, term: number, voters?: bigint[]): LogRecord {
  const confState = voters ? { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false } : null;
  return { type: 5, data: WalSnapshot.encode({ index, term, confState }) };
}

/** Names entries as `index@term`. */
export const namesOf = (entries: readonly Entry[]): string => entries.map((e) => `${e.index}@${e.term}`).join(' ');

/** Puts the length word before a marshalled record, and the padding after it. */
export function frameOf(record: Buffer): Buffer {
  const frame = Buffer.alloc(8 + Math.ceil(record.length / 8) * 8);
  const padding = frame.length - 8 - record.length;
  frame.writeUInt32LE(record.length);
  frame[7] = padding && 0x80 + padding;
  record.copy(frame, 8);
  return frame;
}

/** Encodes records that continue the running CRC `before`. `offsets` has the offset of each frame. */
export function framesOf(records: readonly LogRecord[], before = 0) {
  const offsets: number[] = [];
  let [crc, end] = [before, 0];
  const frames = records.map((record) => {
    crc = record.crc ?? crc32c(record.data, crc);
    const frame = frameOf(encodeWalRecord({ ...record, crc }));
    offsets.push(end);
    end += frame.length;
    return frame;
  });
  return { bytes: Buffer.concat(frames), offsets, end, crc };
}

export interface Segment {
  /** Default: one more than that of the segment before. */
  readonly sequence?: number;
  readonly index?: number;
  /** Default: a Crc record and the Metadata record of IDENTITY. */
  readonly head?: readonly LogRecord[];
  readonly records?: readonly LogRecord[];
  /** Bytes after the last frame. */
  readonly tail?: Buffer;
  /** Length of the file; by default it ends with its content. */
  readonly size?: number;
}

/** Makes a disk with these segments and no mark. `offsets` of a file has those of the frames after its head. */
export function logOf(...segments: Segment[]) {
  const disk = new WatchedDisk();
  let [sequence, crc] = [-1, 0];
  const files = segments.map(({ head = [crcRecord(), ownerRecord()], records = [], ...segment }) => {
    sequence = segment.sequence ?? sequence + 1;
    const { bytes, offsets, ...written } = framesOf([...head, ...records], crc);
    const name = segmentName(sequence, segment.index ?? 0);
    const path = `${DIR}/${name}`;
    disk.put(path, Buffer.concat([bytes, segment.tail ?? Buffer.alloc(0)]), segment.size);
    crc = written.crc;
    return { name, path, sequence, offsets: offsets.slice(head.length), ...written };
  });
  const last = files.at(-1)!;
  /** Writes a mark, by default at the end of the last segment. */
  const mark = (at: { sequence?: number; end?: number; crc?: number } = {}): void => {
    const { sequence, end, crc } = { ...last, ...at };
    disk.put(MARK, encodeBoth(10, sequence, end, crc, false, encodePromise(null, IDENTITY)));
  };
  return { disk, files, last, mark };
}

/** Returns what `run` throws. */
export function thrownBy(run: () => unknown): unknown {
  try {
    run();
  } catch (err) {
    return err;
  }
  throw new Error('nothing was thrown');
}

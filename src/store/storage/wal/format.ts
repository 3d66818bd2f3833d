import { hex16 } from '../../../base/util/bytes/hex.js';

/**
 * etcd's WAL format: names and frames (DESIGN.md draws them).
 */

/** `<sequence>-<index of the first entry expected>.wal`, sixteen hexadecimal digits each. */
const SEGMENT_NAME = /^([0-9a-f]{16})-([0-9a-f]{16})\.wal$/;

export interface SegmentName {
  readonly name: string;
  /** 0 for the first segment of a log, then one more each. */
  readonly sequence: number;
  /** Index of the entry that was expected next when the segment was begun. */
  readonly index: number;
}

export function segmentName(sequence: number, index: number): string {
  return `${hex16(sequence)}-${hex16(index)}.wal`;
}

/** Segments among a directory's file names, by sequence. Other names are ignored. */
export function segmentsAmong(names: readonly string[]): SegmentName[] {
  const out: SegmentName[] = [];
  for (const name of names) {
    const match = SEGMENT_NAME.exec(name);
    if (match === null) continue;
    const sequence = Number.parseInt(match[1]!, 16);
    const index = Number.parseInt(match[2]!, 16);
    if (Number.isSafeInteger(sequence) && Number.isSafeInteger(index)) out.push({ name, sequence, index });
  }
  return out.sort((a, b) => a.sequence - b.sequence || a.index - b.index);
}

/**
 * Whether a name belongs to a preallocated segment, which gets its real name once it is used. Readers skip such a segment, as
 * etcd's readers do.
 */
export function isTemporary(name: string): boolean {
  return /^\d+\.tmp$/.test(name);
}

/**
 * Size of a frame's length word. The record follows, padded with zeros to a multiple of 8. The word's top byte holds the number of padding
 * bytes.
 */
export const WORD_BYTES = 8;
/** Upper bound of a frame's bytes besides data: word, three tags, type, CRC, length, padding. */
export const OVERHEAD_BYTES_MAX = WORD_BYTES + 3 + 1 + 5 + 5 + 7;

export function paddingOf(recordBytes: number): number {
  return (8 - (recordBytes & 7)) & 7;
}

/** The top byte of the length word. */
export function topByteOf(padding: number): number {
  return padding === 0 ? 0 : 0x80 | padding;
}

export const TAG_TYPE = 0x08;
export const TAG_CRC = 0x10;
export const TAG_DATA = 0x1a;

/** Joins with a slash, which works on every OS. On Windows `path.join` uses backslashes, which the simulated disk does not accept. */
export function pathIn(dir: string, name: string): string {
  return `${dir}/${name}`;
}

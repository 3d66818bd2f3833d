import { crc32c } from '../../../base/util/bytes/crc32c.js';
import type { Disk } from '../../../base/util/interfaces/env.js';
import type { Entry } from '../../../base/wire/index.js';
import { decodeEntry, WalRecordType } from '../../../base/wire/index.js';
import { WalError } from './errors.js';
import type { SegmentName } from './format.js';
import { pathIn } from './format.js';
import { SegmentReader } from './segment-reader.js';

/** Bytes of records that one call reads at most, since it blocks the thread. */
const STEP_BYTES = 2 << 20;

/** Entries that a cursor is to read. All are durable. */
export interface WalRange {
  readonly from: number;
  readonly last: number;
  /** Maximum bytes of entries that one call returns; one entry always fits. */
  readonly maxBytes: number;
  /** Returns the term of the current entry at `index`. Overwritten entries with that index are still in the files, and have other terms. */
  termAt(index: number): number;
}

/** Reads entries back from a log that is being written. Cheap while each call continues the one before. */
export class WalCursor {
  readonly #disk: Disk;
  readonly #dir: string;
  readonly #segments: readonly SegmentName[];
  /** Index of the entry that is looked for. */
  #next = 0;
  #sequence = 0;
  #offset = 0;
  /** Running CRC before the record at #offset. */
  #crc = 0;

  /** @param segments the log's live list of segments, which changes as segments are added and released */
  constructor(disk: Disk, dir: string, segments: readonly SegmentName[]) {
    this.#disk = disk;
    this.#dir = dir;
    this.#segments = segments;
  }

  /**
   * @returns the first entries of the range. If the result is empty, the scan has not reached them yet: call again
   * @throws WalError, WireError or an IoError if they are gone or damaged
   */
  read({ from, last, maxBytes, termAt }: WalRange): Entry[] {
    if (from !== this.#next || this.#sequence < this.#segments[0]!.sequence) {
      this.#next = from;
      this.#begin(this.#segments.findLast(({ index }) => index <= from)?.sequence ?? -1);
    }
    const entries: Entry[] = [];
    let bytes = 0;
    // Use a new reader: the reader of an earlier call may have cached the tail before these entries were written.
    let reader = this.#reader();
    for (let read = 0; this.#next <= last && read < STEP_BYTES; ) {
      const found = reader.next();
      if (found === 'damage') throw new WalError('ERR_WAL_ROT', reader.reason, reader.path, reader.offset);
      if (found === 'end') {
        this.#begin(this.#sequence + 1);
        reader = this.#reader();
        continue;
      }
      const entry = reader.type === WalRecordType.ENTRY ? decodeEntry(reader.data) : null;
      if (entry?.index === this.#next && entry.term === termAt(entry.index)) {
        bytes += reader.data.length;
        if (bytes > maxBytes && entries.length > 0) break;
        if (crc32c(reader.data, this.#crc) !== reader.crc) {
          throw new WalError('ERR_WAL_ROT', 'CRC mismatch', reader.path, reader.offset);
        }
        entries.push(entry);
        this.#next++;
      }
      reader.accept();
      read += reader.offset - this.#offset;
      this.#offset = reader.offset;
      this.#crc = reader.crc;
    }
    return entries;
  }

  #begin(sequence: number): void {
    this.#sequence = sequence;
    this.#offset = 0;
  }

  #reader(): SegmentReader {
    const segment = this.#segments.find(({ sequence }) => sequence === this.#sequence);
    if (segment === undefined) throw new WalError('ERR_WAL_MISSING', `no segment has entry ${this.#next}`, this.#dir);
    const reader = new SegmentReader(this.#disk, pathIn(this.#dir, segment.name));
    reader.offset = this.#offset;
    return reader;
  }
}

import { assert } from '../../../base/util/assert.js';
import { crc32c } from '../../../base/util/bytes/crc32c.js';
import { putVarint, varintBytes } from '../../../base/util/bytes/varint.js';
import type { HardState } from '../../../base/wire/index.js';
import { HardState as HardStateCodec, WalRecordType } from '../../../base/wire/index.js';
import { OVERHEAD_BYTES_MAX, paddingOf, TAG_CRC, TAG_DATA, TAG_TYPE, topByteOf, WORD_BYTES } from './format.js';

/** Data of at least this size is written without a copy; shorter data is cheaper to copy beside its header. */
const SPLICE_BYTES = 2 << 10;

const NO_DATA = Buffer.alloc(0);

/**
 * Encodes records in batches and keeps the running CRC across records and segments.
 *
 *   begin(room) ; record()... ; finish() gives the chunks of one write
 */
export class WalEncoder {
  /** CRC-32C over the data of all records so far. */
  crc: number;
  #buf = NO_DATA;
  #pos = 0;
  /** #buf[#from, #pos) is not yet in #chunks. */
  #from = 0;
  #chunks: Buffer[] = [];
  #bytes = 0;
  /** Scratch buffer for a hard state: up to 10 bytes each for term, vote and commit, plus their three tags. */
  readonly #state = Buffer.alloc(33);
  #vote = 0n;
  #voteVarint: Buffer = Buffer.from([0]);

  constructor(crc: number) {
    this.crc = crc;
  }

  /** Upper bound of the batch buffer's bytes for a record with `dataBytes` of data. */
  static room(dataBytes: number): number {
    return OVERHEAD_BYTES_MAX + (dataBytes < SPLICE_BYTES ? dataBytes : 0);
  }

  static readonly stateRoom = WalEncoder.room(33);

  /** @param room sum of WalEncoder.room over the batch's records */
  begin(room: number): void {
    this.#buf = Buffer.allocUnsafe(room);
    this.#pos = 0;
    this.#from = 0;
    this.#chunks = [];
    this.#bytes = 0;
  }

  record(type: number, data: Buffer): void {
    const length = data.length;
    this.crc = crc32c(data, this.crc);
    const recordBytes = 3 + varintBytes(this.crc) + (length === 0 ? 0 : 1 + varintBytes(length) + length);
    const padding = paddingOf(recordBytes);
    const buf = this.#buf;
    let p = this.#pos;
    buf.writeUInt32LE(recordBytes, p);
    buf.writeUInt32LE(topByteOf(padding) * 0x100_0000, p + 4);
    p += WORD_BYTES;
    buf[p++] = TAG_TYPE;
    buf[p++] = type;
    buf[p++] = TAG_CRC;
    p = putVarint(buf, p, this.crc);
    if (length !== 0) {
      buf[p++] = TAG_DATA;
      p = putVarint(buf, p, length);
      if (length < SPLICE_BYTES) {
        data.copy(buf, p);
        p += length;
      } else {
        this.#chunks.push(buf.subarray(this.#from, p), data);
        this.#bytes += p - this.#from + length;
        this.#from = p;
      }
    }
    for (let i = 0; i < padding; i++) buf[p++] = 0;
    assert(p <= buf.length, 'wal: the batch outgrew its buffer');
    this.#pos = p;
  }

  hardState(hs: HardState): void {
    if (hs.vote !== this.#vote) {
      // 08 00 10 <vote> 18 00
      const bytes = HardStateCodec.encode({ term: 0, vote: hs.vote, commit: 0 });
      this.#vote = hs.vote;
      this.#voteVarint = Buffer.from(bytes.subarray(3, bytes.length - 2));
    }
    const buf = this.#state;
    buf[0] = 0x08;
    let p = putVarint(buf, 1, hs.term);
    buf[p++] = 0x10;
    p += this.#voteVarint.copy(buf, p);
    buf[p++] = 0x18;
    p = putVarint(buf, p, hs.commit);
    this.record(WalRecordType.STATE, buf.subarray(0, p));
  }

  /** Bytes of the current batch. */
  get bytes(): number {
    return this.#bytes + this.#pos - this.#from;
  }

  finish(): Buffer[] {
    const chunks = this.#chunks;
    if (this.#pos > this.#from) chunks.push(this.#buf.subarray(this.#from, this.#pos));
    this.#buf = NO_DATA;
    this.#chunks = [];
    return chunks;
  }
}

import { isUtf8 } from 'node:buffer';
import {
  INTEGER_OVERFLOW,
  INVALID_UTF8,
  NEGATIVE_LENGTH,
  RECURSION,
  UNEXPECTED_END_GROUP,
  UNEXPECTED_EOF,
  WireError,
} from './wire-error.js';

export const EMPTY: Buffer = Buffer.alloc(0);

/** Names that errors need: that of a message, and the Go names of its fields by number. */
export interface Known {
  readonly name: string;
  readonly fields: { readonly [fieldNumber: number]: string };
}

/**
 * Deepest nesting of messages that is read. Go allows 10,000; this bound keeps recursive readers, and code that walks
 * their result, within the stack.
 */
export const DEPTH_MAX = 500;

/** Bounds the objects that a client's transaction is decoded into. One of them can take fifty times the memory of its bytes. */
export interface TxnLimits {
  /** A longer list keeps just enough items to be rejected by the check of this limit. */
  readonly maxTxnOps: number;
  /** Compares and operations at all depths together. Decoding stops with a TxnTooLarge beyond them. */
  readonly maxTxnItems: number;
}

export const NO_TXN_LIMITS: TxnLimits = { maxTxnOps: Number.POSITIVE_INFINITY, maxTxnItems: Number.POSITIVE_INFINITY };

const word = new DataView(new ArrayBuffer(8));

/**
 * Cursor over protobuf bytes. `buf[pos, end)` is the rest of the current message; a nested message narrows `end`
 * (`enter`, `leave`). Returned bytes are views of `buf`: copy what must outlive the buffer.
 *
 * Every method throws WireError on malformed input, and for no other reason.
 */
export class Reader {
  buf: Buffer;
  pos: number;
  end: number;
  txnLimits = NO_TXN_LIMITS;
  /** Compares and operations that were kept so far, at all depths. */
  txnItems = 0;
  /** Last varint, as two unsigned 32-bit halves. */
  #lo = 0;
  #hi = 0;
  #depth = 0;
  /** End of the last tag of more than one byte. While `pos` is there, #lo and #hi hold the whole tag. */
  #longTagEnd = -1;

  readonly #isStrict: boolean;

  /** @param isStrict refuses too what only etcd before 3.7 reads. For requests, whose bytes may go to a 3.7 in the log */
  constructor(buf: Buffer, pos = 0, end = buf.length, isStrict = false) {
    this.#isStrict = isStrict;
    this.buf = buf;
    this.pos = pos;
    this.end = end;
  }

  /** Reads the tag of a field: number * 8 + wire type. As in Go, only 32 bits of the field number count. */
  tag(): number {
    if (this.pos < this.end) {
      const b = this.buf[this.pos] as number;
      if (b < 0x80) {
        this.pos++;
        return b;
      }
    }
    this.#varint();
    if (this.#isStrict && this.#hi !== 0) throw new WireError(INTEGER_OVERFLOW);
    this.#longTagEnd = this.pos;
    return (this.#hi & 7) * 0x1_0000_0000 + this.#lo;
  }

  /** Reads an int64 as a number, saturating at +-Number.MAX_SAFE_INTEGER. */
  int(): number {
    if (this.pos < this.end) {
      const b = this.buf[this.pos] as number;
      if (b < 0x80) {
        this.pos++;
        return b;
      }
    }
    this.#varint();
    const hi = this.#hi | 0;
    if (hi >= 0x20_0000) return Number.MAX_SAFE_INTEGER;
    return Math.max(hi * 0x1_0000_0000 + this.#lo, -Number.MAX_SAFE_INTEGER);
  }

  /** Reads an int64 exactly: as a number if that is safe, else as a bigint. */
  wide(): number | bigint {
    this.#varint();
    const hi = this.#hi | 0;
    if (hi < 0x20_0000 && hi >= -0x20_0000) {
      const n = hi * 0x1_0000_0000 + this.#lo;
      if (n >= -Number.MAX_SAFE_INTEGER) return n;
    }
    word.setUint32(0, this.#lo, true);
    word.setUint32(4, this.#hi, true);
    return word.getBigInt64(0, true);
  }

  /** Reads a uint64 as a number, saturating at Number.MAX_SAFE_INTEGER. */
  uint(): number {
    if (this.pos < this.end) {
      const b = this.buf[this.pos] as number;
      if (b < 0x80) {
        this.pos++;
        return b;
      }
    }
    this.#varint();
    return this.#hi >= 0x20_0000 ? Number.MAX_SAFE_INTEGER : this.#hi * 0x1_0000_0000 + this.#lo;
  }

  /** Reads an int64 id exactly. */
  id(): bigint {
    this.#varint();
    if (this.#hi < 0x20_0000) return this.#small();
    word.setUint32(0, this.#lo, true);
    word.setUint32(4, this.#hi, true);
    return word.getBigInt64(0, true);
  }

  /** Reads a uint64 id exactly. */
  uid(): bigint {
    this.#varint();
    if (this.#hi < 0x20_0000) return this.#small();
    word.setUint32(0, this.#lo, true);
    word.setUint32(4, this.#hi, true);
    return word.getBigUint64(0, true);
  }

  #small(): bigint {
    const n = this.#hi * 0x1_0000_0000 + this.#lo;
    return n === 0 ? 0n : BigInt(n);
  }

  bool(): boolean {
    this.#varint();
    return this.#lo !== 0 || this.#hi !== 0;
  }

  /** Reads an enum or int32: the low 32 bits, signed. */
  int32(): number {
    this.#varint();
    return this.#lo | 0;
  }

  uint32(): number {
    this.#varint();
    return this.#lo;
  }

  /** Reads bytes as a string with one character per byte, as for user keys. */
  latin1(): string {
    const length = this.#length();
    const start = this.pos;
    this.pos += length;
    return length === 0 ? '' : this.buf.toString('latin1', start, this.pos);
  }

  /** Reads text. Invalid UTF-8 becomes U+FFFD. */
  utf8(): string {
    const length = this.#length();
    const start = this.pos;
    this.pos += length;
    if (this.#isStrict && !isUtf8(this.buf.subarray(start, this.pos))) throw new WireError(INVALID_UTF8);
    return length === 0 ? '' : this.buf.toString('utf8', start, this.pos);
  }

  /** Reads bytes as a view of the input. */
  bytes(): Buffer {
    const length = this.#length();
    const start = this.pos;
    this.pos += length;
    return length === 0 ? EMPTY : this.buf.subarray(start, this.pos);
  }

  /** Skips bytes without creating a view; they end at `pos`. @returns their number */
  passBytes(): number {
    const length = this.#length();
    this.pos += length;
    return length;
  }

  /** Narrows to the nested message that follows. @returns the argument for `leave` */
  enter(): number {
    const length = this.#length();
    if (++this.#depth > DEPTH_MAX) throw new WireError(RECURSION);
    const outer = this.end;
    this.end = this.pos + length;
    return outer;
  }

  leave(outer: number): void {
    this.#depth--;
    this.end = outer;
  }

  /**
   * Handles a field that the message's own switch did not take. An unknown field is skipped; a known one with another
   * wire type is an error.
   */
  skip(tag: number, known: Known): void {
    const wireType = tag & 7;
    const field = Math.floor(tag / 8) | 0;
    if (wireType === 4) throw new WireError(`proto: ${known.name}: wiretype end group for non-group`);
    if (field <= 0) {
      const whole = this.pos === this.#longTagEnd ? (BigInt(this.#hi) << 32n) + BigInt(this.#lo) : tag;
      throw new WireError(`proto: ${known.name}: illegal tag ${field} (wire type ${whole})`);
    }
    const name = known.fields[field];
    if (name !== undefined) throw new WireError(`proto: wrong wireType = ${wireType} for field ${name}`);
    this.#skipValue(wireType);
  }

  #skipValue(first: number): void {
    let wireType = first;
    let groups = 0;
    for (;;) {
      switch (wireType) {
        case 0:
          this.#varint();
          break;
        case 1:
          this.#advance(8);
          break;
        case 2: {
          const length = this.#length();
          this.pos += length;
          break;
        }
        case 3:
          if (this.#isStrict) throw new WireError('proto: wrong wireType = 3, a group');
          groups++;
          break;
        case 4:
          if (groups === 0) throw new WireError(UNEXPECTED_END_GROUP);
          groups--;
          break;
        case 5:
          this.#advance(4);
          break;
        default:
          throw new WireError(`proto: illegal wireType ${wireType}`);
      }
      if (groups === 0) return;
      wireType = this.tag() & 7;
    }
  }

  #advance(n: number): void {
    if (this.end - this.pos < n) throw new WireError(UNEXPECTED_EOF);
    this.pos += n;
  }

  /** Reads a length and checks it against the rest of the message. */
  #length(): number {
    let length: number;
    if (this.pos < this.end && (length = this.buf[this.pos] as number) < 0x80) {
      this.pos++;
    } else {
      this.#varint();
      // Go adds the length to its position as an int64, which must not overflow.
      if (this.#hi >= 0x8000_0000 || (this.#hi === 0x7fff_ffff && this.#lo > 0xffff_ffff - this.pos)) {
        throw new WireError(NEGATIVE_LENGTH);
      }
      length = this.#hi * 0x1_0000_0000 + this.#lo;
    }
    if (length > this.end - this.pos) throw new WireError(UNEXPECTED_EOF);
    return length;
  }

  /** Reads a varint into #lo and #hi. As in Go, it has at most ten bytes, and bits beyond 64 are dropped. */
  #varint(): void {
    const buf = this.buf;
    const end = this.end;
    let pos = this.pos;
    let lo = 0;
    let hi = 0;
    let shift = 0;
    for (;;) {
      if (pos >= end) throw new WireError(UNEXPECTED_EOF);
      const b = buf[pos++] as number;
      if (shift < 28) lo |= (b & 0x7f) << shift;
      else if (shift === 28) {
        lo |= (b & 0x7f) << 28;
        hi = (b & 0x7f) >>> 4;
      } else {
        if (shift === 63 && b > 1 && this.#isStrict) throw new WireError(INTEGER_OVERFLOW);
        hi |= (b & 0x7f) << (shift - 32);
      }
      if (b < 0x80) break;
      shift += 7;
      if (shift >= 64 + 6) throw new WireError(INTEGER_OVERFLOW);
    }
    this.pos = pos;
    this.#lo = lo >>> 0;
    this.#hi = hi >>> 0;
  }
}

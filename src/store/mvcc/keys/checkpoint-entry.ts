/*
 * The index as bytes, so that a restart need not read every row: whole entries in key order. An entry is
 *
 *   | key length | key | flags | main | sub? | size | version?, created? | lease?, 8 bytes | older? |
 *
 * with numbers as varints. `older` is the number of older revisions, then main, mark and size of each, oldest first.
 */
export const TOMBSTONE = 1;
/** Version 1, created at this revision: most keys of a freshly filled store. */
export const FIRST = 2;
/**
 * The entry was superseded between the checkpoint's revision and its writing, so that version and create revision are
 * unknown. A newer row follows and has them.
 */
export const SUPERSEDED = 4;
export const HAS_SUB = 8;
export const HAS_LEASE = 16;
export const HAS_OLDER = 32;

/** Reads entries one after the other into its fields. */
export class EntryReader {
  /** The offset at which reading continues. An entry's older revisions follow that entry, and the next entry follows them. */
  at: number;
  keyAt = 0;
  keyLength = 0;
  isSuperseded = false;
  main = 0;
  sub = 0;
  size = 0;
  /** 0: a tombstone. */
  version = 0;
  created = 0;
  lease = 0n;
  /** Older revisions that `nextOlder` has not read yet. */
  older = 0;
  olderMain = 0;
  olderMark = 0;
  olderSize = 0;
  readonly #buf: Buffer;

  constructor(buf: Buffer, at = 0) {
    this.#buf = buf;
    this.at = at;
  }

  get key(): string {
    return this.#buf.toString('latin1', this.keyAt, this.keyAt + this.keyLength);
  }

  /** Reads the next entry. All older revisions of the previous entry must have been read. */
  next(): void {
    this.keyLength = this.#varint();
    this.keyAt = this.at;
    this.at += this.keyLength;
    const flags = this.#buf[this.at++] as number;
    this.main = this.#varint();
    this.sub = (flags & HAS_SUB) !== 0 ? this.#varint() : 0;
    this.size = this.#varint();
    this.version = (flags & TOMBSTONE) !== 0 ? 0 : 1;
    this.created = this.version === 0 ? 0 : this.main;
    if ((flags & (TOMBSTONE | FIRST | SUPERSEDED)) === 0) {
      this.version = this.#varint();
      this.created = this.#varint();
    }
    this.isSuperseded = (flags & SUPERSEDED) !== 0;
    this.lease = 0n;
    if ((flags & HAS_LEASE) !== 0) {
      this.lease = this.#buf.readBigInt64LE(this.at);
      this.at += 8;
    }
    this.older = (flags & HAS_OLDER) !== 0 ? this.#varint() : 0;
  }

  /** Reads the next older revision, the oldest first. @returns false if there is no other */
  nextOlder(): boolean {
    if (this.older === 0) return false;
    this.older--;
    this.olderMain = this.#varint();
    this.olderMark = this.#varint();
    this.olderSize = this.#varint();
    return true;
  }

  #varint(): number {
    const buf = this.#buf;
    let byte = buf[this.at++] as number;
    if (byte < 128) return byte;
    let n = byte & 127;
    let scale = 128;
    do {
      byte = buf[this.at++] as number;
      n += (byte & 127) * scale;
      scale *= 128;
    } while (byte > 127);
    return n;
  }
}

/** Header block from HEADERS and any number of CONTINUATION frames (RFC 9113 section 4.3). */
export class HeaderBlock {
  /** Stream of the open block; 0: none is open. */
  streamId = 0;
  endStream = false;
  /** The block is read to its end, but not decoded. */
  isDiscarded = false;
  #parts: Buffer = EMPTY;
  #length = 0;
  #frames = 0;

  get isOpen(): boolean {
    return this.streamId !== 0;
  }

  get length(): number {
    return this.#length;
  }

  get frames(): number {
    return this.#frames;
  }

  begin(streamId: number, endStream: boolean, isDiscarded = false): void {
    this.streamId = streamId;
    this.endStream = endStream;
    this.isDiscarded = isDiscarded;
    this.#length = 0;
    this.#frames = 0;
  }

  add(buf: Buffer, start: number, end: number): void {
    const need = this.#length + end - start;
    if (need > this.#parts.length) {
      const larger = Buffer.allocUnsafeSlow(need * 2);
      this.#parts.copy(larger, 0, 0, this.#length);
      this.#parts = larger;
    }
    buf.copy(this.#parts, this.#length, start, end);
    this.#length = need;
    this.#frames++;
  }

  /** Returns the complete block, valid until the next `begin`. */
  finish(): Buffer {
    this.streamId = 0;
    const block = this.#parts.subarray(0, this.#length);
    this.#parts = EMPTY;
    return block;
  }
}

const EMPTY = Buffer.alloc(0);

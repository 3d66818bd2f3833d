/** Received bytes that are not decoded yet. */
export class ByteQueue {
  #chunks: Buffer[] = [];
  #length = 0;

  get length(): number {
    return this.#length;
  }

  push(chunk: Buffer): void {
    if (chunk.length === 0) return;
    this.#chunks.push(chunk);
    this.#length += chunk.length;
  }

  /** Takes the next `n` <= length bytes: a view if they came in one chunk, else a copy. */
  take(n: number): Buffer {
    if (n === 0) return EMPTY;
    this.#length -= n;
    let first = this.#chunks[0] as Buffer;
    if (first.length < n) {
      first = Buffer.concat(this.#chunks);
      this.#chunks = [first];
    }
    if (first.length === n) this.#chunks.shift();
    else this.#chunks[0] = first.subarray(n);
    return first.subarray(0, n);
  }
}

const EMPTY = Buffer.alloc(0);

/** Decoder that yields the number of bytes it needs, and is resumed with them. */
export type Decoder = Generator<number, void, Buffer>;

/** Runs a decoder on a stream of chunks. */
export class Decoding {
  readonly #queue = new ByteQueue();
  readonly #decoder: Decoder;
  #need: number;

  constructor(decoder: Decoder) {
    this.#decoder = decoder;
    this.#need = decoder.next().value ?? 0;
  }

  /**
   * @returns the bytes left over once the decoder has finished; null while the decoder needs more
   * @throws what the decoder throws for malformed bytes
   */
  push(chunk: Buffer): Buffer | null {
    this.#queue.push(chunk);
    while (this.#queue.length >= this.#need) {
      const { value, done } = this.#decoder.next(this.#queue.take(this.#need));
      if (done === true) return this.#queue.take(this.#queue.length);
      this.#need = value;
    }
    return null;
  }
}

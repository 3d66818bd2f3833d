/**
 * Buffers for the chunks of one incoming snapshot. A new buffer for each chunk would cost page faults and frequent garbage
 * collections. The sender's window bounds their number.
 */
export class ChunkBuffers {
  readonly #spare: Buffer[] = [];
  readonly #lent = new WeakMap<ArrayBufferLike, Buffer>();

  take(bytes: number): Buffer {
    const spare = this.#spare.pop();
    const buffer = spare !== undefined && spare.length >= bytes ? spare : Buffer.allocUnsafeSlow(bytes);
    this.#lent.set(buffer.buffer, buffer);
    return buffer.subarray(0, bytes);
  }

  /** Takes back the buffer of a chunk that nobody reads any more. A chunk in other memory is ignored. */
  recycle(chunk: Buffer): void {
    const buffer = this.#lent.get(chunk.buffer);
    if (buffer === undefined) return;
    this.#lent.delete(chunk.buffer);
    this.#spare.push(buffer);
  }
}

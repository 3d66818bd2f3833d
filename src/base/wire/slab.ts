const SLAB_BYTES = 32 * 1024;
/** Largest slice of a slab. Larger ones get memory of their own. */
const SLICE_BYTES_MAX = SLAB_BYTES / 8;

/**
 * Memory for bytes that live long and for about the same time, such as cached rows and entries of the log. In Buffer's
 * own pool, each of them would keep 8 KiB of old responses and frames alive.
 */
export class Slab {
  #slab: Buffer = Buffer.allocUnsafeSlow(SLAB_BYTES);
  #used = 0;

  /** @returns uninitialized memory */
  take(size: number): Buffer {
    if (size > SLICE_BYTES_MAX) return Buffer.allocUnsafeSlow(size);
    if (this.#used + size > SLAB_BYTES) {
      this.#slab = Buffer.allocUnsafeSlow(SLAB_BYTES);
      this.#used = 0;
    }
    const start = this.#used;
    this.#used += size;
    return this.#slab.subarray(start, this.#used);
  }
}

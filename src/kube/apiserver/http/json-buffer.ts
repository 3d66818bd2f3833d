import type { EncodedObject, Form } from '../registry/encoded-object.js';

/** JSON of a long document on its way out, copied together from texts and encoded objects. */
export class JsonBuffer {
  #bytes: Buffer = Buffer.allocUnsafe(4096);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  text(text: string): void {
    this.#makeRoom(text.length * 3);
    this.#length += this.#bytes.write(text, this.#length);
  }

  object(object: EncodedObject, form: Form): void {
    this.#makeRoom(object.bytesMax);
    this.#length = object.copyTo(this.#bytes, this.#length, form);
  }

  /** Returns what was added since the last call. The next call of `text` or `object` writes over it. */
  take(): Buffer {
    const taken = this.#bytes.subarray(0, this.#length);
    this.#length = 0;
    return taken;
  }

  #makeRoom(bytes: number): void {
    const needed = this.#length + bytes;
    if (needed <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafeSlow(Math.max(needed, 2 * this.#bytes.length));
    this.#bytes.copy(larger, 0, 0, this.#length);
    this.#bytes = larger;
  }
}

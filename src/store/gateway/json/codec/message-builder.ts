import type { NamedField } from '../../../../base/wire/index.js';
import { scratch, writeField } from '../../../../base/wire/index.js';

const FIRST_BYTES = 256;
const LENGTH_DELIMITED = 2;

/**
 * Writes protobuf from the front to the end, in the order in which JSON has the fields. Beyond its limit it only counts the bytes, so
 * that a request of any shape takes no more memory than the limit.
 */
export class MessageBuilder {
  size = 0;
  readonly #bytesMax: number;
  #buffer = Buffer.allocUnsafe(FIRST_BYTES);

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** The message, or null if it exceeds the limit. */
  get bytes(): Buffer | null {
    return this.size > this.#bytesMax ? null : Buffer.from(this.#buffer.subarray(0, this.size));
  }

  /** Adds a field that is no message. As in proto3, a zero is left out, unless it is in a list or a oneof. */
  add(field: NamedField, value: unknown): void {
    writeField(scratch.reset(), field, value, field.repeated || field.oneof !== null);
    this.#insertScratch(this.size);
  }

  /** Makes a nested message of the fields that were added since `size` was `start`. */
  wrap(field: NamedField, start: number): void {
    scratch.reset().varint(this.size - start);
    scratch.varint(field.number * 8 + LENGTH_DELIMITED);
    this.#insertScratch(start);
  }

  #insertScratch(at: number): void {
    const end = this.size;
    this.size += scratch.size;
    // `finish` also frees a scratch buffer that a large value has grown.
    const added = scratch.finish();
    if (this.size > this.#bytesMax) return;
    if (this.size > this.#buffer.length) this.#buffer = Buffer.concat([this.#buffer], 2 * this.size);
    this.#buffer.copyWithin(at + added.length, at, end);
    this.#buffer.set(added, at);
  }
}

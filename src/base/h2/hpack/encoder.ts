import { DynamicTable } from './dynamic-table.js';
import { Field } from './field.js';
import { huffmanEncode, huffmanLength } from './huffman.js';
import { writeInteger } from './integer.js';
import { STATIC_COUNT, staticIndex, staticNameIndex } from './static-table.js';

/** Representation of a field that is in no table (RFC 7541 section 6.2). */
export const Indexing = {
  /** Adds the field to the table, because it will repeat. */
  ADD: 0x40,
  NONE: 0x00,
  /** Also forbids proxies to add it to a table. */
  NEVER: 0x10,
} as const;
export type Indexing = (typeof Indexing)[keyof typeof Indexing];

/** Table size until the client's SETTINGS change it. */
const TABLE_BYTES_DEFAULT = 4096;

/** Writes the header blocks of one connection. All of them must be sent, in order. */
export class HpackEncoder {
  readonly #table = new DynamicTable(TABLE_BYTES_DEFAULT);
  #out = Buffer.allocUnsafe(256);
  #pos = 0;
  /** Smallest limit since the last block; -1: unchanged. */
  #lowestLimit = -1;
  #limit = TABLE_BYTES_DEFAULT;

  /** A cached block that added no entry stays valid while this number does not change. */
  get generation(): number {
    return this.#table.generation;
  }

  /**
   * Applies the client's SETTINGS_HEADER_TABLE_SIZE. The next block starts with the smaller size (section 4.2). A table
   * above the default size is not used.
   */
  setTableSizeMax(bytes: number): void {
    const limit = Math.min(bytes, TABLE_BYTES_DEFAULT);
    if (limit === this.#limit && this.#lowestLimit < 0) return;
    this.#lowestLimit = this.#lowestLimit < 0 ? limit : Math.min(this.#lowestLimit, limit);
    this.#limit = limit;
    // Cached blocks must not be sent before the new size is announced.
    this.#table.generation++;
  }

  begin(): void {
    this.#pos = 0;
    if (this.#lowestLimit < 0) return;
    if (this.#lowestLimit < this.#limit) this.#tellSize(this.#lowestLimit);
    this.#tellSize(this.#limit);
    this.#lowestLimit = -1;
  }

  add(name: string, value: string, indexing: Indexing): void {
    const fixed = indexing === Indexing.NEVER ? 0 : staticIndex(name, value);
    const dynamic = fixed > 0 || indexing === Indexing.NEVER ? -1 : this.#table.find(name, value);
    const index = dynamic >= 0 ? dynamic + STATIC_COUNT + 1 : fixed;
    this.#ensure(name.length + value.length + 24);
    if (index > 0) {
      this.#pos = writeInteger(this.#out, this.#pos, index, 0x7f, 0x80);
      return;
    }
    const nameIndex = staticNameIndex(name);
    this.#pos = writeInteger(this.#out, this.#pos, nameIndex, indexing === Indexing.ADD ? 0x3f : 0x0f, indexing);
    if (nameIndex === 0) this.#string(name);
    this.#string(value);
    if (indexing === Indexing.ADD) this.#table.insert(new Field(name, value));
  }

  /** Returns a copy of the block since `begin`. */
  finish(): Buffer {
    return Buffer.from(this.#out.subarray(0, this.#pos));
  }

  #tellSize(bytes: number): void {
    this.#ensure(8);
    this.#pos = writeInteger(this.#out, this.#pos, bytes, 0x1f, 0x20);
    this.#table.resize(bytes);
  }

  /** Writes a string, Huffman-coded if that is shorter. */
  #string(text: string): void {
    const coded = huffmanLength(text);
    if (coded < text.length) {
      this.#pos = writeInteger(this.#out, this.#pos, coded, 0x7f, 0x80);
      this.#pos = huffmanEncode(text, this.#out, this.#pos);
    } else {
      this.#pos = writeInteger(this.#out, this.#pos, text.length, 0x7f, 0x00);
      this.#pos += this.#out.write(text, this.#pos, 'latin1');
    }
  }

  #ensure(bytes: number): void {
    if (this.#pos + bytes <= this.#out.length) return;
    const larger = Buffer.allocUnsafe((this.#pos + bytes) * 2);
    this.#out.copy(larger, 0, 0, this.#pos);
    this.#out = larger;
  }
}

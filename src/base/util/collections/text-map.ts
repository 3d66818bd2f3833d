/**
 * A Map and a Set for texts that users choose. V8 hashes a string of more than 16,383 characters by its length alone, so a plain Map
 * compares each such key with all others of that length. These collections file a long text under its SHA-256 instead.
 */
import { createHash } from 'node:crypto';

const HASHED_LENGTH_MAX = 16_383;

/** A long text's digest is a bigint, so that no short text can equal it. */
function slotOf(text: string): string | bigint {
  // A JavaScript program may ask a live map for `undefined`.
  if (typeof text !== 'string' || text.length <= HASHED_LENGTH_MAX) return text;
  // UTF-8 would give all lone surrogates the same bytes.
  return BigInt(`0x${createHash('sha256').update(text, 'utf16le').digest('hex')}`);
}

/** Like a Map, it keeps the order of insertion, and may be changed during an iteration. */
export class TextMap<V> {
  /** The slot of a short text holds the value, and that of a long text holds the text and the value. */
  readonly #slots = new Map<string | bigint, V | [string, V]>();

  constructor(entries: Iterable<readonly [string, V]> = []) {
    for (const [text, value] of entries) this.set(text, value);
  }

  get size(): number {
    return this.#slots.size;
  }

  has(text: string): boolean {
    return this.#slots.size > 0 && this.#slots.has(slotOf(text));
  }

  get(text: string): V | undefined {
    if (this.#slots.size === 0) return undefined;
    const slot = slotOf(text);
    const held = this.#slots.get(slot);
    return typeof slot === 'bigint' ? (held as [string, V] | undefined)?.[1] : (held as V | undefined);
  }

  set(text: string, value: V): this {
    const slot = slotOf(text);
    this.#slots.set(slot, typeof slot === 'bigint' ? [text, value] : value);
    return this;
  }

  delete(text: string): boolean {
    return this.#slots.delete(slotOf(text));
  }

  clear(): void {
    this.#slots.clear();
  }

  *keys(): Generator<string, undefined> {
    for (const slot of this.#slots.keys())
      yield typeof slot === 'bigint' ? (this.#slots.get(slot) as [string, V])[0] : slot;
  }

  *values(): Generator<V, undefined> {
    for (const [slot, held] of this.#slots) yield typeof slot === 'bigint' ? (held as [string, V])[1] : (held as V);
  }

  *[Symbol.iterator](): Generator<[string, V], undefined> {
    for (const entry of this.#slots)
      yield typeof entry[0] === 'bigint' ? [...(entry[1] as [string, V])] : (entry as [string, V]);
  }
}

export class TextSet {
  readonly #texts = new TextMap<null>();

  constructor(texts: Iterable<string> = []) {
    for (const text of texts) this.add(text);
  }

  get size(): number {
    return this.#texts.size;
  }

  has(text: string): boolean {
    return this.#texts.has(text);
  }

  add(text: string): this {
    this.#texts.set(text, null);
    return this;
  }

  delete(text: string): boolean {
    return this.#texts.delete(text);
  }

  [Symbol.iterator](): Generator<string, undefined> {
    return this.#texts.keys();
  }
}

import type { EncodedObject } from './encoded-object.js';
import type { ObjectFilter } from './object-store.js';

/** Last known state of an object. */
export interface CacheEntry {
  readonly key: string;
  readonly namespace: string;
  readonly name: string;
  readonly revision: number;
  readonly createRevision: number;
  readonly encoded: EncodedObject;
  /** Size of the value in the store. */
  readonly bytes: number;
}

/** Result of looking through a range of keys. */
export interface ScanResult {
  readonly items: EncodedObject[];
  /** Last key examined, or null at the end of the range. */
  readonly lastKey: string | null;
  /** Keys of the range that were not examined. */
  readonly remaining: number;
}

/** Objects of a prefix, ordered by key. */
export class PrefixCache {
  readonly #entries = new Map<string, CacheEntry>();
  /** In the order of their keys. */
  #sorted: CacheEntry[] = [];

  get size(): number {
    return this.#entries.size;
  }

  get(key: string): CacheEntry | undefined {
    return this.#entries.get(key);
  }

  /** @returns the previous entry */
  set(entry: CacheEntry): CacheEntry | undefined {
    const before = this.#entries.get(entry.key);
    this.#entries.set(entry.key, entry);
    const last = this.#sorted[this.#sorted.length - 1];
    if (last === undefined || last.key < entry.key) this.#sorted.push(entry);
    else this.#sorted.splice(this.#position(entry.key), before === undefined ? 0 : 1, entry);
    return before;
  }

  delete(key: string): CacheEntry | undefined {
    const before = this.#entries.get(key);
    if (before === undefined) return undefined;
    this.#entries.delete(key);
    this.#sorted.splice(this.#position(key), 1);
    return before;
  }

  clear(): void {
    this.#entries.clear();
    this.#sorted = [];
  }

  /**
   * Objects from `start` up to `end`, exclusive.
   * @param limit most objects; 0 for all
   */
  find(start: string, end: string, filter?: ObjectFilter, limit = 0): ScanResult {
    const items: EncodedObject[] = [];
    const last = this.#position(end);
    let i = this.#position(start);
    for (; i < last && (limit === 0 || items.length < limit); i++) {
      const { encoded } = this.#sorted[i]!;
      if (filter === undefined || filter(encoded)) items.push(encoded);
    }
    return { items, lastKey: i < last ? this.#sorted[i - 1]!.key : null, remaining: last - i };
  }

  entries(): IterableIterator<CacheEntry> {
    return this.#entries.values();
  }

  /** Index of the first key >= `key`. */
  #position(key: string): number {
    let low = 0;
    let high = this.#sorted.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#sorted[middle]!.key < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

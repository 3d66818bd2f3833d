import { assert } from '../../../base/util/assert.js';
import type { LayerRow } from './layer.js';
import { Layer, mergeRuns } from './layer.js';

/** The rows that are not in the store yet: the flush in flight, and on top of it the newer writes. */
export class Overlay {
  #active = new Layer();
  #flushing: Layer | null = null;

  /** Approximate bytes in memory. */
  get bytes(): number {
    return this.#active.bytes + (this.#flushing === null ? 0 : this.#flushing.bytes);
  }

  /** Approximate bytes in the active layer, which no flush has started to write. */
  get activeBytes(): number {
    return this.#active.bytes;
  }

  get flushing(): boolean {
    return this.#flushing !== null;
  }

  /** Returns a row's value, null if the row is deleted, or undefined if only the store can tell. */
  find(bucket: number, key: Buffer): Buffer | null | undefined {
    const value = this.#active.find(bucket, key);
    return value !== undefined || this.#flushing === null ? value : this.#flushing.find(bucket, key);
  }

  /**
   * Writes or deletes a row. Copies key and value.
   * @param crc see Layer.set
   */
  set(bucket: number, key: Buffer, value: Buffer | null, crc: number): void {
    this.#active.set(bucket, key, value, crc);
  }

  /** Copies the rows with gte <= key < lt, deletions included, in order. */
  range(bucket: number, gte: Buffer, lt: Buffer): LayerRow[] {
    const active = this.#active.range(bucket, gte, lt);
    return this.#flushing === null ? active : mergeRuns(active, this.#flushing.range(bucket, gte, lt));
  }

  /** Starts a flush and returns its rows, which stay readable until `thaw`. */
  freeze(): Layer {
    assert(this.#flushing === null, 'one flush at a time');
    this.#flushing = this.#active;
    this.#active = new Layer();
    return this.#flushing;
  }

  /** Drops the rows of the flush, which are durable in the store now. */
  thaw(): void {
    this.#flushing = null;
  }

  /** Drops the active layer. The rows of a flush in flight stay. */
  drop(): void {
    this.#active = new Layer();
  }
}

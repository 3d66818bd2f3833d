import { assert } from '../../../base/util/assert.js';
import { RingBuffer } from '../../../base/util/ring-buffer.js';
import type { Changes } from './change.js';
import { bytesOfChanges } from './change.js';

/**
 * Changes of the last revisions, without gaps up to the newest. A watcher that is slightly behind, after a list or a
 * moment with a full socket, catches up from here without reading the store.
 */
export class EventLog {
  readonly #revisionsMax: number;
  #bytesMax: number;
  #revisions = new RingBuffer<Changes>();
  #bytes = 0;
  /** Main revision of the first entry, or of the next one if the log is empty. */
  #first: number;

  /** @param currentRev revision of the store, after which the log begins */
  constructor(revisionsMax: number, bytesMax: number, currentRev: number) {
    this.#revisionsMax = revisionsMax;
    this.#bytesMax = bytesMax;
    this.#first = currentRev + 1;
  }

  get first(): number {
    return this.#first;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** @param changes must not grow any more */
  push(main: number, changes: Changes): void {
    assert(main === this.#first + this.#revisions.length, 'event log: not the next revision');
    this.#revisions.push(changes);
    this.#bytes += bytesOfChanges(changes);
    this.trim(this.#bytesMax);
  }

  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax;
    this.trim(bytesMax);
  }

  /** Drops the oldest revisions until the rest fits into so many bytes. */
  trim(bytesMax: number): void {
    while (this.#revisions.length > this.#revisionsMax || (this.#bytes > bytesMax && this.#revisions.length > 0)) {
      this.#bytes -= bytesOfChanges(this.#revisions.shift() as Changes);
      this.#first++;
    }
  }

  /** Empties the log, and lets it begin again after this revision. */
  skip(main: number): void {
    if (this.#revisions.length > 0) this.#revisions = new RingBuffer();
    this.#bytes = 0;
    this.#first = main + 1;
  }

  /** @param main first <= main <= the store's newest */
  at(main: number): Changes {
    return this.#revisions.at(main - this.#first);
  }
}

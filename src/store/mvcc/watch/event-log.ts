import { assert } from '../../../base/util/assert.js';
import { RingBuffer } from '../../../base/util/collections/ring-buffer.js';
import { sumOf } from '../read/chunk.js';
import type { Change, Changes } from './change.js';
import { bytesOfChanges } from './change.js';
import type { ChunkLimits, EventChunk } from './deliver.js';
import { ChunkSize } from './deliver.js';
import type { Watcher } from './watcher.js';

/**
 * A watcher may scan LOOKS_FREE changes of the log, plus LOOKS_PER_EVENT for each change that it wants. A watcher that would scan more
 * gets a plan from the index instead.
 */
const LOOKS_FREE = 1000;
const LOOKS_PER_EVENT = 64;

/**
 * The first source of events: the changes of the last revisions, without gaps up to the newest that live watchers were sent.
 * A watcher that is slightly behind, after a list or a moment with a full socket, catches up from here without reading the store.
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

  get last(): number {
    return this.#first + this.#revisions.length - 1;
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

  /** Drops the oldest revisions until the rest fits into `bytesMax`, but none after `upTo`. */
  trim(bytesMax: number, upTo = this.last): void {
    const isTooLarge = (): boolean => this.#revisions.length > this.#revisionsMax || this.#bytes > bytesMax;
    while (this.#first <= Math.min(upTo, this.last) && isTooLarge()) {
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

  /**
   * Makes the next chunk for a watcher. It ends before a revision that was not recorded, or whose previous rows nobody
   * wanted when it was applied.
   * @returns the chunk, and the number of changes that were looked at; null if the history must serve the watcher
   */
  chunkFor(watcher: Watcher, limits: ChunkLimits): (EventChunk & { readonly looked: number }) | null {
    // The history must serve the compact revision, because only it knows which of that revision's events the compaction has kept.
    if (watcher.next < this.#first || watcher.next === watcher.compactRev) return null;
    const { prevKv } = watcher;
    const changes: Change[] = [];
    const size = new ChunkSize(limits);
    let looked = 0;
    let main = watcher.next;
    for (; main <= this.last && !size.isFull; main++) {
      const all = this.#revisions.at(main - this.#first);
      if (all === null) break;
      const start = changes.length;
      for (const change of all) {
        if (watcher.covers(change.key) && watcher.wants(change)) changes.push(change);
        if (++looked > LOOKS_FREE + LOOKS_PER_EVENT * changes.length) return null;
      }
      if (changes.length === start) continue;
      const own = changes.slice(start);
      if (!own.every((change) => change.hasEvent(prevKv))) {
        changes.length = start;
        break;
      }
      size.addRevision(
        own.length,
        sumOf(own, (change) => change.event(prevKv).length),
      );
    }
    return main === watcher.next ? null : { changes, upTo: main - 1, looked };
  }
}

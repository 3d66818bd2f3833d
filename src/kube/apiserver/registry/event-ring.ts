import { RingBuffer } from '../../../base/util/collections/ring-buffer.js';
import type { EncodedObject } from './encoded-object.js';
import { ChangeEvent } from './object-store.js';

/** Change of one object, shared by all watchers. */
export class CacheEvent {
  readonly namespace: string;
  readonly objectName: string;
  readonly revision: number;
  /** Null after a deletion. */
  readonly object: EncodedObject | null;
  /** Null if the object was created. */
  readonly previous: EncodedObject | null;
  /** Approximate memory of the event. */
  readonly bytes: number;
  #added: ChangeEvent | null = null;
  #modified: ChangeEvent | null = null;
  #deleted: ChangeEvent | null = null;

  constructor(
    at: { readonly namespace: string; readonly name: string },
    revision: number,
    object: EncodedObject | null,
    previous: EncodedObject | null,
    bytes: number,
  ) {
    this.namespace = at.namespace;
    this.objectName = at.name;
    this.revision = revision;
    this.object = object;
    this.previous = previous;
    this.bytes = bytes;
  }

  get added(): ChangeEvent {
    return (this.#added ??= new ChangeEvent('ADDED', this.object!));
  }

  get modified(): ChangeEvent {
    return (this.#modified ??= new ChangeEvent('MODIFIED', this.object!, this.previous!));
  }

  /** Last state that the watcher saw, with the revision of the change that deleted or excluded the object. */
  get deleted(): ChangeEvent {
    return (this.#deleted ??= new ChangeEvent('DELETED', this.previous!.at(this.revision)));
  }
}

export interface RingLimits {
  /** Minimum to keep beyond maxBytes, until `settle`. */
  readonly minEvents: number;
  readonly maxEvents: number;
  readonly maxBytes: number;
}

/**
 * Recent events of a prefix, numbered without gaps. A watcher is a position in it, so a slow one needs no memory of its
 * own.
 */
export class EventRing {
  readonly #limits: RingLimits;
  readonly #events = new RingBuffer<CacheEvent>(64);
  #bytes = 0;
  /** Number of the oldest event kept. */
  #first = 0;
  /** Lowest revision after which a watch may start. */
  #oldest = 0;
  /**
   * Events before this number are for watchers that are already there. New watches cannot start in them, since some are
   * missing in between.
   */
  #startable = 0;

  constructor(limits: RingLimits) {
    this.#limits = limits;
  }

  get first(): number {
    return this.#first;
  }

  get end(): number {
    return this.#first + this.#events.length;
  }

  get oldest(): number {
    return this.#oldest;
  }

  at(number: number): CacheEvent {
    return this.#events.at(number - this.#first);
  }

  push(event: CacheEvent): void {
    this.#events.push(event);
    this.#bytes += event.bytes;
    this.#trim(this.#limits.minEvents);
  }

  /** Gives back what a burst of large objects took beyond maxBytes. */
  settle(): void {
    this.#trim(1);
  }

  #trim(minEvents: number): void {
    const { maxEvents, maxBytes } = this.#limits;
    while (this.#events.length > maxEvents || (this.#bytes > maxBytes && this.#events.length > minEvents)) {
      const gone = this.#events.shift()!;
      this.#bytes -= gone.bytes;
      this.#first++;
      if (this.#first > this.#startable) this.#oldest = Math.max(this.#oldest, gone.revision);
    }
  }

  /** Marks history as complete from this revision on. New watches cannot start before it. */
  startAt(revision: number): void {
    this.#oldest = revision;
    this.#startable = this.end;
  }

  /** Whether older events may be prepended: not once some were dropped, nor across a gap. */
  get extensible(): boolean {
    return this.#startable <= this.#first && this.#events.length < this.#limits.maxEvents / 2;
  }

  /** Prepends all events after revision `oldest` up to the previous oldest. */
  prepend(events: readonly CacheEvent[], oldest: number): void {
    for (let i = events.length - 1; i >= 0; i--) {
      const event = events[i]!;
      if (event.revision > this.#oldest) continue;
      this.#events.unshift(event);
      this.#bytes += event.bytes;
      this.#first--;
      this.#startable--;
    }
    this.#oldest = oldest;
  }

  /** Drops all events. Numbering continues. */
  clear(): void {
    this.#first = this.end;
    this.#events.clear();
    this.#bytes = 0;
  }

  /** Number of the first event after a revision, which must not be below `oldest`. */
  after(revision: number): number {
    let low = Math.max(this.#first, this.#startable);
    let high = this.end;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.at(middle).revision <= revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

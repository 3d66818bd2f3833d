import { assert } from '../../../base/util/assert.js';
import type { LargeRows } from '../types.js';
import type { Change } from './change.js';
import { ENVELOPE_BYTES, eventsPart, largePart, sendFragments } from './watch-part.js';
import type { Watcher } from './watcher.js';

/** Distinct revisions per response of a replay, as in etcd. */
const RESPONSE_REVISIONS_MAX = 1000;

/** All events that a watcher needs from its position up to a revision. Both the event log and the history make such chunks. */
export interface EventChunk {
  /** Changes of the watcher's keys, in their order. */
  readonly changes: readonly Change[];
  readonly upTo: number;
  /** The events of the revision `upTo`, in place of `changes`, if they are too many to be held at once. */
  readonly large?: LargeRows & { readonly count: number };
}

export interface ChunkLimits {
  readonly bytes: number;
  readonly events: number;
}

/** Tells the event log or the history where to end a chunk, so that the chunk makes one response of a replay (W5). */
export class ChunkSize {
  readonly #limits: ChunkLimits;
  #revisions = 0;
  #events = 0;
  #bytes = 0;

  constructor(limits: ChunkLimits) {
    this.#limits = limits;
  }

  get isFull(): boolean {
    const { bytes, events } = this.#limits;
    return this.#revisions >= RESPONSE_REVISIONS_MAX || this.#events >= events || this.#bytes >= bytes;
  }

  addRevision(events: number, bytes: number): void {
    if (events > 0) this.#revisions++;
    this.#events += events;
    this.#bytes += bytes;
  }
}

/** Sends every event that any watcher gets, live or late. */
export class Delivery {
  /** Events sent since the start, for metrics. */
  eventsSent = 0;
  readonly #fragmentBytes: number;

  constructor(fragmentBytes: number) {
    this.#fragmentBytes = fragmentBytes;
  }

  /** Sends a watcher the events that it wants of a chunk as one response, and moves its position past the chunk. */
  deliver(watcher: Watcher, { changes, upTo, large }: EventChunk): void {
    const { stream, id } = watcher;
    assert(watcher.state === 'live' || watcher.state === 'behind', 'watch: events for a watcher that takes none');
    assert(watcher.takesEvents, 'watch: events for a full stream or a paused watcher');
    // Preallocate: V8 reserves 17 slots at the first push, and most responses have one event.
    const events = new Array<Buffer>(changes.length);
    let length = 0;
    let bytes = 0;
    for (const change of changes) {
      if (!watcher.wants(change)) continue;
      const event = change.event(watcher.prevKv);
      events[length++] = event;
      bytes += event.length;
      watcher.resumeRev = change.main + 1;
    }
    if (length < events.length) events.length = length;
    watcher.next = Math.max(watcher.next, upTo + 1);
    const count = large?.count ?? events.length;
    if (count === 0) return;
    if (large !== undefined) watcher.resumeRev = upTo + 1;
    watcher.idle = false;
    this.eventsSent += count;
    const needsFragments = watcher.fragment && bytes + ENVELOPE_BYTES >= this.#fragmentBytes;
    if (large !== undefined) stream.send(largePart(id, upTo, large, { fragment: watcher.fragment }));
    else if (needsFragments) sendFragments(stream, id, upTo, events, this.#fragmentBytes);
    else stream.send(eventsPart(id, upTo, events, bytes));
    if (stream.full) stream.pendingEvents = count;
  }
}

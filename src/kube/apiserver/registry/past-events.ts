import type { KeelClient, KeyValue, WatchBatch, WatchEvent } from '../../../client/index.js';
import type { KubeClock } from '../../util/clock.js';
import type { EncodedObject } from './encoded-object.js';
import { CacheEvent } from './event-ring.js';
import type { KeyPrefix } from './key-prefix.js';
import type { CacheEntry } from './prefix-cache.js';

/** Limits on reading past events for one watch. */
export interface PastLimits {
  readonly maxEvents: number;
  readonly maxBytes: number;
  readonly waitMs: number;
}

export interface PastOptions {
  readonly client: KeelClient;
  readonly keyPrefix: KeyPrefix;
  readonly clock: KubeClock;
  readonly limits: PastLimits;
  /** Decodes a row; null if its key is not an object's. */
  readonly entry: (kv: KeyValue) => CacheEntry | null;
}

/** Interval of progress requests, which tell when all events have arrived. */
const PROGRESS_EVERY_MS = 50;

/**
 * Reads a prefix's events between two revisions from the store's history, for a watch that starts before the ring, as
 * after a restart. Null if they are compacted or too many.
 */
export function readPast(options: PastOptions, after: number, until: number): Promise<CacheEvent[] | null> {
  return new Promise((resolve) => new HistoryRead(options, after, until, resolve));
}

class HistoryRead {
  readonly #options: PastOptions;
  readonly #until: number;
  readonly #resolve: (events: CacheEvent[] | null) => void;
  readonly #watch;
  readonly #events: CacheEvent[] = [];
  /** Last object by key, shared between its event and the next one's `previous`. */
  readonly #last = new Map<string, EncodedObject>();
  #bytes = 0;
  #round: unknown;
  #over = false;

  constructor(options: PastOptions, after: number, until: number, resolve: (events: CacheEvent[] | null) => void) {
    this.#options = options;
    this.#until = until;
    this.#resolve = resolve;
    const { client, keyPrefix, clock, limits } = options;
    const rangeEnd = keyPrefix.all.end;
    this.#watch = client.watch(keyPrefix.prefix, { rangeEnd, startRevision: after + 1, prevKv: true });
    this.#watch.on('batch', (batch) => this.#take(batch));
    this.#watch.on('error', () => this.#end(null));
    this.#watch.once('created', () => this.#watch.requestProgress());
    // Counts rounds, not wall-clock time: after a pause of the machine the response may already be here.
    const wait = (left: number): void => {
      this.#round = clock.setTimeout(() => {
        if (left <= PROGRESS_EVERY_MS) return this.#end(null);
        this.#watch.requestProgress();
        wait(left - PROGRESS_EVERY_MS);
      }, PROGRESS_EVERY_MS);
    };
    wait(limits.waitMs);
  }

  #take(batch: WatchBatch): void {
    if (this.#over) return;
    for (const event of batch.events) {
      if (event.kv.modRevision > this.#until) return this.#end(this.#events);
      if (!this.#add(event)) return this.#end(null);
    }
    const last = batch.events[batch.events.length - 1];
    if ((last === undefined ? batch.header.revision : last.kv.modRevision) >= this.#until) this.#end(this.#events);
  }

  /** @returns false if history has a gap or exceeds the limits */
  #add({ type, kv, prevKv }: WatchEvent): boolean {
    const { keyPrefix, entry, limits } = this.#options;
    const key = kv.key.toString('utf8');
    const at = keyPrefix.parse(key);
    if (at === null) return true;
    const isNew = type === 'put' && kv.createRevision === kv.modRevision;
    if (!isNew && prevKv === null) return false;
    const previous = isNew ? null : (this.#last.get(key) ?? entry(prevKv!)?.encoded ?? null);
    const object = type === 'put' ? (entry(kv)?.encoded ?? null) : null;
    if (object === null) this.#last.delete(key);
    else this.#last.set(key, object);
    const event = new CacheEvent(at, kv.modRevision, object, previous, kv.value.length);
    this.#events.push(event);
    this.#bytes += event.bytes;
    return this.#events.length <= limits.maxEvents && this.#bytes <= limits.maxBytes;
  }

  #end(events: CacheEvent[] | null): void {
    if (this.#over) return;
    this.#over = true;
    const { clock } = this.#options;
    clock.clearTimeout(this.#round);
    this.#watch.cancel();
    this.#resolve(events);
  }
}

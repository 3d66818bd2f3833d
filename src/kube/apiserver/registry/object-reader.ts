import type { KeelClient, KeyValue, RangeResult } from '../../../client/index.js';
import { mustBeReadable } from '../../api/unreadable.js';
import type { KubeClock } from '../../util/clock.js';
import { sleep } from '../../util/clock.js';
import type { EncodedObject } from './encoded-object.js';
import { isFuture, tooLargeResourceVersion } from './store-error.js';
import type { WatchCache } from './watch-cache.js';

const POLL_MS = 50;

/** Reads of one prefix from the store itself. */
export class ObjectReader {
  readonly #client: KeelClient;
  readonly #cache: WatchCache;
  readonly #clock: KubeClock;
  readonly #waitMs: number;

  /** @param waitMs longest wait for a revision that the store has not reached */
  constructor(client: KeelClient, cache: WatchCache, clock: KubeClock, waitMs: number) {
    this.#client = client;
    this.#cache = cache;
    this.#clock = clock;
    this.#waitMs = waitMs;
  }

  /** @returns a placeholder if the value cannot be read */
  encoded(kv: KeyValue): EncodedObject {
    const key = kv.key.toString('utf8');
    return this.#cache.known(kv, key) ?? this.#cache.decode(kv, key);
  }

  /** @throws ApiError 500 if the value cannot be read */
  decode(kv: KeyValue): EncodedObject {
    const encoded = this.encoded(kv);
    mustBeReadable([encoded]);
    return encoded;
  }

  /** Reads one row by quorum; null if it does not exist. */
  async row(key: string, notBefore = 0): Promise<{ kv: KeyValue | null; revision: number }> {
    const { kvs, header } = await this.reached(notBefore, () => this.#client.get(key));
    return { kv: kvs[0] ?? null, revision: header.revision };
  }

  /**
   * Repeats a read until the store has reached a revision.
   * @throws ApiError 504 on timeout
   */
  async reached(revision: number, read: () => Promise<RangeResult>): Promise<RangeResult> {
    const until = this.#clock.elapsed() + this.#waitMs;
    for (;;) {
      const result = await this.#readOrFuture(read);
      if (result !== null && result.header.revision >= revision) return result;
      if (this.#clock.elapsed() >= until) {
        const current = result?.header.revision ?? (await this.revision());
        throw tooLargeResourceVersion(revision, current);
      }
      await sleep(this.#clock, POLL_MS);
    }
  }

  /** Tells the cache how many objects a list has to read. @returns when a cache that this starts has them */
  willRead(objects: number): Promise<void> {
    return this.#cache.startIfLarge(objects);
  }

  /** Current revision of the store, by quorum. */
  async revision(): Promise<number> {
    return (await this.#client.get('compact_rev_key', { keysOnly: true })).header.revision;
  }

  async #readOrFuture(read: () => Promise<RangeResult>): Promise<RangeResult | null> {
    try {
      return await read();
    } catch (err) {
      if (isFuture(err)) return null;
      throw err;
    }
  }
}

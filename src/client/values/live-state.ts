import { crc32c } from '../../base/util/bytes/crc32c.js';
import type { TextSet } from '../../base/util/collections/text-map.js';
import { TextMap } from '../../base/util/collections/text-map.js';
import type { KeelError } from '../errors.js';
import type { KeyValue, RangeResult, WatchEvent } from '../messages/results.js';
import type { Pacer } from '../recipe-parts/pacer.js';
import type { Format } from './formats.js';
import { decodeStored } from './stored.js';

/** What a live map tells its listeners of one key. A deletion has neither a stamp nor a value. */
export interface News<T> {
  readonly key: string;
  readonly stamp?: number;
  readonly value?: T;
  readonly error?: KeelError;
}

/** The store has another past than the one that a map has followed: it was restored from a backup. */
export class OtherPast extends Error {}

type Pages = AsyncIterable<Pick<RangeResult, 'header' | 'kvs'>>;

/** A revision with more changes is applied to a copy, in slices. */
const IN_PLACE_MAX = 2000;

/** The keys of a live map. They go from one revision to another in a single step, however long its preparation takes. */
export class LiveState<T> {
  values = new TextMap<T>();
  revision = 0;
  /** Stamps of all keys, also of those without a valid value. */
  #stamps = new TextMap<number>();
  readonly #format: Format<T, never>;
  readonly #pacer: Pacer;
  readonly #stopped: AbortSignal;

  /** @param stopped after this signal, the state stays as it is, and the methods that would change it throw */
  constructor(format: Format<T, never>, pacer: Pacer, stopped: AbortSignal) {
    this.#format = format;
    this.#pacer = pacer;
    this.#stopped = stopped;
  }

  /** Number of keys in the store, with the invalid ones. */
  get count(): number {
    return this.#stamps.size;
  }

  /** Takes all keys of one revision. @returns what differs; for the first read, only the invalid values */
  async replace(pages: Pages): Promise<News<T>[]> {
    const values = new TextMap<T>();
    const stamps = new TextMap<number>();
    const news: News<T>[] = [];
    let revision = 0;
    for await (const { kvs, header } of pages) {
      revision ||= header.revision;
      for (const kv of kvs) {
        const key = kv.key.toString();
        const stamp = stampOf(kv);
        stamps.set(key, stamp);
        // Both maps outgrow their tables at the same key, and each then takes long.
        if (this.#pacer.isDue) await this.#pacer.rest();
        if (this.#stamps.get(key) !== stamp) {
          try {
            const value = await decodeStored(this.#format, kv);
            values.set(key, value);
            if (this.revision > 0) news.push({ key, stamp, value });
            continue;
          } catch (error) {
            news.push({ key, stamp, error: error as KeelError });
          }
        }
        if (this.values.has(key)) values.set(key, this.values.get(key) as T);
      }
    }
    for (const key of this.#stamps.keys()) {
      if (this.#pacer.isDue) await this.#pacer.rest();
      if (!stamps.has(key)) news.push({ key });
    }
    this.#show(values, stamps, revision);
    return news;
  }

  async decode({ type, kv }: WatchEvent): Promise<News<T>> {
    const key = kv.key.toString();
    if (type === 'delete') return { key };
    const stamp = stampOf(kv);
    try {
      return { key, stamp, value: await decodeStored(this.#format, kv) };
    } catch (error) {
      return { key, stamp, error: error as KeelError };
    }
  }

  /** Takes the changes of one revision. @returns false if the state has passed that revision */
  async apply(news: readonly News<T>[], revision: number): Promise<boolean> {
    const isHuge = news.length > IN_PLACE_MAX;
    const values = isHuge ? await this.#copy(this.values) : this.values;
    const stamps = isHuge ? await this.#copy(this.#stamps) : this.#stamps;
    this.#stopped.throwIfAborted();
    if (revision <= this.revision) return false;
    for (const { key, stamp, value, error } of news) {
      if (isHuge && this.#pacer.isDue) await this.#pacer.rest();
      if (stamp === undefined) {
        values.delete(key);
        stamps.delete(key);
        continue;
      }
      stamps.set(key, stamp);
      if (error === undefined) values.set(key, value as T);
    }
    if (revision <= this.revision) return false;
    this.#show(values, stamps, revision);
    return true;
  }

  /** Whether an event replaces the very write that the state has of its key. It needs `prevKv`. */
  isContinuedBy({ type, kv, prevKv }: WatchEvent): boolean {
    const stamp = this.#stamps.get(kv.key.toString());
    return type === 'put' && kv.version === 1 ? stamp === undefined : prevKv !== null && stamp === stampOf(prevKv);
  }

  /**
   * Compares the store's keys at a revision with the state of that revision, while the state moves on.
   * @param count of the state at that revision
   * @param continued the keys that have changed since, which `isContinuedBy` has compared instead
   * @throws OtherPast
   */
  async compare(pages: Pages, count: number, continued: TextSet): Promise<void> {
    let missing = count;
    for await (const { kvs } of pages) {
      missing -= kvs.length;
      for (const kv of kvs) {
        if (this.#pacer.isDue) await this.#pacer.rest();
        const key = kv.key.toString();
        if (this.#stamps.get(key) !== stampOf(kv) && !continued.has(key)) throw new OtherPast();
      }
    }
    if (missing !== 0) throw new OtherPast();
  }

  async #copy<V>(map: TextMap<V>): Promise<TextMap<V>> {
    const copy = new TextMap<V>();
    for (const [key, value] of map) {
      if (this.#pacer.isDue) await this.#pacer.rest();
      copy.set(key, value);
    }
    return copy;
  }

  #show(values: TextMap<T>, stamps: TextMap<number>, revision: number): void {
    this.#stopped.throwIfAborted();
    this.values = values;
    this.#stamps = stamps;
    this.revision = revision;
  }
}

/** Tells one write of a key from another, also where a restored store has used the revision again. It has 53 bits. */
function stampOf({ modRevision, value }: KeyValue): number {
  return (modRevision % 2 ** 21) * 2 ** 32 + crc32c(value);
}

import { EventEmitter } from 'node:events';
import type { InspectOptions } from 'node:util';
import { inspect } from 'node:util';
import { sha256 } from '../../base/util/bytes/sha.js';
import { tell, tellStopped } from '../calls/listeners.js';
import type { KeelError } from '../errors.js';
import { timedOut } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import type { KeyValue } from '../messages/results.js';
import { pages } from '../recipe-parts/scan.js';
import { following, hasCode, isTransient, persist, SAME_STORE_MS } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import type { Watch } from '../services/watch.js';
import type { Format } from './formats.js';

/** Events of a LiveMap. */
export interface LiveMapEvents<T> {
  /** A key was written or deleted (undefined). The map already has all changes of that revision. */
  change: [key: string, value: T | undefined];
  /** A value could not be decoded; the key keeps the one that it had. Without a listener, the process gets a warning. */
  invalid: [error: KeelError];
  /** The map has lost its connection to the store. It keeps its last state, and tries all members unless it has stopped. */
  disconnected: [];
  /** The map follows the store again; the changes that it missed come as `change` events. */
  connected: [];
  /** The map has stopped for good, as after a changed password. Without a listener, the process gets a warning. */
  error: [error: KeelError];
}

/** A key's new value, the reason why it has none, or neither for a deletion. */
interface Change<T> {
  readonly key: string;
  /** See `stampOf`; empty for a deletion. */
  readonly stamp: string;
  readonly decoded: { readonly value: T } | { readonly error: KeelError } | null;
}

/**
 * A read-only map that follows the keys with a prefix, through lost members, compactions and restores. It always shows
 * the store as of one revision, which lags while no member can be reached.
 */
export class LiveMap<T> extends EventEmitter<LiveMapEvents<T>> {
  readonly #client: BasicClient;
  readonly #format: Format<T, never>;
  readonly #prefix: Bytes;
  readonly #stop: AbortController;
  readonly #values = new Map<string, T>();
  /** Stamps of all keys, also of those without a valid value. */
  readonly #stamps = new Map<string, string>();
  #revision = 0;
  /** Clock time at which the last read of all keys began; -Infinity once a member was lost since. */
  #readAt = 0;
  #isConnected = true;

  /** @internal use Values.live */
  static async open<T>(client: BasicClient, format: Format<T, never>, prefix: Bytes, signal?: AbortSignal) {
    const map = new LiveMap(client, format, prefix, signal);
    let invalid: Change<T>[];
    try {
      invalid = (await map.#list()).filter(({ decoded }) => decoded !== null && 'error' in decoded);
    } catch (err) {
      map.close();
      throw err;
    }
    // The caller adds its listeners first.
    client.caller.core.env.timers.defer(() => {
      map.#announce(invalid);
      void map.#follow(signal);
    });
    return map;
  }

  private constructor(client: BasicClient, format: Format<T, never>, prefix: Bytes, signal: AbortSignal | undefined) {
    super();
    this.#client = client;
    this.#format = format;
    this.#prefix = prefix;
    this.#stop = following(signal, client.caller.closed);
  }

  /** Revision of the store that the map shows. */
  get revision(): number {
    return this.#revision;
  }

  /** Whether the map is connected to the store. False while it looks for a member, and after it has stopped. */
  get connected(): boolean {
    return this.#isConnected && !this.#stop.signal.aborted;
  }

  /** Number of keys in the map. */
  get size(): number {
    return this.#values.size;
  }

  /** Returns the decoded value of a key, or undefined. It reads from memory, without a request to the store. */
  get(key: string): T | undefined {
    return this.#values.get(key);
  }

  /** Whether the map has this key. */
  has(key: string): boolean {
    return this.#values.has(key);
  }

  /** Iterates over the keys, which lack the namespace's prefix. */
  keys(): IterableIterator<string> {
    return this.#values.keys();
  }

  /** Iterates over the decoded values. */
  values(): IterableIterator<T> {
    return this.#values.values();
  }

  /** Iterates over pairs of key and decoded value. */
  entries(): IterableIterator<[string, T]> {
    return this.#values.entries();
  }

  [Symbol.iterator](): IterableIterator<[string, T]> {
    return this.entries();
  }

  /** The entries as an object. */
  toJSON(): Record<string, T> {
    return Object.fromEntries(this.#values);
  }

  /** @internal lets console.log show the entries */
  [inspect.custom](depth: number, options: InspectOptions): string {
    return depth < 0 ? '[LiveMap]' : `Live${inspect(this.#values, { ...options, depth })}`;
  }

  /** Stops following the store. The map keeps its last state. */
  close(): void {
    this.#stop.abort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  /** @param given the program's signal */
  async #follow(given: AbortSignal | undefined): Promise<void> {
    const { signal } = this.#stop;
    let failure: KeelError | null = null;
    try {
      while (!signal.aborted) {
        try {
          await this.#watch();
        } catch (err) {
          if (!isRevisionGone(err)) throw err;
          await this.#readAgain(0);
        }
      }
    } catch (err) {
      if (!signal.aborted) failure = err as KeelError;
    }
    const isSignalled = given?.aborted && signal.reason === given.reason;
    // A program that has closed the map or the client knows that the map has stopped.
    if (failure === null && !isSignalled) return;
    this.close();
    if (this.#isConnected) tell<LiveMapEvents<T>, 'disconnected'>(this, 'disconnected');
    failure ??= timedOut(given, 'a live map');
    if (failure !== null) tellStopped<LiveMapEvents<T>>(this, 'a live map', 'WARN_LIVE_MAP_STOPPED', failure);
  }

  /** Follows the store until the member is lost. */
  async #watch(): Promise<void> {
    const { signal } = this.#stop;
    const { clock, timers } = this.#client.caller.core.env;
    const options = { prefix: true, startRevision: this.#revision + 1, progressNotify: true, signal };
    const watch = this.#client.watch(this.#prefix, options);
    let isInterrupted = false;
    watch.cancelAtInterruption();
    watch.once('interrupted', () => {
      isInterrupted = true;
      this.#setConnected(false);
    });
    const late = timers.set(SAME_STORE_MS, () => this.#setConnected(false));
    try {
      const createdAt = await watch.created().finally(() => timers.clear(late));
      // A store that was restored from a backup has another past under the same revisions, and no watch tells of that.
      // So the map compares itself with the store's state at the revision that it shows.
      const mayBeRestored = createdAt < this.#revision || clock.now() - this.#readAt >= SAME_STORE_MS;
      if (mayBeRestored) await this.#readAgain(this.#revision);
      if (!isInterrupted) this.#setConnected(true);
      if (!isInterrupted) await this.#take(watch);
    } finally {
      watch.cancel();
    }
    this.#readAt = Number.NEGATIVE_INFINITY;
  }

  async #readAgain(revision: number): Promise<void> {
    const read = () =>
      this.#list(revision).catch((err) => {
        if (isTransient(err)) this.#setConnected(false);
        throw err;
      });
    this.#announce(await persist(this.#client.caller, this.#stop.signal, read));
  }

  #setConnected(isConnected: boolean): void {
    if (this.#isConnected === isConnected || this.#stop.signal.aborted) return;
    this.#isConnected = isConnected;
    tell<LiveMapEvents<T>, 'connected' | 'disconnected'>(this, isConnected ? 'connected' : 'disconnected');
  }

  async #take(watch: Watch): Promise<void> {
    for await (const { events, header } of watch) {
      let changes: Change<T>[] = [];
      for (const [i, { type, kv }] of events.entries()) {
        changes.push(type === 'put' ? await this.#decode(kv) : deletion(`${kv.key}`));
        if (events[i + 1]?.kv.modRevision === kv.modRevision) continue;
        this.#announce(this.#apply(changes, kv.modRevision));
        changes = [];
      }
      if (events.length === 0) this.#apply([], Math.max(this.#revision, header.revision));
    }
  }

  /** Reads all keys at a revision, and applies what differs. For revision 0, now, it begins again if it is overtaken. */
  async #list(at = 0): Promise<Change<T>[]> {
    for (;;) {
      const began = this.#client.caller.core.env.clock.now();
      const changes: Change<T>[] = [];
      const missing = new Set(this.#stamps.keys());
      let revision = at;
      try {
        for await (const { kvs, header } of pages(this.#client, this.#prefix, { revision: at }, this.#stop.signal)) {
          revision ||= header.revision;
          for (const kv of kvs) {
            missing.delete(`${kv.key}`);
            if (this.#stamps.get(`${kv.key}`) !== stampOf(kv)) changes.push(await this.#decode(kv));
          }
        }
      } catch (err) {
        if (at === 0 && isRevisionGone(err)) continue;
        throw err;
      }
      for (const key of missing) changes.push(deletion(key));
      this.#readAt = began;
      return this.#apply(changes, revision);
    }
  }

  async #decode(kv: KeyValue): Promise<Change<T>> {
    const change = { key: `${kv.key}`, stamp: stampOf(kv) };
    try {
      return { ...change, decoded: { value: await this.#format.decode(kv.key, kv.value) } };
    } catch (error) {
      return { ...change, decoded: { error: error as KeelError } };
    }
  }

  #apply(changes: Change<T>[], revision: number): Change<T>[] {
    if (this.#stop.signal.aborted) return [];
    for (const { key, stamp, decoded } of changes) {
      if (decoded === null) {
        this.#values.delete(key);
        this.#stamps.delete(key);
        continue;
      }
      this.#stamps.set(key, stamp);
      if ('value' in decoded) this.#values.set(key, decoded.value);
    }
    this.#revision = revision;
    return changes;
  }

  #announce(changes: readonly Change<T>[]): void {
    for (const { key, decoded } of changes) {
      if (this.#stop.signal.aborted) return;
      if (decoded === null || 'value' in decoded) tell<LiveMapEvents<T>, 'change'>(this, 'change', key, decoded?.value);
      else if (this.listenerCount('invalid') > 0) tell<LiveMapEvents<T>, 'invalid'>(this, 'invalid', decoded.error);
      else process.emitWarning(decoded.error);
    }
  }
}

function deletion(key: string): Change<never> {
  return { key, stamp: '', decoded: null };
}

/** Tells one write of a key from another, also where a restored store has used the revision again. */
function stampOf({ modRevision, value }: KeyValue): string {
  return `${modRevision} ${sha256(value).toString('latin1', 0, 12)}`;
}

/** Whether the store has compacted a revision, or has not reached it since it was restored. */
function isRevisionGone(err: unknown): boolean {
  return hasCode(err, 'ERR_COMPACTED') || hasCode(err, 'ERR_FUTURE_REV');
}

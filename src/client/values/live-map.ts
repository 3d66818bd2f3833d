import { EventEmitter } from 'node:events';
import type { InspectOptions } from 'node:util';
import { inspect } from 'node:util';
import { tell, tellStopped } from '../calls/listeners.js';
import { KeelError, timedOut } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { Pacer } from '../recipe-parts/pacer.js';
import { following } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import type { Format } from './formats.js';
import { LiveFollower } from './live-follower.js';
import type { News } from './live-state.js';
import { LiveState } from './live-state.js';
import type { ReachedOptions } from './live-waits.js';
import { LiveWaits } from './live-waits.js';

/** Events of a LiveMap. */
export interface LiveMapEvents<T> {
  /** A key was written or deleted (undefined). The map already has all changes of that revision. */
  change: [key: string, value: T | undefined];
  /** A value could not be decoded; the key keeps the one that it had. Without a listener, the process gets a warning. */
  invalid: [error: KeelError];
  /** The map has lost its member, or must read all keys again. It keeps its last state, and catches up unless it has stopped. */
  disconnected: [];
  /** The map follows the store again; the changes that it missed come as `change` events. */
  connected: [];
  /** The map has stopped for good, as after a changed password. Without a listener, the process gets a warning. */
  error: [error: KeelError];
}

/** The iterator of a Map, which TypeScript calls MapIterator only since 5.6. */
type MapIter<T> = ReturnType<ReadonlyMap<unknown, T>['values']>;

/**
 * A read-only map that follows the keys with a prefix, through lost members, compactions and restores. It shows the store as
 * of one revision, which lags while no member can be reached.
 */
export class LiveMap<T> extends EventEmitter<LiveMapEvents<T>> implements ReadonlyMap<string, T> {
  readonly #stop: AbortController;
  readonly #pacer: Pacer;
  readonly #state: LiveState<T>;
  readonly #waits: LiveWaits;
  #isConnected = true;

  /** @internal use Values.live */
  static async open<T>(client: BasicClient, format: Format<T, never>, prefix: Bytes, signal?: AbortSignal) {
    const map = new LiveMap(client, format, prefix, signal);
    const stopped = map.#stop.signal;
    const follower = new LiveFollower(client, prefix, map.#state, map.#pacer, stopped, {
      announce: (news) => map.#announce(news),
      setConnected: (isConnected) => map.#setConnected(isConnected),
      doubt: (revision) => map.#waits.doubt(revision),
    });
    try {
      const follow = await follower.start();
      // The caller adds its listeners first.
      client.caller.core.env.timers.defer(() => void map.#follow(follow, signal));
      return map;
    } catch (err) {
      const error = stopped.aborted ? KeelError.canceled(stopped.reason) : err;
      map.close();
      throw error;
    }
  }

  private constructor(client: BasicClient, format: Format<T, never>, prefix: Bytes, signal: AbortSignal | undefined) {
    super();
    this.#stop = following(signal, client.caller.closed);
    const stopped = this.#stop.signal;
    this.#pacer = new Pacer(client.caller.core.env);
    this.#state = new LiveState(format, this.#pacer, stopped);
    this.#waits = new LiveWaits(client, prefix, this.#state, () => this.connected);
    stopped.addEventListener('abort', () => this.#waits.fail(KeelError.canceled(stopped.reason)));
  }

  /** Revision of the store that the map shows. */
  get revision(): number {
    return this.#state.revision;
  }

  /** Whether the map follows the store. False while it looks for a member or reads all keys again, and after it has stopped. */
  get connected(): boolean {
    return this.#isConnected && !this.#stop.signal.aborted;
  }

  /** Number of keys in the map. */
  get size(): number {
    return this.#state.values.size;
  }

  /** Returns the decoded value of a key, or undefined. It reads from memory, without a request to the store. */
  get(key: string): T | undefined {
    return this.#state.values.get(key);
  }

  /** Whether the map has this key. */
  has(key: string): boolean {
    return this.#state.values.has(key);
  }

  /** Iterates over the keys, which lack the namespace's prefix. */
  keys(): MapIter<string> {
    return this.#state.values.keys();
  }

  /** Iterates over the decoded values. */
  values(): MapIter<T> {
    return this.#state.values.values();
  }

  /** Iterates over pairs of key and decoded value. */
  entries(): MapIter<[string, T]> {
    return this.#state.values[Symbol.iterator]();
  }

  [Symbol.iterator](): MapIter<[string, T]> {
    return this.entries();
  }

  /** Calls a function for each entry, as a Map does. */
  forEach(callback: (value: T, key: string, map: ReadonlyMap<string, T>) => void, thisArg?: unknown): void {
    for (const [key, value] of this) callback.call(thisArg, value, key, this);
  }

  /**
   * Waits until the map shows at least this revision, such as `header.revision` of a write, also outside the map's prefix.
   * @throws KeelError ERR_DEADLINE_EXCEEDED after the timeout. If the map stops, its error or ERR_CANCELED.
   */
  reached(revision: number, options?: ReachedOptions): Promise<void> {
    return this.#waits.reached(revision, options);
  }

  /** The entries as an object. */
  toJSON(): Record<string, T> {
    return Object.fromEntries(this.#state.values);
  }

  /** @internal lets console.log show the entries */
  [inspect.custom](depth: number, options: InspectOptions): string {
    return depth < 0 ? '[LiveMap]' : `Live${inspect(new Map(this.#state.values), { ...options, depth })}`;
  }

  /** Stops following the store. The map keeps its last state. */
  close(): void {
    this.#stop.abort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  /** @param given the program's signal */
  async #follow(follow: () => Promise<void>, given: AbortSignal | undefined): Promise<void> {
    const { signal } = this.#stop;
    let failure: KeelError | null = null;
    try {
      await follow();
    } catch (err) {
      if (!signal.aborted) failure = err as KeelError;
    }
    const isSignalled = given?.aborted && signal.reason === given.reason;
    // A program that has closed the map or the client knows that the map has stopped.
    if (failure === null && !isSignalled) return;
    if (failure !== null) this.#waits.fail(failure);
    this.close();
    if (this.#isConnected) tell<LiveMapEvents<T>, 'disconnected'>(this, 'disconnected');
    failure ??= timedOut(given, 'a live map');
    if (failure !== null) tellStopped<LiveMapEvents<T>>(this, 'a live map', 'WARN_LIVE_MAP_STOPPED', failure);
  }

  #setConnected(isConnected: boolean): void {
    if (this.#isConnected === isConnected || this.#stop.signal.aborted) return;
    this.#isConnected = isConnected;
    tell<LiveMapEvents<T>, 'connected' | 'disconnected'>(this, isConnected ? 'connected' : 'disconnected');
  }

  async #announce(news: readonly News<T>[]): Promise<void> {
    this.#waits.moved();
    for (const { key, value, error } of news) {
      if (this.#pacer.isDue) await this.#pacer.rest();
      if (this.#stop.signal.aborted) return;
      if (error === undefined) tell<LiveMapEvents<T>, 'change'>(this, 'change', key, value);
      else if (this.listenerCount('invalid') > 0) tell<LiveMapEvents<T>, 'invalid'>(this, 'invalid', error);
      else process.emitWarning(error);
    }
  }
}

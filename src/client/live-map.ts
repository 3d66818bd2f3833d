import { EventEmitter } from 'node:events';
import type { BasicClient } from './basic-client.js';
import type { Bytes } from './bytes.js';
import type { KeelError } from './errors.js';
import type { Format } from './formats.js';
import { tell } from './listeners.js';
import type { KeyValue } from './results.js';
import { pages } from './scan.js';
import { following, hasCode, persist } from './waits.js';

/** Events of a LiveMap. */
export interface LiveMapEvents<T> {
  /** A key was written or deleted (undefined). The map already has all changes of that revision. */
  change: [key: string, value: T | undefined];
  /** A value could not be decoded; the key keeps the one that it had. Without a listener, the process gets a warning. */
  invalid: [error: KeelError];
  /** The map no longer follows the store, as when a permission is revoked. */
  error: [error: KeelError];
}

/** A key's new value, the reason why it has none, or neither for a deletion. */
interface Change<T> {
  readonly key: string;
  readonly modRevision: number;
  readonly decoded: { readonly value: T } | { readonly error: KeelError } | null;
}

/**
 * A read-only map that follows the keys with a prefix, through lost members and compactions. It always shows the store
 * as of one revision, which lags while no member can be reached.
 */
export class LiveMap<T> extends EventEmitter<LiveMapEvents<T>> {
  readonly #client: BasicClient;
  readonly #format: Format<T, never>;
  readonly #prefix: Bytes;
  readonly #stop: AbortController;
  readonly #values = new Map<string, T>();
  /** Revisions of all keys, also of those without a valid value. */
  readonly #modRevisions = new Map<string, number>();
  #revision = 0;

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
      void map.#follow();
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

  get size(): number {
    return this.#values.size;
  }

  get(key: string): T | undefined {
    return this.#values.get(key);
  }

  has(key: string): boolean {
    return this.#values.has(key);
  }

  keys(): IterableIterator<string> {
    return this.#values.keys();
  }

  values(): IterableIterator<T> {
    return this.#values.values();
  }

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

  /** Stops following the store. The map keeps its last state. */
  close(): void {
    this.#stop.abort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }

  async #follow(): Promise<void> {
    const { signal } = this.#stop;
    try {
      while (!signal.aborted) {
        try {
          await this.#watch();
        } catch (err) {
          if (!hasCode(err, 'ERR_COMPACTED')) throw err;
          this.#announce(await persist(this.#client.caller, signal, () => this.#list()));
        }
      }
    } catch (err) {
      if (signal.aborted) return;
      this.close();
      tell<LiveMapEvents<T>, 'error'>(this, 'error', err as KeelError);
    }
  }

  async #watch(): Promise<void> {
    const { signal } = this.#stop;
    const options = { prefix: true, startRevision: this.#revision + 1, progressNotify: true, signal };
    for await (const { events, header } of this.#client.watch(this.#prefix, options)) {
      let changes: Change<T>[] = [];
      for (const [i, { type, kv }] of events.entries()) {
        changes.push(type === 'put' ? await this.#decode(kv) : deletion(`${kv.key}`, kv.modRevision));
        if (events[i + 1]?.kv.modRevision === kv.modRevision) continue;
        this.#announce(this.#apply(changes, kv.modRevision));
        changes = [];
      }
      if (events.length === 0) this.#apply([], Math.max(this.#revision, header.revision));
    }
  }

  /** Reads all keys, and applies what differs. Begins again if a compaction overtakes it. */
  async #list(): Promise<Change<T>[]> {
    for (;;) {
      const changes: Change<T>[] = [];
      const missing = new Set(this.#modRevisions.keys());
      let revision = 0;
      try {
        for await (const { kvs, header } of pages(this.#client, this.#prefix, { signal: this.#stop.signal })) {
          revision ||= header.revision;
          for (const kv of kvs) {
            missing.delete(`${kv.key}`);
            if (this.#modRevisions.get(`${kv.key}`) !== kv.modRevision) changes.push(await this.#decode(kv));
          }
        }
      } catch (err) {
        if (hasCode(err, 'ERR_COMPACTED')) continue;
        throw err;
      }
      for (const key of missing) changes.push(deletion(key, revision));
      return this.#apply(changes, revision);
    }
  }

  async #decode({ key, value, modRevision }: KeyValue): Promise<Change<T>> {
    try {
      return { key: `${key}`, modRevision, decoded: { value: await this.#format.decode(key, value) } };
    } catch (error) {
      return { key: `${key}`, modRevision, decoded: { error: error as KeelError } };
    }
  }

  #apply(changes: Change<T>[], revision: number): Change<T>[] {
    if (this.#stop.signal.aborted) return [];
    for (const { key, modRevision, decoded } of changes) {
      if (decoded === null) {
        this.#values.delete(key);
        this.#modRevisions.delete(key);
        continue;
      }
      this.#modRevisions.set(key, modRevision);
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

function deletion(key: string, modRevision: number): Change<never> {
  return { key, modRevision, decoded: null };
}

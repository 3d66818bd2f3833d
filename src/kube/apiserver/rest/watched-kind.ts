/**
 * All objects of one kind in memory, kept current by one watch. RBAC, admission and controllers read it instead of the
 * store. It lags by the watch's delay at most. After an interruption the watch starts again and differences are
 * reported as changes. An object that cannot be read counts as absent, so that it grants nothing. Readers for whom
 * absence would allow more ask `mustBeReadable` first.
 */
import type { KubeObject } from '../../api/object.js';
import { problemOf, storageReadError } from '../../api/unreadable.js';
import type { StoreEvent, StoreWatch } from '../registry/object-store.js';
import type { Resource } from './resource.js';

/** `object` is null after a deletion, `old` after a creation. */
export type ChangeListener<T extends KubeObject = KubeObject> = (object: T | null, old: T | null) => void;

export interface WatchedKindOptions {
  /** Pause before a failed watch is restarted, in ms. Default 200. */
  readonly retryMs?: number;
  readonly setTimer?: (run: () => void, ms: number) => () => void;
  /** An object that cannot be read stays as it was last seen. */
  readonly keepsUnreadable?: boolean;
}

function realTimer(run: () => void, ms: number): () => void {
  const timer = setTimeout(run, ms);
  timer.unref();
  return () => clearTimeout(timer);
}

export class WatchedKind<T extends KubeObject = KubeObject> {
  readonly resource: Resource<T>;
  readonly #options: Required<WatchedKindOptions>;
  readonly #listeners = new Set<ChangeListener<T>>();
  #objects = new Map<string, Map<string, T>>();
  #placeholders = new Map<string, Map<string, T>>();
  /** Initial state while the watch still sends it. */
  #incoming: Map<string, Map<string, T>> | undefined;
  #synced = false;
  #state: 'idle' | 'running' | 'stopped' = 'idle';
  /** Number of the current watch attempt, to ignore events of earlier ones. */
  #attempt = 0;
  #watch: StoreWatch | undefined;
  #cancelRetry: (() => void) | undefined;
  #waiting: (() => void)[] = [];

  constructor(resource: Resource<T>, options: WatchedKindOptions = {}) {
    this.resource = resource;
    const { retryMs = 200, setTimer = realTimer, keepsUnreadable = false } = options;
    this.#options = { retryMs, setTimer, keepsUnreadable };
  }

  /** Starts the watch. Further calls have no effect. */
  start(): this {
    if (this.#state === 'idle') {
      this.#state = 'running';
      void this.#begin();
    }
    return this;
  }

  stop(): void {
    this.#state = 'stopped';
    this.#attempt++;
    this.#cancelRetry?.();
    this.#watch?.stop();
    this.#watch = undefined;
    for (const wake of this.#waiting.splice(0)) wake();
  }

  /**
   * Whether the whole state has been received once. Stays true while the watch is interrupted: stale answers are better
   * than none.
   */
  get synced(): boolean {
    return this.#synced;
  }

  /** @returns false if the state did not arrive within `ms`, or the watch was stopped */
  async whenSynced(ms: number): Promise<boolean> {
    if (this.#synced || this.#state === 'stopped') return this.#synced;
    await new Promise<void>((resolve) => {
      const cancel = this.#options.setTimer(resolve, ms);
      this.#waiting.push(() => {
        cancel();
        resolve();
      });
    });
    return this.#synced;
  }

  /** Shared object: must not be changed. @param namespace empty for a cluster-scoped kind */
  get(namespace: string, name: string): T | undefined {
    return this.#objects.get(namespace)?.get(name);
  }

  /** @param namespace undefined for all namespaces */
  *list(namespace?: string): Generator<T> {
    if (namespace !== undefined) {
      yield* this.#objects.get(namespace)?.values() ?? [];
      return;
    }
    for (const objects of this.#objects.values()) yield* objects.values();
  }

  isUnreadable(namespace: string, name: string): boolean {
    return this.#placeholders.get(namespace)?.has(name) === true;
  }

  /** @throws ApiError 500 if an object cannot be read: of all, of one namespace, or the one with this name */
  mustBeReadable(namespace?: string, name?: string): void {
    for (const [within, placeholders] of this.#placeholders) {
      if (namespace !== undefined && within !== namespace) continue;
      const placeholder = name === undefined ? placeholders.values().next().value : placeholders.get(name);
      if (placeholder !== undefined) throw storageReadError(problemOf(placeholder)!);
    }
  }

  /** Calls the listener for existing objects and each later change. @returns function that removes it */
  onChange(listener: ChangeListener<T>): () => void {
    this.#listeners.add(listener);
    for (const object of this.list()) listener(object, null);
    return () => this.#listeners.delete(listener);
  }

  async #begin(): Promise<void> {
    const attempt = ++this.#attempt;
    this.#incoming = new Map();
    const mine = () => attempt === this.#attempt && this.#state === 'running';
    try {
      const watch = await this.resource.watch(
        { namespace: '', sendInitialEvents: true, bookmarks: true, placeholders: true },
        {
          event: (event) => {
            if (mine()) this.#apply(event);
            return true;
          },
          end: () => {
            if (mine()) this.#again();
          },
        },
      );
      if (mine()) this.#watch = watch;
      else watch.stop();
    } catch {
      // Whatever the cause (store unavailable, compaction), the next attempt starts from the current state.
      if (mine()) this.#again();
    }
  }

  #again(): void {
    this.#watch = undefined;
    this.#attempt++;
    this.#cancelRetry = this.#options.setTimer(() => {
      if (this.#state === 'running') void this.#begin();
    }, this.#options.retryMs);
  }

  #apply(event: StoreEvent): void {
    if (event.type === 'BOOKMARK') {
      if (event.initialEventsEnd === true && this.#incoming !== undefined) this.#replace(this.#incoming);
      return;
    }
    const object = event.object as T;
    const gone = event.type === 'DELETED';
    if (this.#incoming !== undefined) {
      put(this.#incoming, object, gone);
      return;
    }
    const isPlaceholder = !gone && problemOf(object) !== undefined;
    put(this.#placeholders, object, !isPlaceholder);
    if (isPlaceholder && this.#options.keepsUnreadable) return;
    const next = gone || isPlaceholder ? null : object;
    const old = put(this.#objects, object, next === null);
    if (next !== null || old !== null) this.#notify(next, old);
  }

  /** Replaces the whole state and reports the differences. */
  #replace(next: Map<string, Map<string, T>>): void {
    const before = this.#objects;
    const placeholders = [...next.values()].flatMap((objects) => [...objects.values()].filter(problemOf));
    this.#placeholders = new Map();
    for (const placeholder of placeholders) {
      const { namespace = '', name = '' } = placeholder.metadata;
      const kept = this.#options.keepsUnreadable ? this.get(namespace, name) : undefined;
      put(this.#placeholders, placeholder, false);
      put(next, kept ?? placeholder, kept === undefined);
    }
    this.#objects = next;
    this.#incoming = undefined;
    this.#synced = true;
    for (const [namespace, objects] of before) {
      for (const [name, old] of objects) if (next.get(namespace)?.has(name) !== true) this.#notify(null, old);
    }
    for (const [namespace, objects] of next) {
      for (const [name, object] of objects) {
        const old = before.get(namespace)?.get(name) ?? null;
        if (old?.metadata.resourceVersion !== object.metadata.resourceVersion) this.#notify(object, old);
      }
    }
    for (const wake of this.#waiting.splice(0)) wake();
  }

  #notify(object: T | null, old: T | null): void {
    for (const listener of this.#listeners) listener(object, old);
  }
}

/** @returns the previous object */
function put<T extends KubeObject>(objects: Map<string, Map<string, T>>, object: T, gone: boolean): T | null {
  const namespace = object.metadata.namespace ?? '';
  const name = object.metadata.name ?? '';
  let keyPrefix = objects.get(namespace);
  const old = keyPrefix?.get(name) ?? null;
  if (gone) {
    if (keyPrefix?.delete(name) && keyPrefix.size === 0) objects.delete(namespace);
    return old;
  }
  if (keyPrefix === undefined) objects.set(namespace, (keyPrefix = new Map()));
  keyPrefix.set(name, object);
  return old;
}

import { stackOf } from '../../base/util/thrown.js';
import type { KubeObject } from '../api/object.js';
import { problemOf } from '../api/unreadable.js';
import type { Gvr, Informer, InformerHandler, KubeClock, Logger, ResourceClient } from './api.js';
import { Reflector } from './reflector.js';

export interface InformerOptions<T extends KubeObject = KubeObject> {
  readonly client: ResourceClient<T>;
  readonly clock: KubeClock;
  readonly log: Logger;
  readonly random: () => number;
  /** Default '': all namespaces. */
  readonly namespace?: string;
  /** Asked before a list if `namespace` is set: a cluster-scoped resource is watched whole. Default: true. */
  readonly isNamespaced?: () => Promise<boolean>;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  /** Interval in ms at which handlers receive all objects again. Default 0: never. */
  readonly resyncMs?: number;
  /** Silence in ms after which a watch is continued on another connection. Default 75,000. */
  readonly quietMs?: number;
}

interface Index<T> {
  readonly of: (object: T) => readonly string[];
  /** Keys of the objects, by value. */
  readonly keys: Map<string, Set<string>>;
  /** Values by key, as `of` gave them. A second call might give others, or throw. */
  readonly values: Map<string, readonly string[]>;
}

/** Returns `namespace/name`, or the name alone for cluster-scoped objects. */
export function keyOf(object: KubeObject): string {
  const { namespace, name } = object.metadata;
  return namespace === undefined || namespace === '' ? (name ?? '') : `${namespace}/${name}`;
}

export function splitKey(key: string): { namespace: string; name: string } {
  const slash = key.indexOf('/');
  return slash < 0 ? { namespace: '', name: key } : { namespace: key.slice(0, slash), name: key.slice(slash + 1) };
}

/** Local copy of a resource, kept by list and watch, with its indexes and handlers. */
export class ListWatchInformer<T extends KubeObject = KubeObject> implements Informer<T> {
  readonly gvr: Gvr<T>;
  readonly #options: InformerOptions<T>;
  readonly #objects = new Map<string, T>();
  #unreadable = new Set<string>();
  readonly #indexes = new Map<string, Index<T>>();
  readonly #handlers = new Set<InformerHandler<T>>();
  readonly #stopping = new AbortController();
  readonly #reflector: Reflector<T>;
  #synced = false;
  #whenSynced: (() => void)[] = [];
  #running: Promise<void> | null = null;
  #resync: unknown = null;

  constructor(options: InformerOptions<T>) {
    this.#options = options;
    this.gvr = options.client.gvr;
    const copy = {
      replace: (objects: readonly T[]) => this.#replace(objects),
      put: (object: T) => this.#put(object),
      remove: (object: T) => this.#deleted(object),
    };
    this.#reflector = new Reflector(options, copy, this.#stopping.signal);
    this.addIndex('namespace', (object) => [object.metadata.namespace ?? '']);
    this.addIndex('owner', (object) =>
      (object.metadata.ownerReferences ?? []).filter((ref) => ref.controller === true).map((ref) => ref.uid),
    );
  }

  get synced(): boolean {
    return this.#synced;
  }

  get stale(): boolean {
    return this.#reflector.isStale;
  }

  unreadable(namespace = ''): string[] {
    return [...this.#unreadable].filter((key) => namespace === '' || splitKey(key).namespace === namespace);
  }

  /** Last version seen. */
  get resourceVersion(): string {
    return this.#reflector.version;
  }

  start(): void {
    if (this.#running !== null) return;
    this.#running = this.#reflector.run();
    this.#armResync();
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    if (this.#resync !== null) this.#options.clock.clearTimeout(this.#resync);
    for (const wake of this.#whenSynced.splice(0)) wake();
    await this.#running;
  }

  whenSynced(): Promise<void> {
    if (this.#synced || this.#stopping.signal.aborted) return Promise.resolve();
    return new Promise((resolve) => this.#whenSynced.push(resolve));
  }

  get(namespace: string, name: string): T | undefined {
    return this.#objects.get(namespace === '' ? name : `${namespace}/${name}`);
  }

  list(namespace = ''): T[] {
    return namespace === '' ? [...this.#objects.values()] : this.byIndex('namespace', namespace);
  }

  byIndex(index: string, value: string): T[] {
    const found = this.#indexes.get(index);
    if (found === undefined) throw new TypeError(`no index ${index} of ${this.gvr.plural}`);
    return [...(found.keys.get(value) ?? [])].map((key) => this.#objects.get(key)!);
  }

  addIndex(name: string, of: (object: T) => readonly string[]): void {
    if (this.#indexes.has(name)) return;
    const index: Index<T> = { of, keys: new Map(), values: new Map() };
    this.#indexes.set(name, index);
    for (const [key, object] of this.#objects) this.#enter(name, index, key, object);
  }

  onChange(handler: InformerHandler<T>): () => void {
    this.#handlers.add(handler);
    for (const object of [...this.#objects.values()]) this.#runHandler(() => handler.add?.(object));
    return () => void this.#handlers.delete(handler);
  }

  /** Takes a new list. Objects that are missing from it were deleted, in an unknown final state. */
  #replace(objects: readonly T[]): void {
    const listed = new Map(objects.map((object) => [keyOf(object), object]));
    this.#unreadable = new Set(objects.filter(problemOf).map(keyOf));
    for (const [key, object] of [...this.#objects]) {
      if (this.#unreadable.has(key)) continue;
      const now = listed.get(key);
      // Deleted, or replaced by an object of the same name.
      const isGone = now === undefined || now.metadata.uid !== object.metadata.uid;
      if (isGone) this.#remove(object, { finalStateUnknown: true });
    }
    for (const object of listed.values()) this.#put(object);
    this.#synced = true;
    for (const wake of this.#whenSynced.splice(0)) wake();
  }

  #put(object: T): void {
    const key = keyOf(object);
    const problem = problemOf(object);
    if (problem !== undefined) {
      this.#unreadable.add(key);
      this.#options.log.warn('the informer cannot follow an object', { resource: this.gvr.plural, error: problem });
      return;
    }
    this.#unreadable.delete(key);
    const old = this.#objects.get(key);
    if (old !== undefined && old.metadata.resourceVersion === object.metadata.resourceVersion) return;
    for (const index of this.#indexes.values()) leave(index, key);
    this.#objects.set(key, object);
    for (const [name, index] of this.#indexes) this.#enter(name, index, key, object);
    for (const handler of [...this.#handlers])
      this.#runHandler(() => (old === undefined ? handler.add?.(object) : handler.update?.(old, object)));
  }

  #deleted(last: T): void {
    const key = keyOf(last);
    this.#unreadable.delete(key);
    const finalStateUnknown = problemOf(last) !== undefined;
    this.#remove(finalStateUnknown ? (this.#objects.get(key) ?? last) : last, { finalStateUnknown });
  }

  #remove(last: T, { finalStateUnknown }: { finalStateUnknown: boolean }): void {
    const key = keyOf(last);
    if (!this.#objects.delete(key)) return;
    for (const index of this.#indexes.values()) leave(index, key);
    for (const handler of [...this.#handlers]) this.#runHandler(() => handler.delete?.(last, finalStateUnknown));
  }

  #enter(name: string, index: Index<T>, key: string, object: T): void {
    try {
      enter(index, key, [...index.of(object)]);
    } catch (err) {
      const fields = { resource: this.gvr.plural, index: name, key, error: stackOf(err) };
      this.#options.log.error('an index failed, and leaves the object out', fields);
    }
  }

  /** Runs a handler. An exception or a rejection is logged, so that the other handlers still run. */
  #runHandler(call: () => unknown): void {
    try {
      const result = call();
      if (result instanceof Promise) result.catch((err) => this.#handlerFailed(err));
    } catch (err) {
      this.#handlerFailed(err);
    }
  }

  #handlerFailed(err: unknown): void {
    this.#options.log.error('a handler failed', { resource: this.gvr.plural, error: stackOf(err) });
  }

  #armResync(): void {
    const { resyncMs = 0, clock } = this.#options;
    if (resyncMs === 0) return;
    this.#resync = clock.setTimeout(() => {
      for (const object of [...this.#objects.values()])
        for (const handler of [...this.#handlers]) this.#runHandler(() => handler.update?.(object, object));
      if (!this.#stopping.signal.aborted) this.#armResync();
    }, resyncMs);
  }
}

function enter<T>(index: Index<T>, key: string, values: readonly string[]): void {
  if (values.length > 0) index.values.set(key, values);
  for (const value of values) {
    let keys = index.keys.get(value);
    if (keys === undefined) index.keys.set(value, (keys = new Set()));
    keys.add(key);
  }
}

function leave<T>(index: Index<T>, key: string): void {
  for (const value of index.values.get(key) ?? []) {
    const keys = index.keys.get(value);
    keys?.delete(key);
    if (keys?.size === 0) index.keys.delete(value);
  }
  index.values.delete(key);
}

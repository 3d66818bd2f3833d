/** Store of a kind that a webhook converts: objects go in and come out in the kind's version, whatever is stored. */

import { ApiError } from '../../api/api-error.js';
import type { KubeObject } from '../../api/object.js';
import type { Convert } from '../kinds/kind.js';
import type { CreateOptions, ListOptions, ObjectStore, StoreEvent, StoreWatch } from '../registry/index.js';
import { ChangeEvent, EncodedObject, ObjectList, withResourceVersion } from '../registry/index.js';
import type { ObjectFilter, Updated, UpdateOptions, WatchOptions, WatchSink } from '../registry/object-store.js';

/** Placeholders need no conversion, and the store must not fail for one that the filter excludes. */
function ofPlaceholders(filter: ObjectFilter | undefined): { filter?: ObjectFilter } {
  return filter === undefined ? {} : { filter: (object) => object.problem === undefined || filter(object) };
}

export class ConvertingStore implements ObjectStore {
  readonly #store: ObjectStore;
  readonly #convert: Convert;
  readonly #own: string;
  readonly #stored: string;
  /** Stored objects are shared, and so are their conversions. */
  readonly #shown = new WeakMap<KubeObject, KubeObject>();
  readonly #encoded = new WeakMap<EncodedObject, EncodedObject>();

  /** @param own apiVersion of the kind. @param stored apiVersion of new objects in the store */
  constructor(store: ObjectStore, convert: Convert, own: string, stored: string) {
    this.#store = store;
    this.#convert = convert;
    this.#own = own;
    this.#stored = stored;
  }

  async create(namespace: string, name: string, object: KubeObject, options?: CreateOptions): Promise<KubeObject> {
    return this.#show(await this.#store.create(namespace, name, await this.#toStored(object), options));
  }

  async get(namespace: string, name: string, resourceVersion?: string): Promise<KubeObject> {
    return this.#show(await this.#store.get(namespace, name, resourceVersion));
  }

  async update(
    namespace: string,
    name: string,
    tryUpdate: (current: KubeObject | null) => Updated | Promise<Updated>,
    { cached: _, ...options }: UpdateOptions = {},
  ): Promise<KubeObject> {
    const change = async (current: KubeObject | null): Promise<Updated> => {
      const updated = await tryUpdate(current && (await this.#show(current)));
      return 'object' in updated ? { object: await this.#toStored(updated.object) } : updated;
    };
    return this.#show(await this.#store.update(namespace, name, change, options));
  }

  /** Pages may have fewer objects than the limit: filters see the kind's own version, so they come last. */
  async list({ filter, ...options }: ListOptions): Promise<ObjectList> {
    const { encoded, place } = await this.#store.list({ ...options, ...ofPlaceholders(filter) });
    const shown = await this.#showEncoded(encoded);
    if (filter === undefined) return new ObjectList(shown, place);
    const { remainingItemCount: _, ...rest } = place;
    return new ObjectList(shown.filter(filter), rest);
  }

  async watch({ filter, ...options }: WatchOptions, sink: WatchSink): Promise<StoreWatch> {
    let last = Promise.resolve();
    let ended = false;
    const end = (error: Error | null): void => {
      if (!ended) sink.end(error);
      ended = true;
    };
    const pass = async (event: StoreEvent): Promise<void> => {
      const shown = await this.#event(event, filter);
      if (!ended && (shown === null || sink.event(shown))) watch.resume();
    };
    // The watch pauses at each event until it is converted.
    const watch: StoreWatch = await this.#store.watch(
      { ...options, ...ofPlaceholders(filter) },
      {
        event: (event) => {
          last = last
            .then(() => pass(event))
            .catch((err: Error) => {
              watch.stop();
              end(err instanceof ApiError ? err : new ApiError(500, 'InternalError', err.message));
            });
          return false;
        },
        end: (error) => void last.then(() => end(error)),
      },
    );
    return watch;
  }

  count(): number | null {
    return this.#store.count();
  }

  /** @returns null for an event that the filter hides. Objects that begin or cease to match are added or deleted. */
  async #event(event: StoreEvent, filter: WatchOptions['filter']): Promise<StoreEvent | null> {
    const { type, encoded: stored } = event;
    if (type === 'BOOKMARK' || stored === undefined) return event;
    const states = event.previous === undefined ? [stored] : [stored, event.previous];
    const [object, previous] = (await this.#showEncoded(states)) as [EncodedObject, EncodedObject?];
    const matches = filter?.(object) ?? true;
    if (filter === undefined || previous === undefined) return matches ? new ChangeEvent(type, object) : null;
    if (!filter(previous)) return matches ? new ChangeEvent('ADDED', object) : null;
    return matches ? new ChangeEvent(type, object) : new ChangeEvent('DELETED', previous.at(object.revision));
  }

  async #toStored(object: KubeObject): Promise<KubeObject> {
    return object.apiVersion === this.#stored ? object : (await this.#convert([object], this.#stored))[0]!;
  }

  async #show(stored: KubeObject): Promise<KubeObject> {
    return (await this.#showAll([stored]))[0]!;
  }

  async #showEncoded(stored: readonly EncodedObject[]): Promise<EncodedObject[]> {
    const foreign = stored.filter(
      (object) => object.apiVersion !== this.#own && object.problem === undefined && !this.#encoded.has(object),
    );
    const converted = await this.#showAll(foreign.map(({ object }) => object));
    for (const [i, object] of foreign.entries()) {
      this.#encoded.set(object, EncodedObject.of(withResourceVersion(converted[i]!, object.revision)));
    }
    return stored.map((object) => this.#encoded.get(object) ?? object);
  }

  async #showAll(stored: readonly KubeObject[]): Promise<KubeObject[]> {
    const foreign = stored.filter((object) => object.apiVersion !== this.#own && !this.#shown.has(object));
    const converted = foreign.length === 0 ? [] : await this.#convert(foreign, this.#own);
    for (const [i, object] of foreign.entries()) this.#shown.set(object, converted[i]!);
    return stored.map((object) => this.#shown.get(object) ?? object);
  }
}

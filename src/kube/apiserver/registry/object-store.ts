/**
 * Typed store for the objects of one prefix (`/registry/<dir>/`) over the etcd v3 API. Handles keys, revisions and
 * JSON; metadata rules, admission and HTTP are in rest/ and server/.
 */
import type { KubeObject } from '../../api/object.js';
import type { EncodedObject } from './encoded-object.js';

/** Whether an object matches the label and field selectors. For a placeholder: whether its object may match. */
export type ObjectFilter = (object: EncodedObject) => boolean;

export interface Preconditions {
  readonly uid?: string;
  readonly resourceVersion?: string;
}

export type VersionMatch = 'Exact' | 'NotOlderThan';

export interface ListOptions {
  /** Empty for all namespaces. */
  readonly namespace: string;
  /** Only this object (fieldSelector metadata.name=x). */
  readonly name?: string;
  /** As sent by the client; undefined or '' for the newest. */
  readonly resourceVersion?: string;
  readonly resourceVersionMatch?: VersionMatch;
  /** 0 or undefined for all. */
  readonly limit?: number;
  readonly continue?: string;
  /** Without a filter remainingItemCount is known. */
  readonly filter?: ObjectFilter;
  /** Unreadable objects come as placeholders (`api/unreadable.ts`). Otherwise they fail the list with 500. */
  readonly placeholders?: boolean;
}

/** How far a list goes. */
export interface ListPosition {
  readonly resourceVersion: string;
  readonly continue?: string;
  readonly remainingItemCount?: number;
}

export class ObjectList<T extends KubeObject = KubeObject> {
  readonly encoded: readonly EncodedObject[];
  readonly place: ListPosition;
  #items: readonly T[] | undefined;

  constructor(encoded: readonly EncodedObject[], place: ListPosition) {
    this.encoded = encoded;
    this.place = place;
  }

  /** Parsed when they are first asked for. */
  get items(): readonly T[] {
    return (this.#items ??= this.encoded.map(({ object }) => object as T));
  }

  get resourceVersion(): string {
    return this.place.resourceVersion;
  }

  get continue(): string | undefined {
    return this.place.continue;
  }

  get remainingItemCount(): number | undefined {
    return this.place.remainingItemCount;
  }
}

export type EventType = 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK';

export interface StoreEvent {
  readonly type: EventType;
  /** Shared by all watchers: must not be changed. Of a BOOKMARK only metadata.resourceVersion counts. */
  readonly object: KubeObject;
  /** Revision of the event and resourceVersion of its object, also for deletions. */
  readonly resourceVersion: string;
  /** True for the bookmark after the initial events. */
  readonly initialEventsEnd?: boolean;
  /** Absent from a BOOKMARK. */
  readonly encoded?: EncodedObject;
  /** State before a modification. */
  readonly previous?: EncodedObject;
}

/** Event whose object is parsed when it is first asked for. */
export class ChangeEvent implements StoreEvent {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED';
  readonly encoded: EncodedObject;
  readonly previous?: EncodedObject;

  constructor(type: ChangeEvent['type'], encoded: EncodedObject, previous?: EncodedObject) {
    this.type = type;
    this.encoded = encoded;
    if (previous !== undefined) this.previous = previous;
  }

  get object(): KubeObject {
    return this.encoded.object;
  }

  get resourceVersion(): string {
    return String(this.encoded.revision);
  }
}

export interface WatchOptions {
  readonly namespace: string;
  readonly name?: string;
  /** undefined or '': current state, then changes. '0': the same from any state. N: changes after N. */
  readonly resourceVersion?: string;
  readonly filter?: ObjectFilter;
  readonly bookmarks?: boolean;
  /** Sends the state (not older than resourceVersion) as ADDED events, then a marked bookmark, then changes. */
  readonly sendInitialEvents?: boolean;
  /** Unreadable objects come as placeholders (`api/unreadable.ts`). Otherwise they end the watch with an error. */
  readonly placeholders?: boolean;
}

/** Receiver of a watch's events. Calls are in order and never overlap. */
export interface WatchSink {
  /** @returns false to pause the watch until `resume`. A sink that pauses too long is ended with 410. */
  event(event: StoreEvent): boolean;
  /** Last call. `error` is an ApiError (410, 500), or null after a clean close. */
  end(error: Error | null): void;
}

export interface StoreWatch {
  /** Continues after `event` returned false. */
  resume(): void;
  /** Sends a bookmark now, if bookmarks are on and no event is pending. Used before the watch's timeout. */
  bookmark(): void;
  /** Ends the watch. The sink is not called again. */
  stop(): void;
}

/** Result of tryUpdate: a new object, no change, or removal. */
export type Updated = { readonly object: KubeObject } | { readonly unchanged: true } | { readonly remove: true };

export interface UpdateOptions {
  /** Compared with the object that is written over. A mismatch is 409, without a retry. */
  readonly preconditions?: Preconditions;
  /** Calls tryUpdate with null if the object is missing, instead of failing with 404. */
  readonly allowMissing?: boolean;
  /** Last known state, to save a read. May be stale: after a conflict the store is read. */
  readonly cached?: KubeObject;
  /** Does everything but the write. */
  readonly dryRun?: boolean;
}

/** Makes a create conditional on its namespace, which may be deleted while the request waits for admission. */
export interface NamespaceGuard {
  /** Version of the namespace that allowed the create. */
  readonly resourceVersion: string;
  /** Called if the namespace has changed since. @returns its current version @throws ApiError to reject the create */
  recheck(): Promise<string>;
}

export interface CreateOptions {
  /** Does everything but the write. */
  readonly dryRun?: boolean;
  readonly guard?: NamespaceGuard | undefined;
}

export interface ObjectStore {
  /**
   * @returns the object with its resourceVersion
   * @throws ApiError 409 AlreadyExists
   */
  create(namespace: string, name: string, object: KubeObject, options?: CreateOptions): Promise<KubeObject>;
  /**
   * @param resourceVersion '0': any state; N: not older than N; undefined: newest
   * @throws ApiError 404
   */
  get(namespace: string, name: string, resourceVersion?: string): Promise<KubeObject>;
  /**
   * Writes the result of `tryUpdate` in one Txn that compares mod_revision. After a conflict `tryUpdate` is called
   * again with the new state. Its argument is shared and must not be changed. An unchanged object is not written and keeps its
   * resourceVersion.
   * @returns the object after the update; for `remove` the removed one, with the deletion's resourceVersion
   */
  update(
    namespace: string,
    name: string,
    tryUpdate: (current: KubeObject | null) => Updated | Promise<Updated>,
    options?: UpdateOptions,
  ): Promise<KubeObject>;
  list(options: ListOptions): Promise<ObjectList>;
  /** Starts a watch. Errors of the start (410, 500, 504) reject the promise, later ones go to the sink. */
  watch(options: WatchOptions, sink: WatchSink): Promise<StoreWatch>;
  /** Number of objects in the cache; null while it is not live. */
  count(): number | null;
}

/** Settings of a store. Kinds that share a prefix share a store's cache. */
export interface StoreSpec {
  /** `pods`, `services/specs` */
  readonly dir: string;
  /** apiVersion of the stored form. */
  readonly apiVersion: string;
  readonly kind: string;
  readonly group: string;
  readonly plural: string;
  readonly namespaced: boolean;
  readonly ttlSeconds?: number;
  /** Defaults of the stored version, if they never change. Set once on each object, when it is read. */
  readonly setDefaults?: (object: KubeObject) => void;
}

export interface Registry {
  /**
   * Store of a prefix. Kinds that share the prefix share its watch cache, which starts with the first watch or cached
   * list.
   */
  store(spec: StoreSpec): ObjectStore;
  /** Ends the watches of a prefix, after its custom resource was changed. Their clients continue by the new schema. */
  endWatches(dir: string): void;
  /** Drops the cache of a prefix, after a custom resource was removed. Its watches end after their last events. */
  close(dir: string): Promise<void>;
  /** Resolves if the store answers. @throws ApiError 503 or 504 with the reason */
  healthy(): Promise<void>;
  stop(): Promise<void>;
}

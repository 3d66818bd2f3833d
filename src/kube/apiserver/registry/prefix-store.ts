import type { KeelClient, KeyValue, LeaseId } from '../../../client/index.js';
import { Compare, KeelError, Op } from '../../../client/index.js';
import { ApiError, alreadyExists, conflict, notFound } from '../../api/api-error.js';
import type { KubeObject } from '../../api/object.js';
import { mustBeReadable } from '../../api/unreadable.js';
import type { KubeClock } from '../../util/clock.js';
import { joinTurn, yieldIfBusy } from '../../util/turn.js';
import { encodeStored, sameStored, withResourceVersion } from './codec.js';
import type { Encryption } from './encryption.js';
import type { KeyPrefix, Scope } from './key-prefix.js';
import { KeyQueue } from './key-queue.js';
import { ListPages, listOf } from './list-pages.js';
import { ObjectReader } from './object-reader.js';
import type {
  CreateOptions,
  ListOptions,
  ObjectFilter,
  ObjectList,
  ObjectStore,
  Preconditions,
  StoreSpec,
  StoreWatch,
  Updated,
  UpdateOptions,
  WatchOptions,
  WatchSink,
} from './object-store.js';
import { checkListQuery, listPoint, readPoint } from './read-point.js';
import { asApiError, storeError, tooLargeResourceVersion } from './store-error.js';
import type { TtlLeases } from './ttl-leases.js';
import type { WatchCache } from './watch-cache.js';

/** Attempts after which an update that keeps losing races fails with 409. */
const ATTEMPTS_MAX = 100;
/** Attempts after which an update queues for the key. */
const ATTEMPTS_EAGER = 2;
/** Longest wait in the queue: the writer ahead may be calling a webhook. */
const QUEUE_WAIT_MS = 2000;

/** Current state of an object, as an update sees it. */
interface CurrentState {
  /** Null if the object does not exist. Must not be changed. */
  readonly object: KubeObject | null;
  readonly revision: number;
  /** Read by quorum since the update began. Otherwise possibly stale. */
  readonly fresh: boolean;
  /** Stored under another key or provider than the current one: written even if nothing changes. */
  readonly needsRewrite?: boolean;
}

/**
 * Result of a put: the object with its new revision, or null if a condition has failed. The transaction does not return the other
 * writer's row, because a write that returns values cannot share its request.
 */
type Written = { readonly object: KubeObject } | null;

export interface PrefixStoreParts {
  readonly client: KeelClient;
  readonly spec: StoreSpec;
  readonly keyPrefix: KeyPrefix;
  readonly namespaceKeys: KeyPrefix;
  readonly cache: WatchCache;
  readonly encryption: Encryption;
  readonly leases: TtlLeases;
  readonly clock: KubeClock;
  /**
   * Longest wait for a revision that the store has not reached, and for the result of a write that may have happened.
   */
  readonly freshnessWaitMs: number;
}

/** The ObjectStore of one prefix. */
export class PrefixStore implements ObjectStore {
  readonly #client: KeelClient;
  readonly #spec: StoreSpec;
  readonly #keyPrefix: KeyPrefix;
  readonly #namespaceKeys: KeyPrefix;
  readonly #cache: WatchCache;
  readonly #encryption: Encryption;
  readonly #leases: TtlLeases;
  readonly #freshnessWaitMs: number;
  readonly #reader: ObjectReader;
  readonly #pages: ListPages;
  readonly #queue: KeyQueue;

  constructor(parts: PrefixStoreParts) {
    this.#client = parts.client;
    this.#spec = parts.spec;
    this.#keyPrefix = parts.keyPrefix;
    this.#namespaceKeys = parts.namespaceKeys;
    this.#cache = parts.cache;
    this.#encryption = parts.encryption;
    this.#leases = parts.leases;
    this.#freshnessWaitMs = parts.freshnessWaitMs;
    this.#reader = new ObjectReader(parts.client, parts.cache, parts.clock, parts.freshnessWaitMs);
    this.#pages = new ListPages(parts.client, this.#reader);
    this.#queue = new KeyQueue(parts.clock, QUEUE_WAIT_MS);
  }

  count(): number | null {
    return this.#cache.live ? this.#cache.size : null;
  }

  async create(namespace: string, name: string, object: KubeObject, options: CreateOptions = {}): Promise<KubeObject> {
    const key = this.#keyPrefix.key(namespace, name);
    if (options.dryRun) {
      const { kv } = await asApiError(this.#reader.row(key));
      if (kv !== null) throw alreadyExists(this.#spec, name);
      return object;
    }
    await yieldIfBusy();
    const value = encodeStored(object);
    await yieldIfBusy();
    const { guard } = options;
    let version = guard?.resourceVersion;
    for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
      const conditions = [unchanged(key, 0)];
      if (version !== undefined) conditions.push(unchanged(this.#namespaceKeys.key('', namespace), Number(version)));
      const written = await this.#insert(key, name, conditions, value, object);
      if (written !== null) return written.object;
      if (guard === undefined || (await asApiError(this.#reader.row(key))).kv !== null)
        throw alreadyExists(this.#spec, name);
      // The name is free, so it is the namespace that has changed.
      version = await guard.recheck();
    }
    throw conflict(this.#spec, name, `the namespace ${namespace} keeps changing; please try again`);
  }

  /** Writes a new object. If the response is lost, the stored uid tells whether the write has happened. */
  async #insert(key: string, name: string, conditions: Compare[], value: Buffer, object: KubeObject): Promise<Written> {
    try {
      return await this.#write(key, conditions, value, object);
    } catch (err) {
      const found = await this.#readBack(err, key);
      const theirs = found === null ? null : this.#reader.decode(found).object;
      if (found === null || theirs === null) throw uncertain(err);
      if (theirs.metadata.uid === undefined || theirs.metadata.uid !== object.metadata.uid) {
        throw alreadyExists(this.#spec, name);
      }
      return { object: theirs };
    }
  }

  async get(namespace: string, name: string, resourceVersion?: string): Promise<KubeObject> {
    const key = this.#keyPrefix.key(namespace, name);
    const point = readPoint(resourceVersion);
    const least = point.from === 'at-least' ? point.revision : 0;
    if (point.from === 'any') await this.#cache.catchUp();
    if (point.from !== 'newest' && this.#cache.live && this.#cache.revision >= least) {
      const cached = this.#cache.get(key);
      if (cached === undefined) throw notFound(this.#spec, name);
      mustBeReadable([cached]);
      return cached.object;
    }
    const { kv } = await asApiError(this.#reader.row(key, least));
    if (kv === null) throw notFound(this.#spec, name);
    return this.#reader.decode(kv).object;
  }

  async update(
    namespace: string,
    name: string,
    tryUpdate: (current: KubeObject | null) => Updated | Promise<Updated>,
    options: UpdateOptions = {},
  ): Promise<KubeObject> {
    const key = this.#keyPrefix.key(namespace, name);
    let leave = this.#queue.busy(key) ? await this.#queue.enter(key) : null;
    try {
      let current = this.#firstLook(key, options) ?? (await this.#read(key));
      for (let attempt = 1; ; attempt++) {
        let updated: Updated;
        try {
          updated = await this.#attempt(name, current, tryUpdate, options);
        } catch (err) {
          // A refusal based on stale state may not hold for the current one.
          if (current.fresh) throw err;
          const refused = current.revision;
          current = await this.#read(key);
          // Another attempt on the same state would only ask the webhooks twice.
          if (current.revision === refused) throw err;
          continue;
        }
        const done = await this.#settle(key, name, current, updated, options);
        if ('object' in done) return done.object;
        current = done.current;
        if (attempt >= ATTEMPTS_MAX) throw conflict(this.#spec, name);
        if (leave !== null || attempt < ATTEMPTS_EAGER) continue;
        leave = await this.#queue.enter(key);
        // Other writers succeeded while this one queued.
        current = await this.#read(key);
      }
    } finally {
      leave?.();
    }
  }

  async list(options: ListOptions): Promise<ObjectList> {
    checkListQuery(options);
    const { filter, scope } = this.#select(options);
    const point = listPoint(options);
    // Only the store knows whether the revision of a continue token is compacted, and the token expired.
    const fromCache = options.continue ? null : await this.#listFromCache(scope, filter, point, options.limit);
    const list = fromCache ?? (await asApiError(this.#pages.list(scope, options, filter, point)));
    if (!options.placeholders) mustBeReadable(list.encoded);
    return list;
  }

  async watch(options: WatchOptions, sink: WatchSink): Promise<StoreWatch> {
    const { name, filter, bookmarks = false, placeholders = false, sendInitialEvents } = options;
    const point = readPoint(options.resourceVersion);
    const least = point.from === 'at-least' ? point.revision : 0;
    await asApiError(this.#cache.start(sendInitialEvents === true ? 0 : least));
    if (point.from === 'any') await this.#cache.catchUp();
    // The cache may lag behind the quorum.
    const wanted = point.from === 'newest' ? await asApiError(this.#reader.revision()) : least;
    if (!(await this.#cache.reach(wanted, this.#freshnessWaitMs))) {
      throw tooLargeResourceVersion(wanted, this.#cache.revision);
    }
    const spec = { namespace: options.namespace, name, filter, bookmarks, placeholders };
    const isFresh = point.from !== 'at-least';
    // Without sendInitialEvents the state is sent first unless the client named a version.
    const stateFirst = sendInitialEvents ?? isFresh;
    if (stateFirst) return this.#cache.watchFromNow(spec, sink, sendInitialEvents === true && bookmarks);
    return this.#cache.watchAfter(spec, sink, isFresh ? this.#cache.revision : least);
  }

  /** Lists from the cache. Null if the store must answer. */
  async #listFromCache(
    scope: Scope,
    filter: ObjectFilter | undefined,
    point: ReturnType<typeof listPoint>,
    limit = 0,
  ): Promise<ObjectList | null> {
    if (point.from === 'any') {
      await asApiError(this.#cache.start());
      await this.#cache.catchUp();
    } else if (point.from === 'newest') {
      if (!(await asApiError(this.#cache.isNewest()))) return null;
    } else if (point.from !== 'at-least' || limit > 0 || !this.#cache.live) return null;
    else if (this.#cache.revision < point.revision) return null;
    // A client that takes any state gets all of it.
    const found = this.#cache.find(scope, scope.start, filter, point.from === 'any' ? 0 : limit);
    return listOf(scope, found, this.#cache.revision, filter);
  }

  /** Key range and filter of a list. A name narrows both. */
  #select(options: ListOptions): { scope: Scope; filter: ObjectFilter | undefined } {
    const { name, filter } = options;
    // A continue token is relative to the whole namespace, not to one name.
    const scope = this.#keyPrefix.scope(options.namespace, options.continue ? undefined : name);
    if (name === undefined) return { scope, filter };
    const named: ObjectFilter = (object) => object.name === name && (filter === undefined || filter(object));
    return { scope, filter: named };
  }

  #firstLook(key: string, options: UpdateOptions): CurrentState | null {
    const cached = this.#cache.live ? this.#cache.get(key) : undefined;
    const object = options.cached ?? (cached?.problem === undefined ? cached?.object : undefined);
    if (object === undefined) return null;
    return { object, revision: Number(object.metadata.resourceVersion), fresh: false };
  }

  async #read(key: string): Promise<CurrentState> {
    const { kv } = await asApiError(this.#reader.row(key));
    if (kv === null) return { object: null, revision: 0, fresh: true };
    const { object } = this.#reader.decode(kv);
    const needsRewrite = this.#encryption.isStale(kv.value, kv.key.toString('utf8'));
    return { object, revision: kv.modRevision, fresh: true, needsRewrite };
  }

  async #attempt(
    name: string,
    current: CurrentState,
    tryUpdate: (current: KubeObject | null) => Updated | Promise<Updated>,
    options: UpdateOptions,
  ): Promise<Updated> {
    if (current.object === null && !options.allowMissing) throw notFound(this.#spec, name);
    if (current.object !== null) this.#checkPreconditions(name, current.object, options.preconditions);
    return tryUpdate(current.object);
  }

  #checkPreconditions(name: string, object: KubeObject, wanted: Preconditions | undefined): void {
    if (wanted === undefined) return;
    const { uid, resourceVersion } = object.metadata;
    if (wanted.uid !== undefined && wanted.uid !== uid) {
      const why = `Precondition failed: UID in precondition: ${wanted.uid}, UID in object meta: ${uid ?? ''}`;
      throw conflict(this.#spec, name, why);
    }
    if (wanted.resourceVersion !== undefined && wanted.resourceVersion !== resourceVersion) {
      const why = `Precondition failed: ResourceVersion in precondition: ${wanted.resourceVersion}, ResourceVersion in object meta: ${resourceVersion}`;
      throw conflict(this.#spec, name, why);
    }
  }

  /** Writes the result of an attempt. @returns the object after it, or the current one if another writer was faster */
  async #settle(
    key: string,
    name: string,
    current: CurrentState,
    updated: Updated,
    options: UpdateOptions,
  ): Promise<{ object: KubeObject } | { current: CurrentState }> {
    if ('remove' in updated) return this.#remove(key, name, current, options);
    const { object } = current;
    const next = 'object' in updated ? updated.object : current.needsRewrite ? object : null;
    await yieldIfBusy();
    if (next === null || (object !== null && !current.needsRewrite && sameStored(next, object))) {
      if (object === null) throw notFound(this.#spec, name);
      return current.fresh ? { object } : this.#stillThere(key, current);
    }
    if (options.dryRun) return { object: object === null ? next : withResourceVersion(next, current.revision) };
    await yieldIfBusy();
    const value = encodeStored(next);
    await yieldIfBusy();
    const written = await this.#orUncertain(this.#write(key, [unchanged(key, current.revision)], value, next));
    return written ?? { current: await this.#read(key) };
  }

  /** Confirms with the store that an object which needs no write is current. */
  async #stillThere(key: string, current: CurrentState): Promise<{ object: KubeObject } | { current: CurrentState }> {
    const now = await this.#read(key);
    return now.revision === current.revision && now.object !== null && !now.needsRewrite
      ? { object: now.object }
      : { current: now };
  }

  async #remove(
    key: string,
    name: string,
    current: CurrentState,
    options: UpdateOptions,
  ): Promise<{ object: KubeObject } | { current: CurrentState }> {
    const { object, revision } = current;
    if (object === null) throw notFound(this.#spec, name);
    if (options.dryRun) return { object };
    const removal = this.#client.txn({
      compare: [unchanged(key, revision)],
      success: [Op.delete(key)],
    });
    const result = await this.#orUncertain(removal);
    if (!result.succeeded) return { current: await this.#read(key) };
    this.#cache.wrote(result.header.revision);
    return { object: withResourceVersion(object, result.header.revision) };
  }

  /** Puts the value, which encodes `object`, if all conditions hold. */
  async #write(key: string, conditions: Compare[], value: Buffer, object: KubeObject): Promise<Written> {
    const ttl = this.#spec.ttlSeconds;
    if (ttl === undefined) return this.#put(key, conditions, value, object, 0n);
    try {
      return await this.#put(key, conditions, value, object, await this.#leases.lease(ttl));
    } catch (err) {
      if (!(err instanceof KeelError && err.code === 'ERR_LEASE_NOT_FOUND')) throw err;
      this.#leases.forget(ttl);
      return this.#put(key, conditions, value, object, await this.#leases.lease(ttl));
    }
  }

  async #put(key: string, conditions: Compare[], value: Buffer, object: KubeObject, lease: LeaseId): Promise<Written> {
    const write = this.#cache.writing(key, value, object);
    let isDone = false;
    try {
      const result = await this.#client.txn({
        compare: conditions,
        success: [Op.put(key, this.#encryption.encrypt(value, key), { lease })],
      });
      joinTurn();
      isDone = result.succeeded;
      if (!isDone) return null;
      const { revision } = result.header;
      this.#cache.wrote(revision);
      return { object: write.at(revision).object };
    } finally {
      if (!isDone) this.#cache.failed(key, write);
    }
  }

  /**
   * Reports an update whose result is unknown as uncertain. Reading it back would prove nothing: two clients that
   * increment the same counter write the same bytes.
   */
  async #orUncertain<T>(write: Promise<T>): Promise<T> {
    try {
      return await write;
    } catch (err) {
      throw err instanceof KeelError && err.mayHaveHappened ? uncertain(err) : storeError(err);
    }
  }

  /**
   * Reads the row after a failed create that may have happened.
   * @throws ApiError of the failure, if the create did not happen or the row cannot be read
   */
  async #readBack(err: unknown, key: string): Promise<KeyValue | null> {
    if (!(err instanceof KeelError) || !err.mayHaveHappened) throw storeError(err);
    try {
      return (await this.#client.get(key, { timeoutMs: this.#freshnessWaitMs })).kvs[0] ?? null;
    } catch {
      throw uncertain(err);
    }
  }
}

/** @param revision the key's mod revision, or 0 for a key that does not exist */
function unchanged(key: string, revision: number): Compare {
  return Compare.modRevision(key, '=', revision);
}

/**
 * Turns an unavailable store into 504 without Retry-After: the write may have happened, and clients would repeat it by
 * themselves.
 */
function uncertain(err: unknown): unknown {
  const told = storeError(err);
  const open = told instanceof ApiError && (told.code === 503 || told.code === 504);
  return open ? new ApiError(504, 'Timeout', `Timeout: ${(err as Error).message}`, {}) : told;
}

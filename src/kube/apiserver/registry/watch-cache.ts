import { randomInt } from 'node:crypto';
import type { Logger } from '../../../base/util/interfaces/log.js';
import { given } from '../../../base/util/objects/given.js';
import type { Header, KeelClient, KeyValue, Watch, WatchBatch } from '../../../client/index.js';
import { serviceUnavailable } from '../../api/api-error.js';
import type { KubeObject } from '../../api/object.js';
import { mustBeReadable, placeholderOf } from '../../api/unreadable.js';
import type { KubeClock } from '../../util/clock.js';
import { sleep } from '../../util/clock.js';
import { isLongTurn, startTurn, yieldIfBusy } from '../../util/turn.js';
import type { WatcherHost, WatcherSpec } from './cache-watcher.js';
import { CacheWatcher } from './cache-watcher.js';
import { decodeStored } from './codec.js';
import { EncodedObject } from './encoded-object.js';
import type { Encryption } from './encryption.js';
import type { RingLimits } from './event-ring.js';
import { CacheEvent, EventRing } from './event-ring.js';
import type { KeyPrefix, Scope } from './key-prefix.js';
import type { ObjectFilter, StoreEvent, StoreSpec, WatchSink } from './object-store.js';
import type { OwnWrite } from './own-writes.js';
import { OwnWrites } from './own-writes.js';
import { readPast } from './past-events.js';
import type { CacheEntry, ScanResult } from './prefix-cache.js';
import { PrefixCache } from './prefix-cache.js';
import type { Rows } from './range-reader.js';
import { readAll } from './range-reader.js';
import { isCompacted, isFuture, tooOldResourceVersion } from './store-error.js';

export interface WatchCacheOptions {
  readonly ring: RingLimits;
  /** In ms; 0: only on demand. */
  readonly bookmarkIntervalMs: number;
}

/** Objects of a prefix: the apiVersion and kind that bookmarks carry, and the defaults. */
export type CachedKind = Pick<StoreSpec, 'apiVersion' | 'kind' | 'setDefaults'> & { readonly encryption: Encryption };

/** Pause before a prefix is read again after a failure. */
const RETRY_MIN_MS = 50;
const RETRY_MAX_MS = 5000;
/** Interval of progress requests on a quiet watch while a reader waits. */
const PROGRESS_EVERY_MS = 150;
/** Below this many objects, reading the store is as fast as asking for its revision and the watch's progress. */
const FEW_OBJECTS = 100;
/** Longest wait of a bookmark for the watch's progress. */
const PROGRESS_WAIT_MS = 500;
/** Longest wait of a read of any state for this server's own writes. */
const OWN_WAIT_MS = 1000;
/** Longest read of past events. */
const PAST_WAIT_MS = 2000;
/** Estimated memory of an event beside its stored value. */
const EVENT_BYTES = 200;

/**
 * Objects and recent events of one prefix, kept current by one watch of the store. Serves all API watches of the
 * prefix.
 *
 *   off --start--> reading --list done--> live --watch lost (compacted)--> live, read again; differences become events
 *                     ^                      |
 *                     `-- cache is dropped --'-- the store was restored: watchers end
 *   any --close, drain--> closed
 */
export class WatchCache implements WatcherHost {
  readonly ring: EventRing;
  readonly #client: KeelClient;
  readonly #keyPrefix: KeyPrefix;
  readonly #kind: CachedKind;
  readonly #clock: KubeClock;
  readonly #options: WatchCacheOptions;
  readonly #log: Logger;
  readonly #objects = new PrefixCache();
  readonly #own = new OwnWrites();
  readonly #watchers = new Set<CacheWatcher>();
  #waiters: { revision: number; wake: () => void }[] = [];
  #state: 'off' | 'reading' | 'live' | 'closed' = 'off';
  #starting: Promise<void> | null = null;
  #watch: Watch | null = null;
  #revision = 0;
  /** Revision of this server's last successful write. */
  #written = 0;
  /** Raft term at the last quorum read. It falls only if the store was restored. */
  #raftTerm = 0;
  #clusterId = 0n;
  #checking = false;
  /** The watch was interrupted, and the store has not been checked for a restore since. */
  #inDoubt = false;
  /** Read of past events in progress, shared by all watches that need one. */
  #extending: Promise<CacheEvent[] | null> | null = null;
  #bookmarkTimer: unknown = null;

  constructor(
    client: KeelClient,
    keyPrefix: KeyPrefix,
    kind: CachedKind,
    clock: KubeClock,
    options: WatchCacheOptions,
    log: Logger,
  ) {
    this.#client = client;
    this.#keyPrefix = keyPrefix;
    this.#kind = kind;
    this.#clock = clock;
    this.#options = options;
    this.#log = log.with({ caller: 'kube/apiserver/registry/watch-cache.ts', folder: keyPrefix.prefix });
    this.ring = new EventRing(options.ring);
  }

  /** The cache holds every change up to this revision. */
  get revision(): number {
    return this.#revision;
  }

  get live(): boolean {
    return this.#state === 'live';
  }

  get size(): number {
    return this.#objects.size;
  }

  /**
   * Reads the prefix and starts its watch. Concurrent calls share the attempt.
   * @param from revision at which the cache begins, for a watch from there; the newest if it is compacted, or 0
   * @throws KeelError if the first read fails; the next call tries again
   */
  start(from = 0): Promise<void> {
    if (this.#state === 'closed') return Promise.reject(serviceUnavailable());
    if (this.#state === 'live') return Promise.resolve();
    this.#starting ??= this.#begin(from).finally(() => {
      this.#starting = null;
    });
    return this.#starting;
  }

  endWatches(error: Error | null): void {
    for (const watcher of [...this.#watchers]) watcher.end(error);
  }

  /** Closes the cache, and ends its watches at once. */
  close(error: Error | null): void {
    this.drain();
    this.endWatches(error);
  }

  /** Closes the cache. Each watch ends when it has delivered the events that the cache has received. */
  drain(): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#watch?.cancel();
    this.#watch = null;
    if (this.#bookmarkTimer !== null) this.#clock.clearTimeout(this.#bookmarkTimer);
    for (const waiter of this.#waiters.splice(0)) waiter.wake();
    this.#own.clear();
    this.#objects.clear();
    if (this.#watchers.size === 0) this.ring.clear();
    else setImmediate(() => this.#pump());
  }

  /** @returns the last known object, if it exists */
  get(key: string): EncodedObject | undefined {
    return this.#objects.get(key)?.encoded;
  }

  problemAt(namespace: string, name: string): string | undefined {
    return this.get(this.#keyPrefix.key(namespace, name))?.problem;
  }

  /** Cached object of a row that was read from the store, if it has the row's revision. */
  known(kv: KeyValue, key: string): EncodedObject | undefined {
    const entry = this.#objects.get(key);
    if (entry === undefined || entry.revision !== kv.modRevision) return undefined;
    return entry.createRevision === kv.createRevision && entry.bytes === kv.value.length ? entry.encoded : undefined;
  }

  /**
   * @param known finds the object of a plain value that needs no decoding
   * @returns a placeholder if the value cannot be decrypted, or is no stored object
   */
  decode(kv: KeyValue, key: string, known?: (plain: Buffer) => EncodedObject | undefined): EncodedObject {
    const { apiVersion, kind, encryption, setDefaults } = this.#kind;
    try {
      const plain = encryption.decrypt(kv.value, key);
      return known?.(plain) ?? EncodedObject.of(decodeStored(plain, kv.modRevision, setDefaults));
    } catch (err) {
      const { namespace, name = key } = this.#keyPrefix.parse(key) ?? {};
      const metadata = { name, ...given({ namespace: namespace || undefined }), resourceVersion: `${kv.modRevision}` };
      // The error of the JSON parser quotes the value, which may be a part of a Secret.
      const why = err instanceof SyntaxError ? 'it is not valid JSON' : (err as Error).message;
      const problem = `the stored object ${key} cannot be read: ${why}`;
      return EncodedObject.of(placeholderOf({ apiVersion, kind, metadata }, problem));
    }
  }

  /** Objects in the order of their keys, from `start` up to the end of the scope. */
  find({ end }: Scope, start: string, filter?: ObjectFilter, limit?: number): ScanResult {
    return this.#objects.find(start, end, filter, limit);
  }

  /** Starts the cache if a list had to read more objects than it costs to keep. */
  async startIfLarge(objects: number): Promise<void> {
    // The next list tries again, and tells why it fails.
    if (objects >= FEW_OBJECTS) await this.start().catch(() => {});
  }

  /** Waits for a revision. @returns false on timeout */
  async reach(revision: number, ms: number): Promise<boolean> {
    if (this.#revision >= revision) return true;
    let wake!: () => void;
    const reached = new Promise<void>((resolve) => {
      wake = resolve;
    });
    const waiter = { revision, wake };
    this.#waiters.push(waiter);
    // Counts rounds, not wall-clock time: after a pause of the machine the response may already be here.
    for (let left = ms; left > 0 && this.#revision < revision && !this.closed; left -= PROGRESS_EVERY_MS) {
      this.#watch?.requestProgress();
      await Promise.race([reached, sleep(this.#clock, Math.min(left, PROGRESS_EVERY_MS))]);
    }
    this.#waiters = this.#waiters.filter((w) => w !== waiter);
    return this.#revision >= revision;
  }

  /** Announces a write of this server, whose event then needs no decoding. `wrote` or `failed` follows. */
  writing(key: string, value: Buffer, object: KubeObject): OwnWrite {
    return this.#own.begin(key, value, object, this.live);
  }

  failed(key: string, write: OwnWrite): void {
    this.#own.failed(key, write);
  }

  /** Records the revision of a successful write. */
  wrote(revision: number): void {
    if (revision > this.#written) this.#written = revision;
  }

  /**
   * Waits for this server's own writes before a read of any state, so that a client finds what it has just created (as
   * `kubectl wait` expects). On timeout the cache is used as it is.
   */
  async catchUp(): Promise<void> {
    if (this.live) await this.reach(this.#written, OWN_WAIT_MS);
  }

  /**
   * Brings the cache up to the quorum's revision, if that is quick. Small prefixes are not tried: reading them costs
   * less.
   * @returns false if the caller must read the store
   * @throws KeelError if there is no quorum
   */
  async isNewest(): Promise<boolean> {
    if (!this.#isTrusted || this.size < FEW_OBJECTS) return false;
    const known = this.#revision;
    const { header } = await this.#client.get(this.#keyPrefix.prefix);
    if (this.#wentBack(header, known)) return false;
    return (await this.reach(header.revision, PROGRESS_EVERY_MS)) && this.#isTrusted;
  }

  /** Whether the cache is live, and not suspected to precede a restore. */
  get #isTrusted(): boolean {
    return this.live && !this.#checking;
  }

  /** Sends the current state, then changes. @throws ApiError 500 if that state has an unreadable object */
  watchFromNow(spec: WatcherSpec, sink: WatchSink, mark: boolean): CacheWatcher {
    const watcher = new CacheWatcher(this, spec, sink, this.ring.end, this.#revision);
    const { namespace, name, filter } = spec;
    const scope = this.#keyPrefix.scope(namespace, name);
    const isWanted: ObjectFilter = (object) =>
      (name === undefined || object.name === name) && (filter === undefined || filter(object));
    const { items: objects } = this.find(scope, scope.start, isWanted);
    if (!spec.placeholders) mustBeReadable(objects);
    watcher.beginWith({ objects, revision: this.#revision, mark });
    return this.#add(watcher);
  }

  /** Sends changes after a revision that the cache has reached. @throws ApiError 410 if they are no longer known */
  async watchAfter(spec: WatcherSpec, sink: WatchSink, revision: number): Promise<CacheWatcher> {
    while (revision < this.ring.oldest) {
      if (!(await this.#extendPast(revision))) throw tooOldResourceVersion(revision, this.ring.oldest);
    }
    return this.#add(new CacheWatcher(this, spec, sink, this.ring.after(revision), revision));
  }

  bookmark(revision: number, initialEventsEnd: boolean): StoreEvent {
    const resourceVersion = String(revision);
    const marks = initialEventsEnd ? { annotations: { 'k8s.io/initial-events-end': 'true' } } : {};
    const { apiVersion, kind } = this.#kind;
    const object = { kind, apiVersion, metadata: { resourceVersion, creationTimestamp: null, ...marks } };
    return { type: 'BOOKMARK', object, resourceVersion, ...(initialEventsEnd ? { initialEventsEnd } : {}) };
  }

  gone(watcher: CacheWatcher): void {
    this.#watchers.delete(watcher);
    if (this.closed && this.#watchers.size === 0) this.ring.clear();
  }

  /** @throws ApiError 503 if the prefix was closed meanwhile, since nothing would end the watch */
  #add(watcher: CacheWatcher): CacheWatcher {
    if (this.closed) throw serviceUnavailable();
    this.#watchers.add(watcher);
    // The caller needs the watcher first: its sink may stop it at the first event.
    setImmediate(() => watcher.pump());
    return watcher;
  }

  /** Prepends older events from the store's history to the ring. @returns false if that is impossible */
  async #extendPast(revision: number): Promise<boolean> {
    if (this.#extending !== null) {
      await this.#extending;
      return true;
    }
    if (!this.ring.extensible || this.closed) return false;
    const oldest = this.ring.oldest;
    const { maxEvents, maxBytes } = this.#options.ring;
    const limits = { maxEvents: maxEvents / 2, maxBytes: maxBytes / 2, waitMs: PAST_WAIT_MS };
    const entry = (kv: KeyValue) => this.#entry(kv);
    const reading = readPast(
      { client: this.#client, keyPrefix: this.#keyPrefix, clock: this.#clock, limits, entry },
      revision,
      oldest,
    );
    this.#extending = reading.finally(() => {
      this.#extending = null;
    });
    const events = await this.#extending;
    if (events === null || !this.ring.extensible || this.ring.oldest !== oldest) return false;
    // Prepended events reuse the numbers below `first`: end watchers that are still there.
    for (const watcher of [...this.#watchers]) watcher.checkPlace();
    this.ring.prepend(events, revision);
    return true;
  }

  async #begin(from: number): Promise<void> {
    this.#state = 'reading';
    try {
      const rows = await this.#readFrom(from);
      if (this.closed) throw serviceUnavailable();
      this.#fill(rows);
      this.#follow();
      this.#armBookmarks();
    } catch (err) {
      if (!this.closed) this.#state = 'off';
      throw err;
    }
  }

  get closed(): boolean {
    return this.#state === 'closed';
  }

  async #readFrom(from: number): Promise<Rows> {
    if (from > 0) {
      try {
        return await readAll(this.#client, this.#keyPrefix.all, from);
      } catch (err) {
        if (!isCompacted(err) && !isFuture(err)) throw err;
      }
    }
    return readAll(this.#client, this.#keyPrefix.all, 0);
  }

  #fill(rows: Rows): void {
    this.#objects.clear();
    for (const kv of rows.kvs) {
      const entry = this.#entry(kv);
      if (entry !== null) this.#objects.set(entry);
    }
    this.#note(rows);
    this.ring.startAt(rows.revision);
    this.#advance(rows.revision);
  }

  #note(rows: { raftTerm: number; clusterId: bigint }): void {
    this.#raftTerm = rows.raftTerm;
    this.#clusterId = rows.clusterId;
  }

  /** @returns null if the key is not an object's */
  #entry(kv: KeyValue): CacheEntry | null {
    const key = kv.key.toString('utf8');
    const at = this.#keyPrefix.parse(key);
    if (at === null) return null;
    const { modRevision: revision, createRevision } = kv;
    const encoded = this.decode(kv, key, (plain) => this.#ownObject(key, plain, revision));
    if (encoded.problem !== undefined)
      this.#log.warn('a stored object cannot be read', { key, error: encoded.problem });
    return { key, ...at, revision, createRevision, encoded, bytes: kv.value.length };
  }

  #ownObject(key: string, value: Buffer, revision: number): EncodedObject | undefined {
    const object = this.#own.take(key, value, revision);
    const lacksDefaults = object !== undefined && this.#kind.setDefaults !== undefined && !object.isComplete;
    return lacksDefaults ? undefined : object;
  }

  #follow(): void {
    this.#state = 'live';
    // Writes whose events the last watch did not report.
    this.#own.clear();
    const watch = this.#client.watch(this.#keyPrefix.prefix, {
      rangeEnd: this.#keyPrefix.all.end,
      // Not revision + 1: a member reports no progress on a stream until each of its watches has reached its start.
      startRevision: this.#revision,
      progressNotify: true,
    });
    this.#watch = watch;
    watch.on('batch', (batch) => {
      if (this.#watch === watch) this.#apply(batch);
    });
    watch.on('interrupted', () => {
      if (this.#watch === watch) void this.#checkTime();
    });
    watch.on('error', (error) => {
      if (this.#watch !== watch) return;
      this.#watch = null;
      // The client was closed by its owner.
      if (error.code === 'ERR_CANCELED') return this.close(null);
      this.#log.info('the watch of the store ended; reading anew', { error: error.message });
      void this.#readAgain(false);
    });
  }

  #apply(batch: WatchBatch): void {
    startTurn();
    for (const { type, kv } of batch.events) {
      if (kv.modRevision <= this.#revision) continue;
      const key = kv.key.toString('utf8');
      if (type === 'delete') this.#remove(key, kv.modRevision);
      else this.#put(kv);
    }
    const last = batch.events[batch.events.length - 1];
    // More events may follow up to the header's revision. Only a batch without events confirms that revision.
    this.#advance(last === undefined ? batch.header.revision : last.kv.modRevision);
    if (last === undefined) return;
    if (isLongTurn()) void yieldIfBusy().then(() => this.#pump());
    else this.#pump();
  }

  #put(kv: KeyValue): void {
    const entry = this.#entry(kv);
    if (entry === null) return;
    const before = this.#objects.set(entry);
    const bytes = kv.value.length + EVENT_BYTES;
    this.ring.push(new CacheEvent(entry, entry.revision, entry.encoded, before?.encoded ?? null, bytes));
  }

  #remove(key: string, revision: number): void {
    const before = this.#objects.delete(key);
    if (before === undefined) return;
    this.ring.push(new CacheEvent(before, revision, null, before.encoded, before.bytes + EVENT_BYTES));
  }

  #advance(revision: number): void {
    if (revision > this.#revision) this.#revision = revision;
    if (this.#waiters.length === 0) return;
    for (const waiter of this.#waiters) if (waiter.revision <= this.#revision) waiter.wake();
  }

  #pump(): void {
    for (const watcher of this.#watchers) watcher.pump();
  }

  /**
   * Checks after an interruption whether the store was restored from a backup. Its revision, or at least its term, is
   * then lower, and its watch would never report the difference.
   */
  async #checkTime(): Promise<void> {
    this.#inDoubt = true;
    if (this.#checking) return;
    this.#checking = true;
    try {
      // Check again if the watch was interrupted meanwhile.
      while (this.#inDoubt && this.#watch !== null) {
        this.#inDoubt = false;
        await this.#check(this.#watch);
      }
    } finally {
      this.#checking = false;
    }
  }

  async #check(watch: Watch): Promise<void> {
    const answer = await this.#quorumHeader(watch);
    if (answer === null || this.#watch !== watch) return;
    const { header, known } = answer;
    if (!this.#wentBack(header, known)) return this.#note(header);
    this.#watch = null;
    watch.cancel();
    this.#log.warn('the store is older than it was: it was restored', { revision: header.revision });
    await this.#readAgain(true);
  }

  #wentBack({ revision, raftTerm, clusterId }: Header | Rows, known: number): boolean {
    return revision < known || raftTerm < this.#raftTerm || clusterId !== this.#clusterId;
  }

  /** @returns `known`: the cache's revision before the read, since events may overtake the response */
  async #quorumHeader(watch: Watch): Promise<{ header: Header; known: number } | null> {
    for (let attempt = 0; this.#watch === watch && !this.closed; attempt++) {
      const known = this.#revision;
      try {
        return { header: (await this.#client.get(this.#keyPrefix.prefix)).header, known };
      } catch {
        await this.#backOff(attempt);
      }
    }
    return null;
  }

  /** @param forget the store was restored, so the cache and its events are void */
  #readAgain(forget: boolean): Promise<void> {
    const done = this.#readUntilDone(forget);
    if (forget) {
      this.#state = 'reading';
      this.#forget();
      this.#starting = done.finally(() => {
        this.#starting = null;
      });
    }
    return done;
  }

  async #readUntilDone(forget: boolean): Promise<void> {
    for (let attempt = 0; !this.closed; attempt++) {
      try {
        const rows = await readAll(this.#client, this.#keyPrefix.all, 0);
        if (this.closed) return;
        if (!forget && this.#wentBack(rows, this.#revision)) {
          this.#forget();
          this.#fill(rows);
        } else if (forget) this.#fill(rows);
        else this.#catchUp(rows);
        this.#follow();
        this.#pump();
        return;
      } catch (err) {
        this.#log.warn('a folder could not be read', { error: (err as Error).message });
        await this.#backOff(attempt);
      }
    }
  }

  #forget(): void {
    const error = tooOldResourceVersion(this.#revision, 0);
    for (const watcher of [...this.#watchers]) watcher.end(error);
    this.#objects.clear();
    this.ring.clear();
    this.#revision = 0;
    this.#written = 0;
  }

  /**
   * Turns the differences since the last known revision into events for the current watchers. New watches cannot start
   * before this read. Deletions come first, since their own revision is lost and must not be above a later event's.
   */
  #catchUp(rows: Rows): void {
    const seen = new Set<string>();
    const changed: CacheEntry[] = [];
    for (const kv of rows.kvs) {
      const key = kv.key.toString('utf8');
      const old = this.#objects.get(key);
      const entry = old?.revision === kv.modRevision ? old : this.#entry(kv);
      if (entry === null) continue;
      seen.add(key);
      if (entry !== old) changed.push(entry);
    }
    // A recreated object is a deletion and a creation.
    const reborn = (entry: CacheEntry) => entry.createRevision > this.#revision && this.#objects.get(entry.key);
    changed.sort((a, b) => a.revision - b.revision);
    const removed = [...this.#objects.entries()].filter((entry) => !seen.has(entry.key));
    const next = this.#revision + 1;
    for (const entry of removed) this.#remove(entry.key, next);
    for (const entry of changed) {
      if (reborn(entry)) this.#remove(entry.key, entry.revision - 1);
      const before = this.#objects.set(entry);
      const bytes = entry.bytes + EVENT_BYTES;
      this.ring.push(new CacheEvent(entry, entry.revision, entry.encoded, before?.encoded ?? null, bytes));
    }
    this.#note(rows);
    this.ring.startAt(rows.revision);
    this.#advance(rows.revision);
  }

  #backOff(attempt: number): Promise<void> {
    const ms = Math.min(RETRY_MAX_MS, RETRY_MIN_MS * 2 ** Math.min(attempt, 10));
    return sleep(this.#clock, ms + randomInt(Math.ceil(ms / 2) + 1));
  }

  #armBookmarks(): void {
    if (this.#options.bookmarkIntervalMs <= 0 || this.#bookmarkTimer !== null) return;
    this.#bookmarkTimer = this.#clock.setTimeout(() => {
      this.#bookmarkTimer = null;
      this.ring.settle();
      void this.#bookmarks().finally(() => {
        if (!this.closed) this.#armBookmarks();
      });
    }, this.#options.bookmarkIntervalMs);
  }

  async #bookmarks(): Promise<void> {
    const wanting = [...this.#watchers].filter((watcher) => watcher.spec.bookmarks);
    if (wanting.length === 0 || !this.live) return;
    // The revision of a quiet prefix advances only on request.
    await this.reach(this.#revision + 1, PROGRESS_WAIT_MS);
    for (const watcher of wanting) watcher.bookmark();
  }
}

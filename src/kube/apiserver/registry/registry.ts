import type { Logger } from '../../../base/util/interfaces/log.js';
import { nullLogger } from '../../../base/util/interfaces/log.js';
import type { KeelClient } from '../../../client/index.js';
import type { KubeClock } from '../../util/clock.js';
import { REAL_CLOCK } from '../../util/clock.js';
import { Compactor } from './compactor.js';
import type { EncryptionOf } from './encryption.js';
import { Encryption } from './encryption.js';
import type { RingLimits } from './event-ring.js';
import { KeyPrefix } from './key-prefix.js';
import type { ObjectStore, Registry, StoreSpec } from './object-store.js';
import { PrefixStore } from './prefix-store.js';
import { asApiError } from './store-error.js';
import { TtlLeases } from './ttl-leases.js';
import { WatchCache } from './watch-cache.js';

export interface RegistryOptions {
  /** Prefix of all keys, without a trailing slash. Default `/registry`. */
  readonly prefix?: string;
  /** Interval of compaction in ms; history is kept for at least one interval. 0: never. Default 5 min. */
  readonly compactionIntervalMs?: number;
  /** Interval of bookmarks in ms. Default 1 min; 0: only on demand. */
  readonly bookmarkIntervalMs?: number;
  /** Longest wait for a revision that the store has not reached, in ms. Default 3000. */
  readonly freshnessWaitMs?: number;
  /** Replaces the lifetime of the objects that expire, which are Events, in ms. 0: they never expire. */
  readonly eventTtlMs?: number;
  /** Limits of the recent events kept for each prefix. */
  readonly ring?: Partial<RingLimits>;
  /** Default: nothing is encrypted. */
  readonly encryptionOf?: EncryptionOf;
  readonly logger?: Logger;
  /** For tests. */
  readonly clock?: KubeClock;
}

/** The last 100 events are kept even beyond 16 MiB, as in a kube-apiserver. */
const RING: RingLimits = { minEvents: 100, maxEvents: 16_384, maxBytes: 16 * 1024 * 1024 };
const HEALTH_TIMEOUT_MS = 2000;

/** Open prefix with the stores of its kinds, which share its objects under different apiVersions and kinds. */
interface OpenPrefix {
  readonly keyPrefix: KeyPrefix;
  readonly cache: WatchCache;
  readonly encryption: Encryption;
  readonly stores: Map<string, ObjectStore>;
}

/** Prefix of all keys. */
export const DEFAULT_PREFIX = '/registry';

/** Opens the prefixes of a store. The caller still owns the client and closes it. */
export function openRegistry(client: KeelClient, options: RegistryOptions = {}): Registry {
  return new PrefixRegistry(client, options);
}

class PrefixRegistry implements Registry {
  readonly #client: KeelClient;
  readonly #options: RegistryOptions;
  readonly #prefix: string;
  readonly #clock: KubeClock;
  readonly #log: Logger;
  readonly #leases: TtlLeases;
  readonly #compactor: Compactor;
  readonly #open = new Map<string, OpenPrefix>();

  constructor(client: KeelClient, options: RegistryOptions) {
    this.#client = client;
    this.#options = options;
    this.#prefix = options.prefix ?? DEFAULT_PREFIX;
    this.#clock = options.clock ?? REAL_CLOCK;
    this.#log = options.logger ?? nullLogger;
    this.#leases = new TtlLeases(client, this.#clock);
    this.#compactor = new Compactor(client, this.#clock, options.compactionIntervalMs ?? 300_000, this.#log);
    this.#compactor.start();
  }

  store(spec: StoreSpec): ObjectStore {
    let opened = this.#open.get(spec.dir);
    if (opened === undefined) {
      opened = this.#openPrefix(spec);
      this.#open.set(spec.dir, opened);
    }
    const called = `${spec.group}/${spec.plural}`;
    let store = opened.stores.get(called);
    if (store === undefined) {
      store = this.#openStore(spec, opened);
      opened.stores.set(called, store);
    }
    return store;
  }

  endWatches(dir: string): void {
    this.#open.get(dir)?.cache.endWatches(null);
  }

  async close(dir: string): Promise<void> {
    const opened = this.#open.get(dir);
    this.#open.delete(dir);
    // Watchers must see the deletion of the last objects, because they cannot list them again.
    await opened?.cache.catchUp();
    opened?.cache.drain();
  }

  async healthy(): Promise<void> {
    await asApiError(this.#client.get(`${this.#prefix}/health`, { timeoutMs: HEALTH_TIMEOUT_MS }));
  }

  async stop(): Promise<void> {
    this.#compactor.stop();
    for (const { cache } of this.#open.values()) cache.close(null);
    this.#open.clear();
  }

  #openPrefix(spec: StoreSpec): OpenPrefix {
    const keyPrefix = new KeyPrefix(this.#prefix, spec.dir, spec.namespaced);
    const ring = { ...RING, ...this.#options.ring };
    const bookmarkIntervalMs = this.#options.bookmarkIntervalMs ?? 60_000;
    const encryption = this.#options.encryptionOf?.(spec.group, spec.plural) ?? Encryption.NONE;
    const cache = new WatchCache(
      this.#client,
      keyPrefix,
      { ...spec, encryption },
      this.#clock,
      { ring, bookmarkIntervalMs },
      this.#log,
    );
    return { keyPrefix, cache, encryption, stores: new Map() };
  }

  #openStore({ ttlSeconds, ...lasting }: StoreSpec, { keyPrefix, cache, encryption }: OpenPrefix): ObjectStore {
    const ttlMs = ttlSeconds === undefined ? 0 : (this.#options.eventTtlMs ?? ttlSeconds * 1000);
    const spec = ttlMs > 0 ? { ...lasting, ttlSeconds: Math.ceil(ttlMs / 1000) } : lasting;
    const parts = {
      client: this.#client,
      spec,
      keyPrefix,
      namespaceKeys: new KeyPrefix(this.#prefix, 'namespaces', false),
      cache,
      encryption,
      leases: this.#leases,
      clock: this.#clock,
    };
    return new PrefixStore({ ...parts, freshnessWaitMs: this.#options.freshnessWaitMs ?? 3000 });
  }
}

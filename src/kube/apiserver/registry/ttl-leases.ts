import type { KeelClient, LeaseId } from '../../../client/index.js';
import type { KubeClock } from '../../util/clock.js';

/** Time for which a lease accepts keys. Its TTL is longer by as much, so that no key expires early. */
const SHARED_FOR_MS = 60_000;
/** Keys per lease: revoking more takes long. */
const KEYS_MAX = 1000;

interface SharedLease {
  readonly id: Promise<LeaseId>;
  readonly until: number;
  keys: number;
}

/** Leases for objects that expire, such as Events. Objects of one minute share a lease. */
export class TtlLeases {
  readonly #client: KeelClient;
  readonly #clock: KubeClock;
  readonly #byTtl = new Map<number, SharedLease>();

  constructor(client: KeelClient, clock: KubeClock) {
    this.#client = client;
    this.#clock = clock;
  }

  /** @param ttlSeconds minimum lifetime of an attached object; it may live a minute longer */
  async lease(ttlSeconds: number): Promise<LeaseId> {
    let shared = this.#byTtl.get(ttlSeconds);
    if (shared === undefined || shared.until <= this.#clock.elapsed() || shared.keys >= KEYS_MAX) {
      const id = this.#client.lease.grant(ttlSeconds + SHARED_FOR_MS / 1000).then((granted) => granted.id);
      shared = { id, until: this.#clock.elapsed() + SHARED_FOR_MS, keys: 0 };
      this.#byTtl.set(ttlSeconds, shared);
      id.catch(() => this.forget(ttlSeconds));
    }
    shared.keys++;
    return shared.id;
  }

  /** Drops a lease that was revoked or lost in a restore. The next key gets a new one. */
  forget(ttlSeconds: number): void {
    this.#byTtl.delete(ttlSeconds);
  }
}

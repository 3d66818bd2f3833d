import { TextSet } from '../../base/util/collections/text-map.js';
import { SortedKeys } from './sorted-keys.js';

/**
 * A lease and its attached keys. Only id, ttl, remainingTtl and keys are replicated. The other fields belong to the leader and
 * mean nothing on other members.
 */
export class Lease {
  readonly id: bigint;
  /** Granted time to live in seconds, at least the minimum. */
  readonly ttl: number;
  /** Seconds left at the last checkpoint. It is 0 without a checkpoint, and the full TTL then applies. */
  remainingTtl: number;
  /** The log index of the grant, or a later index if the lease was loaded from the store. It tells two leases with the same id apart. */
  readonly grantIndex: number;
  readonly #keys = new TextSet();
  /** Total length of the attached keys, in bytes. */
  keyBytes = 0;
  /** The attached keys in order. Only permission checks need the order, so the first check builds this set. */
  #sorted: SortedKeys | null = null;
  /** Time of expiry, ms on the leader's monotonic clock; Infinity on other members. */
  expiry = Number.POSITIVE_INFINITY;
  /** Time at which `expired` returns the lease: the expiry, or later if a revoke was already proposed. */
  due = Number.POSITIVE_INFINITY;
  /** Whether `expiry` is only the TTL that this leader started again at its election. The previous leader's time may replace it. */
  isRestarted = false;
  /** Whether a transfer of leadership has extended the lease since its last renewal. */
  hasHadGrace = false;
  /** The time in ms that the lease has got back for stalls since its last renewal. */
  postponedMs = 0;
  /** Whether this leader has proposed a checkpoint of the lease that may not be applied yet. */
  checkpointing = false;
  /** The position in the heap, or -1 if the lease is not in the heap. */
  heapIndex = -1;

  constructor(id: bigint, ttl: number, remainingTtl: number, grantIndex: number) {
    this.id = id;
    this.ttl = ttl;
    this.remainingTtl = remainingTtl;
    this.grantIndex = grantIndex;
  }

  get keys(): TextSet {
    return this.#keys;
  }

  attach(key: string): void {
    this.#keys.add(key);
    this.keyBytes += key.length;
    this.#sorted?.add(key);
  }

  detach(key: string): void {
    this.#keys.delete(key);
    this.keyBytes -= key.length;
    this.#sorted?.delete(key);
  }

  /** Returns the lowest attached key that is not below `from`. */
  firstKeyFrom(from: string): string | undefined {
    this.#sorted ??= new SortedKeys(this.#keys);
    return this.#sorted.firstFrom(from);
  }

  /** Whether this leader has proposed to revoke the lease. Nothing may extend the lease then. */
  get isBeingRevoked(): boolean {
    return this.due > this.expiry;
  }

  /** Called when the TTL starts anew. Earlier times then say nothing about the lease, and it may be extended again. */
  resetExtensions(): void {
    this.isRestarted = false;
    this.hasHadGrace = false;
    this.postponedMs = 0;
  }

  /** Seconds to live under a new leader that does not learn the time left. */
  get restartTtl(): number {
    return this.remainingTtl > 0 ? this.remainingTtl : this.ttl;
  }
}

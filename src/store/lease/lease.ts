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
  readonly #keys = new Set<string>();
  /** Total length of the attached keys, in bytes. */
  keyBytes = 0;
  /** The attached keys in order. Only permission checks need the order, so the first check builds this set. */
  #sorted: SortedKeys | null = null;
  /** Time of expiry, ms on the leader's monotonic clock; Infinity on other members. */
  expiry = Number.POSITIVE_INFINITY;
  /** Time at which `expired` returns the lease: the expiry, or later if a revoke was already proposed. */
  due = Number.POSITIVE_INFINITY;
  /** Whether this leader has proposed a checkpoint of the lease that may not be applied yet. */
  checkpointing = false;
  /** The position in the heap, or -1 if the lease is not in the heap. */
  heapIndex = -1;

  constructor(id: bigint, ttl: number, remainingTtl: number) {
    this.id = id;
    this.ttl = ttl;
    this.remainingTtl = remainingTtl;
  }

  get keys(): ReadonlySet<string> {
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

  /** Seconds to live under a new leader. */
  get restartTtl(): number {
    return this.remainingTtl > 0 ? this.remainingTtl : this.ttl;
  }
}

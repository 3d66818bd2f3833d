import type { Logger } from '../../../base/util/log.js';
import type { MemoryShares } from '../memory-shares.js';

const CHECK_MS = 250;
/** Checks from one count of the keys' memory to the next. A count visits every leaf of the index. */
const CHECKS_PER_COUNT = 4;
/** Parts of the budget in use at which the caches begin to shrink, and at which they are smallest. */
const NEAR = 0.7;
const FULL = 0.85;
/** Part of their size that the caches and the intake always keep. */
const SCALE_MIN = 1 / 8;
const READ_LIMIT_MS = 10_000;
const WARN_EVERY_MS = 600_000;

export interface MemoryKeeperParts {
  readonly log: Logger;
  readonly mvcc: { readonly indexBytes: number; scaleCaches(scale: number): void };
  readonly lessor: { readonly bytes: number };
  readonly proposals: { readonly pendingBytes: number };
  readonly trimmed: { scale: number };
}

/** Keeps a member within its memory budget: as the keys or the process grow, it shrinks the caches and admits fewer writes. */
export class MemoryKeeper {
  /** Measures the memory of the process. It is null if the budget is not that of the whole process. */
  measure: ((budget: number) => number) | null = null;
  /** Reads the limit of the process's container. It is null if the budget was given, and so never changes. */
  readLimit: (() => number) | null = null;
  /** Bytes; 0: none. */
  budget: number;
  /** Sizes for the budget at the start. */
  readonly shares: MemoryShares;
  readonly #parts: MemoryKeeperParts;
  #scale = 1;
  #keysBytes = 0;
  #checks = 0;
  #checkAt = 0;
  #warnAt = 0;
  #readLimitAt = 0;

  constructor(parts: MemoryKeeperParts, budget: number, shares: MemoryShares) {
    this.#parts = parts;
    this.budget = budget;
    this.shares = shares;
  }

  /** Part of their shares that the caches, the intake and the heap's garbage may use now, at most 1. */
  get scale(): number {
    return this.#scale;
  }

  /** Memory of the index and the leases, which only deletions and compactions free. */
  get keysBytes(): number {
    return this.#parts.mvcc.indexBytes + this.#parts.lessor.bytes;
  }

  /** Memory for the rows that one request may write now. It may use the room that the keys leave. */
  get writeBytesMax(): number {
    return this.shares.oneWrite + Math.max(0, this.shares.keys - this.#keysBytes);
  }

  /** The same for the end of a lease, before which the keys may grow. */
  get leaseEndBytesMax(): number {
    return Math.min(this.writeBytesMax, this.shares.leaseEnd);
  }

  /** Limits by which a server makes further writes wait in their sockets; null without a budget. */
  get intake(): { readonly bytesMax: number; isCrowded(): boolean } | null {
    if (this.budget === 0) return null;
    const bytesMax = this.shares.intake;
    return { bytesMax, isCrowded: () => this.#parts.proposals.pendingBytes >= bytesMax * this.#scale };
  }

  tick(now: number): void {
    if (now >= this.#readLimitAt) this.#followLimit(now);
    if (this.budget === 0 || now < this.#checkAt) return;
    this.#checkAt = now + CHECK_MS;
    if (this.#checks++ % CHECKS_PER_COUNT === 0) this.#countKeys(now);
    const leftByKeys = 1.25 - this.#keysBytes / this.shares.keys;
    const leftByProcess = (FULL - (this.measure?.(this.budget) ?? 0) / this.budget) / (FULL - NEAR);
    this.#rescale(Math.max(SCALE_MIN, Math.min(1, leftByKeys, leftByProcess)));
  }

  #rescale(scale: number): void {
    this.#scale = scale;
    this.#parts.mvcc.scaleCaches(scale);
    this.#parts.trimmed.scale = scale;
  }

  #followLimit(now: number): void {
    this.#readLimitAt = now + READ_LIMIT_MS;
    const limit = this.readLimit?.() ?? this.budget;
    if (limit === this.budget) return;
    this.#parts.log.warn(
      'the memory limit has changed; the caches follow it now, but restart the member to size its other buffers for it',
      { 'memory-budget': limit, 'memory-budget-before': this.budget },
    );
    this.budget = limit;
    this.#rescale(1);
  }

  #countKeys(now: number): void {
    this.#keysBytes = this.keysBytes;
    if (this.#keysBytes <= this.shares.keys || now < this.#warnAt) return;
    this.#warnAt = now + WARN_EVERY_MS;
    this.#parts.log.warn(
      'the keys are outgrowing the memory budget; compact, delete keys, or raise the memory limit or --memory-budget',
      { 'keys-bytes': this.#keysBytes, 'keys-bytes-max': this.shares.keys, 'memory-budget': this.budget },
    );
  }
}

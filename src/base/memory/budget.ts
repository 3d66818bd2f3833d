import type { Logger } from '../util/interfaces/log.js';
import type { AdmissionLimits } from './admission.js';
import { ClientMonitor } from './client-monitor.js';
import type { BudgetConfig, Pools } from './pools.js';
import { poolsOf } from './pools.js';

const MEASURE_MS = 250;
/** Counting the keys visits every leaf of the index, and checking the clients visits every blocked stream. */
const COUNT_MS = 1000;
const READ_LIMIT_MS = 10_000;
const WARN_MS = 600_000;
/** Parts of the budget in use at which the caches begin to shrink, and at which they are smallest. */
const LOW_WATERMARK = 0.7;
const HIGH_WATERMARK = 0.85;
const SCALE_MIN = 1 / 8;
const CONNECTIONS_BYTES_MAX = 512 << 20;

/** The member, as its budget sees it. */
export interface BudgetUser {
  /** Counts the memory of the index and the leases. */
  keysBytes(): number;
  pendingWriteBytes(): number;
  /** Called at the start, and after each measurement. @param scale the part of their size that the caches may use */
  resize(pools: Pools, scale: number): void;
}

/** A member's memory budget. It follows the container's limit, measures the pressure, and resizes the pools. */
export class MemoryBudget {
  /** Measures the memory of the process. It is null if the budget is not that of the whole process. */
  measure: ((budget: number) => number) | null = null;
  /** Reads the limit of the process's container. It is null if the budget was given, and so never changes. */
  readLimit: (() => number) | null = null;
  /** Bytes; 0: none. */
  budget: number;
  pools: Pools;
  /** The part of their size that the caches, the admitted writes and the heap's garbage may use now, at most 1. */
  scale = 1;
  isUnderPressure = false;
  readonly clients = new ClientMonitor(this);
  readonly #config: BudgetConfig & { readonly maxRequestBytes: number };
  readonly #user: BudgetUser;
  readonly #log: Logger;
  readonly #dueAt = { measure: 0, count: 0, readLimit: 0, warn: 0 };
  #keysBytes = 0;

  constructor(config: BudgetConfig & { readonly maxRequestBytes: number }, log: Logger, user: BudgetUser) {
    this.#config = config;
    this.#user = user;
    this.#log = log;
    this.budget = config.memoryBudget ?? 0;
    this.pools = poolsOf(config);
    user.resize(this.pools, this.scale);
  }

  /** Whether many responses wait for slow clients. */
  get hasResponseBacklog(): boolean {
    return this.clients.responseBytes > this.pools.responses / 4;
  }

  get keysBytes(): number {
    return this.#user.keysBytes();
  }

  /** Memory for the rows that one request may write now. It may use what the keys leave of their pool. */
  get writeBytesMax(): number {
    return this.pools.burst + Math.max(0, this.pools.keys - this.#keysBytes);
  }

  /** The same for the end of a lease. It is lower, because the keys may fill their pool before the lease ends. */
  get leaseEndBytesMax(): number {
    return Math.min(this.writeBytesMax, 1.5 * this.pools.burst);
  }

  /** A few of the largest values must fit, however small the budget is. */
  get queuedBytesMax(): number {
    return Math.max(Math.min(this.pools.burst, CONNECTIONS_BYTES_MAX), 4 * this.#config.maxRequestBytes);
  }

  get inFlightBytesMax(): number {
    return this.budget === 0 ? Number.POSITIVE_INFINITY : this.pools.responses;
  }

  readonly admission: AdmissionLimits = {
    bytesMax: () => (this.budget === 0 ? Number.POSITIVE_INFINITY : this.pools.buffer),
    isOverloaded: () => this.#user.pendingWriteBytes() >= this.admission.bytesMax() * this.scale,
  };

  tick(now: number): void {
    if (this.#isDue('readLimit', READ_LIMIT_MS, now)) this.#followLimit();
    if (this.#isDue('count', COUNT_MS, now)) {
      if (this.budget > 0) this.#countKeys(now);
      this.clients.check(now);
    }
    if (this.#isDue('measure', MEASURE_MS, now)) this.#measurePressure();
  }

  #isDue(task: 'measure' | 'count' | 'readLimit' | 'warn', intervalMs: number, now: number): boolean {
    if (now < this.#dueAt[task]) return false;
    this.#dueAt[task] = now + intervalMs;
    return true;
  }

  #followLimit(): void {
    const limit = this.readLimit?.() ?? this.budget;
    if (limit === this.budget) return;
    const fields = { 'memory-budget': limit, 'memory-budget-before': this.budget };
    this.#log.warn('the memory limit has changed, and the memory budget follows it', fields);
    this.budget = limit;
    this.pools = poolsOf({ ...this.#config, memoryBudget: limit });
  }

  #measurePressure(): void {
    const used = this.budget === 0 || this.measure === null ? 0 : this.measure(this.budget) / this.budget;
    const leftByProcess = (HIGH_WATERMARK - used) / (HIGH_WATERMARK - LOW_WATERMARK);
    // A burst needs the memory that the keys leave, so the caches give way once the keys fill a quarter of their pool.
    const leftByKeys = 1.25 - this.#keysBytes / this.pools.keys;
    this.isUnderPressure = used >= HIGH_WATERMARK;
    this.scale = Math.max(SCALE_MIN, Math.min(1, leftByKeys, leftByProcess));
    this.#user.resize(this.pools, this.scale);
  }

  #countKeys(now: number): void {
    this.#keysBytes = this.keysBytes;
    if (this.#keysBytes <= this.pools.keys || !this.#isDue('warn', WARN_MS, now)) return;
    this.#log.warn(
      'the keys are outgrowing the memory budget; compact, delete keys, or raise the memory limit or --memory-budget',
      { 'keys-bytes': this.#keysBytes, 'keys-bytes-max': this.pools.keys, 'memory-budget': this.budget },
    );
  }
}

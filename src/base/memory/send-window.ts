import type { ClientMonitor } from './client-monitor.js';
import type { Holding, SendQueue } from './client-reader.js';
import { ClientReader } from './client-reader.js';

/** Bounds of the window that every connection has, however much the others hold. */
const FLOOR_MIN = 4 << 10;
const FLOOR_MAX = 64 << 10;
/** Bytes that a client's kernel takes even if the client reads nothing. Only the bytes beyond them earn a larger window. */
const RECEIVE_BUFFER_BYTES = 256 << 10;

/**
 * Bounds the bytes of one connection that its client has not acknowledged. They may be in the kernel, which takes up to 4 MiB
 * for each socket and counts them against the container's limit. Node cannot make that buffer smaller.
 *
 * Half of the memory for such bytes is open to all connections. The other half is for those that have shown that they read.
 */
export class SendWindow implements SendQueue, Holding {
  readonly pinsRows = false;
  readonly isConnection = true;
  readonly remote: string;
  writtenBytes = 0;
  /** Bytes by which the window grows for each byte that is acknowledged. */
  growth = 1;
  readonly #monitor: ClientMonitor;
  readonly #reader = new ClientReader(this);
  readonly #reset: () => void;
  /** The value of `writtenBytes` at the newest probe, and how many of these bytes the client has acknowledged. */
  #probed = 0;
  #acknowledged = 0;
  #isClosed = false;

  /** @param reset ends the connection, so that the kernel drops its bytes */
  constructor(monitor: ClientMonitor, remote: string, reset: () => void) {
    this.#monitor = monitor;
    this.remote = remote;
    this.#reset = reset;
    monitor.windows.count++;
    this.#reader.holding = this;
    this.#reader.isReserved = true;
  }

  get isWanted(): boolean {
    const { windows, limits } = this.#monitor;
    return windows.inFlightBytes > (3 / 4) * limits.inFlightBytesMax;
  }

  get pendingBytes(): number {
    return this.#probed - this.#acknowledged;
  }

  get progressBytes(): number {
    return this.#probed + this.#acknowledged;
  }

  /** Bytes that may be written now. If there are none, a probe is under way. */
  get room(): number {
    const capacity = this.#monitor.limits.inFlightBytesMax;
    const used = this.#monitor.windows.inFlightBytes;
    const earned = Math.min((this.#acknowledged - RECEIVE_BUFFER_BYTES) * this.growth, (capacity - used) / 8);
    return Math.floor(Math.max(this.#floor, capacity / 2 - used, earned)) - this.pendingBytes;
  }

  get #floor(): number {
    const equalPart = this.#monitor.limits.inFlightBytesMax / 4 / this.#monitor.windows.count;
    return Math.min(Math.max(equalPart, FLOOR_MIN), FLOOR_MAX);
  }

  /** @returns true if the transport must now probe: it finds out when `writtenBytes` have arrived, and calls `acknowledge` */
  wrote(bytes: number): boolean {
    if (this.#isClosed || this.#monitor.limits.inFlightBytesMax === Number.POSITIVE_INFINITY) return false;
    this.writtenBytes += bytes;
    const unprobed = this.writtenBytes - this.#probed;
    if (unprobed < Math.floor(Math.max(this.#floor, this.pendingBytes / 8))) return false;
    this.#probed = this.writtenBytes;
    this.#monitor.windows.inFlightBytes += unprobed;
    this.#monitor.track(this.#reader);
    return true;
  }

  /** @param offset number of the written bytes that have arrived */
  acknowledge(offset: number): void {
    const bytes = Math.max(0, Math.min(offset, this.#probed) - this.#acknowledged);
    this.#acknowledged += bytes;
    this.#monitor.windows.inFlightBytes -= bytes;
  }

  evict(): void {
    this.close();
    this.#reset();
  }

  /** Idempotent. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.acknowledge(this.#probed);
    this.#monitor.windows.count--;
  }
}

import type { ClientMonitor } from './client-monitor.js';
import type { Holding, SendQueue } from './client-reader.js';
import { ClientReader } from './client-reader.js';

/** Bounds of the window that every connection has, however much the others hold. */
const FLOOR_MIN = 4 << 10;
const FLOOR_MAX = 64 << 10;
/** Bytes that a client's kernel takes even if the client reads nothing. Only the bytes beyond them earn a larger window. */
const RECEIVE_BUFFER_BYTES = 256 << 10;
/** A window loses what it has earned if it was not filled and acknowledged for this long. */
const EARNED_MS = 1500;

/**
 * Bounds the bytes of one connection that its client has not acknowledged. They may be in the kernel, which takes up to 4 MiB
 * for each socket and counts them against the container's limit. Node cannot make that buffer smaller.
 *
 * A quarter of the memory for such bytes is open to all connections, and another has their floors. The rest is for those that show that they read.
 * As with TCP's congestion window (RFC 7661), only a full window grows, and an unused one shrinks again: what a client has read
 * earlier does not show that it still reads.
 */
export class SendWindow implements SendQueue, Holding {
  readonly pinsRows = false;
  readonly isConnection = true;
  readonly remote: string;
  writtenBytes = 0;
  /** Bytes by which the window grows for each acknowledged byte of a full window. */
  growth = 1;
  readonly #monitor: ClientMonitor;
  readonly #reader = new ClientReader(this);
  readonly #reset: () => void;
  /** The value of `writtenBytes` at the newest probe, and how many of these bytes the client has acknowledged. */
  #probed = 0;
  #acknowledged = 0;
  /** The value of `writtenBytes` when the window was last full. */
  #filled = 0;
  #earnedBytes = 0;
  #earnedAt = 0;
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
    const earned = Math.min(this.#earned, (capacity - used) / 8);
    const open = capacity / 4 - (used - this.pendingBytes);
    const room = Math.floor(Math.max(this.#floor, open, earned)) - this.pendingBytes;
    // Only a probe closes the window. A room of one byte would stay open until then, and cause thousands of writes of one byte.
    return room > 0 ? Math.max(room, this.#bytesUntilProbe) : room;
  }

  get #bytesUntilProbe(): number {
    // The unprobed end of a response counts as in flight at the next probe, however much later that is. So it must stay small.
    const unprobedMax = Math.floor(Math.min(Math.max(this.#floor, this.pendingBytes / 8), FLOOR_MAX));
    return this.#probed + unprobedMax - this.writtenBytes;
  }

  get #earned(): number {
    return this.#monitor.checkedAt - this.#earnedAt < EARNED_MS ? this.#earnedBytes : 0;
  }

  get #floor(): number {
    const equalPart = this.#monitor.limits.inFlightBytesMax / 4 / this.#monitor.windows.count;
    return Math.min(Math.max(equalPart, FLOOR_MIN), FLOOR_MAX);
  }

  /** @returns true if the transport must now probe: it finds out when `writtenBytes` have arrived, and calls `acknowledge` */
  wrote(bytes: number): boolean {
    if (this.#isClosed || this.#monitor.limits.inFlightBytesMax === Number.POSITIVE_INFINITY) return false;
    this.writtenBytes += bytes;
    if (this.#bytesUntilProbe > 0) return false;
    const unprobed = this.writtenBytes - this.#probed;
    this.#probed = this.writtenBytes;
    this.#monitor.windows.inFlightBytes += unprobed;
    this.#monitor.track(this.#reader);
    if (this.room <= 0) this.#filled = this.writtenBytes;
    return true;
  }

  /** @param offset number of the written bytes that have arrived */
  acknowledge(offset: number): void {
    const bytes = Math.max(0, Math.min(offset, this.#probed) - this.#acknowledged);
    const earning = Math.min(offset, this.#filled) - Math.max(this.#acknowledged, RECEIVE_BUFFER_BYTES);
    if (earning > 0) {
      this.#earnedBytes = this.#earned + earning * this.growth;
      this.#earnedAt = this.#monitor.checkedAt;
    }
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

/** The slowest client that never counts as stalled takes about 4 KB a second. */
const SLOWEST_BYTES_PER_MS = 4;
/** Time for a round trip and for a pause of the client, such as a garbage collection. */
const GRACE_MS = 2000;
/** Longest time for which a client that takes nothing may keep deleted rows on the disk. */
const TIMEOUT_MS = 300_000;
/** Bytes that a truncated queue keeps. When they have left, the client is reading again. */
export const TRUNCATED_BYTES = 1 << 10;

/** The bytes that wait for a client, on one stream of any transport or in the kernel. */
export interface SendQueue {
  readonly remote: string;
  /** Set for the kernel's queue, which can be freed only with its whole connection. */
  readonly isConnection?: boolean;
  /** Set for the open streams of HTTP/1.1 and of in-process clients, which keep their bytes as long as the process has room. */
  readonly countsOnlyUnderPressure?: boolean;
  readonly pendingBytes: number;
  /** A counter that changes by the bytes that leave for the client. */
  readonly progressBytes: number;
  /** Visits the queued buffers that other queues may share, each with the number of its unsent bytes. */
  forEachQueued?(visit: (buffer: Buffer, unsent: number) => void): void;
  /**
   * Frees the last buffer that was written, except for a copy of its next TRUNCATED_BYTES. After the drain the writer must
   * write the same bytes again, and the queue sends only those that it had dropped.
   * @returns false if nothing was dropped
   */
  truncate?(): boolean;
  readonly isTruncated?: boolean;
  /** Ends the call or the connection at once, so that its client sees an error. */
  evict(): void;
}

/** What a reader holds beside its queue. */
export interface Holding {
  /** Whether other clients wait for its memory. */
  readonly isWanted: boolean;
  /** Whether it keeps deleted rows on the disk. */
  readonly pinsRows: boolean;
}

/**
 * Tells a stalled client from a slow one. A client takes bytes in bursts: it fills its buffers at once, and asks for more only
 * when a good part of them is free. So silence means nothing as long as a slow client could still be reading what it has taken.
 */
export class ClientReader {
  readonly queue: SendQueue;
  holding: Holding | null = null;
  /** Whether the queue's bytes are bounded elsewhere, so that they do not count towards the limit of all queues. */
  isReserved = false;
  /** Time for which bytes have waited, and the client has taken none. */
  idleMs = 0;
  isStalled = false;
  #progressBytes = 0;
  #progressAt: number | null = null;
  /** Time at which the slowest client would have read all that was sent. */
  #dueAt = 0;

  constructor(queue: SendQueue) {
    this.queue = queue;
  }

  /** The one rule for when a reader loses what it holds: once it is stalled if others need that, and else after the timeout. */
  mustYield({ isWanted, pinsRows }: Holding): boolean {
    return (isWanted && this.isStalled) || (pinsRows && this.idleMs >= TIMEOUT_MS);
  }

  /** Called by the monitor while bytes wait, and once more when they have left. */
  sample(now: number): void {
    const { progressBytes, pendingBytes } = this.queue;
    const taken = Math.abs(progressBytes - this.#progressBytes);
    this.#progressBytes = progressBytes;
    if (taken > 0 || this.#progressAt === null) {
      this.#progressAt = now;
      this.#dueAt = Math.min(Math.max(now, this.#dueAt) + taken / SLOWEST_BYTES_PER_MS, now + TIMEOUT_MS);
    }
    // A wait for the member's own disk, or for the next event, is not the client's fault.
    if (pendingBytes === 0) this.#progressAt = null;
    this.idleMs = now - (this.#progressAt ?? now);
    this.isStalled = pendingBytes > 0 && now >= this.#dueAt + GRACE_MS;
  }
}

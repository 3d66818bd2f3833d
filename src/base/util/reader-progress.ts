/** Speed of the slowest client that is never taken for one that has stopped, in bytes per ms. It is about 4 KB a second. */
const SLOWEST_BYTES_PER_MS = 4;
/** Time for a round trip and for a pause of the client, such as a garbage collection, ms. */
const GRACE_MS = 2000;
/** Time without any progress after which a client has left for good, ms. Its answer keeps deleted rows on disk meanwhile. */
const SILENCE_MS_MAX = 300_000;

/** What a transport knows of its client. */
export interface Progress {
  /** Bytes that have left the member's own queues. They may still be in the buffers of either system. */
  readonly sentBytes: number;
  /** Whether the transport waits for the client. */
  readonly hasUnsent: boolean;
}

/**
 * Tells a client that has stopped reading from one that reads slowly. A socket takes bytes in bursts: it fills its buffers at
 * once, and takes no more until a good part of them is free again. So silence means nothing as long as a slow client could
 * still be reading what the socket has taken.
 */
export class ReaderProgress {
  #sentBytes = 0;
  #silentMs = 0;
  /** Time that the slowest client would still need for the bytes that were sent. It is negative once that time is over. */
  #busyMs = 0;

  /** @param elapsedMs time since the last call */
  note({ sentBytes, hasUnsent }: Progress, elapsedMs: number): void {
    const taken = sentBytes - this.#sentBytes;
    this.#sentBytes = sentBytes;
    this.#busyMs -= elapsedMs;
    this.#silentMs += elapsedMs;
    // A wait for this member's disk is not the client's fault.
    if (taken === 0 && hasUnsent) return;
    this.#silentMs = 0;
    this.#busyMs = Math.min(Math.max(0, this.#busyMs) + taken / SLOWEST_BYTES_PER_MS, SILENCE_MS_MAX);
  }

  /** Whether even the slowest client would have asked for more by now. */
  get hasStopped(): boolean {
    return this.#busyMs <= -GRACE_MS;
  }

  get hasLeft(): boolean {
    return this.#silentMs >= SILENCE_MS_MAX;
  }
}

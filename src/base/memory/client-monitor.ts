import type { ClientReader, SendQueue } from './client-reader.js';

/** Multiple of `queuedBytesMax` beyond which the member cannot wait to learn who is stalled. */
const HARD_LIMIT = 2;
/** Smallest buffer that counts once if several queues hold it. Looking up smaller ones would take too long. */
const SHARED_BYTES_MIN = 512;

export interface ClientLimits {
  /** Bytes that may wait for all clients together, in the process and in the kernel. */
  readonly queuedBytesMax: number;
  readonly inFlightBytesMax: number;
  /** The process is close to its memory limit. */
  readonly isUnderPressure: boolean;
}

/** Follows all readers for which bytes wait, and evicts those that must yield. No other code ends a call for being unread. */
export class ClientMonitor {
  readonly limits: ClientLimits;
  /** Totals of all send windows. */
  readonly windows = { count: 0, inFlightBytes: 0 };
  onEvicted: (queue: SendQueue) => void = () => {};
  readonly #readers = new Set<ClientReader>();

  constructor(limits: ClientLimits) {
    this.limits = limits;
  }

  /** Follows a reader until its queue is empty. */
  track(reader: ClientReader): void {
    this.#readers.add(reader);
  }

  /** Call it about once a second. */
  check(now: number): void {
    for (const reader of this.#readers) {
      reader.sample(now);
      if (reader.queue.pendingBytes === 0) this.#readers.delete(reader);
    }
    const { queuedBytesMax, isUnderPressure } = this.limits;
    const largestFirst = weigh([...this.#readers], queuedBytesMax);
    let total = largestFirst.reduce((sum, { bytes }) => sum + bytes, 0);
    const evict = ({ reader, bytes }: Weighed): void => {
      total -= bytes;
      this.#readers.delete(reader);
      this.onEvicted(reader.queue);
      reader.queue.evict();
    };
    for (const one of largestFirst) {
      const { holding } = one.reader;
      const isShort = isUnderPressure || total > queuedBytesMax;
      const isWanted = (isShort && one.bytes > 0) || holding?.isWanted === true;
      if (one.reader.mustYield({ isWanted, pinsRows: holding?.pinsRows === true })) evict(one);
    }
    // The largest queue does not count here, so that a single response of any size can be sent.
    const [largest, ...others] = largestFirst.filter(({ reader, bytes }) => bytes > 0 && this.#readers.has(reader));
    total -= largest?.bytes ?? 0;
    for (const one of others.sort((a, b) => b.reader.idleMs - a.reader.idleMs)) {
      if (total > HARD_LIMIT * queuedBytesMax) evict(one);
    }
  }
}

interface Weighed {
  readonly reader: ClientReader;
  bytes: number;
}

/** Sorts readers by their queued bytes. Each pays only its part of a shared buffer, such as an event for many watchers. */
function weigh(readers: readonly ClientReader[], bytesMax: number): Weighed[] {
  const all = readers.map((reader) => ({ reader, bytes: reader.isReserved ? 0 : reader.queue.pendingBytes }));
  if (all.reduce((sum, { bytes }) => sum + bytes, 0) > bytesMax) discountShared(all.filter(({ bytes }) => bytes > 0));
  return all.sort((a, b) => b.bytes - a.bytes || b.reader.queue.pendingBytes - a.reader.queue.pendingBytes);
}

function discountShared(all: readonly Weighed[]): void {
  // Queues may have views of their own on the same memory.
  const queued = new Map<ArrayBufferLike, number>();
  for (const { reader } of all) {
    reader.queue.forEachQueued?.((view) => {
      if (view.length >= SHARED_BYTES_MIN) queued.set(view.buffer, (queued.get(view.buffer) ?? 0) + view.length);
    });
  }
  for (const one of all) {
    one.reader.queue.forEachQueued?.((view, unsent) => {
      if (view.length < SHARED_BYTES_MIN) return;
      one.bytes -= unsent * Math.max(0, 1 - view.buffer.byteLength / queued.get(view.buffer)!);
    });
  }
}

import type { ClientReader, SendQueue } from './client-reader.js';

/** Multiple of `queuedBytesMax` at which memory is exhausted. The member cannot wait for a verdict then, which may take minutes. */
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
  /** Unsent bytes of whole unary responses and of RangeStream's chunks, over all gRPC connections. */
  responseBytes = 0;
  /** Time of the last check, which is the coarse clock of the send windows. */
  checkedAt = 0;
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
    this.checkedAt = now;
    for (const reader of this.#readers) {
      reader.sample(now);
      if (reader.queue.pendingBytes === 0) this.#readers.delete(reader);
    }
    const { queuedBytesMax } = this.limits;
    const all = weigh([...this.#readers], this.limits);
    let total = sumOf(all);
    for (const { reader, bytes } of all) {
      const isWanted = (bytes > 0 && total > queuedBytesMax) || reader.holding?.isWanted === true;
      const isExhausted = bytes > 0 && total > HARD_LIMIT * queuedBytesMax;
      if (!isExhausted && !reader.mustYield({ isWanted, pinsRows: reader.holding?.pinsRows === true })) continue;
      total -= bytes;
      this.#readers.delete(reader);
      this.onEvicted(reader.queue);
      reader.queue.evict();
    }
  }
}

interface Weighed {
  readonly reader: ClientReader;
  bytes: number;
}

const sumOf = (all: readonly Weighed[]): number => all.reduce((sum, { bytes }) => sum + bytes, 0);

/** Counts each reader's bytes towards the limit. The reader that has left the most bytes unread for the longest time comes first. */
function weigh(readers: readonly ClientReader[], { queuedBytesMax, isUnderPressure }: ClientLimits): Weighed[] {
  const all = readers.map((reader) => {
    const isExempt = reader.isReserved || (reader.queue.countsOnlyUnderPressure === true && !isUnderPressure);
    return { reader, bytes: isExempt ? 0 : reader.queue.pendingBytes };
  });
  if (sumOf(all) > queuedBytesMax) discountShared(all.filter(({ bytes }) => bytes > 0));
  // One response may have any size, as long as its client reads it.
  const [largest] = all.sort((a, b) => b.bytes - a.bytes);
  if (largest?.reader.isStalled === false && largest.bytes > queuedBytesMax) largest.bytes = 0;
  const costOf = ({ reader }: Weighed): number => reader.queue.pendingBytes * (reader.idleMs + 1);
  return all.sort((a, b) => costOf(b) - costOf(a));
}

/** Makes each reader pay only its part of a shared buffer, such as an event for many watchers. */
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

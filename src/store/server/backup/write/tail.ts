import { RingBuffer } from '../../../../base/util/collections/ring-buffer.js';
import type { Clock } from '../../../../base/util/interfaces/env.js';
import type { Entry, LogReader } from '../../../raft/index.js';
import { linkOf } from '../layout/layout.js';
import { bodyBytes, readBody, writeBody } from '../layout/log-file.js';
import type { Page } from './pages.js';
import { Pages } from './pages.js';

/** The state after an entry, with what this member knows of the entry's time. `Clocks.mark` converts it to a `HistoryMark`. */
export interface Moment {
  readonly index: number;
  readonly revision: number;
  readonly link: number;
  /** Monotonic time at which the entry was not yet committed; -Infinity if none is known. */
  readonly notBefore: number;
  /** Monotonic time of the apply, and what this member's wall clock showed then. */
  readonly appliedAt: number;
  readonly wall: number;
}

/** Entries that were applied together, as a record of a log file. The batch has the moment of its last entry. */
export interface TailBatch extends Moment {
  readonly first: number;
  readonly linkBefore: number;
  /** Valid until the batch is dropped. */
  readonly body: Buffer;
  readonly page: Page;
}

/** Memory that a batch needs in addition to its record. */
const BATCH_OVERHEAD_BYTES = 280;

type Log = Pick<LogReader, 'firstIndex' | 'lastIndex' | 'at'>;

/**
 * Copies of the applied entries that are not known to be in the backup, in bounded memory. Every member keeps them, since any member may
 * have to upload them. A full tail accepts no entries until it is empty again. It keeps the oldest entries because they continue the
 * backup's log, whereas entries after a gap are of no use without a new snapshot.
 */
export class Tail {
  /** The state after the newest applied entry, whether or not the tail has kept that entry. */
  last: Moment;
  bytes = 0;
  /** Called with the moment after each apply. */
  onApplied: ((moment: Moment) => void) | null = null;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #bytesMax: number;
  readonly #batches = new RingBuffer<TailBatch>();
  readonly #pages = new Pages();
  readonly #opened: Moment;
  /** Entries that an earlier process has applied, up to `#opened`. Kept until it is known how far the backup reaches. */
  #earlier: Entry[] = [];
  #isFull = false;

  constructor(clock: Clock, log: Log, { index, revision }: Pick<Moment, 'index' | 'revision'>, bytesMax: number) {
    this.#clock = clock;
    this.#log = log;
    this.#bytesMax = bytesMax;
    for (let i = index, bytes = 0; i >= log.firstIndex && bytes < bytesMax; i--) {
      this.#earlier.push(log.at(i));
      bytes += log.at(i).dataBytes + BATCH_OVERHEAD_BYTES;
    }
    this.#earlier.reverse();
    const entry = this.#earlier.at(-1);
    this.#opened = this.#moment(index, revision, entry === undefined ? 0 : linkOf(entry), Number.NEGATIVE_INFINITY);
    this.last = this.#opened;
  }

  get oldest(): TailBatch | undefined {
    return this.#batches.peek();
  }

  /** @param revision of the store after these entries */
  add(entries: readonly Entry[], revision: number, notBefore: number): void {
    const first = (entries[0] as Entry).index;
    const entry = entries[entries.length - 1] as Entry;
    // The previous entry's link is unknown if a snapshot from the leader was installed since the last call.
    const linkBefore = this.last.index === first - 1 ? this.last.link : 0;
    this.last = this.#moment(entry.index, revision, linkOf(entry), notBefore);
    this.onApplied?.(this.last);
    this.#isFull = this.bytes >= this.#bytesMax || (this.#isFull && this.#batches.length > 0);
    if (!this.#isFull) this.#batches.push(this.#batch(entries, this.last, linkBefore));
  }

  #moment(index: number, revision: number, link: number, notBefore: number): Moment {
    return { index, revision, link, notBefore, appliedAt: this.#clock.now(), wall: this.#clock.wall() };
  }

  #batch(entries: readonly Entry[], moment: Moment, linkBefore: number): TailBatch {
    const { index, revision, link, notBefore, appliedAt, wall } = moment;
    const length = bodyBytes(entries);
    const page = this.#pages.take(length);
    const body = writeBody(page.memory.subarray(page.used - length, page.used), revision, entries);
    this.bytes += length + BATCH_OVERHEAD_BYTES;
    const first = index - entries.length + 1;
    return { index, revision, link, notBefore, appliedAt, wall, first, linkBefore, body, page };
  }

  /** Drops the batches up to `index`, which the backup has. The first call also adds an earlier process's entries after `index`. */
  keepAfter(index: number): void {
    const lacking = this.#earlier.filter((entry) => entry.index > index);
    if (lacking[0]?.index === index + 1) this.#batches.unshift(this.#batch(lacking, this.#opened, this.linkAt(index)));
    this.#earlier = [];
    for (let batch = this.oldest; batch !== undefined && batch.index <= index; batch = this.oldest) {
      this.bytes -= batch.body.length + BATCH_OVERHEAD_BYTES;
      this.#pages.release(batch.page);
      this.#batches.shift();
    }
  }

  /** Returns the oldest consecutive batches, up to about `bytesMax`. They stay in the tail. */
  take(bytesMax: number): TailBatch[] {
    const taken: TailBatch[] = [];
    for (let bytes = 0; taken.length < this.#batches.length && bytes < bytesMax; ) {
      const batch = this.#batches.at(taken.length);
      if (taken.length > 0 && batch.first !== (taken.at(-1) as TailBatch).index + 1) break;
      taken.push(batch);
      bytes += batch.body.length + BATCH_OVERHEAD_BYTES;
    }
    return taken;
  }

  /** Returns the link of an applied entry; 0 if this member no longer has the entry. */
  linkAt(index: number): number {
    if (index === this.last.index) return this.last.link;
    const log = this.#log;
    if (index >= log.firstIndex && index <= log.lastIndex) return linkOf(log.at(index));
    const entry = this.#earlier[index - (this.#earlier[0]?.index ?? 0)] ?? this.#keptAt(index);
    return entry === undefined ? 0 : linkOf(entry);
  }

  #keptAt(index: number): Entry | undefined {
    for (let i = 0; i < this.#batches.length; i++) {
      const batch = this.#batches.at(i);
      if (index <= batch.index) return readBody(batch.body).entries[index - batch.first];
    }
    return undefined;
  }
}

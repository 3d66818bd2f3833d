import type { Clock } from '../../../../base/util/env.js';
import { RingBuffer } from '../../../../base/util/ring-buffer.js';
import type { Entry, Raft } from '../../../raft/index.js';
import { linkOf } from '../layout/layout.js';
import { bodyBytes, readBody, writeBody } from '../layout/log-file.js';
import type { Page } from './pages.js';
import { Pages } from './pages.js';

/** The state after an entry, with what this member knows of the entry's time. `Clocks` makes a mark of it. */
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

/** Entries that were applied together, as a record of a log file. Its moment is that of the last entry. */
export interface TailPiece extends Moment {
  readonly first: number;
  readonly linkBefore: number;
  /** Valid until the piece is dropped. */
  readonly body: Buffer;
  readonly page: Page;
}

/** Memory of a piece besides its record. */
const PIECE_BYTES = 280;

type Log = Pick<Raft, 'firstIndex' | 'lastIndex' | 'entryAt'>;

/**
 * Copies of the applied entries that are not known to be in the backup, in bounded memory. Every member keeps them, since any
 * may have to upload them. A full tail takes no entries until it is empty again: the oldest ones continue what the backup has,
 * and later ones are of no use without a new snapshot.
 */
export class Tail {
  /** The state after the newest entry that was applied, kept or not. */
  last: Moment;
  bytes = 0;
  /** Called with the moment after each apply. */
  onApplied: ((moment: Moment) => void) | null = null;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #bytesMax: number;
  readonly #pieces = new RingBuffer<TailPiece>();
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
      this.#earlier.push(log.entryAt(i));
      bytes += log.entryAt(i).dataBytes + PIECE_BYTES;
    }
    this.#earlier.reverse();
    const entry = this.#earlier.at(-1);
    this.#opened = this.#moment(index, revision, entry === undefined ? 0 : linkOf(entry), Number.NEGATIVE_INFINITY);
    this.last = this.#opened;
  }

  get oldest(): TailPiece | undefined {
    return this.#pieces.peek();
  }

  /** @param revision of the store after these entries */
  add(entries: readonly Entry[], revision: number, notBefore: number): void {
    const first = (entries[0] as Entry).index;
    const entry = entries[entries.length - 1] as Entry;
    // A snapshot from the leader may have come in between.
    const linkBefore = this.last.index === first - 1 ? this.last.link : 0;
    this.last = this.#moment(entry.index, revision, linkOf(entry), notBefore);
    this.onApplied?.(this.last);
    this.#isFull = this.bytes >= this.#bytesMax || (this.#isFull && this.#pieces.length > 0);
    if (!this.#isFull) this.#pieces.push(this.#piece(entries, this.last, linkBefore));
  }

  #moment(index: number, revision: number, link: number, notBefore: number): Moment {
    return { index, revision, link, notBefore, appliedAt: this.#clock.now(), wall: this.#clock.wall() };
  }

  #piece(entries: readonly Entry[], moment: Moment, linkBefore: number): TailPiece {
    const { index, revision, link, notBefore, appliedAt, wall } = moment;
    const length = bodyBytes(entries);
    const page = this.#pages.take(length);
    const body = writeBody(page.memory.subarray(page.used - length, page.used), revision, entries);
    this.bytes += length + PIECE_BYTES;
    const first = index - entries.length + 1;
    return { index, revision, link, notBefore, appliedAt, wall, first, linkBefore, body, page };
  }

  /** Drops what the backup has. The first call also takes in the entries of an earlier process that it lacks. */
  keepAfter(index: number): void {
    const lacking = this.#earlier.filter((entry) => entry.index > index);
    if (lacking[0]?.index === index + 1) this.#pieces.unshift(this.#piece(lacking, this.#opened, this.linkAt(index)));
    this.#earlier = [];
    for (let piece = this.oldest; piece !== undefined && piece.index <= index; piece = this.oldest) {
      this.bytes -= piece.body.length + PIECE_BYTES;
      this.#pages.release(piece.page);
      this.#pieces.shift();
    }
  }

  /** Returns the oldest pieces, as far as they follow each other, up to about `bytesMax`. */
  take(bytesMax: number): TailPiece[] {
    const taken: TailPiece[] = [];
    for (let bytes = 0; taken.length < this.#pieces.length && bytes < bytesMax; ) {
      const piece = this.#pieces.at(taken.length);
      if (taken.length > 0 && piece.first !== (taken.at(-1) as TailPiece).index + 1) break;
      taken.push(piece);
      bytes += piece.body.length + PIECE_BYTES;
    }
    return taken;
  }

  /** Returns the link of an applied entry; 0 if this member no longer has the entry. */
  linkAt(index: number): number {
    if (index === this.last.index) return this.last.link;
    const log = this.#log;
    if (index >= log.firstIndex && index <= log.lastIndex) return linkOf(log.entryAt(index));
    const entry = this.#earlier[index - (this.#earlier[0]?.index ?? 0)] ?? this.#keptAt(index);
    return entry === undefined ? 0 : linkOf(entry);
  }

  #keptAt(index: number): Entry | undefined {
    for (let i = 0; i < this.#pieces.length; i++) {
      const piece = this.#pieces.at(i);
      if (index <= piece.index) return readBody(piece.body).entries[index - piece.first];
    }
    return undefined;
  }
}

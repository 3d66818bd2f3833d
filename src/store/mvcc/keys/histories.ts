/** A put or a deletion of a key. */
export interface KeyChange {
  readonly main: number;
  readonly sub: number;
  /** Size of the change's row in the store, in bytes. */
  readonly size: number;
  readonly isDelete: boolean;
}

/** A flat list of revisions has three numbers for each: main, mark and size. */
const STRIDE = 3;

/** A unit is 16 bytes: a revision, or the head of a block. */
const CHUNK_UNITS = 1 << 16;
const FIRST_CHUNK_UNITS = 64;
/** Blocks have 2, 4, ... 512 units. */
const CLASSES = 9;

/** Units of consecutive revisions, oldest first; `to` is excluded. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

interface Chunk {
  readonly f64: Float64Array;
  readonly u32: Uint32Array;
}

/**
 * Older revisions of all keys, in memory that the garbage collector does not scan. A key's history is a chain of
 * blocks, the newest first. Each new block is twice as large as the one before it, up to 8 KiB:
 *
 *   history --> | next | class | from | to | r4 r5 r6 |  --next-->  | .. | r1 r2 r3 |     r: main (8 bytes), mark, size
 *
 * Adding a revision never moves the others. A mark is sub * 2, plus 1 for a tombstone. Blocks and revisions are
 * addressed by their unit; 0 is none.
 */
export class Histories {
  readonly #chunks: Chunk[] = [];
  /** First free block of each class. Free blocks are chained like used ones. */
  readonly #free = new Uint32Array(CLASSES);
  /** First unit that was never used. */
  #next = 1;

  get memoryBytes(): number {
    return this.#chunks.reduce((sum, chunk) => sum + chunk.u32.byteLength, 0);
  }

  mainAt(unit: number): number {
    return (this.#chunks[unit >>> 16] as Chunk).f64[(unit & 0xffff) * 2] as number;
  }

  markAt(unit: number): number {
    return this.#word(unit, 2);
  }

  sizeAt(unit: number): number {
    return this.#word(unit, 3);
  }

  /** Adds the newest revision to a history. @returns the history */
  push(history: number, main: number, mark: number, size: number): number {
    let block = history;
    if (block === 0 || this.#word(block, TO) === capacityOf(this.#word(block, CLASS))) {
      block = this.#take(block === 0 ? 0 : Math.min(this.#word(block, CLASS) + 1, CLASSES - 1));
      this.#set(block, NEXT, history);
    }
    const to = this.#word(block, TO);
    const unit = block + 1 + to;
    (this.#chunks[unit >>> 16] as Chunk).f64[(unit & 0xffff) * 2] = main;
    this.#set(unit, 2, mark);
    this.#set(unit, 3, size);
    this.#set(block, TO, to + 1);
    return block;
  }

  /**
   * Finds the last revision with main <= `revision`, even if it is a tombstone.
   * @param subs within `revision` itself, only the first `subs` changes are considered
   * @returns the revision's unit, or 0 if there is no such revision
   */
  find(history: number, revision: number, subs = Number.POSITIVE_INFINITY): number {
    for (let block = history; block !== 0; block = this.#word(block, NEXT)) {
      let low = block + 1 + this.#word(block, FROM);
      if (!this.#isUpTo(low, revision, subs)) continue;
      let high = block + 1 + this.#word(block, TO);
      while (high - low > 1) {
        const middle = (low + high) >>> 1;
        if (this.#isUpTo(middle, revision, subs)) low = middle;
        else high = middle;
      }
      return low;
    }
    return 0;
  }

  #isUpTo(unit: number, revision: number, subs: number): boolean {
    const main = this.mainAt(unit);
    return main < revision || (main === revision && this.markAt(unit) >>> 1 < subs);
  }

  /**
   * Lists the units of a history block by block, the newest block first. They stay valid until the history is cut.
   * @param before a unit; only revisions older than it are listed. 0 lists all revisions
   */
  spans(history: number, before = 0): Span[] {
    const spans: Span[] = [];
    for (let block = history; block !== 0; block = this.#word(block, NEXT)) {
      const from = block + 1 + this.#word(block, FROM);
      let to = block + 1 + this.#word(block, TO);
      if (before >= from && before < to) {
        spans.length = 0;
        to = before;
      }
      if (from < to) spans.push({ from, to });
    }
    return spans;
  }

  changeAt(unit: number): KeyChange {
    const mark = this.markAt(unit);
    return { main: this.mainAt(unit), sub: mark >>> 1, size: this.sizeAt(unit), isDelete: (mark & 1) === 1 };
  }

  /**
   * Visits the revisions of a history in order, beginning with the last revision below `main` if that exists.
   * @returns false if `visit` has ended the walk by returning false
   */
  forEachFrom(history: number, main: number, visit: (change: KeyChange) => boolean): boolean {
    const first = this.find(history, main - 1);
    const spans: Span[] = [];
    for (let block = history; block !== 0; block = this.#word(block, NEXT)) {
      const from = block + 1 + this.#word(block, FROM);
      const to = block + 1 + this.#word(block, TO);
      const hasFirst = from <= first && first < to;
      spans.push({ from: hasFirst ? first : from, to });
      if (hasFirst) break;
    }
    for (const { from, to } of spans.reverse()) {
      for (let unit = from; unit < to; unit++) if (!visit(this.changeAt(unit))) return false;
    }
    return true;
  }

  /** Removes all revisions of a history. */
  cutAll(history: number): Cut {
    const blocks: number[] = [];
    for (let block = history; block !== 0; block = this.#word(block, NEXT)) blocks.push(block);
    return new Cut(this, 0, blocks, []);
  }

  /**
   * Removes the revisions older than `unit`, and also `unit` itself unless `keeps` is set. The result's `history` has the
   * remaining revisions.
   */
  cut(history: number, unit: number, keeps: boolean): Cut {
    let newer = 0;
    let block = history;
    while (unit <= block || unit > block + this.#word(block, TO)) {
      newer = block;
      block = this.#word(block, NEXT);
    }
    const rest: number[] = [];
    const stop = keeps ? unit : unit + 1;
    for (let i = block + 1 + this.#word(block, FROM); i < stop; i++)
      rest.push(this.mainAt(i), this.markAt(i), this.sizeAt(i));
    const older = this.cutAll(this.#word(block, NEXT)).blocks;
    this.#set(block, NEXT, 0);
    this.#set(block, FROM, stop - block - 1);
    if (stop - block - 1 < this.#word(block, TO)) return new Cut(this, history, older, rest);
    this.shift(block);
    if (newer !== 0) this.#set(newer, NEXT, 0);
    return new Cut(this, newer === 0 ? 0 : history, older, rest);
  }

  /** Removes the oldest revision of a block. @returns the revision's unit, or 0 if the block was empty and has now been freed */
  shift(block: number): number {
    const from = this.#word(block, FROM);
    if (from < this.#word(block, TO)) {
      this.#set(block, FROM, from + 1);
      return block + 1 + from;
    }
    const k = this.#word(block, CLASS);
    this.#set(block, NEXT, this.#free[k] as number);
    this.#free[k] = block;
    return 0;
  }

  /** Allocates a block of size class `k`, from the free list if possible. */
  #take(k: number): number {
    let block = this.#free[k] as number;
    if (block !== 0) {
      this.#free[k] = this.#word(block, NEXT);
    } else {
      const units = 2 << k;
      if ((this.#next & 0xffff) + units > CHUNK_UNITS) this.#next = (this.#next | 0xffff) + 1;
      block = this.#next;
      this.#next += units;
      this.#reserve(block >>> 16, (block & 0xffff) + units);
      this.#set(block, CLASS, k);
    }
    this.#set(block, FROM, 0);
    this.#set(block, TO, 0);
    return block;
  }

  /** Makes room for units in a chunk. The first chunk grows with the store; the others have full size at once. */
  #reserve(at: number, units: number): void {
    const old = this.#chunks[at];
    const length = old === undefined ? 0 : old.u32.length / 4;
    if (length >= units) return;
    let wanted = at === 0 ? Math.max(FIRST_CHUNK_UNITS, 2 * length) : CHUNK_UNITS;
    while (wanted < units) wanted *= 2;
    const memory = new ArrayBuffer(wanted * 16);
    const u32 = new Uint32Array(memory);
    if (old !== undefined) u32.set(old.u32);
    this.#chunks[at] = { f64: new Float64Array(memory), u32 };
  }

  #word(unit: number, word: number): number {
    return (this.#chunks[unit >>> 16] as Chunk).u32[(unit & 0xffff) * 4 + word] as number;
  }

  #set(unit: number, word: number, value: number): void {
    (this.#chunks[unit >>> 16] as Chunk).u32[(unit & 0xffff) * 4 + word] = value;
  }
}

/** Offsets of the 32-bit words in a block's head. The block's slots FROM to TO - 1 hold revisions. */
const NEXT = 0;
const CLASS = 1;
const FROM = 2;
const TO = 3;

function capacityOf(k: number): number {
  return (2 << k) - 1;
}

/** Revisions cut off a history, to be read once, oldest first. */
export class Cut {
  main = 0;
  mark = 0;
  size = 0;
  /** The remaining history. */
  readonly history: number;
  /** Whole blocks, the oldest last. */
  readonly blocks: number[];
  readonly #histories: Histories;
  readonly #rest: number[];
  #at = 0;

  constructor(histories: Histories, history: number, blocks: number[], rest: number[]) {
    this.#histories = histories;
    this.history = history;
    this.blocks = blocks;
    this.#rest = rest;
  }

  /** Adds a revision after all others. */
  add(main: number, mark: number, size: number): void {
    this.#rest.push(main, mark, size);
  }

  /** Moves on and sets the fields to the next revision. @returns false at the end */
  next(): boolean {
    const histories = this.#histories;
    for (let block = this.blocks.at(-1); block !== undefined; block = this.blocks.at(-1)) {
      const unit = histories.shift(block);
      if (unit !== 0) {
        this.main = histories.mainAt(unit);
        this.mark = histories.markAt(unit);
        this.size = histories.sizeAt(unit);
        return true;
      }
      this.blocks.pop();
    }
    const rest = this.#rest;
    if (this.#at >= rest.length) return false;
    this.main = rest[this.#at] as number;
    this.mark = rest[this.#at + 1] as number;
    this.size = rest[this.#at + 2] as number;
    this.#at += STRIDE;
    return true;
  }
}

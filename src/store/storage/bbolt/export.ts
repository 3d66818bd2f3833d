import { assert } from '../../../base/util/assert.js';
import type { Timers } from '../../../base/util/interfaces/env.js';
import type { BackendPin } from '../backend/index.js';
import { BboltError } from './errors.js';
import { metaPage, NO_FREELIST, PAGE_BYTES } from './format.js';
import type { PageSink } from './tree-writer.js';
import { pageBytes } from './tree-writer.js';
import type { RowEdit } from './walk.js';
import { Walk } from './walk.js';

type PagesCallback = (err: BboltError | null, pages: Buffer[] | null) => void;

/** First page after the two metas. */
const FIRST_PAGE = 2;
/** Transaction of the newer meta. bbolt begins a file with transactions 0 and 1, each on the page of its parity. */
const TXID = 1n;

/**
 * Exports a pinned backend as a bbolt file in etcd's schema, in slices. There are two passes, since the file's first page names the root
 * and the file's length. `measure` assigns the page ids of each tree, and `next` then returns the pages in order. Only one page per level
 * of the current tree is in memory, and nothing is written to disk.
 *
 *   measure ── next ... next (null: the end)        close at any time; the end closes as well
 */
export class BboltExport {
  readonly #pin: BackendPin;
  readonly #edits: readonly RowEdit[];
  readonly #timers: Timers;
  #walk: Walk;
  #pages = FIRST_PAGE;
  #out: Buffer[] = [];
  #root = 0;
  #size = 0;
  #isOver = false;
  #busy = false;
  #closed = false;

  /**
   * @param pin closed by close()
   * @param edits rows that differ between the file and the store
   */
  constructor(pin: BackendPin, timers: Timers, edits: readonly RowEdit[] = []) {
    this.#pin = pin;
    this.#edits = edits;
    this.#timers = timers;
    this.#walk = new Walk(pin, edits, this.#sink(null));
  }

  /** Length of the file in bytes; 0 before `measure` has ended. */
  get size(): number {
    return this.#size;
  }

  measure(cb: (err: BboltError | null) => void): void {
    assert(this.#size === 0 && !this.#busy, 'bbolt: measured twice');
    this.#busy = true;
    const step = (): void => {
      this.#walk.step((err, isOver) => {
        if (err === null && !isOver) return this.#timers.defer(step);
        this.#busy = false;
        if (err !== null) {
          this.close();
          return cb(err);
        }
        this.#root = this.#walk.root;
        this.#size = this.#pages * PAGE_BYTES;
        this.#begin();
        cb(null);
      });
    };
    this.#timers.defer(step);
  }

  /** Returns the next pages in the file's order; null at the end. One call at a time, after measure. */
  next(cb: PagesCallback): void {
    assert(this.#size > 0 && !this.#busy, 'bbolt: one call of next at a time');
    this.#busy = true;
    this.#timers.defer(() => this.#more(cb));
  }

  /** Idempotent. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#walk.close();
    this.#pin.close();
  }

  #begin(): void {
    const meta = { pageBytes: PAGE_BYTES, root: this.#root, freelist: NO_FREELIST, highWater: this.#pages };
    this.#out = [metaPage(0, { ...meta, txid: TXID - 1n }), metaPage(1, { ...meta, txid: TXID })];
    this.#pages = FIRST_PAGE;
    this.#walk = new Walk(
      this.#pin,
      this.#edits,
      this.#sink((page) => this.#out.push(page)),
      this.#walk.reserve,
    );
  }

  #more(cb: PagesCallback): void {
    if (this.#closed) return this.#callBack(cb, new BboltError('ERR_CLOSED', 'snapshot: closed'), null);
    if (this.#out.length > 0 || this.#isOver) {
      const pages = this.#out;
      this.#out = [];
      return this.#callBack(cb, null, pages.length > 0 ? pages : null);
    }
    this.#walk.step((err, isOver) => {
      if (err !== null) return this.#callBack(cb, err, null);
      if (isOver) {
        // Both passes read the same pin. If their pages differ, the store has returned other rows.
        const same = this.#walk.root === this.#root && this.#pages * PAGE_BYTES === this.#size;
        if (!same) return this.#callBack(cb, new BboltError('ERR_IO', 'snapshot: the rows have changed'), null);
        this.#isOver = true;
      }
      this.#more(cb);
    });
  }

  #callBack(cb: PagesCallback, err: BboltError | null, pages: Buffer[] | null): void {
    this.#busy = false;
    if (pages === null) this.close();
    cb(err, pages);
  }

  #sink(write: PageSink['write']): PageSink {
    return {
      take: (bytes) => {
        const id = this.#pages;
        this.#pages += pageBytes(bytes) / PAGE_BYTES;
        return id;
      },
      write,
    };
  }
}

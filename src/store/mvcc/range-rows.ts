import { assert } from '../../base/util/assert.js';
import type { KeyValue } from '../../base/wire/key-value.js';
import { decodeKeyValue, stripValue } from '../../base/wire/key-value.js';
import type { RangeRequest } from '../../base/wire/range.js';
import { SortOrder, SortTarget } from '../../base/wire/range.js';
import { hasFilter, passes } from './read-range.js';
import { SliceSort } from './slice-sort.js';

/** Rows per step that lose their value, for keys_only. */
const STRIP_ROWS = 2000;
/** Memory of an array element and a Buffer beside a row's bytes. */
export const ROW_BYTES = 100;

/** Whether rows lose their values as they are read, and not after the sort. */
export function stripsFirst(req: RangeRequest): boolean {
  return req.keysOnly && req.sortTarget !== SortTarget.VALUE;
}

/** Row with its sort key. */
interface Item {
  readonly by: number | Buffer;
  readonly row: Buffer;
}

/** Rows of a range of many keys. Filters apply to each slice as it arrives; `step` then puts the rest in order. */
export class RangeRows {
  readonly #req: RangeRequest;
  readonly #decodes: boolean;
  readonly #sorts: boolean;
  readonly #stripsFirst: boolean;
  #rows: Buffer[] = [];
  readonly #items: Item[] = [];
  #sort: SliceSort<Item> | null = null;
  #arranged = false;
  #stripped = 0;
  more = false;

  constructor(req: RangeRequest) {
    this.#req = req;
    this.#sorts = req.sortTarget !== SortTarget.KEY;
    this.#decodes = this.#sorts || hasFilter(req);
    this.#stripsFirst = stripsFirst(req);
  }

  get length(): number {
    return this.#sorts ? this.#items.length : this.#rows.length;
  }

  take(fetched: readonly Buffer[]): void {
    for (let i = 0; i < fetched.length; i++) {
      let row = fetched[i] as Buffer;
      const kv = this.#decodes ? decodeKeyValue(row) : null;
      if (kv !== null && !passes(this.#req, kv)) continue;
      if (this.#stripsFirst) row = stripValue(row);
      if (this.#sorts) this.#items.push({ by: keyOf(kv as KeyValue, this.#req.sortTarget), row });
      else this.#rows.push(row);
    }
  }

  /** Does one step of the work after the last slice. @returns whether the answer is complete */
  step(): boolean {
    if (!this.#arranged) return this.#arrange() && !this.#stripsLast;
    const rows = this.#rows;
    const stop = Math.min(this.#stripped + STRIP_ROWS, rows.length);
    for (; this.#stripped < stop; this.#stripped++) rows[this.#stripped] = stripValue(rows[this.#stripped] as Buffer);
    return this.#stripped === rows.length;
  }

  /** Rows in order, up to the limit. */
  get rows(): Buffer[] {
    assert(this.#arranged, 'mvcc: range rows are read before they are in order');
    return this.#rows;
  }

  get #stripsLast(): boolean {
    return this.#req.keysOnly && !this.#stripsFirst;
  }

  #arrange(): boolean {
    const { limit, sortOrder } = this.#req;
    const descends = sortOrder === SortOrder.DESCEND;
    if (this.#sorts) {
      this.#sort ??= new SliceSort(this.#items, descends ? descending : ascending);
      if (!this.#sort.step()) return false;
    } else if (descends) {
      this.#rows.reverse();
    }
    this.#arranged = true;
    this.more = limit > 0 && this.length > limit;
    if (this.#sort !== null) {
      const { sorted } = this.#sort;
      const wanted = this.more ? limit : sorted.length;
      for (let i = 0; i < wanted; i++) this.#rows.push((sorted[i] as Item).row);
      this.#items.length = 0;
      this.#sort = null;
    } else if (this.more) {
      this.#rows.length = limit;
    }
    return true;
  }
}

function keyOf(kv: KeyValue, target: number): number | Buffer {
  if (target === SortTarget.VERSION) return kv.version;
  if (target === SortTarget.CREATE) return kv.createRevision;
  return target === SortTarget.MOD ? kv.modRevision : kv.value;
}

function ascending(a: Item, b: Item): number {
  return typeof a.by === 'number' ? a.by - (b.by as number) : a.by.compare(b.by as Buffer);
}

function descending(a: Item, b: Item): number {
  return ascending(b, a);
}

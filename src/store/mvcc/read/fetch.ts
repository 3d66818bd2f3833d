import type { CostMeter } from '../../../base/store/cost-meter.js';
import { assert } from '../../../base/util/assert.js';
import type { BackendError, BackendView } from '../../storage/backend/index.js';
import { Bucket } from '../../storage/backend/index.js';
import type { Keyspace } from '../keyspace.js';
import { encodeRevision } from '../revision.js';
import type { RowChunk } from './chunk.js';
import { STRIDE } from './chunk.js';

const NO_ROW = Buffer.alloc(0);

/** Fetches the rows of chunks: from the cache or the overlay if they are there, the others from the backend. */
export class Fetch {
  /** All rows in the order of the chunks, once the fetch is complete. */
  readonly rows: Buffer[] = [];
  readonly #space: Keyspace;
  /** Position, main, sub and size of each row that is not in memory. */
  readonly #missing: number[] = [];

  constructor(space: Keyspace) {
    this.#space = space;
  }

  get isComplete(): boolean {
    return this.#missing.length === 0;
  }

  /** @param chunk the rows to fetch; a negative size marks a tombstone */
  add(chunk: RowChunk): void {
    for (let at = 0; at < chunk.length; at += STRIDE) this.addRow(chunk[at]!, chunk[at + 1]!, chunk[at + 2]!);
  }

  addRow(main: number, sub: number, size: number): void {
    const { rows } = this;
    const row = this.#space.rowInMemory(main, sub, size < 0);
    if (row === null) this.#missing.push(rows.length, main, sub, size);
    else mustMatch(row, size);
    rows[rows.length] = row ?? NO_ROW;
  }

  /** Charges a meter for the rows that were added, and for those among them that the backend has to read. */
  reportTo(meter: CostMeter | undefined): void {
    if (meter === undefined) return;
    meter.add('row-fetched', this.rows.length);
    if (this.isComplete) return;
    const missing = this.#missing;
    let bytes = 0;
    for (let at = 0; at < missing.length; at += 4) bytes += Math.abs(missing[at + 3]!);
    meter.add('disk-read', 1);
    meter.add('row-loaded', missing.length / 4);
    meter.add('byte-loaded', bytes);
  }

  /** Reads the missing rows as they are at this call, without blocking. */
  complete(
    from: Pick<BackendView, 'getMany'>,
    { fillCache }: { fillCache: boolean },
    cb: (err: BackendError | null) => void,
  ): void {
    const missing = this.#missing;
    const keys: Buffer[] = [];
    for (let at = 0; at < missing.length; at += 4)
      keys.push(encodeRevision(missing[at + 1]!, missing[at + 2]!, { isTombstone: missing[at + 3]! < 0 }));
    from.getMany(Bucket.key, keys, (err, rows) => {
      if (err !== null) return cb(err);
      for (let k = 0, at = 0; k < keys.length; k++, at += 4) {
        const row = rows[k];
        assert(row !== undefined, () => `mvcc: no row at revision ${keys[k]!.toString('hex')}`);
        mustMatch(row, missing[at + 3]!);
        this.rows[missing[at]!] = row;
        if (fillCache) this.#space.cache.set(missing[at + 1]!, missing[at + 2]!, row);
      }
      cb(null);
    });
  }
}

/** Asserts that a row has the size that the index records, because the length of a response is sent before its rows are read. */
function mustMatch(row: Buffer, size: number): void {
  assert(row.length === Math.abs(size), 'mvcc: a row differs in size from its entry in the index');
}

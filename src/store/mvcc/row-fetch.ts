import { assert } from '../../base/util/assert.js';
import type { BackendError, BackendView } from '../storage/backend/index.js';
import { Bucket } from '../storage/backend/index.js';
import type { Keyspace } from './keyspace.js';
import { encodeRevision } from './revision.js';

const NO_ROW = Buffer.alloc(0);

/** Rows by their revisions: from memory where they are there, the others from the backend without blocking. */
export class RowFetch {
  readonly rows: Buffer[] = [];
  readonly #space: Keyspace;
  /** Position, main and sub of each row that is not in memory. */
  readonly #missing: number[] = [];

  constructor(space: Keyspace) {
    this.#space = space;
  }

  get isComplete(): boolean {
    return this.#missing.length === 0;
  }

  add(main: number, sub: number): void {
    const row = this.#space.rowInMemory(main, sub);
    if (row === null) this.#missing.push(this.rows.length, main, sub);
    this.rows.push(row ?? NO_ROW);
  }

  /** Reads the missing rows, as they are at this call. */
  complete(from: Pick<BackendView, 'getMany'>, fillCache: boolean, cb: (err: BackendError | null) => void): void {
    const missing = this.#missing;
    const keys: Buffer[] = [];
    for (let at = 0; at < missing.length; at += 3) keys.push(encodeRevision(missing[at + 1]!, missing[at + 2]!, false));
    const done: Parameters<BackendView['getMany']>[2] = (err, rows) => {
      if (err !== null) return cb(err);
      for (let k = 0, at = 0; k < keys.length; k++, at += 3) {
        const row = rows[k];
        assert(row !== undefined, () => `mvcc: no row at revision ${keys[k]!.toString('hex')}`);
        this.rows[missing[at]!] = row;
        if (fillCache) this.#space.cache.set(missing[at + 1]!, missing[at + 2]!, row);
      }
      cb(null);
    };
    from.getMany(Bucket.key, keys, done);
  }
}

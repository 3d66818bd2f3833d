import type { KvRow, KvScan, KvStore } from '../../../../base/util/env.js';
import type { ValueFile } from './catalog.js';
import type { Pointer } from './pointer.js';
import { decodePointer, encodePointer } from './pointer.js';
import type { ValueFolder } from './value-folder.js';

const ROWS_AT_ONCE = 1000;
/** Bytes from which one step copies no further value. */
const STEP_BYTES = 4 << 20;

/** Row whose value was copied, with its stored pointers to the old place and to the new. */
export interface Move {
  readonly key: Buffer;
  readonly from: Buffer;
  readonly to: Buffer;
  readonly length: number;
}

/** Copies the values to which rows still point from neighbouring files into a new one. Changes no row. */
export class Rewrite {
  readonly number: number;
  readonly moves: Move[] = [];
  size = 0;
  readonly #folder: ValueFolder;
  readonly #sources: ReadonlySet<number>;
  readonly #scan: KvScan;
  /** Rows that were found and are not copied yet. */
  readonly #waiting: (Pointer & { row: KvRow })[] = [];
  #isScanned = false;

  constructor(store: KvStore, folder: ValueFolder, sources: readonly ValueFile[]) {
    this.number = folder.newNumber();
    this.#folder = folder;
    this.#sources = new Set(sources.map(({ number }) => number));
    const [gte, lt] = [sources[0]!.first, `${sources.at(-1)!.last}\0`];
    this.#scan = store.scan({ gte: Buffer.from(gte, 'latin1'), lt: Buffer.from(lt, 'latin1') });
  }

  /** @param stopped asked between steps; its error ends the rewrite */
  run(stopped: () => Error | null, cb: (err: Error | null) => void): void {
    const step = (failure: Error | null): void => {
      const err = failure ?? stopped();
      if (err !== null || (this.#isScanned && this.#waiting.length === 0)) {
        this.#scan.close();
        cb(err);
      } else if (this.#isScanned || this.#waiting.length >= ROWS_AT_ONCE) this.#copy(step);
      else this.#find(step);
    };
    step(null);
  }

  #find(cb: (err: Error | null) => void): void {
    this.#scan.next(ROWS_AT_ONCE, (err, rows) => {
      this.#isScanned = rows.length === 0;
      for (const row of rows) {
        const pointer = decodePointer(...row);
        if (pointer !== null && this.#sources.has(pointer.file)) this.#waiting.push({ ...pointer, row });
      }
      cb(err);
    });
  }

  /** Copies values with their checksums, unchecked: damage stays as plain as it was. */
  #copy(cb: (err: Error | null) => void): void {
    let count = 0;
    for (let bytes = 0; count < this.#waiting.length && bytes < STEP_BYTES; ) bytes += this.#waiting[count++]!.length;
    const pointers = this.#waiting.splice(0, count);
    this.#folder.read(pointers, (err, values) => {
      if (err !== null) return cb(err);
      const start = this.size;
      for (const [i, { row }] of pointers.entries()) {
        const { length } = values[i]!;
        const to = encodePointer(row[0], { file: this.number, offset: this.size, length });
        this.moves.push({ key: row[0], from: row[1], to, length });
        this.size += length;
      }
      this.#folder.append(this.number, start, values, cb);
    });
  }
}

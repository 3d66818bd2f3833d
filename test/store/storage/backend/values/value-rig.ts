import type { KvSnapshot } from '../../../../../src/base/util/interfaces/env.js';
import { openStore } from '../../../../../src/store/storage/backend/load.js';
import type { ValueFile } from '../../../../../src/store/storage/backend/values/catalog.js';
import { parseCatalog } from '../../../../../src/store/storage/backend/values/catalog.js';
import type { ValueStore } from '../../../../../src/store/storage/backend/values/value-store.js';
import { b, Rig, range, STORE } from '../rig.js';

/** Row `n` is in the bucket of revisions. Its stored value has 1000 bytes, the last four of which count as the checksum. */
export const idOf = (n: number): string => `\x01${String(n).padStart(4, '0')}`;
export const keyOf = (n: number): Buffer => b(idOf(n));
export const bytesOfRow = (n: number): Buffer => Buffer.alloc(1000, n);
export const pathOf = (file: number): string => `${STORE}/${String(file).padStart(6, '0')}.val`;
export const REVISIONS = { gte: b('\x01'), lt: b('\x02') };

/** A store with value files, without a backend above it. */
export class ValueRig extends Rig {
  store!: ValueStore;

  /**
   * @param files number of rows in each file of the store, which has rows from 0 on and was just opened again
   * @param valueFileBytes size of a full file
   */
  constructor(files: readonly number[] = [], valueFileBytes = 8000) {
    super();
    if (files.length > 0) {
      this.openValues(1);
      let next = 0;
      for (const count of files) this.put(range(next, (next += count)));
      this.close(this.store);
    }
    this.openValues(valueFileBytes);
    this.calls.length = 0;
  }

  openValues(valueFileBytes = 8000): void {
    const options = { create: true, largeRowBytes: 500, valueFileBytes };
    this.store = this.wait((cb) => openStore(this.env, STORE, options, cb));
  }

  /** Begins to write a batch. */
  write(puts: readonly number[], deletions: readonly number[], cb: (err: Error | null, ms?: number) => void): void {
    const batch = this.store.newBatch();
    for (const n of puts) batch.put(keyOf(n), bytesOfRow(n));
    for (const n of deletions) batch.del(keyOf(n), 996);
    batch.write({ sync: true }, cb);
  }

  put(rows: readonly number[]): void {
    this.wait<number>((cb) => this.write(rows, [], cb));
  }

  /** Deletes rows and forgets the calls so far. No space is freed before the caller asks for that. */
  delete(rows: readonly number[]): void {
    // The first write after an open starts a run of the collector, which must end before the deletion.
    this.put([]);
    this.pass(1);
    this.wait<number>((cb) => this.write([], rows, cb));
    this.calls.length = 0;
  }

  collect(): void {
    this.wait((cb) => this.store.collect(cb));
  }

  purge(): void {
    this.wait((cb) => this.store.purgeValues(cb));
  }

  /** Gives the disk so much free space now. Value files take from it and give back to it. */
  setFree(bytes: number): void {
    const used = () => 1000 * Object.values(this.files).flat().length;
    const capacity = used() + bytes;
    this.disk.free = () => capacity - used();
  }

  /** Rows whose values are on the disk, by file. */
  get files(): Record<number, number[]> {
    const numbers = this.disk.list(STORE).flatMap((name) => (name.endsWith('.val') ? [Number.parseInt(name, 10)] : []));
    const rowsIn = (path: string) =>
      range(0, this.disk.size(path) / 1000).map((i) => this.disk.read(path, 1000 * i, 1)[0]!);
    return Object.fromEntries(numbers.map((number) => [number, rowsIn(pathOf(number))]));
  }

  /** The catalog that the next open would find. */
  get catalog(): ValueFile[] {
    const rows = this.world.stores.rows(STORE).filter(({ key }) => key[0] === 0 && key[1] === 0x76);
    return parseCatalog(rows.map(({ key, value }) => [key, value!]));
  }

  /** Scans the rows. @returns their numbers, and -1 for a row with a wrong value */
  numbers(source: Pick<KvSnapshot, 'scan'> = this.store): number[] {
    return this.rows(source.scan(REVISIONS)).map((row) => {
      const n = Number(row.slice(1, 5));
      return b(row.slice(6)).equals(bytesOfRow(n)) ? n : -1;
    });
  }
}

/** Describes a file of the catalog by its first and last row. */
export function entry(number: number, first: number, last: number, size: number, dead = 0): ValueFile {
  return { number, first: idOf(first), last: idOf(last), size, dead };
}

import type { KvBatch, KvRange, KvRow } from '../../../../base/util/env.js';
import { PRIVATE_BUCKET } from '../bucket.js';
import { be64, putSealed } from '../counters.js';
import { BackendError } from '../errors.js';
import { unsealed } from '../row.js';

/** A value file. It has the large rows from `first` to `last`, and the ranges of two files do not overlap. */
export interface ValueFile {
  readonly number: number;
  /** Keys as latin1 strings, which sort as their bytes do. */
  readonly first: string;
  readonly last: string;
  /** Bytes that pointers may refer to. A crash may leave more behind them. */
  readonly size: number;
  /** Bytes of deleted rows. They only say when a rewrite pays: what is kept is decided by the pointers. */
  readonly dead: number;
}

/** Rows of the catalog: the number of files at `gte`, then one for each file, all JSON. */
export const CATALOG_ROWS: KvRange = {
  gte: Buffer.from([PRIVATE_BUCKET, 0x76]),
  lt: Buffer.from([PRIVATE_BUCKET, 0x77]),
};

/** @returns the files in the order of their keys @throws BackendError ERR_CORRUPT */
export function parseCatalog(rows: readonly KvRow[]): ValueFile[] {
  const [count = 0, ...files] = rows.map(([key, stored]) => JSON.parse(unsealed(key, stored).toString()));
  if (count !== files.length) throw new BackendError('ERR_CORRUPT', 'backend: the list of value files lacks a row');
  return (files as ValueFile[]).sort((a, b) => (a.first < b.first ? -1 : 1));
}

/** Adds the differences between two catalogs to a batch. */
export function putCatalog(batch: KvBatch, before: readonly ValueFile[], after: readonly ValueFile[]): void {
  const put = (key: Buffer, value: unknown) => putSealed(batch, key, Buffer.from(JSON.stringify(value)));
  const keyOf = (number: number) => Buffer.concat([CATALOG_ROWS.gte, be64(number)]);
  const old = new Map(before.map((file) => [file.number, file]));
  for (const file of after) {
    if (old.get(file.number) !== file) put(keyOf(file.number), file);
    old.delete(file.number);
  }
  for (const number of old.keys()) batch.del(keyOf(number));
  if (after.length !== before.length) put(CATALOG_ROWS.gte, after.length);
}

/** Finds the position of the file whose range has a key, or -1. */
export function positionOf(files: readonly ValueFile[], key: string): number {
  let [low, high] = [0, files.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (files[middle]!.last < key) low = middle + 1;
    else high = middle;
  }
  return low < files.length && files[low]!.first <= key ? low : -1;
}

/**
 * Chooses neighbours to rewrite as one file: the first that is a third dead, with those around it that are so too, or
 * small. Files so hold at most half as much again as their rows, and their number stays in proportion to their bytes.
 * @returns none if no rewrite pays
 */
export function chooseRewrite(files: readonly ValueFile[], fileBytes: number): ValueFile[] {
  const isSparse = ({ size, dead }: ValueFile) => 3 * dead >= size;
  let from = files.findIndex(isSparse);
  if (from < 0) return [];
  let to = from + 1;
  let live = liveBytes(files[from]!);
  const takes = (file: ValueFile | undefined): boolean => {
    if (file === undefined || !(isSparse(file) || 8 * file.size < fileBytes)) return false;
    if (live + liveBytes(file) > fileBytes) return false;
    live += liveBytes(file);
    return true;
  };
  while (takes(files[to])) to++;
  while (live > 0 && takes(files[from - 1])) from--;
  return files.slice(from, to);
}

function liveBytes({ size, dead }: ValueFile): number {
  return Math.max(0, size - dead);
}

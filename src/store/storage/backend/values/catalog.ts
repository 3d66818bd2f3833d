import { assert } from '../../../../base/util/assert.js';
import type { KvBatch, KvRange, KvRow } from '../../../../base/util/interfaces/env.js';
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
  /** Length of the part of the file that pointers may refer to, in bytes. After a crash the file may be longer. */
  readonly size: number;
  /** Bytes of deleted rows. This count only decides when to rewrite the file. The pointers decide which values are kept. */
  readonly dead: number;
}

/** Key range of the catalog. The row at `gte` holds the number of files, and one row for each file follows. All values are JSON. */
export const CATALOG_ROWS: KvRange = {
  gte: Buffer.from([PRIVATE_BUCKET, 0x76]),
  lt: Buffer.from([PRIVATE_BUCKET, 0x77]),
};

/** @returns the files in the order of their keys @throws BackendError ERR_CORRUPT */
export function parseCatalog(rows: readonly KvRow[]): ValueFile[] {
  const [count = 0, ...files] = rows.map(([key, stored]) => JSON.parse(unsealed(key, stored).toString()));
  if (count !== files.length) throw new BackendError('ERR_CORRUPT', 'backend: the list of value files lacks a row');
  const sorted = (files as ValueFile[]).sort((a, b) => (a.first < b.first ? -1 : 1));
  const fault = faultOf(sorted);
  if (fault !== null) throw new BackendError('ERR_CORRUPT', `backend: ${fault}`);
  return sorted;
}

/** Adds the differences between two catalogs to a batch. */
export function putCatalog(batch: KvBatch, before: readonly ValueFile[], after: readonly ValueFile[]): void {
  const fault = faultOf(after);
  assert(fault === null, () => `${fault}`);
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

/** Finds the position of the file whose key range contains `key`, or -1. */
export function positionOf(files: readonly ValueFile[], key: string): number {
  let [low, high] = [0, files.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (files[middle]!.last < key) low = middle + 1;
    else high = middle;
  }
  return low < files.length && files[low]!.first <= key ? low : -1;
}

/** Describes the first file that breaks the rules of a catalog. Asserted before a write, and checked after a read. */
function faultOf(files: readonly ValueFile[]): string | null {
  const wrong = files.find(
    ({ first, last, size }, i) => size <= 0 || first > last || (files[i - 1]?.last ?? '') >= first,
  );
  return wrong === undefined ? null : `value file ${wrong.number} is empty, or its keys are out of order`;
}

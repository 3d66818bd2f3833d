import { assert } from '../../../../base/util/assert.js';
import type { IoCallback, KvStore } from '../../../../base/util/interfaces/env.js';
import { BackendError } from '../errors.js';
import type { ValueFile } from './catalog.js';
import type { Pointer } from './pointer.js';
import { decodePointer } from './pointer.js';
import type { ValueFolder } from './value-folder.js';

const ROWS_AT_ONCE = 1000;

/** A row that points to a value file. */
export interface LiveValue extends Pointer {
  readonly key: Buffer;
  /** The pointer as LevelDB has it. */
  readonly stored: Buffer;
}

/** A rewrite of neighbouring files. Each value that a row points to is kept or moved, and all other bytes are freed. */
export interface Rewrite {
  readonly sources: readonly ValueFile[];
  /** Values that stay where they are, all in one file, which then ends with the last of them. */
  readonly kept: readonly LiveValue[];
  /** Values with higher keys, which are copied to a new file. */
  readonly moved: readonly LiveValue[];
}

export function bytesOf(values: readonly Pointer[]): number {
  return values.reduce((sum, { length }) => sum + length, 0);
}

/** Returns the offset at which the last of `values` ends in its file. */
export function endOf(values: readonly Pointer[]): number {
  const last = values.at(-1);
  return last === undefined ? 0 : last.offset + last.length;
}

/** Finds the rows that point to neighbouring files, in the order of their keys, which is also their order in each file. */
export function findValues(
  store: KvStore,
  sources: readonly ValueFile[],
  cb: (err: Error | null, values: LiveValue[]) => void,
): void {
  const numbers = new Set(sources.map(({ number }) => number));
  const [gte, lt] = [sources[0]!.first, `${sources.at(-1)!.last}\0`];
  const scan = store.scan({ gte: Buffer.from(gte, 'latin1'), lt: Buffer.from(lt, 'latin1') });
  const values: LiveValue[] = [];
  const more = (): void =>
    scan.next(ROWS_AT_ONCE, (err, rows) => {
      for (const [key, stored] of rows) {
        const pointer = decodePointer(key, stored);
        if (pointer === null || !numbers.has(pointer.file)) continue;
        const isInOrder = values.at(-1)?.file !== pointer.file || endOf(values) <= pointer.offset;
        assert(isInOrder, () => `value file ${pointer.file} is out of order at row ${key.toString('hex')}`);
        // Copy key and pointer, since a scanned row may share its buffer with many other rows.
        values.push({ ...pointer, key: Buffer.from(key), stored: Buffer.from(stored) });
      }
      if (err === null && rows.length > 0) return more();
      scan.close();
      cb(err, values);
    });
  more();
}

/**
 * Copies one or more values to an empty file. Their checksums are copied without being verified, so damage remains detectable.
 * @param memoryBytes once this many bytes are read, they are written before the next value is read
 * @param stopped called between writes; if it returns an error, the copy ends with that error
 */
export function copyValues(
  folder: ValueFolder,
  values: readonly Pointer[],
  target: number,
  memoryBytes: number,
  stopped: () => Error | null,
  cb: IoCallback,
): void {
  const copyFrom = (from: number, offset: number): void => {
    let to = from;
    let bytes = 0;
    while (to < values.length && bytes < memoryBytes) bytes += values[to++]!.length;
    folder.read(values.slice(from, to), (readError, read) => {
      const isShort = read.reduce((sum, { length }) => sum + length, 0) < bytes;
      if (isShort) return cb(readError ?? new BackendError('ERR_CORRUPT', 'backend: a value file has lost its end'));
      folder.append(target, offset, read, (writeError) => {
        const err = writeError ?? stopped();
        if (err !== null || to === values.length) cb(err);
        else copyFrom(to, offset + bytes);
      });
    });
  };
  copyFrom(0, 0);
}

import type { KvRow, KvScan, KvStore, Timers } from '../../../../base/util/interfaces/env.js';
import type { Pointer } from './pointer.js';
import { decodePointer } from './pointer.js';
import type { Epoch } from './readers.js';
import type { ValueFolder } from './value-folder.js';

/** One step of a scan stops once it has read this many bytes of values. */
const SCAN_BYTES = 512 << 10;
const ROWS_AHEAD = 256;

type ValuesCallback = Parameters<KvStore['getMany']>[1];

/** Reads rows from a store or snapshot, and replaces pointers with their values. @param memory receives these values if they fit */
export function getValues(
  folder: ValueFolder,
  epoch: Epoch | undefined,
  source: Pick<KvStore, 'getMany'>,
  keys: Buffer[],
  cb: ValuesCallback,
  memory?: Buffer,
): void {
  const held = folder.readers.hold(epoch);
  const done: ValuesCallback = (err, values) => {
    folder.readers.release(held);
    cb(err, values);
  };
  source.getMany(keys, (err, stored) => {
    if (err !== null) return done(err, []);
    const found: (Pointer & { at: number })[] = [];
    for (let at = 0; at < keys.length; at++) {
      const pointer = decodePointer(keys[at]!, stored[at]);
      if (pointer !== null) found.push({ ...pointer, at });
    }
    if (found.length === 0) return done(null, stored);
    found.sort((a, b) => a.file - b.file || a.offset - b.offset);
    const resolved = (readError: Error | null, values: Buffer[]): void => {
      for (const [i, value] of values.entries()) stored[found[i]!.at] = value;
      done(readError, readError === null ? stored : []);
    };
    const fits = memory !== undefined && found.reduce((bytes, { length }) => bytes + length, 0) <= memory.length;
    folder.read(found, resolved, fits ? memory : undefined);
  });
}

/** Scan that gives values in place of pointers, a bounded amount at a time. */
export class ValueScan implements KvScan {
  readonly #folder: ValueFolder;
  readonly #epoch: Epoch;
  readonly #scan: KvScan;
  readonly #timers: Timers;
  /** Memory of the last two steps, the older first; null if each step takes new memory. */
  readonly #memory: Buffer[] | null;
  /** Rows that were read from the store, but not yet returned to the caller. */
  #rest: KvRow[] = [];
  #closed = false;

  constructor(folder: ValueFolder, epoch: Epoch | undefined, scan: KvScan, timers: Timers, reuse = false) {
    this.#folder = folder;
    this.#epoch = folder.readers.hold(epoch);
    this.#scan = scan;
    this.#timers = timers;
    this.#memory = reuse ? [] : null;
  }

  next(n: number, cb: (err: Error | null, rows: KvRow[]) => void): void {
    this.#folder.readers.hold(this.#epoch);
    const done: typeof cb = (err, rows) => {
      this.#folder.readers.release(this.#epoch);
      cb(err, rows);
    };
    // Read ahead if the scan reuses memory: such a scan continues to the end, and pointers are small.
    const wanted = this.#memory === null ? n : Math.max(n, ROWS_AHEAD);
    if (this.#rest.length > 0) this.#timers.defer(() => this.#resolve(this.#rest, n, done));
    else this.#scan.next(wanted, (err, rows) => (err === null ? this.#resolve(rows, n, done) : done(err, [])));
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#scan.close();
    this.#folder.readers.release(this.#epoch);
  }

  #resolve(rows: KvRow[], n: number, cb: (err: Error | null, rows: KvRow[]) => void): void {
    const found: (Pointer & { at: number })[] = [];
    let at = 0;
    let bytes = 0;
    for (; at < rows.length && at < n && bytes < SCAN_BYTES; at++) {
      const pointer = decodePointer(rows[at]![0], rows[at]![1]);
      if (pointer === null) continue;
      found.push({ ...pointer, at });
      bytes += pointer.length;
    }
    this.#rest = rows.splice(at);
    if (found.length === 0) return cb(null, rows);
    const resolved = (err: Error | null, values: Buffer[]): void => {
      for (const [i, value] of values.entries()) rows[found[i]!.at] = [rows[found[i]!.at]![0], value];
      cb(err, err === null ? rows : []);
    };
    this.#folder.read(found, resolved, this.#memoryFor(bytes));
  }

  /** Alternates between two buffers, since faulting in fresh pages costs the kernel more than the read that fills them. */
  #memoryFor(bytes: number): Buffer | undefined {
    if (this.#memory === null) return undefined;
    const old = this.#memory.length === 2 ? this.#memory.shift() : undefined;
    const memory = old !== undefined && old.length >= bytes ? old : Buffer.allocUnsafeSlow(bytes + (bytes >> 2));
    this.#memory.push(memory);
    return memory;
  }
}

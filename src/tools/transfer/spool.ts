import { randomUUID } from 'node:crypto';
import { closeSync, openSync, readSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onFile } from '../../base/util/files/system-error.js';
import type { Entry } from './formats/entry.js';

const BLOCK_BYTES = 1 << 20;
/** A small import needs no writable folder. */
const MEMORY_BYTES_MAX = 8 << 20;
/** An entry begins with four 32-bit numbers: the sizes of its key and its value, its line, and 1 if it had a lease. */
const HEADER_BYTES = 16;

export interface SpooledEntry extends Entry {
  readonly index: number;
}

/**
 * A private copy of the checked entries, in their order. So an import reads its input once, and writes exactly what it has checked.
 * The copy's file has no name, so that not even a kill leaves the values behind.
 */
export class Spool {
  count = 0;
  readonly #folder: () => string;
  /** The full blocks. A number is the size of the next block in the file. */
  readonly #blocks: (Buffer | number)[] = [];
  #blockBytes = 0;
  #last = Buffer.allocUnsafe(BLOCK_BYTES);
  #used = 0;
  #file: { readonly fd: number; readonly path: string } | null = null;

  constructor(folder: () => string) {
    this.#folder = folder;
  }

  add({ key, value, line, isLeased }: Entry): void {
    const size = HEADER_BYTES + key.length + value.length;
    if (this.#used + size > this.#last.length) this.#endBlock();
    if (size > this.#last.length) this.#last = Buffer.allocUnsafe(size);
    for (const number of [key.length, value.length, line, Number(isLeased)])
      this.#used = this.#last.writeUInt32LE(number, this.#used);
    this.#used += this.#last.write(key, this.#used, 'latin1');
    this.#used += value.copy(this.#last, this.#used);
    this.count++;
  }

  *entries(): Generator<SpooledEntry> {
    let index = 0;
    for (const block of this.#readBlocks()) {
      for (let at = 0; at < block.length; ) {
        const keyEnd = at + HEADER_BYTES + block.readUInt32LE(at);
        const end = keyEnd + block.readUInt32LE(at + 4);
        yield {
          key: block.toString('latin1', at + HEADER_BYTES, keyEnd),
          value: block.subarray(keyEnd, end),
          line: block.readUInt32LE(at + 8),
          isLeased: block.readUInt32LE(at + 12) === 1,
          index: index++,
        };
        at = end;
      }
    }
  }

  close(): void {
    if (this.#file !== null) closeSync(this.#file.fd);
  }

  #endBlock(): void {
    const block = this.#last.subarray(0, this.#used);
    this.#used = 0;
    this.#blockBytes += block.length;
    if (this.#blockBytes <= MEMORY_BYTES_MAX) {
      this.#blocks.push(Buffer.from(block));
      return;
    }
    if (this.#file === null) {
      const path = join(this.#folder(), `import-${randomUUID()}`);
      this.#file = { fd: openSync(path, 'wx+', 0o600), path };
      unlinkSync(path);
    }
    const { fd, path } = this.#file;
    onFile(path, () => writeFileSync(fd, block));
    this.#blocks.push(block.length);
  }

  *#readBlocks(): Generator<Buffer> {
    let position = 0;
    for (const stored of this.#blocks) {
      if (typeof stored !== 'number') {
        yield stored;
        continue;
      }
      const { fd, path } = this.#file!;
      const block = Buffer.allocUnsafe(stored);
      if (onFile(path, () => readSync(fd, block, 0, stored, position)) < stored) throw new Error(`${path}: short read`);
      position += stored;
      yield block;
    }
    yield this.#last.subarray(0, this.#used);
  }
}

import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import type { BulkFile, IoCallback } from '../util/env.js';
import { syncFolderLater } from './open-folder.js';

const [writev, fdatasync] = [promisify(fs.writev), promisify(fs.fdatasync)];

/** A BulkFile of the real disk. Its calls run in libuv's pool, and so do not hold up the log's. */
export class RealBulkFile implements BulkFile {
  readonly #path: string;
  #fd = -1;

  constructor(path: string) {
    this.#path = path;
  }

  append(offset: number, chunks: readonly Buffer[], cb: IoCallback): void {
    this.#append(offset, chunks).then(
      () => process.nextTick(cb, null),
      (err) => process.nextTick(cb, err),
    );
  }

  async #append(offset: number, chunks: readonly Buffer[]): Promise<void> {
    if (this.#fd < 0) this.#fd = await promisify(fs.open)(this.#path, 'wx+', 0o600);
    for (let rest = chunks, at = offset; rest.length > 0; ) {
      // A short write is repeated, and then fails with its reason, such as ENOSPC.
      const { bytesWritten } = await writev(this.#fd, rest, at);
      at += bytesWritten;
      rest =
        rest.reduce((sum, { length }) => sum + length, 0) === bytesWritten
          ? []
          : [Buffer.concat(rest).subarray(bytesWritten)];
    }
    await fdatasync(this.#fd);
    if (offset === 0) await syncFolderLater(dirname(this.#path));
  }

  read(offset: number, into: Buffer, cb: (err: Error | null, bytes: number) => void): void {
    const more = (at: number): void =>
      fs.read(this.#fd, into, at, into.length - at, offset + at, (err, count) => {
        if (err !== null) cb(err, 0);
        else if (count > 0 && at + count < into.length) more(at + count);
        else cb(null, at + count);
      });
    try {
      if (this.#fd < 0) this.#fd = fs.openSync(this.#path, 'r');
    } catch (err) {
      return process.nextTick(cb, err as Error, 0);
    }
    more(0);
  }

  close(): void {
    if (this.#fd >= 0) fs.closeSync(this.#fd);
    this.#fd = -1;
  }
}

import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { withFile } from '../../util/files/system-error.js';
import type { BulkFile, SyncCallback } from '../../util/interfaces/env.js';
import { syncFolderLater } from './open-folder.js';
import type { RealPathGuard } from './path-guard.js';
import { timePoolWork } from './pool-timer.js';

const [writev, fdatasync] = [promisify(fs.writev), promisify(fs.fdatasync)];

/** A BulkFile of the real disk. Its calls run in libuv's pool, and so do not hold up the log's. */
export class RealBulkFile implements BulkFile {
  readonly #path: string;
  readonly #guard: RealPathGuard;
  #fd = -1;

  constructor(path: string, guard: RealPathGuard) {
    this.#path = path;
    this.#guard = guard;
  }

  append(offset: number, chunks: readonly Buffer[], cb: SyncCallback): void {
    this.#append(offset, chunks).then(
      (syncMs) => process.nextTick(cb, null, syncMs),
      (err) => process.nextTick(cb, withFile(err, this.#path)),
    );
  }

  /** @returns the ms of the sync */
  async #append(offset: number, chunks: readonly Buffer[]): Promise<number> {
    if (this.#fd < 0) this.#fd = await promisify(fs.open)(await this.#guard.whenWritable(this.#path), 'wx+', 0o600);
    if (this.#guard.rejection !== null) throw this.#guard.rejection;
    for (let rest = chunks, at = offset; rest.length > 0; ) {
      // A short write is repeated, and then fails with its reason, such as ENOSPC.
      const { bytesWritten } = await writev(this.#fd, rest, at);
      at += bytesWritten;
      rest =
        rest.reduce((sum, { length }) => sum + length, 0) === bytesWritten
          ? []
          : [Buffer.concat(rest).subarray(bytesWritten)];
    }
    const timeOfSync = timePoolWork();
    let syncMs = 0;
    await fdatasync(this.#fd).finally(() => {
      syncMs = timeOfSync();
    });
    if (offset === 0) await syncFolderLater(this.#guard.real(dirname(this.#path)));
    return syncMs;
  }

  read(offset: number, into: Buffer, cb: (err: Error | null, bytes: number) => void): void {
    const more = (at: number): void =>
      fs.read(this.#fd, into, at, into.length - at, offset + at, (err, count) => {
        if (err !== null) cb(withFile(err, this.#path), 0);
        else if (count > 0 && at + count < into.length) more(at + count);
        else cb(null, at + count);
      });
    try {
      if (this.#fd < 0) this.#fd = fs.openSync(this.#guard.real(this.#path), 'r');
    } catch (err) {
      return process.nextTick(cb, withFile(err as Error, this.#path), 0);
    }
    more(0);
  }

  close(): void {
    if (this.#fd >= 0) fs.closeSync(this.#fd);
    this.#fd = -1;
  }
}

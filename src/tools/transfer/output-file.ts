import { randomBytes } from 'node:crypto';
import { closeSync, fsyncSync, openSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { renameDurably } from '../../base/util/files/durable-file.js';
import { causeOf } from '../../base/util/files/system-error.js';

/** Lets `fill` write a file that only its owner can read. The file gets its name once it is whole, and is removed otherwise. */
export async function withOutputFile<T>(path: string, fill: (write: (text: string) => void) => Promise<T>): Promise<T> {
  const named = <R>(call: () => R): R => {
    try {
      return call();
    } catch (err) {
      throw new Error(`cannot write ${path}: ${causeOf(err)}`);
    }
  };
  // The rename must not replace a device, a pipe or a symbolic link.
  const old = named(() => statSync(path, { throwIfNoEntry: false }));
  if (old && !old.isFile()) throw new Error(`${path} is not a regular file; name one, or leave out --output`);
  const target = old ? realpathSync(path) : path;
  const part = join(dirname(target), `.export-${randomBytes(6).toString('hex')}.part`);
  const fd = named(() => openSync(part, 'wx', 0o600));
  const remove = (): void => rmSync(part, { force: true });
  process.once('exit', remove);
  try {
    let result: T;
    try {
      result = await fill((text) => named(() => writeFileSync(fd, text)));
      named(() => fsyncSync(fd));
    } finally {
      closeSync(fd);
    }
    named(() => renameDurably(part, target));
    return result;
  } finally {
    process.off('exit', remove);
    remove();
  }
}

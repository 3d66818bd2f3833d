import type { SaveOptions } from '../../base/util/files/durable-file.js';
import { PartFile } from '../../base/util/files/durable-file.js';
import { causeOf } from '../../base/util/files/system-error.js';
import { Exit, Fail } from './fail.js';
import type { Io } from './io.js';

export type Write = (content: string | Uint8Array) => void;

/** Lets `fill` write the file that a user has named. The file gets its name once it is whole, and is removed otherwise. */
export async function saveFile<T>(path: string, fill: (write: Write) => Promise<T>, options?: SaveOptions): Promise<T> {
  const named = <R>(call: () => R): R => {
    try {
      return call();
    } catch (err) {
      throw new Fail(Exit.ERROR, `cannot write ${path}: ${causeOf(err)}`);
    }
  };
  const file = named(() => new PartFile(path, options));
  const discard = (): void => file.discard();
  process.once('exit', discard);
  try {
    const result = await fill((content) => named(() => file.write(content)));
    named(() => file.commit());
    return result;
  } finally {
    process.off('exit', discard);
    discard();
  }
}

/** Turns a signal into an exit, at which unfinished files and work folders are removed. */
export function exitOnInterrupt(io: Io, message: () => string): void {
  io.onInterrupt?.(() => {
    io.err(`\nError: ${message()}\n`);
    process.exit(Exit.INTERRUPTED);
  });
}

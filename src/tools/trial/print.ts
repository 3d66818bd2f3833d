import { createWriteStream } from 'node:fs';
import type { Writable } from 'node:stream';

/**
 * Prints a text that must not get lost. Ctrl-C also ends the `tee` of `keel try | tee`, so the text goes to the first of these
 * streams that still has a reader, or else to the terminal.
 */
export async function printWithFallback(text: string, streams: readonly Writable[]): Promise<void> {
  const write = (stream: Writable) => new Promise<boolean>((done) => stream.write(text, (err) => done(!err)));
  for (const stream of streams) if (await write(stream)) return;
  // Without a terminal there is nobody left to tell.
  await write(createWriteStream('/dev/tty', { flags: 'r+' }).on('error', () => {}));
}

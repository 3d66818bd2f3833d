import type { Io } from './io.js';

const readers = new WeakMap<Io, AsyncIterator<string>>();

/**
 * Reads a password without echo from a terminal, else the next line of standard input.
 * @returns an empty text at the end of the input
 */
export async function askPassword(io: Io, prompt: string): Promise<string> {
  if (prompt !== '') io.out(prompt);
  if (io.hidden !== undefined) return io.hidden();
  const line = await readLine(io);
  if (prompt !== '') io.out('\n');
  return line;
}

/** @returns the next line of standard input, or an empty text at its end */
export async function readLine(io: Io): Promise<string> {
  let lines = readers.get(io);
  if (lines === undefined) readers.set(io, (lines = io.lines()));
  const { value, done } = await lines.next();
  return done === true ? '' : (value as string).replace(/\r?\n$/, '');
}

import { badArgs } from './fail.js';
import type { Io } from './io.js';
import { nextLine, withoutLineEnd } from './lines.js';
import { isUtf8 } from './raw-text.js';

/** Reads a password without echo from a terminal, else the next line of standard input. @throws Fail (128) */
export async function askPassword(io: Io, prompt: string): Promise<string> {
  if (prompt !== '') io.out(prompt);
  const line = await (io.hidden?.() ?? nextLine(io));
  if (prompt !== '' && io.hidden === undefined) io.out('\n');
  if (line === null) throw badArgs('standard input has ended before the password');
  if (!isUtf8(line)) throw badArgs('the password is not UTF-8');
  return withoutLineEnd(line);
}

/** @returns the next line of standard input, or an empty text at its end */
export async function readLine(io: Io): Promise<string> {
  return withoutLineEnd((await nextLine(io)) ?? '');
}

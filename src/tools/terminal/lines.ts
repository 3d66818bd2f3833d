/** Lines of standard input. All readers of a command share one position, so that none loses what another has buffered. */
import type { Io } from './io.js';

const readers = new WeakMap<Io, AsyncIterator<string>>();

/** @returns the next line with its line end, if it has one, or null at the end of the input */
export async function nextLine(io: Io): Promise<string | null> {
  const isFirst = !readers.has(io);
  if (isFirst) readers.set(io, io.lines());
  const { value, done } = await readers.get(io)!.next();
  if (done) return null;
  // Editors on Windows begin a file with a byte order mark.
  return isFirst ? value.replace(/^\ufeff/, '') : value;
}

export function withoutLineEnd(line: string): string {
  return line.replace(/\r?\n$/, '');
}

/** How long input that stays open may be silent. A terminal has more lines only if they were pasted. */
const SILENCE_MS = { pipe: 1000, terminal: 50 };

/**
 * Looks for input that a command would drop. The wait is limited, because a program may keep the pipe open until it has the result.
 * @returns the next line that is not blank, without its line end, or null
 */
export async function unreadLine(io: Io): Promise<string | null> {
  let timer: NodeJS.Timeout | undefined;
  const silence = new Promise<null>((resolve) => {
    timer = setTimeout(resolve, io.hidden === undefined ? SILENCE_MS.pipe : SILENCE_MS.terminal, null);
  });
  try {
    for (;;) {
      const line = await Promise.race([nextLine(io), silence]);
      if (line === null) return null;
      if (line.trim() !== '') return withoutLineEnd(line);
    }
  } finally {
    clearTimeout(timer);
  }
}

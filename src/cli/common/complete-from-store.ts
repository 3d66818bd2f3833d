import type { Io } from '../../tools/terminal/io.js';
import type { Candidates, Path } from './command.js';
import { inheritedFlags, leafOf } from './command.js';
import { Context } from './context.js';
import type { Flags } from './flags.js';
import { applyEnv } from './globals.js';

/** Together with the start of the program, this is less than a second. */
const PATIENCE_MS = 650;
/** Control characters would break the lines of the answer, and U+FFFD stands for bytes that are not UTF-8. */
const NOT_TEXT = /[\p{Cc}\ufffd]/u;

/** Asks the cluster for a command's first argument. Someone is typing, so any failure only means that there are no candidates. */
export async function candidatesFromStore(path: Path, flags: Flags, word: string, io: Io): Promise<Candidates> {
  applyEnv(flags, inheritedFlags(path), io.env, []);
  const context = new Context(flags, { ...io, err: () => {} }, -1, []);
  if (context.needsPassword) return [];
  const ask = async (): Promise<Candidates> => {
    await context.discover();
    await context.findLocalCluster(path);
    return leafOf(path).candidates!(context, word);
  };
  const late = new Promise<Candidates>((resolve) => setTimeout(resolve, PATIENCE_MS, []));
  const found = await Promise.race([ask().catch(() => []), late]);
  void context.close();
  // A name that begins with a dash would be read as a flag.
  return found.filter(([name, text]) => name.startsWith(word) && !name.startsWith('-') && !NOT_TEXT.test(name + text));
}

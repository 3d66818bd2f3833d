import type { Io } from '../../tools/terminal/io.js';
import type { Candidates, Command, Path } from './command.js';
import { allFlags, findCommand, inheritedFlags, leafOf, localFlags, match, summaryOf } from './command.js';
import { candidatesFromStore } from './complete-from-store.js';
import type { FlagSpec } from './flags.js';
import { FlagError, Flags, HelpRequested, takesNext, withJson } from './flags.js';
import { byName, helpFlag } from './help.js';

/** Directives for the shell, with the numbers of cobra, etcdctl's command library. */
const DEFAULT = 0;
const NO_SPACE = 2;
const NO_FILES = 4;
const NAMES: Readonly<Record<number, string>> = {
  [DEFAULT]: 'ShellCompDirectiveDefault',
  [NO_FILES]: 'ShellCompDirectiveNoFileComp',
  [NO_SPACE | NO_FILES]: 'ShellCompDirectiveNoSpace, ShellCompDirectiveNoFileComp',
};

/**
 * Runs the hidden commands __complete and __completeNoDesc for the scripts of `completion`. Prints one candidate on each
 * line, with its description after a tab, then `:` and the directive.
 * @param words the command line; the last word, maybe empty, is to be completed
 */
export async function complete(root: Command, words: readonly string[], describe: boolean, io: Io): Promise<number> {
  const { candidates, directive } = await candidatesOf(root, words.slice(0, -1), words.at(-1) ?? '', io);
  for (const [word, text] of candidates)
    io.out(describe && text !== '' ? `${word}\t${text.split('\n')[0]}\n` : `${word}\n`);
  io.out(`:${directive}\n`);
  io.err(`Completion ended with directive: ${NAMES[directive]}\n`);
  return 0;
}

async function candidatesOf(
  root: Command,
  before: readonly string[],
  word: string,
  io: Io,
): Promise<{ candidates: Candidates; directive: number }> {
  const none = { candidates: [], directive: DEFAULT };
  const { path, rest, unknown } = findCommand(root, before);
  if (unknown !== null) {
    io.err(`[Debug] [Error] unable to find a command for arguments: [${before.join(' ')}]\n`);
    return none;
  }
  const leaf = leafOf(path);
  if (leaf.name === 'help') return { candidates: subcommands([topic(root, rest)], word), directive: NO_FILES };
  const last = rest.at(-1);
  const open =
    last !== undefined && !rest.includes('--') && takesNext(allFlags(path), last) ? flagOf(path, last) : undefined;
  if (open !== undefined) return { candidates: values(open.choices, word), directive: DEFAULT };
  if (word.startsWith('-') && word.includes('=')) return none;
  const given = parse(path, rest, io);
  if (word.startsWith('-')) return { candidates: flagNames(path, word, given?.flags), directive: NO_FILES };
  if (leaf.candidates !== undefined && given?.args.length === 0) {
    const candidates = await candidatesFromStore(path, given.flags, word, io);
    const hasFolder = candidates.some(([name]) => name.endsWith('/'));
    return { candidates, directive: hasFolder ? NO_SPACE | NO_FILES : NO_FILES };
  }
  if (leaf.commands === undefined || given === null || given.args.length > 0) {
    const choices = given?.args.length === 0 ? leaf.choices : undefined;
    return choices === undefined ? none : { candidates: values(choices, word), directive: NO_FILES };
  }
  return { candidates: subcommands(path, word), directive: NO_FILES };
}

function flagOf(path: Path, word: string): FlagSpec | undefined {
  return allFlags(path).find(({ name, short }) => word === `--${name}` || word === `-${short}`);
}

function values(choices: readonly string[] | undefined, word: string): Candidates {
  return (choices ?? []).filter((choice) => choice.startsWith(word)).map((choice) => [choice, '']);
}

function topic(root: Command, words: readonly string[]): Command {
  return words.reduce((at, word) => match(at.commands ?? [], word) ?? at, root);
}

function subcommands(path: Path, word: string): Candidates {
  return byName(leafOf(path).commands ?? [])
    .filter((command) => command.name.startsWith(word))
    .map((command) => [command.name, summaryOf(path, command)]);
}

/** @returns null for an invalid command line */
function parse(path: Path, rest: readonly string[], io: Io): { flags: Flags; args: string[] } | null {
  const flags = new Flags(allFlags(path));
  try {
    return { flags, args: flags.parse(rest).args };
  } catch (err) {
    if (err instanceof FlagError) {
      const line = `Error while parsing flags from args [${rest.join(' ')}]: ${err.message}`;
      io.err(`[Debug] [Error] ${line}\n`);
    } else if (!(err instanceof HelpRequested)) throw err;
    return null;
  }
}

/** @returns inherited flags first, without those already set, except lists */
function flagNames(path: Path, word: string, given: Flags | undefined): Candidates {
  const help = helpFlag(leafOf(path));
  return withJson([...byName(inheritedFlags(path)), ...byName([...localFlags(path), help])])
    .filter(
      (spec) => spec === help || ['strings', 'stringArray'].includes(spec.type) || given?.changed(spec.name) !== true,
    )
    .flatMap((spec) =>
      [`--${spec.name}`, ...(spec.short === undefined ? [] : [`-${spec.short}`])].map((n) => [n, spec.usage] as const),
    )
    .filter(([name]) => name.startsWith(word));
}

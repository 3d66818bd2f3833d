import { similarNames } from '../../base/util/text/did-you-mean.js';
import type { ArgumentRule } from './arguments.js';
import type { Context } from './context.js';
import type { FlagSpec } from './flags.js';
import { takesNext } from './flags.js';

/** Words that a shell can offer, each with its description. */
export type Candidates = readonly (readonly [word: string, text: string])[];

/** A command, or a group of subcommands. */
export interface Command {
  readonly name: string;
  readonly aliases?: readonly string[];
  /** Usage from the command's name on: `get [options] <key> [range_end]`. */
  readonly use: string;
  readonly short: string;
  /** Whether etcdctl lacks this command. It then leaves abbreviations to those that etcdctl has: `us` stays `user`. */
  readonly isOwn?: boolean;
  /** The only values of its argument, for completion. */
  readonly choices?: readonly string[];
  /** Asks the cluster for the values of its first argument, for completion. */
  readonly candidates?: (context: Context, word: string) => Promise<Candidates>;
  /** The name that other tools give this command. A user who types it gets this one as a suggestion. */
  readonly suggestFor?: string;
  readonly long?: string;
  /** The arguments that `run` accepts. By default, it accepts none. */
  readonly args?: ArgumentRule;
  readonly flags?: readonly FlagSpec[];
  /** Flags of this command and all its subcommands. */
  readonly persistent?: readonly FlagSpec[];
  /** Help leaves out the root's persistent flags, which the command `options` lists. */
  readonly hidesFlags?: boolean;
  /** Whether `run` asks for the password itself, because standard input or output carries its data. */
  readonly asksPassword?: boolean;
  /** Whether it and its subcommands act on the members at the endpoints, and not on their cluster. */
  readonly addressesMember?: boolean;
  /** The index of the argument that names a program which this command runs. */
  readonly programAt?: number;
  readonly commands?: readonly Command[];
  /** The same commands under the titles that help gives them. */
  readonly groups?: Readonly<Record<string, readonly Command[]>>;
  readonly run?: (context: Context, args: string[]) => Promise<void>;
}

/** Commands from the root to a subcommand. */
export type Path = readonly Command[];

export function leafOf(path: Path): Command {
  return path[path.length - 1]!;
}

/** @returns the full name, such as `keelctl lease grant` */
export function pathName(path: Path): string {
  return path.map((c) => c.name).join(' ');
}

/** @returns the line that describes a subcommand of `path` in a list */
export function summaryOf(path: Path, { name, short, commands = [] }: Command): string {
  const hasMore = leafOf(path).groups !== undefined && commands.length > 1;
  return hasMore ? `${short}. Use \`${pathName(path)} ${name} --help\` to see subcommands` : short;
}

/** Persistent flags of the parent commands. */
export function inheritedFlags(path: Path): FlagSpec[] {
  return path.slice(0, -1).flatMap((c) => c.persistent ?? []);
}

export function localFlags(path: Path): FlagSpec[] {
  const leaf = leafOf(path);
  return [...(leaf.flags ?? []), ...(leaf.persistent ?? [])];
}

export function allFlags(path: Path): FlagSpec[] {
  return [...localFlags(path), ...inheritedFlags(path)];
}

export interface Found {
  readonly path: Path;
  /** Remaining flags and arguments, in order. */
  readonly rest: string[];
  /** First word that should have been a command but is none. */
  readonly unknown: string | null;
}

/**
 * Finds a command by the words that are not flags. A name may be abbreviated if it stays unambiguous; a full name or alias
 * always wins.
 */
export function findCommand(root: Command, argv: readonly string[]): Found {
  const path: Command[] = [root];
  const rest = [...argv];
  for (;;) {
    const commands = leafOf(path).commands;
    if (commands === undefined) return { path, rest, unknown: null };
    const at = firstWord(rest, allFlags(path));
    if (at < 0) return { path, rest, unknown: null };
    const next = match(commands, rest[at]!);
    // An unknown word is an error at the root only. The caller handles it for groups.
    if (next === undefined) return { path, rest, unknown: path.length === 1 ? rest[at]! : null };
    path.push(next);
    rest.splice(at, 1);
  }
}

function firstWord(args: readonly string[], specs: readonly FlagSpec[]): number {
  for (let i = 0; i < args.length; i++) {
    const arg = args[i]!;
    if (arg === '--') return -1;
    if (!arg.startsWith('-') || arg === '-') return i;
    if (takesNext(specs, arg)) i++;
  }
  return -1;
}

export function match(commands: readonly Command[], word: string): Command | undefined {
  const exact = commands.find((c) => c.name === word || c.aliases?.includes(word));
  if (exact !== undefined) return exact;
  const begun = commands.filter((c) => c.name.startsWith(word) || c.aliases?.some((a) => a.startsWith(word)));
  const meant = begun.length === 1 ? begun : begun.filter((c) => c.isOwn !== true);
  return meant.length === 1 ? meant[0] : undefined;
}

/** @returns the command that is meant by the word, or else those that begin with the word, or differ from it by at most two letters */
export function suggestions(commands: readonly Command[], word: string): string[] {
  const meant = commands.find(({ suggestFor }) => suggestFor === word);
  if (meant !== undefined) return [meant.name];
  return similarNames(
    word,
    commands.map(({ name }) => name),
  );
}

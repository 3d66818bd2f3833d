/** What the commands of `keel` that imitate no program of etcd share: how they declare flags, show them, and report mistakes. */
import { fitTo } from '../../tools/terminal/fit.js';
import type { FlagSpec } from './flags.js';
import { FlagError, Flags, flag, withJson } from './flags.js';
import { unsortedFlagLines } from './help.js';
import { withProgramPaths } from './hints.js';

/** Declares a flag whose value the command itself interprets. */
export function textFlag(name: string, valueName: string, usage: string): FlagSpec {
  return { ...flag(name, 'string', '', usage), valueName };
}

export function repeatedFlag(name: string, valueName: string, usage: string): FlagSpec {
  return { ...flag(name, 'stringArray', '', `${usage}; can be repeated`), valueName };
}

export function boolFlag(name: string, usage: string, short?: string): FlagSpec {
  return flag(name, 'bool', 'false', usage, short);
}

/** Declares --write-out, and with it --json. */
export function formatFlag(usage: string): FlagSpec {
  return { ...flag('write-out', 'string', 'simple', usage, 'w'), valueName: 'FORMAT', choices: ['simple', 'json'] };
}

/** @throws FlagError */
export function wantsJson(flags: Flags): boolean {
  const format = flags.string('write-out');
  if (format !== 'simple' && format !== 'json') throw new FlagError('--write-out must be simple or json');
  return format === 'json';
}

export function flagsHelp(specs: readonly FlagSpec[]): string {
  return unsortedFlagLines(withJson(specs)).join('\n');
}

/** @throws FlagError */
export function parseFlags(
  specs: readonly FlagSpec[],
  args: readonly string[],
  wordsMax = Infinity,
): { flags: Flags; words: string[] } {
  const flags = new Flags(specs);
  const words = flags.parse(args).args;
  // None of these commands reads standard input, so a lone dash is a slip.
  const extra = words.includes('-') ? '-' : words[wordsMax];
  if (extra !== undefined) throw new FlagError(`unexpected argument "${extra}"`);
  return { flags, words };
}

export function usageErrorText(command: string, err: Error): string {
  const suggestion = err instanceof FlagError ? err.suggestion : '';
  return withProgramPaths(`Error: ${err.message}${suggestion}\nUse "keel ${command} --help" for more.\n`);
}

/** Prints an error, and sets the exit status: 2 for a wrong command line, and 1 for all else. */
export function reportError(command: string, err: Error): void {
  const isUsage = err instanceof FlagError;
  process.stderr.write(fitTo(process.stderr, isUsage ? usageErrorText(command, err) : `Error: ${err.message}\n`));
  process.exitCode = isUsage ? 2 : 1;
}

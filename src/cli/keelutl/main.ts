import { Exit, Fail } from '../../tools/terminal/fail.js';
import type { Io } from '../../tools/terminal/io.js';
import { checkArguments } from '../common/arguments.js';
import type { Command, Path } from '../common/command.js';
import { allFlags, findCommand, leafOf, pathName, suggestions } from '../common/command.js';
import { Context } from '../common/context.js';
import { FlagError, Flags, HelpRequested, wantsHelp } from '../common/flags.js';
import { usageText } from '../common/help.js';

/** Runs a command line of keelutl, with help and errors as in etcdutl. @returns the exit code */
export async function runUtility(root: Command, argv: readonly string[], io: Io): Promise<number> {
  if (argv[0] === '__complete' || argv[0] === '__completeNoDesc') {
    const { complete } = await import('../common/complete.js');
    return complete(root, argv.slice(1), argv[0] === '__complete', io);
  }
  const found = findCommand(root, argv);
  const { path } = found;
  if (leafOf(path).name === 'help') return help(root, found.rest, io);
  if (found.unknown !== null && !wantsHelp(found.rest)) {
    return unknownCommand([root], found.unknown, io);
  }
  const flags = new Flags(allFlags(path));
  try {
    const parsed = flags.parse(found.rest);
    const leaf = leafOf(path);
    if (leaf.run === undefined) {
      // etcdutl prints help and exits with 0 for an unknown subcommand, so a script would not notice.
      if (parsed.args[0] !== undefined) return unknownCommand(path, parsed.args[0], io);
      io.out(usageText(path));
      return Exit.OK;
    }
    checkArguments(leaf, parsed);
    await leaf.run(new Context(flags, io, parsed.dash, found.rest), parsed.args);
    return Exit.OK;
  } catch (err) {
    if (err instanceof HelpRequested || err instanceof FlagError) return usageProblem(err, path, io);
    const fail = err instanceof Fail ? err : new Fail(Exit.ERROR, (err as Error).message);
    if (fail.text !== null) io.err(`Error: ${fail.text}\n`);
    return fail.exitCode;
  }
}

function help(root: Command, words: string[], io: Io): number {
  const found = findCommand(root, words);
  if (found.unknown === null) {
    io.out(usageText(found.path));
    return Exit.OK;
  }
  io.err(`Unknown help topic [${words.map((w) => `\`${w}\``).join(' ')}]\n${usageText([root])}`);
  return Exit.OK;
}

function usageProblem(err: Error, path: Path, io: Io): number {
  if (err instanceof HelpRequested) {
    io.out(usageText(path));
    return Exit.OK;
  }
  io.err(`Error: ${err.message}\n${usageText(path)}\nError: ${err.message}\n`);
  return Exit.ERROR;
}

function unknownCommand(path: Path, word: string, io: Io): number {
  const name = pathName(path);
  const meant = suggestions(leafOf(path).commands ?? [], word);
  let text = `unknown command ${JSON.stringify(word)} for "${name}"`;
  if (meant.length > 0) text += `\n\nDid you mean this?\n${meant.map((m) => `\t${m}\n`).join('')}`;
  io.err(`Error: ${text}\nRun '${name} --help' for usage.\nError: ${text}\n`);
  return Exit.ERROR;
}

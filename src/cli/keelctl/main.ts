import { Exit, Fail } from '../../tools/terminal/fail.js';
import type { Io } from '../../tools/terminal/io.js';
import { checkArguments } from '../common/arguments.js';
import type { Command, Path } from '../common/command.js';
import { allFlags, findCommand, inheritedFlags, leafOf, pathName, suggestions } from '../common/command.js';
import { Context, errorText } from '../common/context.js';
import { FlagError, Flags, HelpRequested, wantsHelp } from '../common/flags.js';
import { applyEnv } from '../common/globals.js';
import { byName, helpText, usageText } from '../common/help.js';

/** Runs a command line. @returns the exit code */
export async function runCommandLine(root: Command, argv: readonly string[], io: Io): Promise<number> {
  if (argv[0] === '__complete' || argv[0] === '__completeNoDesc') {
    const { complete } = await import('../common/complete.js');
    return complete(root, argv.slice(1), argv[0] === '__complete', io);
  }
  const found = findCommand(root, argv);
  const { path } = found;
  if (leafOf(path).name === 'help' && !wantsHelp(found.rest)) return help(root, found.rest, io);
  if (found.unknown !== null && !wantsHelp(found.rest)) return unknownCommand([root], found.unknown, io);
  const flags = new Flags(allFlags(path));
  let parsed: { args: string[]; dash: number };
  try {
    parsed = flags.parse(found.rest, leafOf(path).programAt);
  } catch (err) {
    return usageProblem(err, path, io);
  }
  const leaf = leafOf(path);
  if (leaf.run === undefined) {
    // etcdctl prints help and exits with 0 for an unknown subcommand, so a script would not notice. We fail.
    if (parsed.args[0] !== undefined) return unknownCommand(path, parsed.args[0], io);
    io.out(helpText(path));
    return Exit.OK;
  }
  if (!maybeApplyEnv(flags, path, io)) return Exit.ERROR;
  const context = new Context(flags, io, parsed.dash, found.rest);
  let cancelCheck = (): void => {};
  if (io.isTerminal) {
    const { reportUnreachable } = await import('./unreachable.js');
    context.onFirstClient = (tls) => (cancelCheck = reportUnreachable(context, tls));
  }
  try {
    checkArguments(leaf, parsed);
    if (!OFFLINE.includes(path[1]?.name ?? '')) {
      await context.discover();
      await context.findLocalCluster(path);
      if (!leaf.asksPassword) await context.askCredentials();
    }
    await leaf.run(context, parsed.args);
    return Exit.OK;
  } catch (err) {
    if (err instanceof FlagError) return usageProblem(err, path, io);
    const fail = err instanceof Fail ? err : new Fail(Exit.ERROR, errorText(err));
    if (TIMED_OUT.test(fail.text ?? '')) await (await import('./no-leader.js')).reportMissingLeader(context);
    if (fail.text !== null) io.err(`Error: ${fail.text}\n`);
    return LOGIN_FAILED.includes(fail.text ?? '') ? Exit.BAD_CONNECTION : fail.exitCode;
  } finally {
    cancelCheck();
    await context.close();
  }
}

/** Commands that do not connect, and need no password. */
const OFFLINE: readonly string[] = ['version', 'completion', 'options'];

const TIMED_OUT = /context deadline exceeded|etcdserver: request timed out/;

/** Login errors. etcdctl exits as for a failed connection, because it logs in when it connects. */
const LOGIN_FAILED: readonly string[] = [
  'etcdserver: authentication failed, invalid user ID or password',
  'auth: authentication failed, password was given for no password user',
];

function help(root: Command, words: string[], io: Io): number {
  const found = findCommand(root, words);
  if (found.unknown === null) {
    io.out(helpText(found.path));
    return Exit.OK;
  }
  const topics = new Flags(allFlags([root])).parse(words).args;
  io.err(`Unknown help topic [${topics.map((w) => `\`${w}\``).join(' ')}]\n${usageText([root])}`);
  return Exit.OK;
}

function usageProblem(err: unknown, path: Path, io: Io): number {
  if (err instanceof HelpRequested) {
    io.out(helpText(path));
    return Exit.OK;
  }
  if (!(err instanceof FlagError)) throw err;
  io.err(`Error: ${err.message}${err.suggestion}\n${usageText(path)}\n`);
  return Exit.ERROR;
}

function unknownCommand(path: Path, word: string, io: Io): number {
  const name = pathName(path);
  const meant = suggestions(leafOf(path).commands ?? [], word);
  let text = `unknown command ${JSON.stringify(word)} for "${name}"`;
  if (meant.length > 0) text += `\n\nDid you mean this?\n${meant.map((m) => `\t${m}\n`).join('')}`;
  io.err(`Error: ${text}\nRun '${name} --help' for usage.\n`);
  return Exit.ERROR;
}

/** @returns false if the environment contradicts the command line */
function maybeApplyEnv(flags: Flags, path: Path, io: Io): boolean {
  const own = leafOf(path).name === 'watch' ? ['ETCDCTL_WATCH_KEY', 'ETCDCTL_WATCH_RANGE_END'] : [];
  for (const problem of applyEnv(flags, inheritedFlags(path), io.env, own)) {
    const { level, msg, variable } = problem;
    const line = {
      level,
      ts: new Date().toISOString(),
      caller: 'cli/keelctl/main.ts',
      msg,
      'environment-variable': variable,
    };
    io.err(`${JSON.stringify(line)}\n`);
    if (level === 'fatal') return false;
  }
  if (flags.bool('debug')) {
    for (const spec of byName(inheritedFlags(path))) {
      const value = valueText(flags, spec.name, spec.type);
      io.err(`ETCDCTL_${spec.name.toUpperCase().replaceAll('-', '_')}=${value}\n`);
    }
  }
  return true;
}

function valueText(flags: Flags, name: string, type: string): string {
  if (type === 'strings') return `[${flags.strings(name).join(',')}]`;
  if (type === 'bool') return String(flags.bool(name));
  if (type === 'duration') return `${flags.duration(name) / 1000}s`;
  return type === 'int' ? String(flags.int(name)) : flags.string(name);
}

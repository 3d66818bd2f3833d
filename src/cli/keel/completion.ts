import { processIo } from '../../tools/terminal/io.js';
import type { Command } from '../common/command.js';
import { completionOf } from '../common/completion.js';
import type { FlagSpec } from '../common/flags.js';
import { flag } from '../common/flags.js';
import { runUtility } from '../keelutl/main.js';
import type { Flag } from './flags/flag-set.js';
import { kubeFlags } from './kube/kube-flags.js';
import { currentFlags } from './server/server-flags.js';

/**
 * `keel completion`, and the hidden commands that its scripts call. Sets the process's exit status.
 * @param usage the program's help. Commands, and flags without a table, are taken from the texts of help.
 */
export async function completionCommand(words: readonly string[], usage: string): Promise<void> {
  const cluster = words[1] === 'cluster' ? (await import('./cluster.js')).USAGE : '';
  const init = words[1] === 'init' ? (await import('./init.js')).USAGE : '';
  const tryFlags = words[1] === 'try' ? (await import('./try.js')).TRY_FLAGS : [];
  const details: Readonly<Record<string, Partial<Command>>> = {
    server: { flags: specsOf(currentFlags) },
    kube: { flags: specsOf(kubeFlags) },
    cluster: { commands: commandsIn(cluster, 'keel cluster'), persistent: flagsIn(cluster) },
    init: { flags: flagsIn(init) },
    try: { flags: tryFlags },
    ui: { flags: [flag('port', 'string', '', 'Port of the page.')] },
    completion: completionOf('keel'),
  };
  const commands = commandsIn(usage, 'keel').map((command) => ({ ...command, ...details[command.name] }));
  const root: Command = { name: 'keel', use: 'keel', short: '', flags: specsOf(currentFlags), commands };
  process.exitCode = await runUtility(root, words, processIo());
}

/** Reads lines such as `  keel ui [URL...]   the page of a member`. */
function commandsIn(usage: string, parent: string): Command[] {
  const lines = usage.matchAll(new RegExp(`^ {2}${parent} ([a-z-]+).*? {2,}(.*)`, 'gm'));
  return [...lines].map(([, name = '', short = '']) => ({ name, use: name, short }));
}

/** Reads lines such as `  --user NAME   issue a certificate`. */
function flagsIn(usage: string): FlagSpec[] {
  const lines = usage.matchAll(/^ {2}--([a-z-]+)( [A-Z]+)? {2,}(.*)/gm);
  return [...lines].map(([, name, value, text]) =>
    flag(name!, value === undefined ? 'bool' : 'string', 'false', text!),
  );
}

function specsOf(flags: readonly Flag[]): FlagSpec[] {
  return flags.map(({ name, kind, initial, help, choices = [] }) => ({
    ...flag(name, kind === 'bool' ? 'bool' : 'string', initial, help),
    choices,
  }));
}

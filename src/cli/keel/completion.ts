import { processIo } from '../../tools/terminal/io.js';
import type { Command } from '../common/command.js';
import { completionOf } from '../common/completion.js';
import type { FlagSpec } from '../common/flags.js';
import { flag } from '../common/flags.js';
import { runUtility } from '../keelutl/main.js';
import type { Flag } from './flags/flag-set.js';
import { kubeFlags } from './kube/kube-flags.js';
import { currentFlags } from './server/server-flags.js';

/** The flags and subcommands of each command. Only the command on the line is loaded. */
const DETAILS = new Map<string | undefined, () => Promise<Partial<Command>>>([
  ['server', async () => ({ flags: specsOf(currentFlags) })],
  ['kube', async () => ({ flags: specsOf(kubeFlags) })],
  ['cluster', async () => (await import('./cluster/command-line.js')).CLUSTER],
  ['init', async () => ({ flags: (await import('./init.js')).INIT_FLAGS })],
  ['try', async () => ({ flags: (await import('./try.js')).TRY_FLAGS })],
  ['bench', async () => ({ flags: (await import('./bench-flags.js')).BENCH_FLAGS })],
  ['ui', async () => ({ flags: (await import('./ui.js')).UI_FLAGS })],
  ['envtest', async () => ({ flags: (await import('./envtest.js')).ENVTEST_FLAGS })],
  ['sim', async () => ({ flags: (await import('../common/sim-flags.js')).SIM_FLAGS })],
  ['completion', async () => completionOf('keel')],
]);

/** `keel completion`, and the hidden commands that its scripts call. Sets the process's exit status. */
export async function completionCommand(words: readonly string[], summaries: readonly Command[]): Promise<void> {
  const name = words[0] === 'completion' ? words[0] : words[1];
  const details = await DETAILS.get(name)?.();
  const commands = summaries.map((command) => (command.name === name ? { ...command, ...details } : command));
  const root: Command = { name: 'keel', use: 'keel', short: '', flags: specsOf(currentFlags), commands };
  process.exitCode = await runUtility(root, words, processIo());
}

function specsOf(flags: readonly Flag[]): FlagSpec[] {
  return flags.map(({ name, kind, initial, help, choices = [] }) => ({
    ...flag(name, kind === 'bool' ? 'bool' : 'string', initial, help),
    choices,
  }));
}

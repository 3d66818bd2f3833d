/** Commands of etcdctl 3.5 that later moved to etcdutl. keelctl hands them to keelutl, so that scripts for 3.5 keep working. */
import { PROGRAM } from '../../tools/terminal/about.js';
import type { Io } from '../../tools/terminal/io.js';
import type { Command } from '../common/command.js';
import { findCommand } from '../common/command.js';
import { GLOBAL_FLAGS } from '../common/globals.js';
import { ROOT } from './tree.js';

const SNAPSHOT_OF_3_5: Command = {
  ...ROOT,
  commands: [
    {
      name: 'snapshot',
      use: '',
      short: '',
      commands: ['restore', 'status'].map((name) => ({ name, use: '', short: '' })),
    },
  ],
};

/** @returns the name of the command, or null if the command line is keelctl's own */
export function movedCommand(argv: readonly string[]): string | null {
  const { path, rest } = findCommand(ROOT, argv);
  const name = nameOf(path);
  if (name === 'defrag') return rest.some((word) => /^--data-dir(=|$)/.test(word)) ? name : null;
  if (name !== 'snapshot') return null;
  const moved = nameOf(findCommand(SNAPSHOT_OF_3_5, argv).path);
  return moved === name ? null : moved;
}

/** @returns the exit code */
export async function runMovedCommand(name: string, argv: readonly string[], io: Io): Promise<number> {
  const [{ runUtility }, { UTILITY }] = await Promise.all([import('../keelutl/main.js'), import('../keelutl/tree.js')]);
  io.err(`Deprecated: Use \`${PROGRAM.replace('ctl', 'utl')} ${name}\` instead.\n\n`);
  // Scripts often pass --endpoints and certificates to every command. As in etcdctl 3.5, they have no effect here.
  const own = UTILITY.persistent ?? [];
  const ignored = GLOBAL_FLAGS.filter((flag) => !own.includes(flag));
  return runUtility({ ...UTILITY, persistent: [...own, ...ignored] }, argv, io);
}

function nameOf(path: readonly Command[]): string {
  return path
    .slice(1)
    .map(({ name }) => name)
    .join(' ');
}

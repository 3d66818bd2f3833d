/**
 * Script around a container's program: it creates the view, starts the program, waits, and records the exit status in a
 * file, where a restarted kubelet finds it. It keeps the node's rights and root folder. Descriptor 3 gets its process
 * id outside of the namespace, then errors, or `ok` once the container runs.
 */
import { shellWord, shellWords } from '../../../base/util/text/shell-word.js';
import type { CommandContext } from './command.js';
import { commandArgs } from './command.js';

export interface Launch extends CommandContext {
  /** Folder of this run, with the log, the exit status and our own files. */
  readonly dir: string;
  /** Commands that create the view; null if the container sees the machine as it is. */
  readonly view: string | null;
  readonly command: readonly string[];
  /** Empty for the machine's. */
  readonly hostname: string;
  readonly tty: boolean;
}

export function launchScript(launch: Launch): string {
  const { view, hostname, dir } = launch;
  const lines = [
    'exec 5>&2 2>&3',
    'set -e',
    'pid=$$',
    '[ ! -r /proc/self/stat ] || read -r pid rest </proc/self/stat',
    'echo "$pid" >&3',
  ];
  if (view !== null) {
    lines.push(view);
    const file = '/proc/sys/kernel/hostname';
    if (hostname !== '')
      lines.push(`hostname ${shellWord(hostname)} 2>/dev/null || printf %s ${shellWord(hostname)} >${file}`);
  }
  const terminal = launch.tty ? ['sh', `${dir}/terminal.sh`, dir] : [];
  lines.push(
    'set +e',
    // A trap lets the shell survive the signal. The program that it starts has no trap.
    'trap : HUP INT QUIT TERM USR1 USR2 ALRM PIPE',
    `(exec ${shellWords([...terminal, ...commandArgs(launch, dir, view !== null, true)])} "$@")`,
    `echo $? >${shellWord(`${dir}/exit.new`)}`,
    `mv ${shellWord(`${dir}/exit.new`)} ${shellWord(`${dir}/exit`)}`,
  );
  return `${lines.join('\n')}\n`;
}

/**
 * Runs a command in a new terminal, whose name it writes to a file. Arguments: a folder for the file `tty`, then the
 * command.
 */
export const TERMINAL_SCRIPT = `dir=$1; shift
line=
for word in "$@"; do line="$line '$(printf %s "$word" | sed "s/'/'\\\\\\\\''/g")'"; done
command -v script >/dev/null 2>&1 || { echo "a terminal needs the program script of util-linux" >&2; exit 126; }
export SHELL=/bin/sh
exec script -qefc "tty >'$dir/tty'; exec $line" /dev/null
`;

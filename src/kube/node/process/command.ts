/**
 * Way from the node's rights to a command of a container, for its own process, `exec`, probes and hooks alike. The tools
 * that drop the rights are loaded from the machine, with the node's PATH. The last of them enters the view and changes
 * the user. Only the shell after it applies what the pod has chosen: variables, working directory and program.
 */

import { join, relative } from 'node:path';
import { shellWord } from '../../../base/util/text/shell-word.js';
import { TOOLS_PATH } from './machine.js';
import type { User } from './user.js';
import { setprivArgs } from './user.js';
import { MACHINE } from './view.js';
import { ROOT_FD } from './view-script.js';

export interface CommandContext extends User {
  /** Created if missing. */
  readonly workingDir: string;
  readonly env: Readonly<Record<string, string>>;
}

/** Environment variable that marks processes without a namespace. Their children inherit it. */
export const CONTAINER_MARK = 'KEEL_CONTAINER';
/** Prefix of the variables that carry those of the container past the tools. Arguments would be visible to all users. */
const CARRIER = 'KEEL_CARRIED_';

/** Folder in which the mounts of a container without a view lie. */
export function toolsDir(dir: string): string {
  return join(dir, 'root');
}

/** Environment of the tools. */
export function toolsEnv(env: CommandContext['env'], hasView: boolean): Record<string, string> {
  const lines = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  // A pod may have mounted something else over the tools that run in its view.
  const path = hasView ? `${TOOLS_PATH.replace(/(^|:)/g, `$1${MACHINE}`)}:${TOOLS_PATH}` : TOOLS_PATH;
  return {
    ...Object.fromEntries(lines.map((line, i) => [CARRIER + i, line])),
    ...(hasView || env[CONTAINER_MARK] === undefined ? {} : { [CONTAINER_MARK]: env[CONTAINER_MARK] }),
    PATH: path,
  };
}

/**
 * Prefix of a command. It needs `toolsEnv`, and the root of a view at ROOT_FD.
 * @param dir folder of the run; without a view the tools must start in `toolsDir(dir)`
 * @param isFirst for the container's own process, which reports to descriptor 3 as the launch script describes
 */
export function commandArgs(setting: CommandContext, dir: string, hasView: boolean, isFirst: boolean): string[] {
  const { workingDir, env } = setting;
  const report = isFirst ? '>&3' : '>&2';
  // Another user may have no way through the folders above the run's.
  const inRun = hasView ? '..' : relative(toolsDir(dir), workingDir);
  const path = shellWord(inRun.startsWith('..') ? workingDir : `./${inRun}`);
  const script = [
    `exec ${ROOT_FD}<&-`,
    `[ -d ${path} ] || mkdir -p -- ${path} 2${report} || exit 126`,
    `cd -- ${shellWord(workingDir)} 2>/dev/null || cd -P -- ${path} 2${report} || exit 126`,
    'unset OLDPWD',
    // `env` sets the variables whose names a shell drops: `data-1`.
    'keel_env=$(command -v env) keel_odd= keel_i=0',
    'unset PATH',
    `while [ $keel_i -lt ${Object.keys(env).length} ]; do`,
    `  eval "keel_line=\\$${CARRIER}$keel_i; unset ${CARRIER}$keel_i; keel_$keel_i=\\$keel_line"`,
    `  case \${keel_line%%=*} in`,
    '    [0-9]* | *[!A-Za-z0-9_]* | OPTIND | keel_*) keel_odd="$keel_odd \\"\\$keel_$keel_i\\"" ;;',
    '    *) export "$keel_line" ;;',
    '  esac',
    '  keel_i=$((keel_i + 1))',
    'done',
    // The words are those of container runtimes.
    'command -v -- "$1" >/dev/null 2>&1 || {',
    `  case "$1" in */*) why='no such file or directory, or not executable';; *) why='executable file not found in $PATH';; esac`,
    `  echo "exec: \\"$1\\": $why" ${report}`,
    '  exit 127',
    '}',
    // If nobody reads this, the kubelet is gone, and nobody would ever stop the container.
    ...(isFirst ? ['echo ok >&3 || exit 1', '[ -t 2 ] || exec 2>&5', 'exec 3>&- 5>&-'] : []),
    '[ -z "$keel_odd" ] || eval "exec \\"\\$keel_env\\" -- $keel_odd \\"\\$@\\""',
    'exec "$@"',
  ];
  return [...(hasView ? viewWords(setting) : setprivArgs(setting)), 'sh', '-c', script.join('\n'), 'sh'];
}

/** Prefix that runs a command in the view at ROOT_FD, as the user. */
function viewWords({ uid, ...rest }: User): string[] {
  const enter = ['unshare', `--root=/proc/self/fd/${ROOT_FD}`, ...(uid === undefined ? [] : [`--setuid=${uid}`]), '--'];
  if (rest.capabilities === undefined) return [...setprivArgs(rest), ...enter];
  // Root keeps inheritable capabilities beyond its bounding set. Other users get nothing from them.
  const needed = (sign: string): string[] => {
    const names = ['sys_chroot', ...(uid === undefined ? [] : ['setuid'])];
    return ['setpriv', `--inh-caps=${names.map((name) => sign + name).join(',')}`, '--'];
  };
  return [...needed('+'), ...setprivArgs(rest), ...enter, ...needed('-')];
}

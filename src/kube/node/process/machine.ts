import { spawnSync } from 'node:child_process';
import {
  closeSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  realpathSync,
  rmSync,
  statSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { FileSystem } from './view.js';
import { planView } from './view.js';
import { OWN_MOUNTS, ROOT_FD, viewScript } from './view-script.js';

/** Commands that put a program into namespaces of a container: mounts, processes, host name. */
export interface Namespaces {
  /** Options of unshare for what the containers of a pod share, and a Holder keeps. Null without root. */
  readonly shared: readonly string[] | null;
  /**
   * The program needs the node's root folder at ROOT_FD, and keeps that root.
   * @param holder process with the shared ones; null if there is none
   */
  create(holder: number | null): readonly string[];
  /** The program keeps the node's root folder. */
  enter(pid: number): readonly string[];
}

/** PATH for scripts that need administrators' tools. A relative entry could lead into a folder of a pod. */
export const TOOLS_PATH = `${process.env.PATH ?? '/usr/local/bin:/usr/bin:/bin'}:/usr/sbin:/sbin`
  .split(':')
  .filter((folder) => folder.startsWith('/'))
  .join(':');

export const MACHINE_FILES: FileSystem = {
  kind(path) {
    try {
      return statSync(path).isDirectory() ? 'folder' : 'file';
    } catch {
      return null;
    }
  },
  real: (path) => realpathSync(path),
  names: (folder) => readdirSync(folder),
  isLink: (path) => lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true,
  mode: (path) => statSync(path).mode & 0o7777,
  isShared(folder) {
    const { mode, uid } = statSync(folder);
    if ((mode & 0o022) !== 0 || (uid !== 0 && uid !== process.getuid?.())) return true;
    return dirname(folder) !== '/' && MACHINE_FILES.isShared(dirname(folder));
  },
};

/**
 * Tries namespaces in the way containers will use them.
 * @returns null if there are none: not on Linux, without util-linux 2.33 or later, or if they are forbidden
 */
export function findNamespaces(): Namespaces | null {
  if (process.platform !== 'linux') return null;
  const isRoot = process.getuid?.() === 0;
  const own = [
    ...['unshare', ...(isRoot ? [] : ['--user', '--map-root-user']), '--mount', '--uts', '--pid', '--fork'],
    ...['nsenter', `--mount=${OWN_MOUNTS}`, `--root=/proc/self/fd/${ROOT_FD}`, '--wd=/'],
  ];
  const dir = mkdtempSync(join(tmpdir(), 'keel-view-'));
  const root = openSync('/', 'r');
  try {
    mkdirSync(join(dir, 'root'));
    const script = `set -e\n${viewScript(planView([], [], MACHINE_FILES), join(dir, 'root'))}`;
    const [program = '', ...args] = [...own, 'sh', '-c', script];
    const env = { ...process.env, PATH: TOOLS_PATH };
    if (
      spawnSync(program, args, { env, stdio: ['ignore', 'ignore', 'ignore', 'ignore', root], timeout: 10_000 })
        .status !== 0
    )
      return null;
  } finally {
    closeSync(root);
    rmSync(dir, { recursive: true, force: true });
  }
  const into = ['--mount', '--uts', '--pid', ...(isRoot ? ['--net', '--ipc'] : ['--user', '--preserve-credentials'])];
  return {
    // Later mounts of the machine appear in the pod as well.
    shared: isRoot ? ['--mount', '--propagation', 'slave'] : null,
    create: (holder) => [...(holder === null ? [] : nsenterArgs(holder)), ...own],
    enter: (pid) => ['nsenter', '--target', String(pid), ...into, '--root=/', '--wd=/'],
  };
}

/** Prefix that runs a command in the namespaces which the containers of a pod share. */
export function nsenterArgs(holder: number): readonly string[] {
  return ['nsenter', '--target', String(holder), '--mount', '--net', '--ipc'];
}

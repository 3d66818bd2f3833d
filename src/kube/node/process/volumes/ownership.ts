/** Ownership of a pod's files. Only root can give files away; otherwise they belong to this process's user. */
import { chmod, chown, lchown, readdir, stat } from 'node:fs/promises';
import type { Pod } from '../../../api/api-types.js';
import { pinned } from '../pinned.js';

export interface Ownership {
  /** User of all containers; undefined if it is this process's, or if there are several. */
  readonly user?: number;
  /** fsGroup. */
  readonly group?: number;
  /** Containers get to their files as other users than this process, so the folders above must be open to them. */
  readonly open: boolean;
}

/** @param hasViews containers see mounts, which need no way through the folders above */
export function ownershipOf(pod: Pod, hasViews: boolean, isRoot = process.getuid?.() === 0): Ownership {
  if (!isRoot) return { open: false };
  const { securityContext = {}, containers = [], initContainers = [] } = pod.spec ?? {};
  const users = new Set<number>(
    [...initContainers, ...containers].map((one) => one.securityContext?.runAsUser ?? securityContext.runAsUser ?? 0),
  );
  const [user = 0] = users;
  const group: number | undefined = securityContext.fsGroup;
  return {
    ...(users.size === 1 && user !== 0 ? { user } : {}),
    ...(group === undefined ? {} : { group }),
    open: !hasViews && (users.size > 1 || user !== 0),
  };
}

/** Permission bits of a file that holds a secret. In an open folder only the owner may read it, if there is one. */
export function secretMode(mode: number, { user, open }: Ownership): number {
  return open && user !== undefined ? mode & 0o700 : mode;
}

/** Permission bits of a token: for its owner alone, if it has one. */
export function tokenMode(mode: number, { user, group }: Ownership): number {
  return user === undefined && group === undefined ? mode : 0o600;
}

/** Makes a folder and its content writable for the group, which will also own files created there later. */
export async function giveToGroup(folder: string, group: number): Promise<void> {
  const { gid, mode } = await stat(folder);
  if (gid === group && (mode & 0o2070) === 0o2070) return;
  await give(`${folder}/.`, group);
}

async function give(file: string, group: number): Promise<void> {
  await pinned(file, async (path, stats) => {
    if (stats.isSymbolicLink()) return lchown(file, -1, group);
    // Change a folder last: its group shows that everything below it is done.
    if (stats.isDirectory()) for (const name of await readdir(path)) await give(`${path}/${name}`, group);
    await chown(path, -1, group);
    const added = stats.isDirectory() ? 0o2770 : stats.isFile() ? 0o660 : 0;
    await chmod(path, (Number(stats.mode) & 0o777) | added);
  });
}

/** Reads the memory limit of this process from the files of its cgroups, v1 and v2. */
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';

/** Returns the text of a file; null if it cannot be read. */
type ReadText = (path: string) => string | null;

interface Hierarchy {
  /** Whether a line of /proc/self/cgroup with these controllers names the process's group in this hierarchy. */
  hasControllers(controllers: readonly string[]): boolean;
  isMountedAs(type: string, options: readonly string[]): boolean;
  /** Where it is mounted unless /proc/self/mountinfo says otherwise. */
  readonly usualMountPoint: string;
  /** Reads the limits of one group. A reservation (`memory.soft_limit_in_bytes`, `memory.low`) is none. */
  limitsOf(folder: string, read: ReadText): (string | null | undefined)[];
}

const V1: Hierarchy = {
  hasControllers: (controllers) => controllers.includes('memory'),
  isMountedAs: (type, options) => type === 'cgroup' && options.includes('memory'),
  usualMountPoint: '/sys/fs/cgroup/memory',
  limitsOf: (folder, read) => [
    read(`${folder}/memory.limit_in_bytes`),
    // A container sees only its own group, but this line has the limits of the groups above it.
    /^hierarchical_memory_limit (\d+)$/m.exec(read(`${folder}/memory.stat`) ?? '')?.[1],
  ],
};

const V2: Hierarchy = {
  hasControllers: (controllers) => controllers.length === 0,
  isMountedAs: (type) => type === 'cgroup2',
  usualMountPoint: '/sys/fs/cgroup',
  // Above memory.high the kernel does not kill the process, but nearly stops it.
  limitsOf: (folder, read) => [read(`${folder}/memory.max`), read(`${folder}/memory.high`)],
};

/**
 * Returns the lowest limit on the way from this process's group to the root, in bytes; Infinity if there is none.
 * @throws if the process is out of file descriptors
 */
export function cgroupMemoryLimit(read: ReadText = readText): number {
  const groups = read('/proc/self/cgroup') ?? '';
  const mounts = read('/proc/self/mountinfo') ?? '';
  const limits = [V1, V2].flatMap((hierarchy) =>
    foldersOf(hierarchy, groups, mounts).flatMap((folder) => hierarchy.limitsOf(folder, read)),
  );
  // The text `max` is not a number.
  return Math.min(...limits.map(Number).filter((bytes) => bytes > 0));
}

/** Lists the folders of the process's group, and of those above it that it can see. */
function foldersOf(hierarchy: Hierarchy, groups: string, mounts: string): string[] {
  const group = groupIn(hierarchy, groups);
  if (group === null) return [];
  const { root, mountPoint } = mountOf(hierarchy, mounts) ?? { root: '/', mountPoint: hierarchy.usualMountPoint };
  const names = posix.relative(root, group).split('/').filter(Boolean);
  if (names.includes('..')) return [mountPoint];
  return [mountPoint, ...names.map((_, i) => posix.join(mountPoint, ...names.slice(0, i + 1)))];
}

/** @param groups lines such as `4:memory:/task/one` for v1, and `0::/system.slice/keel.service` for v2 */
function groupIn(hierarchy: Hierarchy, groups: string): string | null {
  for (const [, controllers = '', group = ''] of groups.matchAll(/^\d+:([^:\n]*):(\/.*)$/gm))
    if (hierarchy.hasControllers(controllers.split(',').filter(Boolean))) return group;
  return null;
}

/** @param mounts lines such as `40 36 0:36 /task/one /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory` */
function mountOf(hierarchy: Hierarchy, mounts: string): { root: string; mountPoint: string } | null {
  const lines = mounts.matchAll(/^\S+ \S+ \S+ (\S+) (\S+) .*? - (\S+) \S+ (\S+)$/gm);
  for (const [, root = '', mountPoint = '', type = '', options = ''] of lines)
    if (hierarchy.isMountedAs(type, options.split(',')))
      return { root: unescaped(root), mountPoint: unescaped(mountPoint) };
  return null;
}

/** The kernel writes a space or a backslash in the path of a mount as an octal escape. */
function unescaped(path: string): string {
  return path.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
}

function readText(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch (err) {
    if ((err as NodeJS.ErrnoException).code === 'EMFILE') throw err;
    return null;
  }
}

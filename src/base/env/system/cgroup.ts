/** Reads the memory limit and the memory use of this process from the files of its cgroups, v1 and v2. */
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
  limitsOf(folder: string, read: ReadText): (string | number | null)[];
  /** The lines of `memory.stat` with memory that counts against the limit, and that the kernel cannot reclaim without swap. */
  readonly useFields: readonly string[];
}

/** A group that has a limit, and holds this process or a group of it. */
export interface LimitedGroup {
  readonly limit: number;
  /** Reads the bytes that the kernel cannot take from the group's processes, and kills one of them for. */
  use(): number;
}

const V1: Hierarchy = {
  hasControllers: (controllers) => controllers.includes('memory'),
  isMountedAs: (type, options) => type === 'cgroup' && options.includes('memory'),
  usualMountPoint: '/sys/fs/cgroup/memory',
  limitsOf: (folder, read) => [
    read(`${folder}/memory.limit_in_bytes`),
    // A container sees only its own group, but this line has the limits of the groups above it.
    fieldOf(read(`${folder}/memory.stat`) ?? '', 'hierarchical_memory_limit'),
  ],
  useFields: ['total_rss', 'total_shmem'],
};

const V2: Hierarchy = {
  hasControllers: (controllers) => controllers.length === 0,
  isMountedAs: (type) => type === 'cgroup2',
  usualMountPoint: '/sys/fs/cgroup',
  // Above memory.high the kernel does not kill the process, but nearly stops it.
  limitsOf: (folder, read) => [read(`${folder}/memory.max`), read(`${folder}/memory.high`)],
  useFields: ['anon', 'shmem', 'sock', 'kernel_stack', 'pagetables', 'slab_unreclaimable'],
};

/**
 * Lists the groups with a limit on the way from the root to this process's group.
 * @throws if the process is out of file descriptors, as the methods of a group do
 */
export function limitedGroups(read: ReadText = readText): LimitedGroup[] {
  const groups = read('/proc/self/cgroup') ?? '';
  const mounts = read('/proc/self/mountinfo') ?? '';
  return [V1, V2]
    .flatMap((hierarchy) => foldersOf(hierarchy, groups, mounts).map((folder) => groupAt(folder, hierarchy, read)))
    .filter(({ limit }) => Number.isFinite(limit));
}

function groupAt(folder: string, hierarchy: Hierarchy, read: ReadText): LimitedGroup {
  // The text `max` is not a number.
  const limits = hierarchy.limitsOf(folder, read).map(Number);
  const readStat = (): string => read(`${folder}/memory.stat`) ?? '';
  return {
    limit: Math.min(...limits.filter((bytes) => bytes > 0)),
    use() {
      const stat = readStat();
      return hierarchy.useFields.reduce((sum, name) => sum + (fieldOf(stat, name) ?? 0), 0);
    },
  };
}

function fieldOf(stat: string, name: string): number | null {
  const value = new RegExp(`^${name} (\\d+)$`, 'm').exec(stat)?.[1];
  return value === undefined ? null : Number(value);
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

import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import type { LimitedGroup } from './cgroup.js';
import { limitedGroups } from './cgroup.js';

/** The cgroups that limit this process, as `memoryLimit` last found them. */
let groups: readonly LimitedGroup[] | null = null;

/** Memory limit of this process's container or service, in bytes; 0 if it has none. */
export function memoryLimit(): number {
  // Without a limit, the figure is 0, infinite or near 2^64.
  const isReal = (limit: number): boolean => limit > 0 && limit < totalmem();
  if (process.platform !== 'linux') return [process.constrainedMemory() ?? 0].find(isReal) ?? 0;
  try {
    // Node's own figure misses the limits of parent cgroups, and takes a reservation for a limit.
    groups = limitedGroups().filter(({ limit }) => isReal(limit));
  } catch {
    // A process that is out of file descriptors must not conclude that its limit is gone.
  }
  return groups?.length ? Math.min(...groups.map(({ limit }) => limit)) : 0;
}

function knownGroups(): readonly LimitedGroup[] {
  if (groups === null) memoryLimit();
  return groups ?? [];
}

/**
 * Returns the bytes that this process has used of its budget. If one of its cgroups is nearer to its limit than the process
 * is to the budget, that counts: the kernel adds sockets, its own tables and the group's other processes.
 */
export function usedBytes(budget: number): number {
  const own = anonymousBytes();
  try {
    return Math.max(own, ...knownGroups().map((group) => (budget * group.use()) / group.limit));
  } catch {
    // The process is out of file descriptors.
    return own;
  }
}

let hasProc = process.platform === 'linux';

/** Bytes of this process that the kernel cannot reclaim, and kills it for. Outside Linux, all its resident bytes. */
export function anonymousBytes(): number {
  if (hasProc) {
    try {
      const kilobytes = /RssAnon:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'latin1'))?.[1];
      if (kilobytes !== undefined) return Number(kilobytes) * 1024;
      hasProc = false;
    } catch (err) {
      // A process that is out of file descriptors can read the file again later.
      hasProc = (err as NodeJS.ErrnoException).code === 'EMFILE';
    }
  }
  try {
    return process.memoryUsage.rss();
  } catch {
    // On Linux this needs /proc too. The budget then holds without a measurement.
    return 0;
  }
}

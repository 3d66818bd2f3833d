import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { cgroupMemoryLimit } from './cgroup.js';

let lastLimit = 0;

/** Memory limit of this process's container or service, in bytes; 0 if it has none. */
export function memoryLimit(): number {
  try {
    // On Linux, Node's own figure misses the limits of parent cgroups, and takes a reservation for a limit.
    const limit = process.platform === 'linux' ? cgroupMemoryLimit() : (process.constrainedMemory() ?? 0);
    // Without a limit, the figure is 0, infinite or near 2^64.
    lastLimit = limit < totalmem() ? limit : 0;
  } catch {
    // A process that is out of file descriptors must not conclude that its limit is gone.
  }
  return lastLimit;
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

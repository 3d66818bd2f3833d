import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';

/** Memory limit of this process's container or service, in bytes; 0 if it has none. */
export function memoryLimit(): number {
  // Without a limit, Node reports undefined, 0 or a number near 2^64, depending on its version and the system.
  const limit = process.constrainedMemory() ?? 0;
  return limit < totalmem() ? limit : 0;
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

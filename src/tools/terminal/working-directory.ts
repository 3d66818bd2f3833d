import { readlinkSync } from 'node:fs';

/**
 * Lets `process.cwd()`, and so `path.resolve`, work after the working directory was deleted. The directory is never changed, so a relative
 * path keeps its meaning. Only Keel's own programs may call this, since it affects the whole process.
 */
export function rememberWorkingDirectory(): void {
  try {
    // Node caches the result.
    process.cwd();
  } catch {
    if (process.platform !== 'linux') return;
    const path = readlinkSync('/proc/self/cwd').replace(/ \(deleted\)$/, '');
    process.cwd = () => path;
  }
}

import { readFileSync } from 'node:fs';

/** Tells on Linux whether a process runs. One that has exited, and that nobody has waited for, has an empty command line. */
export function isRunning(pid: number): boolean {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8') !== '';
  } catch {
    return false;
  }
}

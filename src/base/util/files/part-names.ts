/** Names of files that are being written: `NAME.MACHINE-PID-RANDOM.part`. No two writers share one. */

import { createHash, randomBytes } from 'node:crypto';
import { lstatSync, readdirSync, rmSync } from 'node:fs';
import { hostname } from 'node:os';
import { basename, dirname, join } from 'node:path';

export const PART_NAME = /\.([0-9a-f]{8})-(\d+)-[0-9a-f]{8}\.part$/;

/** With this many characters of the file's name, a part's name has less than 255 bytes. */
const NAME_CHARACTERS_MAX = 50;
/** Whether a process of another machine or container still runs can only be told by its writes. */
const ABANDONED_MS = 3_600_000;

const machine = (): string => createHash('sha256').update(hostname()).digest('hex').slice(0, 8);

export function partPath(path: string): string {
  const name = basename(path);
  const start = [...name].slice(0, NAME_CHARACTERS_MAX).join('');
  // `join` would shorten `link/..`, which the system resolves otherwise.
  const directory = path.slice(0, path.lastIndexOf(name));
  return `${directory}${start}.${machine()}-${process.pid}-${randomBytes(4).toString('hex')}.part`;
}

/** Removes the parts that killed writers have left beside a file. A writer that was wrongly taken for dead fails at its rename. */
export function removeAbandonedParts(path: string): void {
  const dir = dirname(path);
  try {
    for (const name of readdirSync(dir)) {
      const [, owner, pid] = PART_NAME.exec(name) ?? [];
      if (owner === undefined) continue;
      const part = join(dir, name);
      const isDead = owner === machine() && !isRunning(Number(pid));
      if (isDead || Date.now() - lstatSync(part).mtimeMs > ABANDONED_MS) rmSync(part, { force: true });
    }
  } catch {
    // A directory that cannot be listed, or another user's part, does not hinder a save.
  }
}

export function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (err) {
    return (err as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}

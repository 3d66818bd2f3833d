import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The file from which disk.c reads the duration of a member's syncs. */
export const diskFile = (dir: string, name: string): string => join(dir, `${name}.disk`);

/** Sets the duration of a sync, in ms. Overwrites in place: disk.c must never read an empty file. */
export function setDisk(dir: string, name: string, sync: number | 'hang'): void {
  const file = diskFile(dir, name);
  writeFileSync(file, String(sync).padEnd(4), { flag: existsSync(file) ? 'r+' : 'w' });
}

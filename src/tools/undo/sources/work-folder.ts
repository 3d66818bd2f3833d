import { accessSync, constants, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { makeFolderDurably } from '../../../base/util/files/durable-file.js';
import { isRunning } from '../../../base/util/files/part-names.js';
import { causeOf } from '../../../base/util/files/system-error.js';
import { Exit, Fail } from '../../terminal/fail.js';
import type { Io } from '../../terminal/io.js';

/**
 * Returns the folder for plans and old states. The temporary folder would not do: it may be in memory, a reboot empties it, and
 * other users could put a plan there. Where the home is read-only, as in a pod, the folder is in the working directory.
 */
export function stateFolder({ env }: Io): string {
  const candidates = env.XDG_STATE_HOME
    ? [() => resolve(env.XDG_STATE_HOME as string, 'keelctl')]
    : [() => join(homedir(), '.local', 'state', 'keelctl'), () => resolve('.keelctl')];
  const failures: string[] = [];
  for (const candidate of candidates) {
    let dir = 'the home directory';
    try {
      dir = candidate();
      makeFolderDurably(dir);
      accessSync(dir, constants.W_OK);
      return dir;
    } catch (err) {
      failures.push(`${dir}: ${causeOf(err)}`);
    }
  }
  throw new Fail(
    Exit.ERROR,
    `cannot write to ${failures.join(', nor to ')}; set XDG_STATE_HOME to a writable directory`,
  );
}

/** Gives `work` a folder that is removed however the command ends. After a kill, the next command removes it. */
export async function withWorkFolder(io: Io, work: (dir: string) => Promise<void>): Promise<void> {
  const parent = stateFolder(io);
  for (const name of readdirSync(parent)) {
    const pid = /^work-(\d+)-/.exec(name)?.[1];
    if (pid !== undefined && !isRunning(Number(pid))) removeFolder(join(parent, name));
  }
  const dir = mkdtempSync(join(parent, `work-${process.pid}-`));
  const remove = (): void => removeFolder(dir);
  process.once('exit', remove);
  try {
    await work(dir);
  } finally {
    process.off('exit', remove);
    remove();
  }
}

function removeFolder(dir: string): void {
  rmSync(dir, { recursive: true, force: true, maxRetries: 5 });
}

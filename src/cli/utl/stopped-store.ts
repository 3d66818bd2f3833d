import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RealEnv } from '../../base/env/real-env.js';
import type { StoredBackend } from '../../store/storage/backend/index.js';
import { BackendError, openBackend } from '../../store/storage/backend/index.js';
import type { Context } from '../ctl/context.js';
import { Exit, Fail } from '../ctl/fail.js';
import { done } from './env.js';

export function isFolder(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory();
}

/**
 * Opens a stopped member's store for `work` that writes to it, and closes it afterwards.
 * @throws Fail if the folder is not a member's; BackendError ERR_LOCKED if the member still runs after --timeout
 */
export async function withStore<T>(
  env: RealEnv,
  context: Context,
  dataDir: string,
  work: (backend: StoredBackend) => Promise<T>,
): Promise<T> {
  const backend = await openWhenFree(env, storeFolderOf(dataDir), lockDeadline(context));
  try {
    return await work(backend);
  } finally {
    await done<null>((cb) => backend.close((err) => cb(err, null)));
  }
}

/** @throws Fail if the directory has no store, which opening it would create */
export function storeFolderOf(dataDir: string): string {
  const dir = join(dataDir, 'member', 'keel');
  if (!existsSync(join(dir, 'KEEL'))) throw new Fail(Exit.ERROR, `${dataDir} is not the data folder of a keel member`);
  return dir;
}

export const LOCK_RETRY_MS = 250;

/** End of the wait for a running member, as `performance.now` counts. --timeout=0 waits for ever. */
export function lockDeadline({ flags }: Context): number {
  return performance.now() + (flags.duration('timeout') || Number.POSITIVE_INFINITY);
}

async function openWhenFree(env: RealEnv, dir: string, end: number): Promise<StoredBackend> {
  for (;;) {
    try {
      return await done<StoredBackend>((cb) => openBackend(env, dir, {}, cb));
    } catch (err) {
      if (!(err instanceof BackendError) || err.code !== 'ERR_LOCKED' || performance.now() >= end) throw err;
      await sleep(LOCK_RETRY_MS);
    }
  }
}

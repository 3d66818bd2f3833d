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
 * Opens a stopped member's store for `work`, and closes it afterwards.
 * @throws Fail if the folder is not a member's; BackendError ERR_LOCKED if the member still runs after --timeout
 */
export async function withStore<T>(
  env: RealEnv,
  { flags }: Context,
  dataDir: string,
  work: (backend: StoredBackend) => Promise<T>,
): Promise<T> {
  const dir = join(dataDir, 'member', 'keel');
  // openBackend would create a missing store.
  if (!existsSync(join(dir, 'KEEL'))) throw new Fail(Exit.ERROR, `${dataDir} is not the data folder of a keel member`);
  const backend = await openWhenFree(env, dir, flags.duration('timeout'));
  try {
    return await work(backend);
  } finally {
    await done<null>((cb) => backend.close((err) => cb(err, null)));
  }
}

const LOCK_RETRY_MS = 250;

/** @param timeoutMs 0 waits for ever */
async function openWhenFree(env: RealEnv, dir: string, timeoutMs: number): Promise<StoredBackend> {
  const end = timeoutMs === 0 ? Number.POSITIVE_INFINITY : performance.now() + timeoutMs;
  for (;;) {
    try {
      return await done<StoredBackend>((cb) => openBackend(env, dir, {}, cb));
    } catch (err) {
      if (!(err instanceof BackendError) || err.code !== 'ERR_LOCKED' || performance.now() >= end) throw err;
      await sleep(LOCK_RETRY_MS);
    }
  }
}

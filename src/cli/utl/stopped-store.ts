import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { RealEnv } from '../../base/env/real-env.js';
import type { StoredBackend } from '../../store/storage/backend/index.js';
import { openBackend } from '../../store/storage/backend/index.js';
import { Exit, Fail } from '../ctl/fail.js';
import { done } from './env.js';

export function isFolder(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory();
}

/**
 * Opens a stopped member's store for `work`, and closes it afterwards.
 * @throws Fail if the folder is not a member's; BackendError ERR_LOCKED if the member is running
 */
export async function withStore<T>(
  env: RealEnv,
  dataDir: string,
  work: (backend: StoredBackend) => Promise<T>,
): Promise<T> {
  const dir = join(dataDir, 'member', 'keel');
  // openBackend would create a missing store.
  if (!existsSync(join(dir, 'KEEL'))) throw new Fail(Exit.ERROR, `${dataDir} is not the data folder of a keel member`);
  const backend = await done<StoredBackend>((cb) => openBackend(env, dir, {}, cb));
  try {
    return await work(backend);
  } finally {
    await done<null>((cb) => backend.close((err) => cb(err, null)));
  }
}

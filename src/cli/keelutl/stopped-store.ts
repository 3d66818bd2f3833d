import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RealEnv } from '../../base/env/real-env.js';
import type { LockMode } from '../../base/util/interfaces/env.js';
import { lockFile, readNote, storeFolder } from '../../store/embed/offline.js';
import type { StoredBackend } from '../../store/storage/backend/index.js';
import { BackendError, OFFLINE_RULES, openBackend } from '../../store/storage/backend/index.js';
import { done } from '../../tools/offline/env.js';
import { Exit, Fail } from '../../tools/terminal/fail.js';
import type { Context } from '../common/context.js';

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
  const folder = storeFolderOf(dataDir);
  return whileStopped(env, context, dataDir, 'exclusive', async () => {
    const backend = await done<StoredBackend>((cb) => openBackend(env, folder, OFFLINE_RULES, cb));
    try {
      return await work(backend);
    } finally {
      await done<null>((cb) => backend.close((err) => cb(err, null)));
    }
  });
}

/** @throws Fail if the directory has no store, which opening it would create */
export function storeFolderOf(dataDir: string): string {
  const dir = storeFolder(dataDir);
  if (!existsSync(join(dir, 'KEEL')))
    throw new Fail(Exit.ERROR, `${dataDir} is not the data directory of a keel member`);
  return dir;
}

/** Whether the member has heard that its state differs from the majority's, and has not been cleared since. */
export function hasDiverged({ disk }: RealEnv, dataDir: string): boolean {
  return readNote(disk, dataDir, 'state.diverged') !== null;
}

const LOCK_RETRY_MS = 250;

/** Runs `work` under the lock of the data directory, and waits for that until --timeout, which is for ever if it is 0. */
export async function whileStopped<T>(
  { disk }: RealEnv,
  { flags }: Context,
  dataDir: string,
  mode: LockMode,
  work: () => Promise<T>,
): Promise<T> {
  for (const end = performance.now() + (flags.duration('timeout') || Infinity); ; await sleep(LOCK_RETRY_MS)) {
    // A lock file that root has made could keep the member's own user out.
    const unlock = disk.lock(lockFile(dataDir), existsSync(lockFile(dataDir)) ? mode : 'shared');
    try {
      if (unlock === null) throw inUse(storeFolder(dataDir));
      return await work();
    } catch (err) {
      if (!(err instanceof BackendError) || err.code !== 'ERR_LOCKED' || performance.now() >= end) throw err;
    } finally {
      unlock?.();
    }
  }
}

export function inUse(dir: string): BackendError {
  return new BackendError('ERR_LOCKED', `backend: ${dir}: another process has it open; stop the member first`);
}

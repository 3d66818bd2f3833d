/** Reads a stopped member's store without writing to its data directory, which may be on a read-only or failing disk. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { RealEnv } from '../../base/env/real-env.js';
import { lockStore } from '../../base/leveldb/lock.js';
import { LevelFiles } from '../../base/leveldb/stored-files.js';
import type { ReadOnlyStore, StoredRows } from '../../store/storage/backend/index.js';
import {
  BackendError,
  checkedCounters,
  readKeelFile,
  readOnlyStore,
  withValues,
} from '../../store/storage/backend/index.js';
import type { Context } from '../ctl/context.js';
import { LOCK_RETRY_MS, lockDeadline, storeFolderOf } from './stopped-store.js';

/**
 * Gives `work` the checked rows of a store.
 * @throws Fail if the directory is not a member's; BackendError if it is damaged, or the member still runs after --timeout
 */
export function withReadOnlyStore<T>(
  env: RealEnv,
  context: Context,
  dataDir: string,
  work: (store: ReadOnlyStore) => Promise<T>,
): Promise<T> {
  return withStoredRows(env, context, dataDir, undefined, (rows) =>
    work(readOnlyStore(rows, checkedCounters(rows), env.timers)),
  );
}

/**
 * Gives `work` the rows of a store as they are on disk, and the store's directory.
 * @param onDamage gets each damaged place in a file, and reading goes on with what is left
 */
export async function withStoredRows<T>(
  env: RealEnv,
  context: Context,
  dataDir: string,
  onDamage: ((what: string) => void) | undefined,
  work: (rows: StoredRows, dir: string) => Promise<T>,
): Promise<T> {
  const folder = storeFolderOf(dataDir);
  for (const end = lockDeadline(context); ; await sleep(LOCK_RETRY_MS)) {
    const dir = currentStore(env, folder, onDamage);
    const unlock = await lockStore(dir);
    if (unlock === null) {
      if (performance.now() < end) continue;
      const text = `backend: ${dir}: another process has it open; stop the member first`;
      throw new BackendError('ERR_LOCKED', text);
    }
    try {
      const files = new LevelFiles(dir, onDamage);
      return await work(withValues(env.disk, dir, files.rows.bind(files), onDamage), dir);
    } finally {
      await unlock();
    }
  }
}

function currentStore({ disk }: RealEnv, folder: string, onDamage?: (what: string) => void): string {
  try {
    return `${folder}/${readKeelFile(disk, folder)?.store}`;
  } catch (err) {
    const [only, another] = disk.list(folder).filter((name) => /^db-\d+$/.test(name));
    if (onDamage === undefined || (err as BackendError).code !== 'ERR_CORRUPT' || !only || another) throw err;
    onDamage((err as Error).message);
    return `${folder}/${only}`;
  }
}

/** Reads a stopped member's store without writing to its data directory, which may be on a read-only or failing disk. */
import type { RealEnv } from '../../base/env/real-env.js';
import type { OnDamage } from '../../base/leveldb/manifest.js';
import { LevelFiles } from '../../base/leveldb/stored-files.js';
import type { BackendError, ReadOnlyStore, StoredRows } from '../../store/storage/backend/index.js';
import { checkedCounters, readKeelFile, readOnlyStore, withValues } from '../../store/storage/backend/index.js';
import type { Context } from '../common/context.js';
import { inUse, storeFolderOf, whileStopped } from './stopped-store.js';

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
  onDamage: OnDamage | undefined,
  work: (rows: StoredRows, dir: string) => Promise<T>,
): Promise<T> {
  const folder = storeFolderOf(dataDir);
  // The file KEEL has no rows, and a row whose value cannot be read is still listed.
  const onOtherDamage = onDamage && ((what: string) => onDamage(what, false));
  return whileStopped(env, context, dataDir, 'shared', async () => {
    const dir = currentStore(env, folder, onOtherDamage);
    const unlock = env.disk.lock(`${dir}/LOCK`, 'shared');
    if (unlock === null) throw inUse(dir);
    try {
      const files = new LevelFiles(dir, onDamage);
      return await work(withValues(env.disk, dir, files.rows.bind(files), onOtherDamage), dir);
    } finally {
      unlock();
    }
  });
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

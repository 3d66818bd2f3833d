import { formatDurationMs } from '../../base/go/duration.js';
import { inspect, storeFolder } from '../../store/embed/offline.js';
import { BackendError } from '../../store/storage/backend/index.js';
import { done, withEnv } from '../../tools/offline/env.js';
import { Exit, Fail } from '../../tools/terminal/fail.js';
import { formatBytes } from '../../tools/terminal/format-bytes.js';
import type { Context } from '../common/context.js';
import { FlagError } from '../common/flags.js';
import { log } from './log.js';
import { withStore } from './stopped-store.js';

/** Runs `defrag`: frees the space of deleted rows in a stopped member's store. */
export async function runDefrag(context: Context): Promise<void> {
  const { flags, io } = context;
  if (!flags.changed('data-dir')) throw new FlagError('required flag(s) "data-dir" not set');
  const dataDir = flags.string('data-dir');
  const path = storeFolder(dataDir);
  try {
    await withEnv((env) => {
      const { etcd, hasOwnFiles } = inspect(env.disk, { dataDir });
      if (etcd === 'used' || (etcd === 'unused' && !hasOwnFiles))
        throw new Error('it holds an etcd database; use "etcdutl defrag"');
      return withStore(env, context, dataDir, async (backend) => {
        const start = performance.now();
        const before = backend.size;
        const sizes = () => ({
          'current-db-size-bytes': backend.size,
          'current-db-size': formatBytes(backend.size),
          'current-db-size-in-use-bytes': backend.sizeInUse,
          'current-db-size-in-use': formatBytes(backend.sizeInUse),
        });
        log(io, 'info', 'defragmenting', { path, ...sizes() });
        await done<null>((cb) => backend.defragment((err) => cb(err, null)));
        log(io, 'info', 'finished defragmenting directory', {
          path,
          'current-db-size-bytes-diff': backend.size - before,
          ...sizes(),
          took: formatDurationMs(performance.now() - start),
        });
      });
    });
  } catch (err) {
    if (err instanceof FlagError) throw err;
    const running = err instanceof BackendError && err.code === 'ERR_LOCKED';
    const why = running ? 'the member is running; to defragment it, use "keelctl defrag"' : (err as Error).message;
    throw new Fail(Exit.ERROR, `Failed to defragment etcd data[${dataDir}] (${why})`);
  }
}

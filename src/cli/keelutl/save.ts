import { Sha256 } from '../../base/util/bytes/sha.js';
import { openPinSnapshot } from '../../store/embed/offline.js';
import type { SnapshotFile } from '../../store/server/index.js';
import type { ReadOnlyStore } from '../../store/storage/backend/index.js';
import { done, withEnv } from '../../tools/offline/env.js';
import { badArgs, Exit, Fail } from '../../tools/terminal/fail.js';
import { formatBytes } from '../../tools/terminal/format-bytes.js';
import { Progress } from '../../tools/terminal/progress.js';
import { exitOnInterrupt, saveFile } from '../../tools/terminal/save-file.js';
import type { Context } from '../common/context.js';
import { log } from './log.js';
import { withReadOnlyStore } from './read-store.js';
import { withSalvagedStore } from './salvage.js';
import { hasDiverged } from './stopped-store.js';

const DIVERGED =
  'this member has diverged from the majority, so its keys may be wrong; ' +
  'save the data directory of another member, or give --skip-damaged to save this one anyway';

/** Runs `snapshot save`: writes the store of a stopped member to a snapshot file. */
export async function runSave(context: Context, args: string[]): Promise<void> {
  const { flags, io } = context;
  const dataDir = flags.string('data-dir');
  if (dataDir === '') throw badArgs('--data-dir is required; for a running member, use `keelctl snapshot save`');
  const path = args[0]!;
  exitOnInterrupt(io, () => `interrupted; ${path} was not written`);
  await withEnv(async (env) => {
    const save = async (store: ReadOnlyStore): Promise<void> => {
      const file = await done<SnapshotFile>((cb) =>
        openPinSnapshot(store, env.timers, { ok: (f) => cb(null, f), fail: (err) => cb(err, null) }),
      );
      const progress = new Progress(io);
      try {
        await writeSnapshotFile(path, file, progress);
      } finally {
        progress.clear();
        file.close();
      }
      log(io, 'info', 'saved', { path, size: formatBytes(file.size), 'applied-index': file.index });
      io.out(`Snapshot saved at ${path}\nServer version ${file.version}\n`);
    };
    if (flags.bool('skip-damaged')) return withSalvagedStore(env, context, dataDir, save);
    const saveIfSound = (store: ReadOnlyStore): Promise<void> => {
      if (hasDiverged(env, dataDir)) throw new Fail(Exit.ERROR, `${dataDir}: ${DIVERGED}`);
      return save(store);
    };
    await withReadOnlyStore(env, context, dataDir, saveIfSound).catch((err: Error & { code?: string }) => {
      if (err instanceof Fail || NOT_DAMAGE.has(err.code)) throw err;
      throw new Fail(Exit.ERROR, `${err.message}; --skip-damaged saves all that is intact, and lists what is lost`);
    });
  });
}

/** Codes of errors that --skip-damaged does not get past. */
const NOT_DAMAGE: ReadonlySet<unknown> = new Set(['ERR_LOCKED', 'ERR_FORMAT', 'EACCES', 'ENOSPC', 'EDQUOT', 'EISDIR']);

export function writeSnapshotFile(path: string, file: SnapshotFile, progress: Progress): Promise<void> {
  return saveFile(path, async (write) => {
    const hash = new Sha256();
    for (let size = 0; ; ) {
      progress.show('Saving', size, file.size, formatBytes);
      const pages = await done<Buffer[] | null>((cb) => file.next(cb));
      if (pages === null) break;
      for (const page of pages) {
        hash.update(page);
        write(page);
        size += page.length;
      }
    }
    write(hash.digest());
  });
}

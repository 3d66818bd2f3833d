import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { renameDurably } from '../../base/util/files/durable-file.js';
import { isoTime } from '../../base/util/text/iso-time.js';
import { openClientSnapshot } from '../../store/embed/offline.js';
import type { SnapshotFile } from '../../store/server/index.js';
import { withState } from '../../tools/offline/backup-state.js';
import { done } from '../../tools/offline/env.js';
import { badArgs, Exit, Fail } from '../../tools/terminal/fail.js';
import { formatBytes } from '../../tools/terminal/format-bytes.js';
import { Progress } from '../../tools/terminal/progress.js';
import type { Context } from '../common/context.js';
import { targetOf, withBackup } from '../common/with-backup.js';
import { writeSnapshotFile } from './save.js';

/** Runs `backup export`. The state is built in a folder beside the file. */
export async function runExport(context: Context, args: string[]): Promise<void> {
  const { io } = context;
  const [url, path] = args;
  if (!url || !path) throw badArgs('backup export requires two arguments, the URL and the file to write');
  const job = { io, target: targetOf(context), folder: `${path}.part-`, interrupted: `${path} was not written` };
  mustNotExist(path);
  await withBackup(context, url, (backup) =>
    withState(backup, job, async (replica, { revision, time }, dir) => {
      const { timers } = backup.env;
      const file = await done<SnapshotFile>((cb) =>
        openClientSnapshot(replica.backend, timers, { ok: (made) => cb(null, made), fail: (err) => cb(err, null) }),
      );
      if (!io.isTerminal) io.err(`Saving (${formatBytes(file.size)})\n`);
      const progress = new Progress(io);
      await writeSnapshotFile(join(dir, 'snapshot'), file, progress).finally(() => {
        file.close();
        progress.clear();
      });
      mustNotExist(path);
      renameDurably(join(dir, 'snapshot'), path);
      io.out(`Snapshot of revision ${revision} (${isoTime(time)}) saved at ${path}\n`);
    }),
  );
}

function mustNotExist(path: string): void {
  if (existsSync(path)) throw new Fail(Exit.ERROR, `${path} exists; remove it, or name another file`);
}

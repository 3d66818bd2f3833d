import { existsSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { RealEnv } from '../../base/env/real-env.js';
import { isoTime } from '../../base/util/iso-time.js';
import type { ObjectStore } from '../../base/util/object-store.js';
import type { SnapshotFile } from '../../index.js';
import type { Catalog, Mark, Target } from '../../store/embed/offline.js';
import { openClientSnapshot, planFor, Replica, rebuild } from '../../store/embed/offline.js';
import { fsyncIfAllowed } from '../../store/storage/wal/index.js';
import type { Context } from '../ctl/context.js';
import { badArgs, Exit, Fail } from '../ctl/fail.js';
import { formatBytes } from '../ctl/format-bytes.js';
import type { Io } from '../ctl/io.js';
import { Progress } from '../ctl/progress.js';
import { finish, listText, withBackup } from './backup.js';
import { done } from './env.js';
import { reason } from './file.js';
import { writeSnapshotFile } from './save.js';

/** Runs `backup export`. The state is built in a folder beside the file, which is removed however the command ends. */
export async function runExport(context: Context, args: string[]): Promise<void> {
  const { flags, io } = context;
  const [url, path] = args;
  if (!url || !path || args.length > 2)
    throw badArgs('backup export requires two arguments, the URL and the file to write');
  const target = targetOf(context);
  mustNotExist(path);
  await withBackup(url, flags.string('history'), async (catalogs, store, env) => {
    const catalog = catalogs[0] as Catalog;
    if (catalogs.length > 1) {
      throw new Fail(
        Exit.ERROR,
        `${url} has several histories; choose one with --history NAME:\n${listText(catalogs).trimEnd()}`,
      );
    }
    planFor(catalog, new Set(), target);
    const dir = makeFolder(path);
    const remove = (): void => rmSync(dir, { recursive: true, force: true, maxRetries: 5 });
    io.onInterrupt?.(() => {
      remove();
      io.err(`\nError: interrupted; ${path} was not written\n`);
      process.exit(Exit.INTERRUPTED);
    });
    try {
      const { revision, time } = await build({ env, store, catalog, io, dir }, target);
      mustNotExist(path);
      renameSync(join(dir, 'snapshot'), path);
      fsyncIfAllowed(env.disk, dirname(path));
      io.out(`Snapshot of revision ${revision} (${isoTime(time)}) saved at ${path}\n`);
    } finally {
      remove();
    }
  });
}

function mustNotExist(path: string): void {
  if (existsSync(path)) throw new Fail(Exit.ERROR, `${path} exists; remove it, or name another file`);
}

function makeFolder(path: string): string {
  try {
    return mkdtempSync(`${path}.part-`);
  } catch (err) {
    throw new Fail(Exit.ERROR, `cannot write to ${dirname(path)}: ${reason(err)}`);
  }
}

function targetOf({ flags }: Context): Target {
  if (flags.changed('revision') && flags.changed('time')) throw badArgs('give --revision or --time, not both');
  if (flags.changed('time')) return { time: parseTime(flags.string('time')) };
  if (!flags.changed('revision')) return 'newest';
  if (flags.int('revision') < 1) throw badArgs('--revision must be 1 or more');
  return { revision: flags.int('revision') };
}

/** Takes RFC 3339. A time without a zone is refused: an hour's error would restore the mistake along with the data. */
function parseTime(text: string): number {
  const [, day, clock, zone] =
    /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?) ?(Z|[+-]\d\d:?\d\d)$/i.exec(text) ?? [];
  const time = Date.parse(`${day}T${clock?.replace(',', '.')}${zone?.toUpperCase()}`);
  // Date.parse takes 30 February for a day in March.
  if (Number.isNaN(time) || !isoTime(Date.parse(day as string)).startsWith(day as string)) {
    throw badArgs(
      `--time ${JSON.stringify(text)} is no time with a zone, such as 2026-12-26T17:00:00Z or 2026-12-26T18:00:00+01:00`,
    );
  }
  return time;
}

interface Job {
  readonly env: RealEnv;
  readonly store: ObjectStore;
  readonly catalog: Catalog;
  readonly io: Io;
  readonly dir: string;
}

const STEPS = { snapshot: 'Reading the snapshot', log: 'Applying the log' };

/** Writes `<dir>/snapshot`. */
async function build({ env, store, catalog, io, dir }: Job, target: Target): Promise<Mark> {
  const progress = new Progress(io);
  let current = '';
  /** A log file gets a line for each step, in place of the bar. */
  const announce = (step: string, total: number): void => {
    if (step !== current && !io.isTerminal) io.err(`${step} (${formatBytes(total)})\n`);
    current = step;
  };
  const replica = await finish(Replica.create(env, join(dir, 'store')));
  try {
    const mark = await finish(
      rebuild(replica, store, catalog, target, {
        onProgress: (step, bytes, total) => {
          announce(STEPS[step], total);
          progress.show(STEPS[step], bytes, total, formatBytes);
        },
        onDamage: (message) => {
          progress.clear();
          io.err(`Warning: ${message}\n`);
        },
      }),
    );
    const file = await done<SnapshotFile>((cb) =>
      openClientSnapshot(replica.backend, env.timers, { ok: (made) => cb(null, made), fail: (err) => cb(err, null) }),
    );
    announce('Saving', file.size);
    await writeSnapshotFile(join(dir, 'snapshot'), file, progress).finally(() => file.close());
    return mark;
  } finally {
    progress.clear();
    await finish(replica.close());
  }
}

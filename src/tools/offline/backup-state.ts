/** Rebuilds a state of a backup in a temporary folder, and reads its keys. */

import { mkdtempSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { causeOf } from '../../base/util/files/system-error.js';
import { KeyValue, makeRangeRequest } from '../../base/wire/index.js';
import type { Catalog, HistoryMark, Target } from '../../store/embed/offline.js';
import { Replica, rebuild } from '../../store/embed/offline.js';
import type { KeyRange } from '../keys/ranges.js';
import { onWire } from '../keys/ranges.js';
import { Exit, Fail } from '../terminal/fail.js';
import { formatBytes } from '../terminal/format-bytes.js';
import type { Io } from '../terminal/io.js';
import { Progress } from '../terminal/progress.js';
import type { OpenBackup } from './open-backup.js';
import { finish, listText } from './open-backup.js';

const PAGE_KEYS = 10_000;

export interface StateJob {
  readonly io: Io;
  readonly target: Target;
  /** Start of the path of the temporary folder. */
  readonly folder: string;
  /** What the user is told after Ctrl-C. Without it, the caller handles signals, and removes the folder at an exit. */
  readonly interrupted?: string;
  /** See `Replica.onRow`. */
  readonly onRow?: Replica['onRow'];
}

/** Gives `work` the state, and the folder that holds it. The folder is removed however the command ends. */
export async function withState(
  { env, url, archive, catalogs }: OpenBackup,
  { io, target, folder, interrupted, onRow = null }: StateJob,
  work: (replica: Replica, mark: HistoryMark, dir: string) => Promise<void>,
): Promise<void> {
  if (catalogs.length > 1) {
    throw new Fail(
      Exit.ERROR,
      `${url} has several histories; choose one with --history NAME:\n${listText(catalogs).trimEnd()}`,
    );
  }
  const dir = makeFolder(folder);
  const remove = (): void => rmSync(dir, { recursive: true, force: true, maxRetries: 5 });
  if (interrupted !== undefined) {
    io.onInterrupt?.(() => {
      remove();
      io.err(`\nError: interrupted; ${interrupted}\n`);
      process.exit(Exit.INTERRUPTED);
    });
  }
  try {
    const replica = await finish(Replica.create(env, join(dir, 'store')));
    replica.onRow = onRow;
    try {
      const progress = new Progress(io);
      const rebuilding = rebuild(replica, archive, catalogs[0] as Catalog, target, eventsOf(io, progress));
      await work(replica, await finish(rebuilding).finally(() => progress.clear()), dir);
    } finally {
      await finish(replica.close());
    }
  } finally {
    remove();
  }
}

function makeFolder(prefix: string): string {
  try {
    return mkdtempSync(prefix);
  } catch (err) {
    throw new Fail(Exit.ERROR, `cannot write to ${dirname(prefix)}: ${causeOf(err)}`);
  }
}

function eventsOf(io: Io, progress: Progress): Parameters<typeof rebuild>[4] {
  let current = '';
  return {
    onProgress: (step, done, total) => {
      const [label, format] =
        step === 'snapshot' ? ['Reading the snapshot', formatBytes] : ['Applying the log', String];
      // A log file gets a line for each step, in place of the bar.
      if (step !== current && !io.isTerminal) io.err(step === 'log' ? `${label}\n` : `${label} (${format(total)})\n`);
      current = step;
      progress.show(label, done, total, format);
    },
    onWarning: (message) => {
      progress.clear();
      io.err(`Warning: ${message}\n`);
    },
  };
}

/** Holds one page of names and one value at a time. */
export function* keysOf({ mvcc }: Replica, range: KeyRange, revision = 0): Generator<KeyValue> {
  const read = (request: object): KeyValue[] => {
    const result = mvcc.range({ ...makeRangeRequest(), revision, ...request });
    if (typeof result === 'string') throw new Error(`the keys of the backup cannot be read: ${result}`);
    return result.kvs.map((row) => KeyValue.decode(Buffer.from(row)));
  };
  const { rangeEnd } = onWire(range);
  for (let from = range.start; ; ) {
    const page = read({ key: from, rangeEnd, limit: PAGE_KEYS, keysOnly: true });
    for (const { key } of page) yield* read({ key });
    if (page.length < PAGE_KEYS) return;
    from = `${(page.at(-1) as KeyValue).key}\0`;
  }
}

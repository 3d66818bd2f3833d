import type { RealEnv } from '../../base/env/real-env.js';
import { flawOfBackupUrl } from '../../base/util/backup-url.js';
import { isoTime } from '../../base/util/iso-time.js';
import type { ObjectStore } from '../../base/util/object-store.js';
import type { Catalog, Range, Task } from '../../store/embed/offline.js';
import {
  missingFiles,
  rangesOf,
  readCatalogs,
  restorableText,
  runTask,
  verifyHistory,
} from '../../store/embed/offline.js';
import type { Context } from '../ctl/context.js';
import { badArgs, Exit, Fail } from '../ctl/fail.js';
import { formatBytes } from '../ctl/format-bytes.js';
import { Json } from '../ctl/printers/json.js';
import type { Output } from '../ctl/printers/output.js';
import { Printer } from '../ctl/printers/printer.js';
import { Progress } from '../ctl/progress.js';
import { done, withEnv } from './env.js';

export function finish<T>(task: Task<T>): Promise<T> {
  return done<T>((cb) => runTask(task, cb));
}

/**
 * Gives `work` the histories at a URL, or the one that `chosen` names.
 * @throws Fail if there is none
 */
export function withBackup(
  url: string,
  chosen: string,
  work: (catalogs: Catalog[], store: ObjectStore, env: RealEnv) => Promise<void>,
): Promise<void> {
  const flaw = flawOfBackupUrl(url);
  if (flaw !== null) throw badArgs(`the URL of a backup ${flaw}`);
  return withEnv(async (env) => {
    const store = env.openObjects(url);
    try {
      const all = await finish(readCatalogs(store));
      if (all.length === 0) throw new Fail(Exit.ERROR, `${url} has no backup; give the --backup-url of the members`);
      const catalogs = all.filter(({ history }) => chosen === '' || history === chosen);
      if (catalogs.length === 0)
        throw new Fail(Exit.ERROR, `${url} has no history ${chosen}. It has:\n${listText(all)}`.trimEnd());
      await work(catalogs, store, env);
    } finally {
      store.close();
    }
  });
}

/** Runs `backup list`, which reads names alone. */
export async function runList({ flags, io }: Context, args: string[]): Promise<void> {
  if (args.length !== 1) throw badArgs('backup list requires exactly one argument, the URL');
  const printer = new Printer(flags.string('write-out'), false, io);
  await withBackup(args[0]!, '', async (catalogs) => {
    printer.print(LIST, catalogs);
    for (const problem of catalogs.flatMap(missingFiles)) io.err(`Warning: ${problem}\n`);
  });
}

function bytesOf({ snapshots, logs }: Catalog): number {
  return [...snapshots, ...logs].reduce((sum, file) => sum + file.size, 0);
}

export function listText(catalogs: readonly Catalog[]): string {
  const lines = catalogs.flatMap((catalog) => [
    `history ${catalog.history} (snapshots: ${catalog.snapshots.length}, log files: ${catalog.logs.length}, ${formatBytes(bytesOf(catalog))})`,
    ...rangesOf(catalog).flatMap(({ from, to }, i, ranges) => {
      const before = ranges[i - 1]?.to;
      const gap =
        before && `  gap after revision ${before.revision}, from ${isoTime(before.time)} to ${isoTime(from.time)}`;
      return [
        ...(gap ? [gap] : []),
        `  revisions ${from.revision} to ${to.revision}, from ${isoTime(from.time)} to ${isoTime(to.time)}`,
      ];
    }),
  ]);
  return lines.map((line) => `${line}\n`).join('');
}

function rangeFields({ from, to }: Range) {
  return {
    firstRevision: from.revision,
    lastRevision: to.revision,
    firstTime: isoTime(from.time),
    lastTime: isoTime(to.time),
  };
}

const LIST: Output<readonly Catalog[]> = {
  simple: listText,
  rows: (catalogs) => ({
    header: ['history', 'first revision', 'last revision', 'first time', 'last time'],
    rows: catalogs.flatMap((catalog) =>
      rangesOf(catalog).map((range) => [catalog.history, ...Object.values(rangeFields(range)).map(String)]),
    ),
  }),
  json: (catalogs) => {
    const histories = catalogs.map((catalog) => ({
      history: catalog.history,
      snapshots: catalog.snapshots.length,
      logFiles: catalog.logs.length,
      bytes: bytesOf(catalog),
      ranges: rangesOf(catalog).map(rangeFields),
    }));
    return new Json(JSON.stringify(histories));
  },
};

/** Runs `backup verify`. @throws Fail if a file is missing or damaged */
export async function runVerify({ flags, io }: Context, args: string[]): Promise<void> {
  if (args.length !== 1) throw badArgs('backup verify requires exactly one argument, the URL');
  await withBackup(args[0]!, flags.string('history'), async (catalogs, store) => {
    const progress = new Progress(io);
    let count = 0;
    for (const catalog of catalogs) {
      const total = bytesOf(catalog);
      let bytes = 0;
      const onRead = (more: number): void => progress.show('Verifying', (bytes += more), total, formatBytes);
      const { problems, intact } = await finish(verifyHistory(store, catalog, onRead)).finally(() => progress.clear());
      const verdict =
        problems.length === 0 ? ' no file is missing or damaged' : problems.map((text) => `\n  ${text}`).join('');
      io.out(`history ${catalog.history}:${verdict}\n${restorableText(intact)}\n`);
      count += problems.length;
    }
    if (count > 0) throw new Fail(Exit.ERROR, `files of the backup are missing or damaged (problems: ${count})`);
  });
}

import { readFileSync } from 'node:fs';
import { findBadIdentity } from '../../base/env/backup/real-packer.js';
import type { RealEnv } from '../../base/env/real-env.js';
import { backupUrlError } from '../../base/util/backup-url.js';
import { isoTime } from '../../base/util/iso-time.js';
import { identitiesIn } from '../../base/util/packer.js';
import type { Archive, Catalog, Range, Task } from '../../store/embed/offline.js';
import { rangeText, readCatalogs, runTask, verifyHistory } from '../../store/embed/offline.js';
import type { Context } from '../ctl/context.js';
import { badArgs, Exit, Fail } from '../ctl/fail.js';
import { formatBytes } from '../ctl/format-bytes.js';
import type { Io } from '../ctl/io.js';
import { Json } from '../ctl/printers/json.js';
import type { Output } from '../ctl/printers/output.js';
import { Printer } from '../ctl/printers/printer.js';
import { Progress } from '../ctl/progress.js';
import { done, withEnv } from './env.js';
import { reason } from './file.js';

export function finish<T>(task: Task<T>): Promise<T> {
  return done<T>((cb) => runTask(task, cb));
}

/** An open backup, with the histories that the command is to work on. */
export interface OpenBackup {
  readonly env: RealEnv;
  readonly url: string;
  readonly archive: Archive;
  readonly catalogs: readonly Catalog[];
}

/**
 * Gives `work` the histories at a URL, or the one that --history names.
 * @throws Fail if there is none
 */
export async function withBackup(
  { flags, io }: Context,
  url: string,
  work: (backup: OpenBackup) => Promise<void>,
): Promise<void> {
  const flaw = backupUrlError(url);
  if (flaw !== null) throw badArgs(`the URL of a backup ${flaw}`);
  const chosen = flags.changed('history') ? flags.string('history') : '';
  const keyFiles = new Set(flags.changed('identity') ? flags.strings('identity') : []);
  const identities = await Promise.all([...keyFiles].map((path) => readIdentities(path, io)));
  let warnedAt = Number.NEGATIVE_INFINITY;
  const onWait = (why: string): void => {
    if (performance.now() - warnedAt < 30_000) return;
    warnedAt = performance.now();
    io.err(`Warning: ${why}; trying again\n`);
  };
  await withEnv(async (env) => {
    const store = env.openObjects(url, { onWait, onWarning: (text) => io.err(`Warning: ${text}\n`) });
    try {
      const catalogs = await finish(readCatalogs(store, chosen));
      if (catalogs.length === 0) {
        const all = await finish(readCatalogs(store));
        if (all.length === 0) throw new Fail(Exit.ERROR, `${url} has no backup; give the --backup-url of the members`);
        throw new Fail(Exit.ERROR, `${url} has no history ${chosen}. It has:\n${listText(all)}`.trimEnd());
      }
      await work({ env, url, catalogs, archive: { store, packer: env.packer, identities: identities.flat() } });
    } finally {
      store.close();
    }
  });
}

/** Reads a file of age-keygen, or standard input for `-`. Its lines are never quoted in an error. */
async function readIdentities(path: string, io: Io): Promise<string[]> {
  let text: string;
  try {
    text = String(path === '-' ? await io.readAll() : readFileSync(path));
  } catch (err) {
    throw badArgs(`--identity must name a file with a secret key, and that file cannot be read: ${reason(err)}`);
  }
  const keys = identitiesIn(text);
  if (keys.length > 0 && (await findBadIdentity(keys)) < 0) return keys;
  throw badArgs(
    `--identity ${path} must have secret keys in the age format, which begin with AGE-SECRET-KEY-, and nothing else`,
  );
}

/** Runs `backup list`, which reads names alone. */
export async function runList(context: Context, args: string[]): Promise<void> {
  const { flags, io } = context;
  if (args.length !== 1) throw badArgs('backup list requires exactly one argument, the URL');
  const printer = new Printer(flags.string('write-out'), io);
  await withBackup(context, args[0]!, async ({ catalogs }) => {
    printer.print(LIST, catalogs);
    for (const problem of catalogs.flatMap(({ problems }) => problems)) io.err(`Warning: ${problem}\n`);
    // That a whole history is unencrypted shows in its line.
    for (const catalog of catalogs) if (catalog.unencryptedFiles < filesOf(catalog)) warnOfUnencrypted(io, catalog);
  });
}

function filesOf({ snapshots, logFiles }: Catalog): number {
  return snapshots.length + logFiles;
}

function warnOfUnencrypted(io: Context['io'], catalog: Catalog): void {
  const { history, unencryptedFiles, newestUnencrypted: newest } = catalog;
  if (newest === null) return;
  io.err(
    `Warning: ${unencryptedFiles} of the ${filesOf(catalog)} files of history ${history} are unencrypted; ` +
      `the newest of them has revision ${newest.revision}, of ${isoTime(newest.time)}\n`,
  );
}

function summaryText({ snapshots, logFiles, bytes, unencryptedFiles }: Catalog): string {
  const unencrypted = unencryptedFiles > 0 ? `, unencrypted files: ${unencryptedFiles}` : '';
  return `snapshots: ${snapshots.length}, log files: ${logFiles}, ${formatBytes(bytes)}${unencrypted}`;
}

export function listText(catalogs: readonly Catalog[]): string {
  const lines = catalogs.flatMap((catalog) => [
    `history ${catalog.history} (${summaryText(catalog)})`,
    ...catalog.ranges.flatMap(({ from, to }, i, ranges) => {
      const before = ranges[i - 1]?.to;
      const gap =
        before && `  gap after revision ${before.revision}, from ${isoTime(before.time)} to ${isoTime(from.time)}`;
      return [...(gap ? [gap] : []), `  ${rangeText({ from, to })}`];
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
      catalog.ranges.map((range) => [catalog.history, ...Object.values(rangeFields(range)).map(String)]),
    ),
  }),
  json: (catalogs) => {
    const histories = catalogs.map((catalog) => ({
      history: catalog.history,
      snapshots: catalog.snapshots.length,
      logFiles: catalog.logFiles,
      bytes: catalog.bytes,
      unencryptedFiles: catalog.unencryptedFiles,
      ranges: catalog.ranges.map(rangeFields),
    }));
    return new Json(JSON.stringify(histories));
  },
};

/** Runs `backup verify`. @throws Fail if a file is missing or damaged */
export async function runVerify(context: Context, args: string[]): Promise<void> {
  const { io } = context;
  if (args.length !== 1) throw badArgs('backup verify requires exactly one argument, the URL');
  await withBackup(context, args[0]!, async ({ catalogs, archive }) => {
    const progress = new Progress(io);
    let count = 0;
    for (const catalog of catalogs) {
      let bytes = 0;
      const onRead = (more: number): void => progress.show('Verifying', (bytes += more), catalog.bytes, formatBytes);
      const { checked, unopenedFiles } = await finish(verifyHistory(archive, catalog, onRead)).finally(() =>
        progress.clear(),
      );
      const { problems, restorableText } = checked;
      const verdict =
        problems.length === 0 ? ' no file is missing or damaged' : problems.map((text) => `\n  ${text}`).join('');
      io.out(`history ${catalog.history}:${verdict}\n${restorableText}\n`);
      warnOfUnencrypted(io, checked);
      if (unopenedFiles > 0) {
        io.err(
          `Warning: ${unopenedFiles} encrypted files were checked by their checksums alone; give --identity to test the key too\n`,
        );
      }
      count += problems.length;
    }
    if (count > 0) throw new Fail(Exit.ERROR, `files of the backup are missing or damaged (problems: ${count})`);
  });
}

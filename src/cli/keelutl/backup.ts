import { isoTime } from '../../base/util/text/iso-time.js';
import type { Catalog, Range } from '../../store/embed/offline.js';
import { verifyHistory } from '../../store/embed/offline.js';
import { finish, listText } from '../../tools/offline/open-backup.js';
import { Exit, Fail } from '../../tools/terminal/fail.js';
import { formatBytes } from '../../tools/terminal/format-bytes.js';
import { Progress } from '../../tools/terminal/progress.js';
import type { Context } from '../common/context.js';
import { Json } from '../common/printers/json.js';
import type { Output } from '../common/printers/output.js';
import { Printer } from '../common/printers/printer.js';
import { withBackup } from '../common/with-backup.js';

/** Runs `backup list`, which reads names alone. */
export async function runList(context: Context, args: string[]): Promise<void> {
  const { flags, io } = context;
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

import { existsSync } from 'node:fs';
import type { FileStatus } from '../../store/storage/bbolt/index.js';
import { BboltReader, fileStatus } from '../../store/storage/bbolt/index.js';
import { withDatabaseFile } from '../../tools/offline/file.js';
import { Exit, Fail } from '../../tools/terminal/fail.js';
import { formatBytes } from '../../tools/terminal/format-bytes.js';
import type { Context } from '../common/context.js';
import { jsonObject } from '../common/printers/json.js';
import type { Output } from '../common/printers/output.js';
import { Printer } from '../common/printers/printer.js';

/** Runs `snapshot status` on a snapshot or the database file of a stopped etcd member. */
export async function runStatus(context: Context, args: string[]): Promise<void> {
  const printer = new Printer(context.flags.string('write-out'), context.io);
  const path = args[0]!;
  if (!existsSync(path)) throw new Fail(Exit.ERROR, `stat ${path}: no such file or directory`);
  printer.print(STATUS, await withDatabaseFile(path, (file) => fileStatus(new BboltReader(file))));
}

const STATUS: Output<FileStatus> = {
  rows: ({ hash, revision, totalKey, totalSize, version }) => ({
    header: ['hash', 'revision', 'total keys', 'total size', 'version'],
    rows: [[hash.toString(16), String(revision), String(totalKey), formatBytes(totalSize), version]],
  }),
  fields: ({ hash, revision, totalKey, totalSize, version }) => [
    ['Hash', hash],
    ['Revision', revision],
    ['Keys', totalKey],
    ['Size', totalSize],
    ['Version', version],
  ],
  json: ({ hash, revision, totalKey, totalSize, version }) =>
    jsonObject(Object.entries({ hash, revision, totalKey, totalSize, version })),
};

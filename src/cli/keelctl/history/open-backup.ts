import type { BackupJob } from '../../../tools/undo/sources/backup.js';
import { BackupReader } from '../../../tools/undo/sources/backup.js';
import type { Past } from '../../../tools/undo/sources/past.js';
import type { Source } from '../../../tools/undo/sources/state.js';
import type { Context } from '../../common/context.js';
import { parseTime, withBackup } from '../../common/with-backup.js';

/** Each command takes a revision with the first of these flags that it has. */
const REVISION_FLAGS = ['rev', 'from', 'to'];

/** Rebuilds the store of --backup up to a revision or a time, and gives `work` its states. */
export function withRebuiltBackup(
  context: Context,
  job: BackupJob,
  work: (source: Source) => Promise<void>,
): Promise<void> {
  return withBackupReader(context, job, (reader) => reader.withSource(work));
}

/** Gives `work` the changes in --backup up to a revision or a time. */
export function withBackupPast(context: Context, job: BackupJob, work: (past: Past) => Promise<void>): Promise<void> {
  return withBackupReader(context, job, work);
}

function withBackupReader(
  context: Context,
  job: BackupJob,
  work: (reader: BackupReader) => Promise<void>,
): Promise<void> {
  const { flags, io } = context;
  const byTime = flags.changed('time') ? { time: parseTime(flags.string('time')) } : 'newest';
  const target = job.revision === null ? byTime : { revision: job.revision };
  const flag = `--${REVISION_FLAGS.find((name) => flags.specs.some((spec) => spec.name === name))}`;
  const flagNames = { identity: '--identity', target: `${flag} or --time`, exactTarget: flag };
  return withBackup(context, flags.string('backup'), (backup) =>
    work(new BackupReader(io, { ...backup, archive: { ...backup.archive, flagNames } }, job, target)),
  );
}

/** Chooses where the old state comes from. The readers of files are loaded only when a flag asks for them. */

import type { KeyRange } from '../../../tools/keys/ranges.js';
import { badArgs } from '../../../tools/terminal/fail.js';
import type { Live } from '../../../tools/undo/sources/live.js';
import type { Past } from '../../../tools/undo/sources/past.js';
import type { Source } from '../../../tools/undo/sources/state.js';
import { withWorkFolder } from '../../../tools/undo/sources/work-folder.js';
import type { Context } from '../../common/context.js';
import type { Flags } from '../../common/flags.js';

export function readsFile(flags: Flags): boolean {
  return flags.changed('snapshot') || flags.changed('backup');
}

/**
 * Checks that the flags for files fit together.
 * @param spelling how the command takes the revision, such as `--from REV`
 */
export function checkFileFlags(flags: Flags, revision: number | null, spelling: string): void {
  if (flags.changed('snapshot') && flags.changed('backup')) throw badArgs('give --snapshot or --backup, not both');
  for (const name of ['time', 'history', 'identity']) {
    if (flags.changed(name) && !flags.changed('backup')) throw badArgs(`--${name} needs --backup URL`);
  }
  if (revision !== null && flags.changed('time')) throw badArgs(`give ${spelling} or --time, not both`);
}

/** Checks that the flags name exactly one old state. */
export function checkSourceFlags(flags: Flags, revision: number | null, spelling: string): void {
  checkFileFlags(flags, revision, spelling);
  if (revision === null && !flags.changed('snapshot') && !flags.changed('time')) {
    const other = flags.changed('backup') ? '--time T' : '--snapshot FILE';
    throw badArgs(`give the old state as ${spelling} or ${other}; the command history lists the revisions`);
  }
}

/** @param revision the newest one that `work` reads, or null if the source decides it */
export function withSource(
  context: Context,
  live: Live,
  revision: number | null,
  work: (source: Source) => Promise<void>,
): Promise<void> {
  const { flags, io } = context;
  const { parts } = live;
  if (!readsFile(flags)) return work(live);
  // Rebuilding a large backup can take longer than the cluster keeps its history.
  const refreshed = (source: Source): Promise<void> => live.refresh().then(() => work(source));
  return withWorkFolder(io, async (dir) =>
    flags.changed('snapshot')
      ? (await import('../../../tools/undo/sources/snapshot.js')).withSnapshot(
          { io, path: flags.string('snapshot'), parts, dir },
          refreshed,
        )
      : (await import('./open-backup.js')).withRebuiltBackup(context, { revision, parts, dir }, refreshed),
  );
}

/** Gives `work` the changes in the file that the flags name. The revision is as for `withSource`. */
export function withPast(
  context: Context,
  range: KeyRange,
  revision: number | null,
  work: (past: Past) => Promise<void>,
): Promise<void> {
  const { flags, io } = context;
  const parts = [range];
  return withWorkFolder(io, async (dir) =>
    flags.changed('snapshot')
      ? (await import('../../../tools/undo/sources/snapshot.js')).withSnapshot(
          { io, path: flags.string('snapshot'), parts, dir },
          ({ past }) => work(past),
        )
      : (await import('./open-backup.js')).withBackupPast(context, { revision, parts, dir }, work),
  );
}

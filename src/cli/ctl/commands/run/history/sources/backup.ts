import { join } from 'node:path';
import type { Context } from '../../../../context.js';
import type { KeyRange } from '../../../../keys/ranges.js';
import { keysOf, parseTime, withState } from '../../../../offline/backup-state.js';
import { withBackup } from '../../../../offline/open-backup.js';
import type { Source, State } from './state.js';

export interface BackupJob {
  /** Null takes the state at --time. */
  readonly revision: number | null;
  readonly parts: readonly KeyRange[];
  readonly dir: string;
}

/** Rebuilds the store of --backup up to a revision or a time, and gives `work` its states. */
export function withRebuiltBackup(
  context: Context,
  { revision, parts, dir }: BackupJob,
  work: (source: Source) => Promise<void>,
): Promise<void> {
  const { flags, io } = context;
  const target = revision === null ? { time: parseTime(flags.string('time')) } : { revision };
  const job = { io, target, folder: join(dir, 'backup-'), interrupted: 'nothing was written' };
  return withBackup(context, flags.string('backup'), (backup) =>
    withState(backup, job, (replica, mark) => {
      const at = async (wanted: number): Promise<State> => ({
        revision: wanted,
        label: `revision ${wanted} of the backup`,
        async *keys() {
          for (const part of parts) yield* keysOf(replica, part, wanted);
        },
      });
      return work({ revision: mark.revision, at });
    }),
  );
}

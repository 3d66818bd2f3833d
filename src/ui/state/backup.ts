import { signal } from '@preact/signals';

export interface BackupState {
  /** Newest revision that can be restored, and the age of its write in seconds; null if there is none yet. */
  readonly revision: number;
  readonly age: number | null;
  /** Seconds for which the oldest write that cannot be restored has waited. */
  readonly lag: number;
}

/** As the leader sees it. Null if the leader has no --backup-url. */
export const backup = signal<BackupState | null>(null);

export function readBackup(metrics: string): void {
  const read = (name: string): number | null => {
    const text = new RegExp(`^keel_backup_${name} (\\S+)$`, 'm').exec(metrics)?.[1];
    return text === undefined ? null : Number(text);
  };
  const revision = read('revision');
  backup.value =
    revision === null ? null : { revision, age: read('newest_write_age_seconds'), lag: read('lag_seconds') ?? 0 };
}

import type { JSX } from 'preact';
import { backup } from '../state/backup.js';
import { duration, grouped } from './number-formats.js';

/** Seconds of lag from which the member's log warns too. */
const LATE_SECONDS = 10;

export function BackupLine(): JSX.Element | null {
  if (backup.value === null) return null;
  const { revision, age, lag } = backup.value;
  const isLate = lag >= LATE_SECONDS;
  const newest =
    age === null
      ? 'nothing can be restored yet'
      : `the newest write is ${duration(Math.round(age))} old (revision ${grouped(revision)})`;
  return (
    <p class="backup">
      <span class={`dot ${isLate ? 'warn' : 'good'}`} aria-hidden="true" />
      {`Backup: ${newest}${isLate ? `. It is ${duration(Math.round(lag))} behind` : ''}`}
    </p>
  );
}

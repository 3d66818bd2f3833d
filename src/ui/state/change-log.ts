import type { Bytes } from '../api/bytes.js';
import { preview } from '../api/bytes.js';
import type { Change } from '../api/watch.js';

/** Change without its value, so that a thousand of them take little memory. */
export interface ChangeRow {
  readonly type: 'put' | 'delete';
  readonly isNew: boolean;
  readonly key: Bytes;
  readonly preview: string;
  readonly bytes: number;
  readonly revision: number;
  /** ms; 0: the page did not see it happen. */
  readonly at: number;
}

/** Revisions that a new log looks back. Each may have changed more than a hundred keys. */
export const BACK = 100;
/** Revisions that are caught up with after an interruption. */
const MISSED_MAX = 1000;
const ROWS_MAX = 1000;
const PREVIEW = 160;

/** The last changes, without a hole: where one would arise, the log drops the rows before it. */
export class ChangeLog {
  /** The newest comes first. */
  rows: readonly ChangeRow[] = [];
  /** The revision at which a watch continues the log. */
  next = 0;

  /** Prepares for a new watch of a store that is at `revision`. */
  resume(revision: number): void {
    const missed = revision + 1 - this.next;
    if (this.next === 0 || missed < 0 || missed > MISSED_MAX) this.restart(Math.max(1, revision + 1 - BACK));
  }

  restart(next: number): void {
    this.rows = [];
    this.next = next;
  }

  /** @param since the changes up to this revision are older than the watch, so their time is unknown */
  add(changes: readonly Change[], since: number): void {
    const now = Date.now();
    const rows = changes.slice(-ROWS_MAX).map((change) => rowOf(change, change.entry.modRevision > since ? now : 0));
    this.rows = [...rows.reverse(), ...this.rows].slice(0, ROWS_MAX);
    if (rows[0] !== undefined) this.next = rows[0].revision + 1;
  }

  /** Lists the changes below a prefix, together with the last writes there, which the log may not reach back to. */
  below(prefix: Bytes, lastWrites: readonly ChangeRow[]): ChangeRow[] {
    const rows = this.rows.filter(({ key }) => key.startsWith(prefix));
    const seen = new Set(rows.map(({ revision, key }) => `${revision} ${key}`));
    const others = lastWrites.filter(({ revision, key }) => !seen.has(`${revision} ${key}`));
    return [...rows, ...others].sort((a, b) => b.revision - a.revision);
  }
}

export function rowOf({ type, entry }: Change, at = 0): ChangeRow {
  return {
    type,
    isNew: entry.version === 1,
    key: entry.key,
    preview: preview(entry.value, PREVIEW),
    bytes: entry.value.length,
    revision: entry.modRevision,
    at,
  };
}

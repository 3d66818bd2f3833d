import type { JSX } from 'preact';
import { Revision } from './revision.js';

/** A line of a list that shows the command that takes back a revision. */
export interface UndoLine {
  readonly undoRevision: number;
}

/** Adds a line above the rows of each revision that has deleted several keys. The rows of a revision must be adjacent. */
export function withUndoLines<T extends { readonly revision: number }>(
  rows: readonly T[],
  isDeletion: (row: T) => boolean,
): (T | UndoLine)[] {
  const deleted = new Map<number, number>();
  for (const { revision } of rows.filter(isDeletion)) deleted.set(revision, (deleted.get(revision) ?? 0) + 1);
  return rows.flatMap((row, i) => {
    const { revision } = row;
    const isFirst = rows[i - 1]?.revision !== revision;
    return isFirst && (deleted.get(revision) ?? 0) > 1 ? [{ undoRevision: revision }, row] : [row];
  });
}

export function UndoCommand({ revision, newest }: { readonly revision: number; readonly newest: number }): JSX.Element {
  return (
    <div class="row undo">
      <Revision of={revision} newest={newest} />
      <span>To take back this whole revision, run</span>
      <code>keelctl undo {revision}</code>
    </div>
  );
}

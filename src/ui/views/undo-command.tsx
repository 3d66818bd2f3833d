import type { JSX } from 'preact';
import { members } from '../state/members.js';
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

/** A member's URL goes into a shell, so it may have only the characters of a plain address. */
const PLAIN_URL = /^https?:\/\/([\w.-]+|\[[\da-f:.]+\]):\d+$/i;

/** Names a member, since the same revision of the cluster at keelctl's default endpoint is another change. */
export function undoCommand(revision: number): string {
  const url = members.value.find(({ status, url }) => status !== null && PLAIN_URL.test(url))?.url ?? 'URL';
  return `keelctl undo ${revision} --endpoints ${url.includes('[') ? `'${url}'` : url}`;
}

export function UndoCommand({ revision, newest }: { readonly revision: number; readonly newest: number }): JSX.Element {
  return (
    <div class="row undo">
      <Revision of={revision} newest={newest} />
      <span>To take back this whole revision, run</span>
      <code>{undoCommand(revision)}</code>
    </div>
  );
}

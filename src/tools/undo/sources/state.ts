import type { KeyValue } from '../../../base/wire/index.js';
import type { Selection } from '../selection.js';
import type { Past } from './past.js';
import { lastPresence } from './past.js';

/** The selected keys as they were at one revision. */
export interface State {
  readonly revision: number;
  /** Such as "revision 12 of the snapshot". */
  readonly label: string;
  /** Yields the keys in order. */
  keys(): AsyncGenerator<KeyValue>;
}

/** The cluster's history, a snapshot file or a backup. */
export interface Source {
  /** The newest revision that it has. */
  readonly revision: number;
  /** @throws Fail if it does not have the revision */
  at(revision: number): Promise<State>;
  /** Only a file has this. */
  readonly past?: Past;
}

/** Says that two states lack the selected keys. If a file has them at an older revision, the text names that revision. */
export async function absenceText(
  { past }: Source,
  old: State,
  otherLabel: string,
  { label, hint }: Selection,
): Promise<string> {
  const text = `neither ${old.label} nor ${otherLabel} has ${label}`;
  const revision = past === undefined ? null : await lastPresence(past, old.revision);
  if (past === undefined || revision === null) return text + hint;
  return `${text}; ${past.label} last has it at revision ${revision}, and the command history with ${past.flag} lists its changes`;
}

/** One key in two states. It exists in at least one of them. */
export interface Pair {
  readonly key: string;
  readonly before: KeyValue | undefined;
  readonly after: KeyValue | undefined;
}

/** Joins two states by key, in order. */
export async function* pairs(from: State, to: State): AsyncGenerator<Pair> {
  const [left, right] = [from.keys(), to.keys()];
  let before: KeyValue | undefined = (await left.next()).value;
  for await (const after of right) {
    for (; before !== undefined && before.key < after.key; before = (await left.next()).value) {
      yield { key: before.key, before, after: undefined };
    }
    const isInBoth = before?.key === after.key;
    yield { key: after.key, before: isInBoth ? before : undefined, after };
    if (isInBoth) before = (await left.next()).value;
  }
  for (; before !== undefined; before = (await left.next()).value) yield { key: before.key, before, after: undefined };
}

/** Whether a key is missing from both states, or has the same value and lease in both. */
export function isSame(a: KeyValue | undefined, b: KeyValue | undefined): boolean {
  return a === undefined || b === undefined ? a === b : a.lease === b.lease && a.value.equals(b.value);
}

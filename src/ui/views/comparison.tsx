import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Entry } from '../api/kv.js';
import type { Version } from '../state/versions.js';
import { grouped } from './number-formats.js';
import { ValueDiff } from './value-diff.js';

interface Props {
  readonly shown: Entry;
  /** The newest comes first. */
  readonly versions: readonly Version[];
}

/** Compares the shown version with the one before it, or with one that the user picks. The diff leads from the older to the newer. */
export function Comparison({ shown, versions }: Props): JSX.Element | null {
  const [picked, pick] = useState(0);
  const own: Version = { revision: shown.modRevision, entry: shown };
  const others = versions.filter(({ revision }) => revision !== own.revision);
  const other =
    others.find(({ revision }) => revision === picked) ??
    others.find(({ revision }) => revision < own.revision) ??
    others.at(-1);
  if (other === undefined) return null;
  const [from, to] = other.revision < own.revision ? [other, own] : [own, other];
  return (
    <section class="comparison" aria-label="Diff">
      <div class="bar">
        <h3>
          Diff from revision {grouped(from.revision)} to {grouped(to.revision)}
        </h3>
        <select
          aria-label="Compare with"
          value={other.revision}
          onChange={({ currentTarget }) => pick(Number(currentTarget.value))}
        >
          {others.map(({ revision }) => (
            <option key={revision} value={revision}>
              Compare with revision {grouped(revision)}
            </option>
          ))}
        </select>
      </div>
      <ValueDiff before={from.entry?.value} after={to.entry?.value} />
    </section>
  );
}

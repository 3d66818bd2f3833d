/** Compares what a rescue has printed with what it has saved, and with what the member had acknowledged. */
import type { CtlResult } from '../../support/programs/run-program.js';
import type { Contents, Store, Write } from './store.js';

/** Files on which neither the data nor the proof that it is complete depends. */
const NOT_NEEDED = /^(LOG|LOG\.old|LOCK|lock|db|index-db-\d+|volume\.id|stamps|\d+\.tmp)$/;

interface Judgement {
  readonly outcome: string;
  readonly faults: string[];
}

/** @param saved null if the command has failed */
export function judge(store: Store, file: string, { out }: CtlResult, saved: Contents | null): Judgement {
  if (saved === null) {
    // Only this file shows that a directory is a member's.
    return { outcome: 'no snapshot', faults: file === 'KEEL' ? [] : ['The command has saved nothing.'] };
  }
  const verdict = out.trim().split('\n').slice(2);
  const claimsAll = verdict.includes('Nothing was lost');
  const isOpenEnded = verdict.some((line) => /^(Cannot tell all|Rows that are missing)/.test(line));
  const lostWrites = lostWritesOf(store, saved);
  const lostRows = lostRowsOf(store.acknowledged, saved);
  const faults = inventedWrites(store.acknowledged, saved).map((write) => `Nobody wrote ${nameOf(write)}.`);
  if (!isOpenEnded) {
    const unnamed = lostWrites.filter((write) => !verdict.some((line) => covers(line, write)));
    faults.push(...unnamed.map((write) => `The verdict leaves out ${nameOf(write)}.`));
    const mayLackRows = verdict.some((line) => /^Lost row | writes after revision /.test(line));
    if (!mayLackRows) faults.push(...lostRows.map((row) => `The verdict leaves out ${row}.`));
  }
  if (!claimsAll && store.ending !== 'in use' && NOT_NEEDED.test(file))
    faults.push('The command does not say that nothing was lost, although it has all that it needs.');
  const said = claimsAll ? 'nothing was lost' : out.includes('Cannot tell') ? 'it cannot tell' : 'what is lost';
  const isComplete = lostWrites.length + lostRows.length === 0;
  return { outcome: `the snapshot is ${isComplete ? 'complete' : 'incomplete'}, and the command says ${said}`, faults };
}

const nameOf = ({ key, revision }: Write): string => `${key} at revision ${revision}`;

/** Whether a line of the verdict reports the loss of this write. */
function covers(line: string, { key, revision }: Write): boolean {
  const [from = Number.NaN, to = Number.NaN] = line.match(/\b\d+\b/g)?.map(Number) ?? [];
  if (line.includes(' writes after revision ')) return revision > from;
  if (line.startsWith('Lost revisions ')) return from <= revision && revision <= to;
  if (line.startsWith('Lost a write of revision ')) return revision === from;
  return line.endsWith(`"${key}" (revision ${revision})`);
}

/** Finds the writes that the snapshot lacks, among those after the last compaction and the last write of each key. */
function lostWritesOf({ acknowledged, compactRevision }: Store, saved: Contents): Write[] {
  const savedValues = new Map(saved.writes.map((write) => [nameOf(write), write.value]));
  const savedLast = new Map(saved.writes.map(({ key, value }) => [key, value]));
  const last = new Map(acknowledged.writes.map((write) => [write.key, write]));
  return acknowledged.writes.filter((write) => {
    if (write.revision > compactRevision && savedValues.get(nameOf(write)) !== write.value) return true;
    return last.get(write.key) === write && (savedLast.get(write.key) ?? null) !== write.value;
  });
}

function lostRowsOf(acknowledged: Contents, saved: Contents): string[] {
  const leases = [...new Set([...acknowledged.leases, ...saved.leases])];
  const roles = [...acknowledged.roles.keys()];
  return [
    ...leases.filter((id) => acknowledged.leases.has(id) !== saved.leases.has(id)).map((id) => `lease ${id}`),
    ...roles.filter((name) => acknowledged.roles.get(name) !== saved.roles.get(name)),
  ];
}

/** A rescue may add deletions in place of lost values, but no value. */
function inventedWrites(acknowledged: Contents, saved: Contents): Write[] {
  const values = new Map(acknowledged.writes.map((write) => [nameOf(write), write.value]));
  return saved.writes.filter((write) => write.value !== null && values.get(nameOf(write)) !== write.value);
}

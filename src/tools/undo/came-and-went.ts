/** Finds keys that were created and deleted again. A guard cannot tell them from keys that stayed absent; only the history can. */
import { EventType, FilterType } from '../../base/wire/index.js';
import type { KeyRange } from '../keys/ranges.js';
import { overlap, ZERO } from '../keys/ranges.js';
import type { Progress } from '../terminal/progress.js';
import type { Plan } from './plan.js';
import type { Revisions } from './selection.js';
import type { Live } from './sources/live.js';
import type { Past } from './sources/past.js';

/** Up to this many revisions cost etcd one pass over them, whatever is watched. Beyond that, busy keys would add passes (see EventReader). */
const ONE_PASS_REVISIONS = 1000;
/** Number of ranges that share one pass. */
const RANGES_MAX = 500;

/**
 * Marks as conflicts the keys that are still to be created, but that were deleted in the given revisions.
 * @returns the revision up to which a compaction has hidden such deletes, or 0
 */
export async function markDeleted(
  live: Live,
  plan: Plan,
  { from, to }: Revisions,
  progress: Progress,
): Promise<number> {
  if (from >= to) return 0;
  const spans = await rangesAround(keysToCreate(plan), to - from > ONE_PASS_REVISIONS ? RANGES_MAX : 1);
  const ranges = spans.flatMap((span) => plan.subject.parts.flatMap((part) => overlap(span, part) ?? []));
  let compactRevision = 0;
  const onCompacted = (revision: number): void => {
    compactRevision = Math.max(compactRevision, revision);
  };
  const query = { from: from + 1, to, filters: [FilterType.NOPUT], onCompacted };
  const showProgress = (revision: number): void =>
    progress.show('Looking for later deletes', revision - from, to - from);
  showProgress(from);
  for await (const { kv } of live.history.events(ranges, query)) {
    noteDelete(plan, kv.key);
    await plan.maybeSave();
    showProgress(kv.modRevision);
  }
  progress.clear();
  await plan.save();
  return compactRevision;
}

/**
 * Does the same with a file, for revisions that the cluster has compacted.
 * @returns the newest of those revisions that the file lacks too, or 0
 */
export async function markDeletedInFile(past: Past, plan: Plan, revisions: Revisions): Promise<number> {
  const lacking = await past.readRevisions(revisions, ({ type, kv }) => {
    if (type === EventType.DELETE && kv.modRevision > revisions.from) noteDelete(plan, kv.key);
  });
  await plan.save();
  return lacking;
}

function noteDelete(plan: Plan, key: string): void {
  const step = plan.step(key);
  if (step?.action === 'create' && !step.isWritten) plan.leaveAlone(step, 'conflict');
}

async function* keysToCreate(plan: Plan): AsyncGenerator<string> {
  for await (const { key, action } of plan.unwritten()) if (action === 'create') yield key;
}

/** Covers sorted keys with at most `countMax` ranges. Neighbours with the longest common prefix are joined first. */
async function rangesAround(keys: AsyncIterable<string>, countMax: number): Promise<KeyRange[]> {
  /** `shared` is the length of the prefix that `first` has in common with the key before it. */
  const spans: { readonly first: string; last: string; readonly shared: number }[] = [];
  for await (const key of keys) {
    spans.push({ first: key, last: key, shared: commonLength(spans.at(-1)?.last ?? '', key) });
    if (spans.length <= countMax) continue;
    let closest = 1;
    for (let i = 2; i < spans.length; i++) if (spans[i]!.shared >= spans[closest]!.shared) closest = i;
    spans[closest - 1]!.last = spans[closest]!.last;
    spans.splice(closest, 1);
  }
  return spans.map(({ first, last }) => ({ start: first, end: last + ZERO }));
}

function commonLength(a: string, b: string): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return length;
}

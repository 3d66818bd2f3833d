/** Decides what an undo does with each key. Nothing here writes to the cluster. */
import type { KeyValue } from '../../../../../../base/wire/index.js';
import { EventType, FilterType } from '../../../../../../base/wire/index.js';
import { overlap } from '../../../../keys/ranges.js';
import type { Live } from '../sources/live.js';
import { compacted } from '../sources/live.js';
import type { Pair, Source, State } from '../sources/state.js';
import { isSame, pairs } from '../sources/state.js';
import type { Action, Plan, Step } from './plan.js';

/** Number of keys whose values are in memory at a time. */
const BATCH_KEYS = 128;

export type Planned = readonly [step: Step, value: Buffer | undefined];

/** Plans to put keys back to an old state. */
export async function* restoreState(
  live: Live,
  old: State,
  options: { readonly deletesNewer: boolean },
): AsyncGenerator<Planned> {
  for await (const { key, before, after } of pairs(old, await live.at(live.revision))) {
    yield planned(key, before, after, before === undefined && !options.deletesNewer ? 'newer' : null);
  }
}

/** Plans to take back one revision. `markDeleted` must follow, for the keys that came and went since. */
export async function* revertRevision(live: Live, source: Source, revision: number): AsyncGenerator<Planned> {
  const [to, from] = [await source.at(revision), await source.at(revision - 1)];
  const changes = source === live ? changesInHistory(live, revision) : changesBetween(from, to);
  for await (const batch of inBatches(changes)) {
    const keys = batch.map(({ key }) => key);
    const currents = await live.keys.getMany(keys, live.revision);
    for (const [i, { key, before, after }] of batch.entries()) {
      const current = currents[i];
      // A file may be of another cluster, whose revisions mean nothing here. So the values are compared too.
      const isUntouched = current?.modRevision === after?.modRevision && isSame(current, after);
      yield planned(key, before, current, isUntouched ? null : 'conflict');
    }
  }
}

/** @param objection why the key must not be written, or null */
function planned(
  key: string,
  old: KeyValue | undefined,
  current: KeyValue | undefined,
  objection: Action | null,
): Planned {
  const action = (): Action => {
    if (isSame(old, current)) return 'unchanged';
    if (objection === 'conflict') return objection;
    if (old?.lease || current?.lease) return 'leased';
    if (old === undefined) return objection ?? 'delete';
    return current === undefined ? 'create' : 'overwrite';
  };
  return [{ key, action: action(), modRevision: current?.modRevision ?? 0 }, old?.value];
}

/** Old values are read at their revision. An event's `prevKv` would not do: after a compaction, etcd leaves it out without an error. */
async function* changesInHistory(live: Live, revision: number): AsyncGenerator<Pair> {
  const onCompacted = (): never => {
    throw compacted(`revision ${revision}`);
  };
  for (const part of live.parts) {
    for await (const events of inBatches(live.history.events(part, { from: revision, to: revision, onCompacted }))) {
      const keys = events.map(({ kv }) => kv.key);
      const olds = await live.keys.getMany(keys, revision - 1);
      yield* events.map(({ type, kv }, i) => ({
        key: kv.key,
        before: olds[i],
        after: type === EventType.PUT ? kv : undefined,
      }));
    }
  }
  // A compaction at this very revision can drop its deletes without ending the watch.
  await live.at(revision - 1);
}

async function* changesBetween(from: State, to: State): AsyncGenerator<Pair> {
  for await (const pair of pairs(from, to)) if (pair.before?.modRevision !== pair.after?.modRevision) yield pair;
}

async function* inBatches<T>(items: AsyncIterable<T>): AsyncGenerator<T[]> {
  let batch: T[] = [];
  for await (const item of items) {
    if (batch.push(item) < BATCH_KEYS) continue;
    yield batch;
    batch = [];
  }
  if (batch.length > 0) yield batch;
}

/**
 * Marks as conflicts the keys that are still to be created, but that were deleted in the given revisions. A guard cannot tell a
 * key that came and went from one that stayed absent; only the history can.
 */
export async function markDeleted(
  live: Live,
  plan: Plan,
  query: { readonly from: number; readonly to: number; onCompacted(revision: number): void },
): Promise<void> {
  if (plan.journal.counts.create === 0) return;
  for (const part of plan.subject.parts) {
    const rest = overlap(part, { start: plan.journal.nextKey, end: null });
    if (rest === null) continue;
    for await (const { kv } of live.history.events(rest, { ...query, filters: [FilterType.NOPUT] })) {
      const step = plan.step(kv.key);
      if (step?.action === 'create') plan.leaveAlone(step, 'conflict');
      await plan.maybeSave();
    }
  }
  await plan.save();
}

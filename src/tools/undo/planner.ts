/** Decides what an undo does with each key. Nothing here writes to the cluster. */

import { RESERVED_PREFIX } from '../../base/store/quota-rules.js';
import { TextSet } from '../../base/util/collections/text-map.js';
import type { KeyValue } from '../../base/wire/index.js';
import { isObject } from './objects/stored-object.js';
import type { Action, Step } from './plan.js';
import type { Revisions } from './selection.js';
import type { Live } from './sources/live.js';
import { compacted } from './sources/live.js';
import type { Pair, Source, State } from './sources/state.js';
import { isSame, pairs } from './sources/state.js';

/** Number of keys whose values are in memory at a time. */
const BATCH_KEYS = 128;

export type Planned = readonly [step: Step, value: Buffer | undefined];

export interface Choices {
  readonly deletesNewer: boolean;
  readonly isOnlyDeleted: boolean;
}

/** Plans to put keys back to an old state. */
export async function* restoreState(live: Live, old: State, choices: Choices): AsyncGenerator<Planned> {
  for await (const pair of pairs(old, await live.at(live.revision))) {
    const { key, before, after } = pair;
    const objection = before === undefined && !choices.deletesNewer ? 'newer' : null;
    yield planned(key, before, after, isSkipped(pair, choices) ? 'skipped' : objection);
  }
}

/** Plans to take back revisions. `markDeleted` must follow, for the keys that came and went since. */
export async function* revertRevisions(
  live: Live,
  source: Source,
  revisions: Revisions,
  choices: Choices,
): AsyncGenerator<Planned> {
  const [to, from] = [await source.at(revisions.to), await source.at(revisions.from)];
  const candidates = source === live ? pairsInHistory(live, revisions) : pairs(from, to);
  for await (const batch of inBatches(changed(candidates))) {
    const keys = batch.map(({ key }) => key);
    const currents = await live.keys.getMany(keys, live.revision);
    for (const [i, pair] of batch.entries()) {
      const { key, before, after } = pair;
      const current = currents[i];
      // A file may be of another cluster, whose revisions mean nothing here. So the values are compared too.
      const objection = current?.modRevision === after?.modRevision && isSame(current, after) ? null : 'conflict';
      yield planned(key, before, current, isSkipped(pair, choices) ? 'skipped' : objection);
    }
  }
}

function isSkipped({ after }: Pair, { isOnlyDeleted }: Choices): boolean {
  return isOnlyDeleted && after !== undefined;
}

/** @param objection why the key must not be written, or null */
function planned(
  key: string,
  old: KeyValue | undefined,
  current: KeyValue | undefined,
  objection: Action | null,
): Planned {
  const action = (): Action => {
    // Only `keelctl limit` and `keelctl quota` change their keys: the members would replace an older value at once.
    if (isSame(old, current) || key.startsWith(RESERVED_PREFIX)) return 'unchanged';
    if (objection === 'conflict' || objection === 'skipped') return objection;
    if (old?.lease || current?.lease) return 'leased';
    if (old === undefined) return objection ?? 'delete';
    return current === undefined ? 'create' : 'overwrite';
  };
  const step = { key, action: action(), modRevision: current?.modRevision ?? 0 };
  const subject = step.action === 'unchanged' ? undefined : (old ?? current);
  const isKubernetes = subject !== undefined && isObject(key, subject.value);
  return [isKubernetes ? { ...step, createRevision: subject.createRevision } : step, old?.value];
}

/**
 * Yields the keys that the revisions have written, some of them more than once, as they were before and after. The values are read at
 * those revisions. An event's `prevKv` would not do: after a compaction, etcd leaves it out without an error.
 */
async function* pairsInHistory(live: Live, { from, to }: Revisions): AsyncGenerator<Pair> {
  const onCompacted = (): never => {
    throw compacted(`revision ${from + 1}`);
  };
  for await (const events of inBatches(live.history.events(live.parts, { from: from + 1, to, onCompacted }))) {
    const keys = [...new TextSet(events.map(({ kv }) => kv.key))];
    const [olds, news] = await Promise.all([live.keys.getMany(keys, from), live.keys.getMany(keys, to)]);
    yield* keys.map((key, i) => ({ key, before: olds[i], after: news[i] }));
  }
  // A compaction at the first of the revisions can drop its deletes without ending the watch.
  await live.at(from);
}

async function* changed(candidates: AsyncIterable<Pair>): AsyncGenerator<Pair> {
  for await (const pair of candidates) if (pair.before?.modRevision !== pair.after?.modRevision) yield pair;
}

export async function* inBatches<T>(items: AsyncIterable<T>): AsyncGenerator<T[]> {
  let batch: T[] = [];
  for await (const item of items) {
    if (batch.push(item) < BATCH_KEYS) continue;
    yield batch;
    batch = [];
  }
  if (batch.length > 0) yield batch;
}

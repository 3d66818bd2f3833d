import type { KeyValue } from '../../base/wire/index.js';
import type { CallOptions, KeelClient, Op } from '../../client/index.js';
import { Compare } from '../../client/index.js';

export interface GuardedWrite {
  readonly key: Buffer;
  /** Mod revision that the key had when it was read, or 0 if it did not exist. */
  readonly modRevision: number;
  readonly op: Op;
}

/**
 * Writes all keys in one transaction.
 * @param after writes that were sent before, and whose keys must have changed by now
 * @returns its revision, or null if a guard has failed and nothing was written
 */
export async function writeIfUnchanged(
  client: KeelClient,
  writes: readonly GuardedWrite[],
  options: CallOptions = {},
  after: readonly Omit<GuardedWrite, 'op'>[] = [],
): Promise<number | null> {
  const compare = writes.map(({ key, modRevision }) => Compare.modRevision(key, '=', modRevision));
  for (const { key, modRevision } of after) compare.push(Compare.modRevision(key, '!=', modRevision));
  const { succeeded, header } = await client.txn({ compare, success: writes.map(({ op }) => op) }, options);
  return succeeded ? header.revision : null;
}

/** A key is `unchanged` if another client has given it its planned state, and `pending` if its guard still holds. */
export type Outcome = 'written' | 'unchanged' | 'conflict' | 'pending';

/**
 * Tells what has become of the writes of a transaction that has failed, or whose response was lost.
 * @param currents the keys as they are now
 * @param fulfilled whether each key has its planned state
 */
export function outcomesOf(
  writes: readonly { readonly modRevision: number }[],
  currents: readonly (KeyValue | undefined)[],
  fulfilled: readonly boolean[],
  { mayBeApplied }: { readonly mayBeApplied: boolean },
): Outcome[] {
  // A transaction is atomic. So if one key has its planned state, a key that is absent again was deleted afterwards.
  const wasApplied = mayBeApplied && fulfilled.includes(true);
  return writes.map(({ modRevision }, i) => {
    if (wasApplied) return fulfilled[i] ? 'written' : 'conflict';
    if ((currents[i]?.modRevision ?? 0) === modRevision) return 'pending';
    return fulfilled[i] ? 'unchanged' : 'conflict';
  });
}

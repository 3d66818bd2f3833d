import type { KeelClient, Op } from '../../client/index.js';
import { Compare } from '../../client/index.js';

export interface GuardedWrite {
  readonly key: Buffer;
  /** Mod revision that the key had when it was read, or 0 if it did not exist. */
  readonly modRevision: number;
  readonly op: Op;
}

/** Writes all keys in one transaction. @returns its revision, or null if a key has changed and nothing was written */
export async function writeIfUnchanged(client: KeelClient, writes: readonly GuardedWrite[]): Promise<number | null> {
  const compare = writes.map(({ key, modRevision }) => Compare.modRevision(key, '=', modRevision));
  const { succeeded, header } = await client.txn({ compare, success: writes.map(({ op }) => op) });
  return succeeded ? header.revision : null;
}

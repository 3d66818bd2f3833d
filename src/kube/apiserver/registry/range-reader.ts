import type { KeelClient, KeyValue } from '../../../client/index.js';
import type { Scope } from './key-prefix.js';
import { isCompacted } from './store-error.js';

/** Rows of a range at one revision. */
export interface Rows {
  readonly kvs: KeyValue[];
  /** Revision of all rows. */
  readonly revision: number;
  readonly raftTerm: number;
  readonly clusterId: bigint;
}

/** Keys of one read, to keep responses small. */
const PAGE = 2000;
/** Restarts of a read of the newest state when compaction overtakes it. */
const RESTARTS_MAX = 3;

/**
 * Reads all rows of a range at one revision.
 * @param revision 0: the newest
 * @throws KeelError ERR_COMPACTED, ERR_FUTURE_REV if `revision` cannot be read
 */
export async function readAll(client: KeelClient, scope: Scope, revision: number): Promise<Rows> {
  for (let restarts = 0; ; restarts++) {
    try {
      return await readPages(client, scope, revision);
    } catch (err) {
      if (revision !== 0 || !isCompacted(err) || restarts >= RESTARTS_MAX) throw err;
    }
  }
}

async function readPages(client: KeelClient, scope: Scope, revision: number): Promise<Rows> {
  const rangeEnd = scope.end;
  const first = await client.get(scope.start, { rangeEnd, limit: PAGE, revision });
  // The header has the store's current revision, not the requested one.
  const at = revision === 0 ? first.header.revision : revision;
  const { raftTerm, clusterId } = first.header;
  const kvs = first.kvs;
  for (let more = first.more; more; ) {
    const next = await client.get(after(kvs[kvs.length - 1]!.key), { rangeEnd, limit: PAGE, revision: at });
    for (const kv of next.kvs) kvs.push(kv);
    more = next.more;
  }
  return { kvs, revision: at, raftTerm, clusterId };
}

/** Next possible key. */
export function after(key: Buffer): Buffer {
  return Buffer.concat([key, Buffer.of(0)]);
}

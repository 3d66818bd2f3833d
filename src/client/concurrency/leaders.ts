import type { CallOptions } from '../calls/caller.js';
import type { KeyValue } from '../messages/results.js';
import { nextChange, persist } from '../recipe-parts/waits.js';
import type { BasicClient } from '../services/basic-client.js';
import { FIRST } from './queue-keys.js';

/** Reads the oldest key of a queue, which is the leader's. */
export async function leaderOf(client: BasicClient, prefix: Buffer, options?: CallOptions) {
  return (await client.get(prefix, { ...options, ...FIRST })).kvs[0];
}

/** Yields the leader, or undefined for none, now and after each change. Only the first read fails in an outage. */
export async function* leadersOf(
  client: BasicClient,
  prefix: Buffer,
  signal: AbortSignal,
): AsyncGenerator<KeyValue | undefined> {
  const read = () => client.get(prefix, { ...FIRST, signal });
  let { kvs, header } = await read();
  yield kvs[0];
  // Any change in the queue may change the leader.
  while (await nextChange(client, prefix, header.revision, { prefix: true, signal })) {
    const [before] = kvs;
    try {
      ({ kvs, header } = await persist(client.caller, signal, read));
    } catch (err) {
      if (signal.aborted) return;
      throw err;
    }
    if (!isSame(before, kvs[0])) yield kvs[0];
  }
}

/** A restored store uses revisions again, so they alone do not tell two leaders apart. */
function isSame(a: KeyValue | undefined, b: KeyValue | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return a.modRevision === b.modRevision && a.key.equals(b.key) && a.value.equals(b.value);
}

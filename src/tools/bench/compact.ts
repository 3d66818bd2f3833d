import { KeelError } from '../../client/index.js';
import type { Site } from './work.js';

const TIMEOUT_MS = 120_000;

/** @param physical waits until the history has left the database */
export async function compactStore(
  revision: number,
  { client, signal, tell }: Site,
  { physical = false } = {},
): Promise<void> {
  tell(`compacting the history of all keys to revision ${revision}.`);
  try {
    await client.kv.compact(revision, { signal, physical, timeoutMs: TIMEOUT_MS });
  } catch (err) {
    // The cluster's own compaction may have been faster.
    if (!(err instanceof KeelError && err.code === 'ERR_COMPACTED')) throw err;
  }
}

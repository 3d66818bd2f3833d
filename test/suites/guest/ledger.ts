/** A client's own record of its writes, by which a store is judged later. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import type { Rng } from '../../../src/base/util/rng.js';
import { base64, call } from './gateway.js';

/** An acknowledged transaction. Each key has the digest of its new value, or null if it was deleted. */
export interface Change {
  readonly revision: number;
  readonly keys: Readonly<Record<string, string | null>>;
}

export interface Ledger {
  readonly changes: Change[];
  /** The highest revision that the client has asked to compact. */
  compacted: number;
}

const KEYS = 60;
/** Values of 4 KiB and more are stored in value files, and the others in LevelDB. */
const VALUE_BYTES = [10, 300, 300, 3000, 3000, 5000, 40_000];
const EVERYTHING = { key: base64('\0'), range_end: base64('\0') };

const digest = (value: Buffer): string => createHash('sha256').update(value).digest('hex').slice(0, 16);

export const newLedger = (): Ledger => ({ changes: [], compacted: 0 });

/** The revision of the newest change. An empty store has revision 1. */
export const lastRevision = ({ changes }: Ledger): number => Math.max(1, ...changes.map(({ revision }) => revision));

/** Sends a drawn transaction with at least one put, and notes it when it is acknowledged. */
export async function writeSomething(ledger: Ledger, port: number, rng: Rng): Promise<void> {
  const keys: Record<string, string | null> = {};
  const success: object[] = [];
  const first = rng.below(KEYS);
  for (let count = rng.pick([1, 1, 3, 8]), i = 0; i < count; i++) {
    const key = `key-${(first + i) % KEYS}`;
    if (i > 0 && rng.chance(1, 5)) {
      keys[key] = null;
      success.push({ request_delete_range: { key: base64(key) } });
      continue;
    }
    const value = Buffer.alloc(rng.pick(VALUE_BYTES));
    rng.fill(value);
    keys[key] = digest(value);
    success.push({ request_put: { key: base64(key), value: base64(value) } });
  }
  const { header } = await call(port, 'kv/txn', { success });
  ledger.changes.push({ revision: Number(header.revision), keys });
}

export async function compact(ledger: Ledger, port: number): Promise<void> {
  ledger.compacted = lastRevision(ledger);
  await call(port, 'kv/compaction', { revision: ledger.compacted, physical: true });
}

/**
 * Checks that a store has exactly the ledger's changes up to its own revision, and its history back to the compaction.
 * @returns the store's revision
 */
export async function expectPrefix(ledger: Ledger, port: number): Promise<number> {
  const newest = Number((await call(port, 'kv/range', { key: base64('none') })).header.revision);
  assert(newest <= lastRevision(ledger), `the store has revision ${newest}, which was never written`);
  const oldest = Math.min(newest, Math.max(1, ledger.compacted));
  for (const revision of new Set([newest, Math.ceil((oldest + newest) / 2), oldest])) {
    const { kvs = [] } = await call(port, 'kv/range', { ...EVERYTHING, revision });
    const found = kvs.map(({ key, value, mod_revision }) => [
      Buffer.from(key, 'base64').toString(),
      { digest: digest(Buffer.from(value, 'base64')), revision: Number(mod_revision) },
    ]);
    assert.deepEqual({ revision, keys: Object.fromEntries(found) }, { revision, keys: keysAt(ledger, revision) });
  }
  return newest;
}

function keysAt({ changes }: Ledger, last: number): Record<string, { digest: string; revision: number }> {
  const keys = new Map<string, { digest: string; revision: number }>();
  const applied = changes.filter(({ revision }) => revision <= last).sort((a, b) => a.revision - b.revision);
  for (const { revision, keys: changed } of applied) {
    for (const [key, digest] of Object.entries(changed)) {
      if (digest === null) keys.delete(key);
      else keys.set(key, { digest, revision });
    }
  }
  return Object.fromEntries(keys);
}

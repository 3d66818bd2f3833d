import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import type { RawClient } from '../clients/raw-client.js';
import { PATIENCE_MS, until } from '../time/until.js';

/** Values are slices of these bytes, which LevelDB cannot compress. */
const NOISE = randomBytes(1 << 20);
const PAGE_KEYS = 200;

/** Rows that go into LevelDB's tables, and values that go into value files. */
export const SMALL = { keys: 100, bytes: 1500 };
export const LARGE = { keys: 4, bytes: 100_000 };
export const TINY = { keys: 1, bytes: 10 };

/** A key ends with the length of its value, and decides its bytes. */
function valueFor(key: string): Buffer {
  const from = createHash('md5').update(key).digest().readUInt16BE();
  return NOISE.subarray(from, from + Number(key.split('/').at(-1)));
}

/** Writes keys, and remembers those that were acknowledged. */
export class Ledger {
  readonly acknowledged: string[] = [];
  readonly #prefix: string;
  #transactions = 0;

  /** @param prefix keeps the keys apart from those of another ledger */
  constructor(prefix = '') {
    this.#prefix = prefix;
  }

  /** @returns whether the transaction was acknowledged */
  async write(client: RawClient, { keys, bytes }: typeof SMALL): Promise<boolean> {
    const number = this.#transactions++;
    const names = Array.from({ length: keys }, (_, i) => `${this.#prefix}${number}/${i}/${bytes}`);
    const success = names.map((key) => ({ request_put: { key: Buffer.from(key), value: valueFor(key) } }));
    const { ok } = await client.call('KV/Txn', 'TxnRequest', 'TxnResponse', { success }, PATIENCE_MS);
    if (ok) this.acknowledged.push(...names);
    return ok;
  }

  /** Repeats a transaction until it is acknowledged, since an election may fail it. */
  async mustWrite(client: RawClient, shape: typeof SMALL): Promise<void> {
    await until(() => this.write(client, shape), `an acknowledged write at ${client.endpoint}`);
  }

  /** Writes until the member's store has flushed a key that was written after this call. */
  async mustFlush(client: RawClient, metricsUrl: string): Promise<void> {
    const flushes = async (): Promise<string> => {
      const page = await (await fetch(`${metricsUrl}/metrics`)).text();
      return /^etcd_disk_backend_commit_duration_seconds_count .*/m.exec(page)![0];
    };
    // The first flush may have begun before the call.
    for (let i = 0; i < 2; i++) {
      const before = await flushes();
      await this.mustWrite(client, TINY);
      await until(async () => (await flushes()) !== before, 'a flush');
    }
  }
}

/** Reads all keys of a member. @throws if a value is wrong */
export async function readKeys(client: RawClient): Promise<Set<string>> {
  const keys = new Set<string>();
  for (let from = '\0'; ; ) {
    const request = { key: Buffer.from(from), range_end: Buffer.from('\0'), limit: PAGE_KEYS };
    const page = await until(async () => {
      const result = await client.call('KV/Range', 'RangeRequest', 'RangeResponse', request, PATIENCE_MS);
      return result.ok && result.value;
    }, `a read at ${client.endpoint}`);
    for (const { key, value } of page.kvs) {
      assert.ok(valueFor(String(key)).equals(value), `the value of ${key} is wrong`);
      keys.add(String(key));
      from = `${key}\0`;
    }
    if (!page.more) return keys;
  }
}

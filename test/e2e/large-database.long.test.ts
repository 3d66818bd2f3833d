import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { withCluster } from '../support/servers/cluster.js';
import { needsSystem } from '../support/vitest/systems.js';

const GIGABYTES = Number(process.env.KEEL_TEST_GIGABYTES ?? 1);
const KEYS = 40_000 * GIGABYTES;
const VALUE_BYTES = 25_000;
const WRITERS = 50;
/** The bounded caches and Node itself take at most 500 MiB, and the index takes about 200 bytes for each key. */
const MEMORY_MAX = (500 << 20) + 200 * KEYS;

/** Memory that is not a copy of a file, which the system can take back. */
function anonymousBytes(pid: number | undefined): number {
  return Number(/^RssAnon:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) * 1024;
}

/** Bytes that do not compress, and tell their key. */
function valueFor(noise: Buffer, key: number): Buffer {
  const value = Buffer.from(noise.subarray(key, key + VALUE_BYTES));
  value.writeUInt32LE(key, 0);
  return value;
}

it(`a database of ${GIGABYTES} GB takes no more memory than its index and the caches`, {
  ...needsSystem('linux'),
  timeout: 300_000 * GIGABYTES,
}, async () => {
  const noise = randomBytes(KEYS + VALUE_BYTES);
  const flags = [`--quota-backend-bytes=${GIGABYTES * 2e9}`];
  await withCluster({ kind: 'keel', size: 1, flags }, async (cluster) => {
    const [member] = cluster.members;
    if (member === undefined) throw new Error('no member');
    const client = new KeelClient({ endpoints: cluster.endpoints });
    const highest = { bytes: 0 };
    const look = (): void => {
      highest.bytes = Math.max(highest.bytes, anonymousBytes(member.process.pid));
    };
    const all = async (count: number, one: (i: number) => Promise<void>): Promise<void> => {
      let next = 0;
      const work = async (): Promise<void> => {
        while (next < count) {
          const i = next++;
          await one(i);
          if (i % 1000 === 0) look();
        }
      };
      await Promise.all(Array.from({ length: WRITERS }, work));
    };
    const wrong: number[] = [];
    const readSome = (count: number): Promise<void> =>
      all(count, async (i) => {
        const key = Math.imul(i, 7919) % KEYS;
        const value = (await client.get(`k${key}`)).kvs[0]?.value;
        if (value === undefined || !valueFor(noise, key).equals(value)) wrong.push(key);
      });
    try {
      await all(KEYS, async (i) => {
        await client.put(`k${i}`, valueFor(noise, i));
      });
      await readSome(10_000);
      await cluster.kill9(member.name);
      await cluster.restart(member.name);
      await readSome(10_000);
      expect((await client.get('k', { prefix: true, countOnly: true })).count).toBe(KEYS);
      expect(wrong).toEqual([]);
      console.log(`${GIGABYTES} GB in ${Math.round(highest.bytes / 2 ** 20)} MiB of memory`);
      expect(highest.bytes).toBeLessThan(MEMORY_MAX);
    } finally {
      await client.close();
    }
  });
});

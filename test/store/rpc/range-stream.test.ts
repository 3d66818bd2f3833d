// @module-tag extended
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { encodeRangeRequest, KV, makeRangeRequest } from '../../../src/base/wire/index.js';
import type { GetOptions, RangeResult } from '../../../src/client/index.js';
import { KeelClient, Op } from '../../../src/client/index.js';
import { H2Client } from '../../support/clients/h2-client.js';
import { framed } from '../../support/clients/h2-stream.js';
import { defaultSeed } from '../../support/vitest/slow.js';
import type { TestMember } from './support/member.js';
import { startTestMember } from './support/member.js';

const KEYS = 3500;
const keyOf = (i: number): string => `k${String(i).padStart(4, '0')}`;

describe('KV.RangeStream', () => {
  let member: TestMember;
  let client: KeelClient;
  let filled: number;
  beforeAll(async () => {
    member = await startTestMember();
    client = new KeelClient({ endpoints: [member.endpoint], requestTimeoutMs: 60_000 });
    for (let from = 0; from < KEYS; from += 100)
      await client.txn({ success: Array.from({ length: 100 }, (_, i) => Op.put(keyOf(from + i), `v${i}`)) });
    for (let i = 0; i < 6; i++) await client.put(keyOf(3000 + i), Buffer.alloc(300_000, i));
    for (let i = 0; i < 60; i++) await client.put(`large${100 + i}`, Buffer.alloc(500_000, i));
    filled = (await client.get('x')).header.revision;
    // More than a page of the index has no key.
    await client.delete(keyOf(900), { rangeEnd: keyOf(2200) });
  });
  afterAll(async () => {
    await client.close();
    await member.stop();
  });

  async function chunksOf(key: string, options: GetOptions): Promise<RangeResult[]> {
    const chunks: RangeResult[] = [];
    for await (const chunk of client.kv.stream(key, options)) chunks.push(chunk);
    return chunks;
  }

  const told = ({ header, kvs, more, count }: RangeResult): string =>
    `${header.revision} ${more} ${count} ${kvs.map((kv) => `${kv.key} ${kv.modRevision} ${kv.value.length}`)}`;

  test('gives chunks that together are the response of Range', async () => {
    const place = fc.oneof(fc.nat(KEYS), fc.constantFrom(0, 900, 1000, 2200, 3000, KEYS));
    const requests = fc.record({
      from: place,
      rangeEnd: place.map(keyOf),
      limit: fc.oneof(fc.constantFrom(0, 0, 1, 2, 900, 1000, 2000, 2200), fc.nat(KEYS)),
      revision: fc.constantFrom(0, filled, 20),
      keysOnly: fc.boolean(),
      countOnly: fc.constantFrom(false, false, false, true),
    });
    const property = fc.asyncProperty(requests, async ({ from, ...options }) => {
      const chunks = await chunksOf(keyOf(from), options);
      const merged = { ...chunks.at(-1)!, kvs: chunks.flatMap(({ kvs }) => kvs) };
      expect(told(merged)).toBe(told(await client.get(keyOf(from), options)));
      expect(chunks.slice(0, -1).filter(({ header, more, count }) => header.revision || more || count)).toEqual([]);
    });
    await fc.assert(property, { numRuns: 80, seed: defaultSeed() });
  });

  test.each<GetOptions>([{}, { limit: 15 }, { keysOnly: true }, { countOnly: true }, { sortTarget: 'mod' }])(
    'sorts a range of one chunk by a target without an order, as Range does: %j',
    async (more) => {
      const options = { rangeEnd: keyOf(150), sortTarget: 'value', ...more } as const;
      const chunks = await chunksOf(keyOf(90), options);
      expect(chunks.map(told)).toEqual([told(await client.get(keyOf(90), options))]);
    },
  );

  test.each(['version', 'create', 'mod', 'value'] as const)(
    'cuts the ascending order by %s at the limit, if no order is given',
    async (sortTarget) => {
      for (const key of 'dcbaab') await client.put(`queue/${sortTarget}/${key}`, `${'dcba'.indexOf(key)}`);
      const options = { prefix: true, sortTarget, limit: 1 };
      const [chunk] = await chunksOf(`queue/${sortTarget}/`, options);
      expect(`${chunk!.kvs[0]!.key}`.at(-1)).toBe(sortTarget === 'version' ? 'c' : 'd');
    },
  );

  test.each(['k', 'large'])('sorts the prefix %s, which has several chunks, as Range does', async (prefix) => {
    const options = { prefix: true, sortTarget: 'value' } as const;
    const chunks = await chunksOf(prefix, options);
    expect(chunks.length).toBeGreaterThan(1);
    expect(told({ ...chunks.at(-1)!, kvs: chunks.flatMap(({ kvs }) => kvs) })).toBe(
      told(await client.get(prefix, options)),
    );
  });

  test('keeps chunks of large values below the 4 MiB that clients take', async () => {
    const sizes = (await chunksOf('large', { prefix: true })).map(({ kvs }) => kvs.length);
    expect(sizes).toEqual(Array(60).fill(1));
  });

  test.each<GetOptions>([{}, { limit: 7300 }, { keysOnly: true }])(
    'gives the response of Range from pages of many chunks, with %o',
    async (options) => {
      const value = 'v'.repeat(200);
      for (let from = 0; from < 9000; from += 100)
        await client.txn({
          success: Array.from({ length: 100 }, (_, i) => Op.put(`m${((from + i) * 7919) % 9000}`, value)),
        });
      const chunks = await chunksOf('m', { prefix: true, ...options });
      const whole = await client.get('m', { prefix: true, ...options });
      expect(told({ ...chunks.at(-1)!, kvs: chunks.flatMap(({ kvs }) => kvs) })).toBe(told(whole));
    },
  );

  test('stays at its revision while keys change', async () => {
    const firstBytes: number[] = [];
    for await (const { kvs } of client.kv.stream('large', { prefix: true })) {
      if (firstBytes.length === 0) await client.put('large159', 'new');
      firstBytes.push(...kvs.map(({ value }) => value[0]!));
    }
    expect(firstBytes).toEqual(Array.from({ length: 60 }, (_, i) => i));
  });

  test('reads no further than its client, and fails once a compaction has passed it', async () => {
    const raw = new H2Client(member.endpoint);
    const request = framed(encodeRangeRequest({ ...makeRangeRequest(), key: 'large', rangeEnd: 'm' }));
    const headers = { ':method': 'POST', ':path': KV.RangeStream.path, 'content-type': 'application/grpc' };
    const streams = Array.from({ length: 10 }, () => raw.session.request(headers).end(request));
    await Promise.all(streams.map((stream) => new Promise((done) => stream.once('response', done))));
    await client.compact((await client.put('x', '')).header.revision, { physical: true });
    const trailers = streams.map((stream) => new Promise((done) => stream.once('trailers', done).resume()));
    expect(await Promise.all(trailers)).toMatchObject(Array(10).fill({ 'grpc-status': '11' }));
    raw.close();
  });
});

// @module-tag extended
import fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { UsageReader } from '../../src/cli/keelctl/usage/reader.js';
import { askMember, measure } from '../../src/cli/keelctl/usage/run.js';
import { Stretch } from '../../src/cli/keelctl/usage/stretch.js';
import { KeelClient, Op } from '../../src/client/index.js';
import { rangeOfPrefix } from '../../src/tools/keys/ranges.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { Cluster } from '../support/servers/cluster.js';
import { describeStores } from '../support/servers/stores.js';
import { checkAsync } from '../support/vitest/fc.js';
import { extended } from '../support/vitest/tiers.js';

const bytes = (key: string): Buffer => Buffer.from(key, 'latin1');

/** The revisions that a store keeps of each key, as sizes of values; null is a deletion. */
type Model = Map<string, (number | null)[]>;

function expected(model: Model, prefix: string, depth: number) {
  const groups = new Map<
    string,
    { name: string; keys: number; bytes: number; oldRevisions: number; oldBytes: number }
  >();
  for (const [key, sizes] of model) {
    if (!key.startsWith(prefix)) continue;
    const name =
      prefix +
      (new RegExp(`^.(?:[^/]*/){${depth}}`, 's').exec(key.slice(prefix.length))?.[0] ?? key.slice(prefix.length));
    const group = groups.get(name) ?? { name, keys: 0, bytes: 0, oldRevisions: 0, oldBytes: 0 };
    for (const [i, size] of sizes.entries()) {
      const isCurrent = size !== null && i === sizes.length - 1;
      group[isCurrent ? 'keys' : 'oldRevisions']++;
      group[isCurrent ? 'bytes' : 'oldBytes'] += key.length + (size ?? 0);
      groups.set(name, group);
    }
  }
  const byName = [...groups.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  return byName.sort((a, b) => b.bytes + b.oldBytes - (a.bytes + a.oldBytes));
}

const text = (minLength: number, maxLength: number) =>
  fc.string({ unit: fc.constantFrom('a', 'a', 'b', '/', '/', '0', '\0', '\xff'), minLength, maxLength });
const step = fc.oneof(
  { weight: 12, arbitrary: fc.record({ put: text(1, 5), size: fc.nat(40), times: fc.constantFrom(1, 1, 2) }) },
  { weight: 3, arbitrary: fc.record({ deletePrefix: text(1, 2) }) },
  { weight: 1, arbitrary: fc.constant({ compact: true }) },
);

test('a stretch keeps to its budget, however many groups come and in whichever order', () => {
  const stretch = new Stretch(100_000);
  let most = 0;
  for (let i = 50_000; i > 0; i--) {
    stretch.groupOf(String(i).padStart(6, '0'));
    most = Math.max(most, stretch.groups.size);
  }
  expect(most).toBeLessThan(500);
  expect(stretch.groups.size).toBe(Number(stretch.end) - 1);
});

test('an abbreviation that meant `user` before there was `usage` still does', async () => {
  expect((await runKeelctl({ args: ['us', '--help'] })).out).toContain('keelctl user');
  expect((await runKeelctl({ args: ['__completeNoDesc', 'us'] })).out).toBe('usage\nuser\n:4\n');
});

test.each([
  [['a', 'b'], 'at most one argument'],
  [['--depth=0'], '--depth must be at least 1'],
  [['--limit=0'], '--limit must be between 1 and 10000'],
  [['-w', 'protobuf'], 'protobuf not supported'],
])('keelctl usage %j is refused before it connects', async (args, message) => {
  const { code, err } = await runKeelctl({ args: ['usage', ...args, '--endpoints=127.0.0.1:1'] });
  expect([code > 0, err]).toEqual([true, expect.stringContaining(message)]);
});

describeStores('keelctl usage', (kind) => {
  let cluster: Cluster;
  let client: KeelClient;
  const usage = (...args: string[]) =>
    runKeelctl({ args: ['usage', `--endpoints=${cluster.endpoints[0]}`, '--command-timeout=60s', ...args] });
  const compact = async (): Promise<void> => {
    const { header } = await client.delete('', { prefix: true, timeoutMs: 60_000 });
    await client.compact(header.revision).catch((err) => expect(err.code).toBe('ERR_COMPACTED'));
  };

  beforeAll(async () => {
    cluster = await Cluster.start({ kind, size: 1, flags: ['--bcrypt-cost=4'] });
    client = new KeelClient({ endpoints: cluster.endpoints, requestTimeoutMs: 60_000 });
  });
  beforeEach(compact);
  afterAll(async () => {
    await client?.close();
    await cluster?.dispose();
  });

  test('equals a model of the history, for generated keys and any budget of memory', {
    ...extended,
    timeout: 240_000,
  }, async () => {
    const question = fc.record({ prefix: text(0, 1), depth: fc.constantFrom(1, 1, 2), limit: fc.constantFrom(2, 100) });
    const steps = fc.array(step, { maxLength: 40, size: 'max' });
    const property = fc.asyncProperty(
      steps,
      question,
      fc.constantFrom(1, 1500, 1 << 20),
      async (all, asked, budget) => {
        await compact();
        const model: Model = new Map();
        for (const one of all) {
          if ('put' in one) {
            for (let i = 0; i < one.times; i++) await client.put(bytes(one.put), Buffer.alloc(one.size));
            model.set(one.put, [...(model.get(one.put) ?? []), ...Array(one.times).fill(one.size)]);
          } else if ('deletePrefix' in one) {
            await client.delete(bytes(one.deletePrefix), { prefix: true });
            for (const [key, sizes] of model)
              if (key.startsWith(one.deletePrefix) && sizes.at(-1) != null) sizes.push(null);
          } else {
            await client.compact((await client.get('a')).header.revision).catch(() => {});
            for (const [key, sizes] of model) model.set(key, sizes.at(-1) == null ? [] : sizes.slice(-1));
          }
        }
        const parts = [rangeOfPrefix(asked.prefix)];
        const { largest, others, total } = await measure(
          new UsageReader(client, 0),
          { ...asked, parts },
          () => {},
          budget,
        );
        const groups = expected(model, asked.prefix, asked.depth);
        expect(largest).toEqual(groups.slice(0, asked.limit));
        if (kind === 'keel') {
          const told = await askMember(client, asked);
          expect(told?.ranking).toMatchObject({ largest, others, total });
        }
        expect(others.groups).toBe(groups.slice(asked.limit).length);
        expect(total.oldBytes).toBe(groups.reduce((sum, { oldBytes }) => sum + oldBytes, 0));
      },
    );
    await checkAsync(property, { runs: 8 });
  });

  test('prints the largest prefixes and the sums, in each format', async () => {
    await client.put('/app/a', 'x'.repeat(2000));
    await client.put('/app/a', 'x'.repeat(1000));
    await client.put('/db/b', 'xx');
    await client.put('c', 'x');
    expect((await usage('--limit=2')).out.split('\n')).toEqual([
      'KEYS    SIZE  OLD REVISIONS  OLD SIZE  PREFIX',
      '   1  1.0 kB              1    2.0 kB  /app/',
      '   1     7 B              0       0 B  /db/',
      '   1     2 B              0       0 B  (1 more)',
      '   3  1.0 kB              1    2.0 kB  (total)',
      '',
    ]);
    const figures = { keys: 1, bytes: 1006, old_revisions: 1, old_bytes: 2006 };
    expect(JSON.parse((await usage('/app', '-w', 'json')).out)).toMatchObject({
      prefixes: [{ prefix: btoa('/app/a'), ...figures }],
      total: figures,
    });
    expect((await usage('-w', 'fields')).out).toContain('"Prefix" : "/app/"\n"Keys" : 1\n"Bytes" : 1006\n');
    expect(Buffer.from((await usage('-w', 'table')).out, 'latin1').toString()).toMatch(/│ +2.0 kB │ +\/app\/ │/);
  });

  test('quotes keys that are not plain text', async () => {
    for (const key of ['\x1b[2J', '\xff\n', '(total)', '\xe2\x80\xae', '\xc3\xa9']) await client.put(bytes(key), '');
    const names = (await usage()).out.split('\n').map((line) => line.split('  ').at(-1));
    expect(names.slice(1, -2)).toEqual(['"(total)"', '"\\x1b[2J"', '"\\u202e"', '\xc3\xa9', '"\\xff\\n"']);
  });

  test('reads smaller pages when large values follow small ones', async () => {
    await client.txn({ success: Array.from({ length: 100 }, (_, i) => Op.put(`a/${i}`, '')) });
    for (let i = 0; i < 30; i++) await client.put(`b/${i}`, Buffer.alloc(10_000));
    await client.compact((await client.get('a')).header.revision);
    expect(JSON.parse((await usage('-w', 'json', '--max-recv-bytes=150000')).out).total.keys).toBe(130);
  });

  test('goes on when a compaction takes the revision that it reads', async () => {
    await client.put('a', '');
    const reader = new UsageReader(client, 0);
    const parts = [rangeOfPrefix('')];
    await reader.count(rangeOfPrefix(''));
    await client.compact((await client.put('a', '1')).header.revision);
    const { total } = await measure(reader, { prefix: '', depth: 1, limit: 1, parts }, () => {});
    expect(total).toEqual({ keys: 1, bytes: 2, oldRevisions: 0, oldBytes: 0 });
  });

  // Last, since it turns authentication on.
  test('counts what a user may read, and says so', async () => {
    for (const key of ['a/1', 'a/1', 'a/2', 'a/3', 'b/1', 'b/2', 'c/1']) await client.put(key, '');
    const { auth } = client;
    for (const name of ['root', 'reader']) {
      await auth.userAdd(name, 'secret');
      await auth.roleAdd(name);
      await auth.userGrantRole(name, name);
    }
    await auth.roleGrantPermission('reader', 'read', 'a/1');
    await auth.roleGrantPermission('reader', 'readwrite', 'a/3', { rangeEnd: 'b/2' });
    await auth.roleGrantPermission('reader', 'read', 'b/', { prefix: true });
    await auth.roleGrantPermission('reader', 'write', 'c/', { prefix: true });
    await auth.enable();
    const { out, err } = await usage('--user=reader:secret', '-w', 'json');
    expect(err).toBe('Only the keys that this user may read are counted.\n');
    expect(JSON.parse(out)).toMatchObject({ partial: true, total: { keys: 4, old_revisions: 1 } });
    expect((await usage('--user=reader:secret', 'b/')).err).toBe('');
    expect((await usage('--user=reader:secret', 'c/')).err).toContain('permission denied');
  });
});

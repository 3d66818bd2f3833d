// @module-tag extended
import fc from 'fast-check';
import * as v from 'valibot';
import { expect, expectTypeOf, it } from 'vitest';
import { Compare, Op, prefixEnd, Txn } from '../../src/client/index.js';
import { describeStores } from '../support/servers/stores.js';
import { check } from '../support/vitest/fc.js';
import { codeOf, compactAll, keysOf, oneMember } from './one-member.js';

it('the range from a prefix to prefixEnd holds exactly the keys with that prefix, in every script', () => {
  const edges = [
    0, 0x7e, 0x7f, 0x80, 0xff, 0x100, 0x43f, 0x440, 0x7ff, 0x800, 0xd7ff, 0xe000, 0xffff, 0x10000, 0x10ffff,
  ];
  const text = fc.array(fc.constantFrom(...edges), { maxLength: 3 }).map((points) => String.fromCodePoint(...points));
  const bytes = fc.array(fc.constantFrom(0, 1, 0xfe, 0xff), { maxLength: 3 }).map((list) => Buffer.from(list));
  const isExact = (prefix: Buffer, end: Buffer, key: Buffer) => {
    const isInside = key.compare(prefix) >= 0 && (end.equals(Buffer.alloc(1)) || key.compare(end) < 0);
    return isInside === key.subarray(0, prefix.length).equals(prefix);
  };
  const B = Buffer.from;
  check(
    fc.property(text, text, (prefix, key) => isExact(B(prefix), B(prefixEnd(prefix)), B(key))),
    { runs: 3000 },
  );
  check(
    fc.property(bytes, bytes, (prefix, key) => isExact(prefix, prefixEnd(prefix), key)),
    { runs: 1000 },
  );
  expect(prefixEnd('users/Иван')).toBe('users/Ивао');
});

describeStores('namespaces and values of the client', (kind) => {
  const { connect, connectFaulty } = oneMember(kind);

  it('no call of a namespace sees or changes a key outside it (V1)', async () => {
    const client = connect();
    for (const key of ['n', 'né.', 'né0', 'z']) await client.put(key, 'outside');
    const inside = client.namespace('n').namespace('é/');
    const lease = (await inside.lease.grant(60)).id;
    await client.put('z', 'outside', { lease });
    const watch = inside.watch('', { fromKey: true, prevKv: true });
    await watch.created();
    await inside.put('a', '1', { lease });
    await client.put('zz', 'outside');
    const nested = Op.txn(Txn.if(Compare.value('a', '=', '1')).do(Op.put('b', '2'), Op.get('a', { fromKey: true })));
    const txn = await inside.txn(Txn.if(Compare.missing('z')).do(nested));
    expect(JSON.stringify(txn).match(/"key":"[^"]*"/g)).toEqual(['"key":"a"', '"key":"b"']);
    expect(await keysOf(client, 'né/')).toEqual(['né/a', 'né/b']);
    expect((await inside.lease.timeToLive(lease, { keys: true })).keys.map(String)).toEqual(['a']);
    expect(await codeOf(inside.delete('', { rangeEnd: 'x' }))).toBe('ERR_EMPTY_KEY');
    expect((await inside.delete('', { prefix: true, prevKv: true })).prevKvs.map(({ key }) => `${key}`)).toEqual([
      'a',
      'b',
    ]);
    const seen: string[] = [];
    for await (const { events } of watch) {
      seen.push(...events.map(({ type, kv, prevKv }) => `${type} ${kv.key} ${prevKv?.key}`));
      if (seen.length === 4) break;
    }
    expect(seen).toEqual(['put a undefined', 'put b undefined', 'delete a a', 'delete b b']);
    expect(await keysOf(client)).toEqual(['n', 'né.', 'né0', 'z', 'zz']);
  });

  it('JSON.stringify takes every result, with ids as strings and text as text (K3)', async () => {
    const client = connect();
    const lease = await client.lease.grant(60);
    await client.put('json', 'é', { lease: lease.id });
    const found = await client.get('json');
    const batches = client.watch('json', { startRevision: 1 })[Symbol.asyncIterator]();
    const results = [
      lease,
      found,
      (await batches.next()).value,
      await client.lease.leases(),
      await client.lease.timeToLive(lease.id, { keys: true }),
      await client.lease.keepAliveOnce(lease.id),
      await client.cluster.memberList(),
      await client.maintenance.status(),
      await client.maintenance.hashKv(),
      await client.maintenance.alarms(),
      await client.auth.status(),
    ];
    for (const result of results) expect(JSON.parse(JSON.stringify(result)).header.clusterId).toMatch(/^\d+$/);
    expect(JSON.parse(JSON.stringify(found.kvs[0]))).toMatchObject({ key: 'json', value: 'é', lease: `${lease.id}` });
  });

  it('a schema types, checks and converts JSON values, and nothing that it refuses is written (V2)', async () => {
    const client = connect().namespace('schema/');
    const users = client.json(v.object({ age: v.number(), born: v.pipe(v.string(), v.toDate()) }));
    await users.put('ann', { age: 3, born: '2020-01-02' });
    const ann = await users.get('ann');
    expectTypeOf(ann).toEqualTypeOf<{ age: number; born: Date } | undefined>();
    expect(ann).toEqual({ age: 3, born: new Date('2020-01-02') });
    const wrong = { age: 'old', born: '2020' } as never;
    await expect(users.put('bob', wrong)).rejects.toThrow(
      'the value of "bob" does not fit its schema: age: Invalid type',
    );
    expect(await codeOf(users.stm((tx) => tx.put('bob', wrong)))).toBe('ERR_INVALID_VALUE');
    expect(await codeOf(users.update('bob', () => wrong))).toBe('ERR_INVALID_VALUE');
    expect([await users.get('bob'), await users.delete('bob'), await users.delete('ann')]).toEqual([
      undefined,
      false,
      true,
    ]);
  });

  it.each([undefined, Number.NaN, 1n, { a: new Map() }])('%o is refused as a JSON value (V3)', async (value) => {
    expect(await codeOf(connect().json().put('refused', value))).toBe('ERR_INVALID_VALUE');
  });

  it.each([
    ['{', 'is not JSON'],
    [Buffer.from([0xff]), 'is not UTF-8 text'],
    ['{"id":1234567890123456789}', 'has the integer 1234567890123456789, which a JavaScript number would round'],
    ['[-1234567890123456789012]', 'has the integer -1234567890123456789012'],
    [`1${'0'.repeat(400)}`, 'has the integer 1000'],
  ])('the stored value %o is not read as JSON (V3)', async (stored, problem) => {
    const client = connect();
    await client.put('stored', stored);
    await expect(client.json().get('stored')).rejects.toThrow(`the value of "stored" ${problem}`);
  });

  it('long digits in strings and fractions, null and a byte order mark are read as JSON', async () => {
    const client = connect();
    await client.put('digits', '\uFEFF["\\"1234567890123456789", 0.12345678901234567891, 100000000000000000000, null]');
    await client.put('round', '[-1500000000000000000000, 9007199254740992]');
    expect(await client.json().get('round')).toEqual([-1.5e21, 2 ** 53]);
    expect(await client.json().get('digits')).toEqual(['"1234567890123456789', 0.12345678901234568, 1e20, null]);
  });

  it('a transaction is sent again after a lost answer only if it is marked as idempotent (E3, E4)', async () => {
    const [client, line] = connectFaulty();
    const txn = { success: [Op.put('again', '')] };
    line.loseAnswer();
    await expect(client.txn(txn)).rejects.toMatchObject({ mayHaveHappened: true });
    line.loseAnswer();
    await client.txn(txn, { idempotent: true });
    expect((await client.get('again')).kvs[0]?.version).toBe(3);
  });

  it('a scan shows one revision while keys change, and fails if that revision is compacted (S1)', async () => {
    const client = connect();
    const many = client.namespace('many/');
    const names = Array.from({ length: 100 }, (_, i) => String(i).padStart(3, '0'));
    await many.txn({ success: names.map((name) => Op.put(name, 'old')) });
    const seen: string[] = [];
    for await (const [key, value] of many.text().entries()) {
      if (seen.push(`${key} ${value}`) === 1) await many.txn({ success: [Op.delete('050'), Op.put('099', 'new')] });
    }
    expect(seen).toEqual(names.map((name) => `${name} old`));
    const scan = many.scan('0', { pageSize: 1 });
    await scan.next();
    await compactAll(client);
    expect(await codeOf(scan.next())).toBe('ERR_COMPACTED');
  });

  it('a scan is a stream where the server has one, and goes on in pages when that breaks (S2)', async () => {
    const [client, line] = connectFaulty();
    const large = client.namespace('large/');
    const names = Array.from({ length: 60 }, (_, i) => String(100 + i));
    for (const name of names) await large.put(name, Buffer.alloc(200_000), { timeoutMs: 60_000 });
    const scanned = async (cutAt?: string) => {
      const keys: string[] = [];
      for await (const { key } of large.scan('', { timeoutMs: 60_000 })) {
        if (`${key}` === cutAt) line.cutStreams();
        keys.push(`${key}`);
      }
      return keys;
    };
    expect(await scanned()).toEqual(names);
    const { ranges } = line;
    const { version } = await client.maintenance.status();
    expect(ranges === 1).toBe(!version.startsWith('3.5'));
    expect(await scanned('120')).toEqual(names);
    expect(line.ranges).toBeGreaterThan(ranges + 1);
  });
});

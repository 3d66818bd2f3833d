/** A program makes a mistake, and then does what the error tells it. That must have the effect that the program had meant. */
import * as v from 'valibot';
import { expect, test } from 'vitest';
import type { Namespace, Values } from '../../../src/client/index.js';
import { Compare, KeelClient, Op, Txn } from '../../../src/client/index.js';
import type { World } from '../concurrency/world.js';
import { simulated } from '../concurrency/world.js';
import { codeOf, keysOf } from '../one-member.js';

/** Ann and Bob each have the keys a, b and c, with the value 1. The program works on Ann's. */
interface Scene {
  readonly world: World;
  readonly ann: Namespace;
  readonly view: Values<any>;
}

const any = (value: unknown): any => value;
const all = async <T>(items: AsyncIterable<T>): Promise<T[]> => {
  const list: T[] = [];
  for await (const item of items) list.push(item);
  return list;
};
const never = Compare.missing('a');
const ON_THE_NAMESPACE = 'the same call on the namespace that this view was made of';
const TAKES_A_GUARD = 'a call that takes a guard: put, delete, update or stm';

type Row = [
  title: string,
  mistake: (s: Scene) => unknown,
  advice: string,
  follow: (s: Scene) => unknown,
  meant: unknown,
];

test.each<Row>([
  ...[{ prefix: true }, { fromKey: true }, { rangeEnd: 'z' }].map(
    (range): Row => [
      `a delete of a typed view with ${Object.keys(range)}`,
      ({ view }) => view.delete('a', any(range)),
      ON_THE_NAMESPACE,
      async ({ ann }) => (await ann.delete('a', range)).deleted,
      'prefix' in range ? 1 : 3,
    ],
  ),
  [
    'a recursive delete of a typed view',
    ({ view }) => view.delete('', any({ recursive: true })),
    ON_THE_NAMESPACE,
    async ({ ann }) => (await ann.delete('', { prefix: true })).deleted,
    3,
  ],
  [
    'a scan with a limit',
    ({ ann }) => all(ann.scan('', any({ limit: 2 }))),
    'get(prefix, { prefix: true, limit })',
    async ({ ann }) => (await ann.get('', { prefix: true, limit: 2 })).kvs.length,
    2,
  ],
  [
    'a scan with a batch size',
    ({ ann }) => all(ann.scan('', any({ batchSize: 2 }))),
    'pageSize',
    async ({ ann }) => (await all(ann.scan('', { pageSize: 2 }))).length,
    3,
  ],
  [
    'a get of a typed view with a prefix',
    ({ view }) => view.get('b', any({ prefix: true })),
    'entries(prefix)',
    ({ view }) => all(view.entries('b')),
    [['b', 1]],
  ],
  [
    'a get of a typed view with a range',
    ({ view }) => view.get('a', any({ rangeEnd: 'b' })),
    'entries(key, { rangeEnd })',
    ({ view }) => all(view.entries('a', { rangeEnd: 'b' })),
    [['a', 1]],
  ],
  [
    'a live map with a timeout',
    ({ view }) => view.live('', any({ timeoutMs: 500 })),
    "the client's requestTimeoutMs",
    async ({ view, world }) => {
      await using map = await view.live();
      await world.sleep(11_000);
      return map.connected;
    },
    true,
  ],
  ...[
    ({ view }: Scene) => view.get('a', any({ guard: never })),
    ({ view }: Scene) => view.register('a', 2, any({ guard: never })),
    ({ ann }: Scene) => ann.once('job', 1, () => {}, any({ guard: never })),
  ].map(
    (mistake, i): Row => [
      `a guard for ${['a get', 'a registration', 'a job'][i]}`,
      mistake,
      TAKES_A_GUARD,
      ({ view }) => codeOf(view.put('a', 2, { guard: never })),
      'ERR_GUARD_FAILED',
    ],
  ),
  [
    'a guard for a write inside stm',
    ({ view }) => view.stm((tx) => tx.put('a', 2, any({ guard: never }))),
    'stm(work, { guard })',
    ({ view }) => codeOf(view.stm((tx) => tx.put('a', 2), { guard: never })),
    'ERR_GUARD_FAILED',
  ],
  ...[
    ({ ann }: Scene) => ann.txn(Txn.do(Op.put('a', '2')), any({ guard: never })),
    () => Op.put('a', '2', any({ guard: never })),
  ].map(
    (mistake, i): Row => [
      `a guard for ${['a transaction', 'an operation'][i]}`,
      mistake,
      'Txn.if(...)',
      async ({ ann }) => (await ann.txn(Txn.if(never).do(Op.put('a', '2')))).succeeded,
      false,
    ],
  ),
  [
    'a condition as Redis spells it',
    ({ view }) => view.put('a', 2, any({ nx: true })),
    'guard',
    ({ view }) => codeOf(view.put('a', 2, { guard: Compare.missing('a') })),
    'ERR_GUARD_FAILED',
  ],
  [
    'a lock as an option',
    ({ ann }) => ann.withLock('lock', (lock) => ann.put('a', '2', any({ lock }))),
    'guard: lock.guard()',
    ({ ann }) => codeOf(ann.withLock('lock', (lock) => ann.put('a', '2', { guard: lock.guard() }))),
    'resolved',
  ],
  [
    'a lock that must be free',
    ({ ann }) => ann.withLock('lock', () => {}, any({ ifAvailable: true })),
    'waitMs: 0',
    ({ ann }) => ann.withLock('lock', () => codeOf(ann.withLock('lock', () => {}, { waitMs: 0 }))),
    'ERR_LOCKED',
  ],
  [
    'a ttl in milliseconds',
    ({ view }) => view.put('a', 2, any({ ttlMs: 5000 })),
    'ttl (in seconds)',
    async ({ view, world }) => {
      await view.put('a', 2, { ttl: 5 });
      await world.sleep(7000);
      return await view.get('a');
    },
    undefined,
  ],
  [
    'a ttl inside stm',
    ({ view }) => view.stm((tx) => tx.put('a', 2, any({ ttl: 5 }))),
    'lease (see lease.grant)',
    async ({ ann, view, world }) => {
      const { id } = await ann.lease.grant(5);
      await view.stm((tx) => tx.put('a', 2, { lease: id }));
      await world.sleep(7000);
      return await view.get('a');
    },
    undefined,
  ],
  [
    'a delete with a limit',
    ({ ann }) => ann.delete('', any({ prefix: true, limit: 1 })),
    'read the keys first',
    async ({ ann }) => {
      for (const { key } of (await ann.get('', { prefix: true, limit: 1 })).kvs) await ann.delete(key);
      return await keysOf(ann);
    },
    ['b', 'c'],
  ],
  [
    'an integer that would be rounded',
    ({ ann, view }) => ann.put('a', '9007199254740993').then(() => view.get('a')),
    'read it as text',
    ({ ann }) => ann.text().get('a'),
    '9007199254740993',
  ],
  [
    'an update that would lose a field',
    async ({ ann, view }) => {
      await view.put('a', [{ id: 1, x: 1 }]);
      await ann.json(v.array(v.object({ id: v.number() }))).update('a', () => [{ id: 2 }]);
    },
    'as looseObject does',
    ({ ann }) => ann.json(v.array(v.looseObject({ id: v.number() }))).update('a', (old) => [{ ...old?.[0], id: 2 }]),
    [{ id: 2, x: 1 }],
  ],
])(
  'the advice for %s does what was meant, and leaves other namespaces alone (C6)',
  simulated(async (world, _title, mistake, advice, follow, meant) => {
    const [ann, bob] = [world.other.namespace('ann/'), world.other.namespace('bob/')];
    for (const key of ['a', 'b', 'c']) await Promise.all([ann.put(key, '1'), bob.put(key, '1')]);
    const scene = { world, ann, view: ann.json<any>() };
    await expect((async () => mistake(scene))()).rejects.toThrow(advice);
    expect(await follow(scene)).toEqual(meant);
    expect(await keysOf(bob)).toEqual(['a', 'b', 'c']);
  }),
);

test('the advice for rejectUnauthorized does not lead a program to turn the check of certificates off (C6)', () => {
  const connect = () => new KeelClient({ endpoints: 'https://127.0.0.1:1', tls: any({ rejectUnauthorized: true }) });
  expect(connect).toThrow('tls.insecureSkipVerify, which means the opposite');
});

/** What update and stm write, and what they do when the commit fails. */
import * as v from 'valibot';
import { describe, expect, test } from 'vitest';
import type { KeelClient, Status } from '../../../src/client/index.js';
import { Compare } from '../../../src/client/index.js';
import type { CallName } from '../concurrency/line.js';
import { BROKEN, DENIED, delayed, fails, INTERNAL, losesAnswer, OVERLOADED, silent } from '../concurrency/line.js';
import { errorOf, simulated } from '../concurrency/world.js';

const increment = (client: KeelClient, options = {}) => client.json<number>().update('n', (n = 0) => n + 1, options);

test(
  'a function reads its own writes, which reach the store together at its end',
  simulated(async ({ other }) => {
    const values = other.text();
    const { header } = await values.put('gone', 'stored');
    const seen = await values.stm(async (tx) => {
      tx.delete('gone');
      tx.put('empty', 'replaced');
      tx.put('empty', '');
      return [await tx.get('gone'), await tx.get('empty'), await values.get('gone')];
    });
    expect(seen).toEqual([undefined, '', 'stored']);
    expect([await values.get('gone'), await values.get('empty')]).toEqual([undefined, '']);
    expect((await other.get('any')).header.revision).toBe(header.revision + 1);
  }),
);

test(
  'a function that throws writes nothing, and does not run again',
  simulated(async (world) => {
    const { client, line } = world.program();
    const mine = new Error('mine');
    const work = client.stm((tx) => {
      tx.put('a', '');
      throw mine;
    });
    expect([await errorOf(work), line.takeCalls()]).toEqual([mine, []]);
  }),
);

test(
  'a write after the function has returned is refused with a hint at a missing await',
  simulated(async ({ other }) => {
    const tx = await other.stm((tx) => tx);
    const refusal = { code: 'ERR_INVALID_ARGUMENT', message: expect.stringContaining('is an await missing?') };
    expect(() => tx.put('late', '')).toThrow(expect.objectContaining(refusal));
    expect(() => tx.delete('late')).toThrow(expect.objectContaining(refusal));
  }),
);

test(
  'update creates a missing key, keeps the lease of a key, and writes nothing for undefined',
  simulated(async ({ other }) => {
    const { id } = await other.lease.grant(60);
    await other.put('leased', 'a', { lease: id });
    expect(`${await other.update('leased', (old) => `${old}b`)}`).toBe('ab');
    expect(`${await other.update('leased', () => undefined)}`).toBe('ab');
    expect((await other.get('leased')).kvs).toMatchObject([{ lease: id, version: 2 }]);
    expect([await increment(other), (await other.get('n')).kvs[0]?.lease]).toEqual([1, 0n]);
  }),
);

test(
  'updates of one key at the same time all count (T1)',
  simulated(async ({ other }) => {
    expect((await Promise.all([1, 2, 3, 4].map(() => increment(other)))).sort()).toEqual([1, 2, 3, 4]);
  }),
);

describe('with a schema', () => {
  const schema = v.object({ age: v.number() });
  const ANN = '{"age":31,"town":"Oslo"}';

  test(
    'a value that was read keeps the fields that the function cannot see, and gets the lease of its last put (T3)',
    simulated(async ({ other }) => {
      const { id } = await other.lease.grant(60);
      await other.put('ann', ANN);
      await other.json(schema).stm(async (tx) => {
        await tx.get('ann');
        tx.put('ann', { age: 32 });
        tx.put('ann', { age: 33 }, { lease: id });
      });
      const [kv] = (await other.get('ann')).kvs;
      expect([`${kv?.value}`, kv?.lease]).toEqual(['{"age":33,"town":"Oslo"}', id]);
    }),
  );

  test.each(['did not read', 'deleted'])(
    'a value that the function %s is replaced as a whole',
    simulated(async ({ other }, how: string) => {
      await other.put('ann', ANN);
      await other.json(schema).stm(async (tx) => {
        if (how === 'deleted') await tx.get('ann').then(() => tx.delete('ann'));
        tx.put('ann', { age: 1 });
        tx.put('ann', { age: 2 });
      });
      expect(await other.text().get('ann')).toBe('{"age":2}');
    }),
  );

  test(
    'a value that its readers would refuse is not written, and neither are the others',
    simulated(async ({ other }) => {
      const work = other.json(schema).stm((tx) => {
        tx.put('ann', { age: 1 });
        tx.put('bob', { age: 'old' as never });
      });
      expect([(await errorOf(work)).code, await other.text().get('ann')]).toEqual(['ERR_INVALID_VALUE', undefined]);
    }),
  );
});

describe('a guard', () => {
  test(
    'that fails ends the call with ERR_GUARD_FAILED, and nothing is written (L7)',
    simulated(async ({ other }) => {
      await other.put('taken', '');
      expect((await errorOf(increment(other, { guard: Compare.missing('taken') }))).code).toBe('ERR_GUARD_FAILED');
      expect(await other.text().get('n')).toBeUndefined();
    }),
  );

  test(
    'that holds lets the function run again after a conflict (L7)',
    simulated(async ({ other }) => {
      const guarded = () => increment(other, { guard: Compare.missing('taken') });
      expect((await Promise.all([guarded(), guarded()])).sort()).toEqual([1, 2]);
    }),
  );

  test(
    'does not apply to a function that only reads',
    simulated(async ({ other }) => {
      await other.put('taken', 'yes');
      const options = { guard: Compare.missing('taken'), isolation: 'repeatable-reads' } as const;
      expect(await other.text().stm((tx) => tx.get('taken'), options)).toBe('yes');
    }),
  );
});

describe('a commit', () => {
  test.each<CallName>(['Range', 'Txn'])(
    'and the reads have the timeout of the options: a silent %s ends after it',
    simulated(async (world, name: CallName) => {
      const { client, line } = world.program();
      line.always(name, silent);
      const began = world.now;
      expect((await errorOf(increment(client, { timeoutMs: 300 }))).code).toBe('ERR_DEADLINE_EXCEEDED');
      expect(Math.floor((world.now - began) / 100)).toBe(3);
    }),
  );

  test(
    'that changes a key which it has read is repeated through lost connections, and applied once (T2)',
    simulated(async (world) => {
      const { client, line } = world.program();
      const request = delayed();
      await client.put('n', '0');
      line.next('Txn', request, fails(BROKEN));
      await client.text().stm(async (tx) => {
        tx.put('n', `${await tx.get('n')}1`);
        tx.put('unread', '');
      });
      await request.deliver();
      expect((await client.get('n')).kvs).toMatchObject([{ value: Buffer.from('01'), version: 2 }]);
    }),
  );

  test.each([
    ['is refused as a conflict', []],
    ['fails', [fails(DENIED)]],
  ])(
    'whose answer is lost says that it may have happened, if its repetition %s (T2)',
    simulated(async (world, _: string, faults: (typeof silent)[]) => {
      const { client, line } = world.program();
      await client.put('n', '0');
      line.next('Txn', losesAnswer, ...faults);
      expect(await errorOf(increment(client))).toMatchObject({ code: 'ERR_UNAVAILABLE', mayHaveHappened: true });
      expect(await client.text().get('n')).toBe('1');
    }),
  );

  test.each<[string, (client: KeelClient) => Promise<unknown>]>([
    ['creates its key, which somebody may have deleted since', increment],
    ['writes only keys that it has not read', (client) => client.stm((tx) => tx.get('a').then(() => tx.put('b', '')))],
    [
      'compares nothing',
      (client) => client.stm((tx) => tx.get('a').then(() => tx.put('a', '')), { isolation: 'read-committed' }),
    ],
  ])(
    'without an answer is not repeated if it %s (T2)',
    simulated(async (world, _: string, write: (client: KeelClient) => Promise<unknown>) => {
      const { client, line } = world.program();
      await world.other.put('a', '');
      line.next('Txn', fails(BROKEN));
      expect(await errorOf(write(client))).toMatchObject({ code: 'ERR_UNAVAILABLE', mayHaveHappened: true });
      expect(line.takeCalls()).toEqual(['Range', 'Txn']);
    }),
  );

  test.each([
    ['ERR_TOO_MANY_REQUESTS', OVERLOADED],
    ['ERR_INTERNAL', INTERNAL],
  ])(
    'that is answered with %s is not repeated',
    simulated(async (world, code: string, status: Status) => {
      const { client, line } = world.program();
      await world.other.put('n', '0');
      line.next('Txn', fails(status));
      expect([(await errorOf(increment(client))).code, line.takeCalls()]).toEqual([code, ['Range', 'Txn']]);
    }),
  );
});

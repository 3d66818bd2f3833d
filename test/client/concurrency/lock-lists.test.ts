/** Locks on several names, and lists of guards. */
import { expect, test } from 'vitest';
import { Compare } from '../../../src/client/index.js';
import { codeOf, keysOf } from '../one-member.js';
import { losesAnswer } from './line.js';
import { heldByOther, holding, simulated } from './world.js';

test(
  'calls with the same names in any order all run, with growing tokens (L13)',
  simulated(async (world) => {
    const tokens: number[] = [];
    const lists = [
      ['a', 'b'],
      ['b', 'a'],
      ['c', 'b', 'a'],
      ['a', Buffer.from('a')],
      ['a/0', 'a', 'a/z'],
    ];
    const clients = [world.other, world.program().client];
    await Promise.all(
      clients.flatMap((client) => lists.map((list) => client.withLock(list, ({ token }) => tokens.push(token)))),
    );
    expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
    expect([tokens.length, await keysOf(world.other)]).toEqual([10, []]);
  }),
);

test.each([0, 3000])(
  'with waitMs %i, a call takes all its names or none, also after a lost response (L13)',
  simulated(async (world, waitMs) => {
    const { client, line } = world.program();
    const write = () => {
      line.next('Txn', losesAnswer);
      return codeOf(client.withLock(['b', 'a'], (lock) => client.put('k', '', { guard: lock.guard() }), { waitMs }));
    };
    const mutex = await heldByOther(world);
    expect([await write(), await keysOf(client, 'b/')]).toEqual(['ERR_LOCKED', []]);
    await mutex.unlock();
    expect(await write()).toBe('resolved');
  }),
);

test.each(['a', 'b'])(
  'the signal, the guard and the call all report the loss of the name %s (L14)',
  simulated(async (world, name) => {
    const { other } = world;
    const holder = holding((work) => other.namespace('locks/').withLock(['a', 'b'], work));
    await world.sleep();
    const write = () => codeOf(other.namespace('data/').put('k', '', { guard: { ...holder.lock!.guard() } }));
    expect(await write()).toBe('resolved');
    await other.delete(`locks/${name}/`, { prefix: true });
    await world.sleep();
    expect([await write(), holder.lock!.signal.aborted]).toEqual(['ERR_GUARD_FAILED', true]);
    holder.release();
    await world.sleep();
    expect(holder.call.state).toBe('ERR_SESSION_EXPIRED');
  }),
);

test(
  'the guard of 64 names fits into a put after a wait, and an empty list is refused (L14)',
  simulated(async ({ other }) => {
    const write = (length: number) => {
      const names = Array.from({ length }, (_, i) => `n${i}`);
      return codeOf(other.withLock(names, (lock) => other.put('k', '', { guard: lock.guard() })));
    };
    expect(await Promise.all([1, 64, 65, 0].map(write))).toEqual([
      'resolved',
      'resolved',
      'ERR_TOO_MANY_OPS',
      'ERR_INVALID_ARGUMENT',
    ]);
  }),
);

const [YES, NO] = [Compare.missing('none'), Compare.exists('none')];

test.each<[string, unknown[]]>([
  ['resolved', [YES, YES]],
  ['ERR_GUARD_FAILED', [YES, NO]],
  ['ERR_INVALID_ARGUMENT', [YES, undefined]],
  ['ERR_INVALID_ARGUMENT', []],
])(
  'every write with the list of guards number %# ends with %s (L7)',
  simulated(async ({ other }, outcome, list) => {
    const options = { guard: list as Compare[] };
    const writes = [other, other.text()].flatMap((store) => [
      store.put('a', '', options),
      store.put('b', '', { ...options, ttl: 5 }),
      store.delete('c', options),
      (store as typeof other).update('d', () => '', options),
      store.stm((tx: { put(key: string, value: string): void }) => tx.put('e', ''), options),
    ]);
    expect(new Set(await Promise.all(writes.map(codeOf)))).toEqual(new Set([outcome]));
  }),
);

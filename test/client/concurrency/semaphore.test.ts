import { expect, test } from 'vitest';
import type { LockOptions, Namespace } from '../../../src/client/index.js';
import { codeOf, keysOf } from '../one-member.js';
import { delayed, losesAnswer } from './line.js';
import { errorOf, holding, simulated } from './world.js';

const enter = (client: Namespace, count: number, options?: LockOptions) =>
  holding((work) => client.withSemaphore('s', count, work, options));

test(
  'a semaphore admits its callers in order, whichever holder leaves (N1)',
  simulated(async (world) => {
    const callers = Array.from({ length: 5 }, () => enter(world.other, 2));
    const begun = () => world.sleep(500).then(() => callers.map(({ lock }) => (lock ? 'x' : '-')).join(''));
    expect(await begun()).toBe('xx---');
    for (const [leaver, expected] of [
      [1, 'xxx--'],
      [2, 'xxxx-'],
      [0, 'xxxxx'],
    ] as const) {
      callers[leaver]!.release();
      expect(await begun()).toBe(expected);
    }
  }),
);

test(
  'callers that do not wait get exactly the free slots, and callers that give up leave the queue (N2)',
  simulated(async (world) => {
    const callers = Array.from({ length: 5 }, () => enter(world.program().client, 3, { waitMs: 0 }));
    await world.sleep(500);
    expect(
      callers
        .map(({ lock, call }) => (lock ? 'holds' : call.state))
        .sort()
        .join(),
    ).toBe('ERR_LOCKED,ERR_LOCKED,holds,holds,holds');
    const stop = new AbortController();
    const late = [enter(world.other, 3, { waitMs: 300 }), enter(world.other, 3, { signal: stop.signal })];
    await world.sleep();
    stop.abort();
    await world.sleep(500);
    expect(late.map(({ call }) => call.state)).toEqual(['ERR_LOCKED', 'ERR_CANCELED']);
    expect(await keysOf(world.other)).toHaveLength(3);
  }),
);

test(
  "lost responses and late requests leave a holder's guard intact, in any namespace (N2)",
  simulated(async (world) => {
    const first = enter(world.other, 1);
    await world.sleep();
    const { client, line } = world.program();
    const late = [delayed(), delayed()] as const;
    line.next('Txn', late[0], losesAnswer);
    const second = enter(client, 1);
    await world.sleep(2000);
    line.next('Txn', late[1], losesAnswer);
    first.release();
    await world.sleep(2000);
    for (const request of late) await request.deliver();
    const writes = [first, second].map(({ lock }) =>
      codeOf(client.namespace('n/').put('k', '', { guard: lock!.guard() })),
    );
    expect(await Promise.all(writes)).toEqual(['ERR_GUARD_FAILED', 'resolved']);
  }),
);

test(
  'a holder loses its slot if a restore puts it back among the waiters (N2)',
  simulated(async (world) => {
    const [first, second, third] = [1, 2, 3].map(() => enter(world.other, 2));
    await world.sleep(500);
    const backup = await world.backup();
    first!.release();
    await world.sleep();
    await world.restore(backup);
    await world.sleep(3000);
    expect([second!.lock!.signal.aborted, third!.lock!.signal.aborted]).toEqual([false, true]);
    expect(await codeOf(world.other.put('k', '', { guard: third!.lock!.guard() }))).toBe('ERR_GUARD_FAILED');
  }),
);

test.each([{}, { waitMs: 0 }])(
  'with the options %j, another count is refused until the semaphore is unused (N3)',
  simulated(async (world, options) => {
    const use = (count: number) => world.other.withSemaphore('s', count, () => 'ran', options);
    const holder = enter(world.other, 2);
    for (const count of [1, 3]) {
      const message = expect.stringContaining(`a count of 2, not ${count}`);
      expect(await errorOf(use(count))).toMatchObject({ code: 'ERR_COUNT_MISMATCH', message });
    }
    holder.release();
    await world.sleep();
    expect(await use(3)).toBe('ran');
    expect(await world.other.withLock('s', () => codeOf(use(3)))).toBe('ERR_COUNT_MISMATCH');
    for (const count of [0, -1, 1.5, Number.NaN]) expect(await codeOf(use(count))).toBe('ERR_INVALID_ARGUMENT');
  }),
);

test(
  "a waiter's traffic does not grow with the queue, also if each waiter has a client of its own (N4)",
  simulated(async (world) => {
    const bytesForEach = async (length: number) => {
      const programs = Array.from({ length }, () => world.program());
      const queued = world.sleep(1000);
      await Promise.all(programs.map(({ client }) => client.withSemaphore('s', 3, () => queued, { ttl: 600 })));
      return programs.reduce((sum, { line }) => sum + line.takeReplies().length + line.streamedBytes, 0) / length;
    };
    expect(await bytesForEach(120)).toBeLessThan(1.5 * (await bytesForEach(30)));
  }),
);

test(
  'a long queue passes through one slot while a slow holder and a waiter that is cut off keep the others (N1)',
  simulated(async (world) => {
    const holders = [1, 2, 3].map(() => enter(world.other, 3));
    const pass = () => Array.from({ length: 10 }, () => world.other.withSemaphore('s', 3, () => {}));
    const calls = pass();
    await world.sleep(1000);
    const { client, line } = world.program();
    line.cut('Watch');
    enter(client, 3);
    await world.sleep();
    calls.push(...pass());
    await world.sleep(1000);
    for (const holder of holders.slice(1)) holder.release();
    await Promise.all(calls);
    expect(await keysOf(world.other)).toHaveLength(2);
  }),
);

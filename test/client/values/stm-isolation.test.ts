/** What the function of an STM sees, and after which changes by others it runs again. */
import { expect, test } from 'vitest';
import { Rng } from '../../../src/base/util/rng.js';
import type { Isolation } from '../../../src/client/index.js';
import { DENIED, duringAnswer, fails, passes } from '../concurrency/line.js';
import { errorOf, simulated } from '../concurrency/world.js';

const LEVELS: Isolation[] = ['serializable-snapshot', 'serializable', 'repeatable-reads', 'read-committed'];

test.each<[Isolation | undefined, string, string[]]>([
  [undefined, 'written', ['old', 'old']],
  ['serializable-snapshot', 'first', ['old', 'old']],
  ['serializable-snapshot', 'second', ['old', 'new']],
  ['serializable-snapshot', 'written', ['old', 'old']],
  ['serializable-snapshot', 'unrelated', ['old']],
  ['serializable', 'second', ['old', 'new']],
  ['serializable', 'written', ['old']],
  ['repeatable-reads', 'first', ['old', 'old']],
  ['repeatable-reads', 'second', ['new']],
  ['repeatable-reads', 'written', ['old']],
  ['read-committed', 'first', ['old']],
  ['read-committed', 'second', ['new']],
])(
  'at the level %s, with a change of the key "%s" after the first read, the second reads give %j (T1)',
  simulated(async ({ other }, isolation: Isolation | undefined, changed: string, reads: string[]) => {
    const values = other.text();
    await values.put('second', 'old');
    await values.put('written', 'old');
    const seen: unknown[] = [];
    const attempts = await values.stm(
      async (tx) => {
        await tx.get('first');
        if (seen.length === 0) await values.put(changed, 'new');
        tx.put('written', 'mine');
        return seen.push(await tx.get('second'));
      },
      isolation === undefined ? {} : { isolation },
    );
    expect([seen, attempts, await values.get('written')]).toEqual([reads, reads.length, 'mine']);
  }),
);

test(
  'all reads of an attempt see the revision of the first, even those that began before its answer',
  simulated(async (world) => {
    const { client, line } = world.program();
    const change = duringAnswer(() => world.other.put('b', 'new'));
    line.next('Range', change, change);
    const seen = await client.text().stm(async (tx) => {
      const [a, b] = await Promise.all([tx.get('a'), tx.get('b')]);
      await world.other.put('c', 'new');
      return [a, b, await tx.get('c')];
    });
    expect(seen).toEqual([undefined, undefined, undefined]);
  }),
);

test(
  'a third read still sees the revision of the first',
  simulated(async ({ other }) => {
    const seen = await other.text().stm(async (tx) => {
      await tx.get('a');
      await other.put('c', 'new');
      await tx.get('b');
      return tx.get('c');
    });
    expect(seen).toBeUndefined();
  }),
);

test.each(LEVELS)(
  'at the level %s a key is read from the store once, and a function that touches nothing sends nothing',
  simulated(async (world, isolation: Isolation) => {
    const { client, line } = world.program();
    expect([await client.stm(() => 'result', { isolation }), line.takeCalls()]).toEqual(['result', []]);
    await world.other.put('a', 'stored value');
    await client.stm((tx) => Promise.all([tx.get('a'), tx.get(Buffer.from('a'))]), { isolation });
    // Only repeatable reads may come from different revisions and promise to fit together.
    expect(line.takeCalls()).toEqual(isolation === 'repeatable-reads' ? ['Range', 'Txn'] : ['Range']);
    expect(line.takeReplies().match(/stored value/g)).toHaveLength(1);
  }),
);

test(
  'a function that only reads runs again at repeatable-reads if one of its keys has changed',
  simulated(async ({ other }) => {
    const seen: unknown[] = [];
    await other.text().stm(
      async (tx) => {
        if (seen.push(await tx.get('a')) === 1) await other.put('a', 'new');
      },
      { isolation: 'repeatable-reads' },
    );
    expect(seen).toEqual([undefined, 'new']);
  }),
);

test(
  'the check of a function that only reads has an operation, so that no member answers it from a state that lags',
  simulated(async (world) => {
    const { client, line } = world.program();
    await client.stm((tx) => tx.get('a'), { isolation: 'repeatable-reads' });
    expect(line.lastTxn?.success).toHaveLength(1);
  }),
);

test(
  'a function that reads nothing overwrites whatever is stored',
  simulated(async ({ other }) => {
    await other.put('a', 'old');
    await other.stm((tx) => tx.put('a', 'new'));
    expect(await other.text().get('a')).toBe('new');
  }),
);

test(
  'a key that is read and written counts once against the limit of 128 comparisons',
  simulated(async ({ other }) => {
    const keys = Array.from({ length: 65 }, (_, i) => `k${i}`);
    await other.stm((tx) => Promise.all(keys.map((key) => tx.get(key).then(() => tx.put(key, '')))));
    expect((await other.get('k', { prefix: true, countOnly: true })).count).toBe(65);
  }),
);

test(
  'a function runs again when the revision of its reads was compacted',
  simulated(async (world) => {
    let attempts = 0;
    await world.other.stm(async (tx) => {
      await tx.get('a');
      if (++attempts === 1) await world.compact();
      await tx.get('b');
    });
    expect(attempts).toBe(2);
  }),
);

test.each([
  ['first', [fails(DENIED)]],
  ['second', [passes, fails(DENIED)]],
])(
  'any other failure of the %s read ends the call',
  simulated(async (world, _: string, faults: (typeof passes)[]) => {
    const { client, line } = world.program();
    line.next('Range', ...faults);
    const err = await errorOf(client.stm((tx) => tx.get('a').then(() => tx.get('b'))));
    expect(err.code).toBe('ERR_PERMISSION_DENIED');
  }),
);

/** Draws the longest pause that it may. */
class Unlucky extends Rng {
  override below(limit: number): number {
    return limit - 1;
  }
}

test(
  'the random pause after a conflict is none at first, and its limit doubles up to one second',
  simulated(async (world) => {
    const { client, line } = world.program(new Unlucky(1));
    const pauses: number[] = [];
    let refusedAt: number | undefined;
    line.always(
      'Txn',
      duringAnswer(() => (refusedAt = world.now)),
    );
    await client.stm(async (tx) => {
      if (refusedAt !== undefined) pauses.push(Math.round(world.now - refusedAt));
      await tx.get('a');
      if (pauses.length < 12) await world.other.put('a', 'theirs');
      tx.put('a', 'mine');
    });
    expect(pauses).toEqual([0, 1, 3, 7, 15, 31, 63, 127, 255, 511, 999, 999]);
  }),
);

test(
  'the signal ends the repetitions',
  simulated(async (world) => {
    const { client, line } = world.program();
    const enough = new AbortController();
    let attempts = 0;
    const change = async () => {
      if (++attempts === 3) enough.abort();
      await world.other.put('a', 'theirs');
      return 'mine';
    };
    expect((await errorOf(client.update('a', change, { signal: enough.signal }))).code).toBe('ERR_CANCELED');
    expect([attempts, line.takeCalls().join(' ')]).toEqual([3, 'Range Txn Range Txn Range']);
  }),
);

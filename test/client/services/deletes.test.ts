/** Calls that delete or overwrite keys. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Namespace } from '../../../src/client/index.js';
import { Compare, Op } from '../../../src/client/index.js';
import { errorOf, simulated } from '../concurrency/world.js';
import { codeOf, keysOf } from '../one-member.js';

// Programs in JavaScript hand in what TypeScript would refuse.
const any = (value?: unknown): any => value;

const KEYS = ['..', '/', 'a', 'a/', 'a/b', 'ab', 'b'];

async function fill(client: Namespace): Promise<void> {
  await client.txn({ success: KEYS.map((key) => Op.put(key, 'old')) });
}

const DELETES: Record<string, (client: Namespace, key: any, options: any) => Promise<unknown>> = {
  delete: (client, key, options) => client.delete(key, options),
  'Op.delete': async (client, key, options) => client.txn({ success: [Op.delete(key, options)] }),
  'text().delete': (client, key, options) => client.text().delete(key, options),
  'tx.delete': (client, key) => client.stm((tx) => tx.delete(key)),
};

test(
  'a delete without a clear range deletes at most its own key (K6)',
  simulated(async ({ other }) => {
    const unclear = fc.constantFrom<unknown>(
      undefined,
      null,
      '',
      0,
      -1,
      2,
      Number.NaN,
      'false',
      '0',
      'no',
      'a/',
      [],
      {},
    );
    const property = fc.asyncProperty(
      fc.constantFrom(...Object.values(DELETES)),
      fc.constantFrom<unknown>(...KEYS, '', '.', 'a/..', '*', undefined, null, 0, [], {}, Buffer.alloc(0)),
      fc.record(
        { prefix: unclear, fromKey: unclear, rangeEnd: fc.constantFrom<unknown>(undefined, null, '', 0) },
        { requiredKeys: [] },
      ),
      async (call, key, options) => {
        await Promise.all([fill(other), fill(other.namespace('n/'))]);
        await call(other.namespace('n/'), key, options).catch(() => {});
        const others = [...KEYS, ...KEYS.filter((one) => one !== key).map((one) => `n/${one}`)];
        expect(await keysOf(other)).toEqual(expect.arrayContaining(others));
      },
    );
    await fc.assert(property);
  }),
);

test.each([
  { limit: 1 },
  { maxModRevision: 1 },
  { countOnly: true },
  { dryRun: true },
  { prevValue: 'other' },
  { version: 7 },
])(
  'a delete refuses %j, which it would have to ignore (K6)',
  simulated(async ({ other }, narrowing: object) => {
    await fill(other);
    for (const name of ['delete', 'Op.delete']) {
      expect(await codeOf(DELETES[name]!(other, 'a', { prefix: true, ...narrowing }))).toBe('ERR_INVALID_ARGUMENT');
    }
    expect(await keysOf(other)).toEqual(KEYS);
  }),
);

test(
  'the delete of one value takes no range, a put no condition of another client, and an update no option of a read (K6)',
  simulated(async ({ other }) => {
    await fill(other);
    const text = other.text();
    const refused = [
      text.delete('a', any({ fromKey: true })),
      text.delete('a', any({ rangeEnd: 'z' })),
      text.put('a', 'new', any({ prevExist: false })),
    ];
    expect(new Set(await Promise.all(refused.map(codeOf)))).toEqual(new Set(['ERR_INVALID_ARGUMENT']));
    expect(await text.update('a', (old) => `${old}er`, any({ keysOnly: true }))).toBe('older');
    expect(await keysOf(other)).toEqual(KEYS);
  }),
);

test(
  'the empty prefix deletes all keys of a namespace, and no others (K6, V1)',
  simulated(async ({ other }) => {
    await fill(other);
    await other.namespace('a/').delete('', { prefix: true });
    expect(await keysOf(other)).toEqual(KEYS.filter((key) => key !== 'a/b'));
  }),
);

test(
  'a delete with a guard is applied only while the guard holds (L7)',
  simulated(async ({ other }) => {
    await fill(other);
    const guard = await other.withLock('lock', async (lock) => {
      const { deleted, prevKvs } = await other
        .namespace('a')
        .delete('/', { prefix: true, prevKv: true, guard: lock.guard() });
      expect({ deleted, keys: `${prevKvs.map(({ key }) => key)}` }).toEqual({ deleted: 2, keys: '/,/b' });
      expect(await other.text().delete('ab', { guard: lock.guard() })).toBe(true);
      return lock.guard();
    });
    expect((await errorOf(other.delete('a', { guard }))).code).toBe('ERR_GUARD_FAILED');
    expect((await errorOf(other.text().delete('b', { guard: Compare.missing('a') }))).code).toBe('ERR_GUARD_FAILED');
    expect(await keysOf(other)).toEqual(['..', '/', 'a', 'b']);
  }),
);

import * as v from 'valibot';
import { expect, expectTypeOf, test } from 'vitest';
import { Compare, DELETE } from '../../../src/client/index.js';
import { simulated } from '../concurrency/world.js';
import { codeOf } from '../one-member.js';

test(
  "the ttl of an update counts from its write, outlasts a plain update, and leaves the program's lease alone",
  simulated(async (world) => {
    const { other } = world;
    const counts = other.json<number>();
    const { id } = await other.lease.grant(3600);
    await counts.put('k', 1, { lease: id });
    const slowly = async (count = 0) => {
      if (count === 1) await counts.update('k', () => 10);
      await world.sleep(6000);
      return count + 1;
    };
    expect(await counts.update('k', slowly, { ttl: 5 })).toBe(11);
    await world.sleep(4000);
    expect(await counts.update('k', (count = 0) => count + 1)).toBe(12);
    await world.sleep(3000);
    expect([await counts.get('k'), (await other.lease.leases()).leases]).toEqual([undefined, [id]]);
    expect(await codeOf(counts.update('k', () => 1, { ttl: Number.NaN }))).toBe('ERR_INVALID_ARGUMENT');
  }),
);

test(
  'the revision that is read with a value guards one write, also for a missing key',
  simulated(async ({ other }) => {
    const counts = other.namespace('counts/').json<number>();
    for (const expected of [undefined, 1]) {
      const { revision } = (await other.put('unrelated', '')).header;
      const { value, modRevision, header } = await counts.getWithRevision('k');
      expect([value, header.revision]).toEqual([expected, revision]);
      const guard = Compare.modRevision('k', '=', modRevision);
      await counts.put('k', 1, { guard });
      expect(await codeOf(counts.put('k', 2, { guard }))).toBe('ERR_GUARD_FAILED');
      expect(await counts.getWithRevision('k', { revision })).toMatchObject({ value, modRevision });
    }
  }),
);

test(
  'update deletes for DELETE, writes nothing for undefined, stores null, and has the type of its function (T5)',
  simulated(async (world) => {
    const { other } = world;
    const counts = other.json<number | null>();
    const stored = async () => (await other.get('k')).kvs.map(({ value, version }) => `${value} in version ${version}`);
    expectTypeOf(await counts.update('k', () => null, { ttl: 60 })).toEqualTypeOf<number | null>();
    const unchanged = await counts.update('k', (old) => (old === null ? undefined : 1));
    expectTypeOf(unchanged).toEqualTypeOf<number | null | undefined>();
    expect([unchanged, await stored()]).toEqual([null, ['null in version 1']]);
    const deleted = await counts.update('k', async (old) => (old === null ? DELETE : 1));
    expectTypeOf(deleted).toEqualTypeOf<number | null | undefined>();
    await world.sleep();
    expect([deleted, await stored(), (await other.lease.leases()).leases]).toEqual([undefined, [], []]);
    expectTypeOf(await counts.update('k', () => DELETE)).toEqualTypeOf<undefined>();
    expectTypeOf(await other.update('k', async () => 'text')).toEqualTypeOf<Buffer>();
    const modes = other.json<{ mode: 'on' | 'off' }>();
    expectTypeOf(await modes.update('mode', () => ({ mode: 'on' }))).toEqualTypeOf<{ mode: 'on' | 'off' }>();
    // @ts-expect-error Text is no count.
    await counts.update('wrong', () => 'text');
  }),
);

test(
  'update does not delete a value that it has not seen (T1, T5)',
  simulated(async ({ other }) => {
    const counts = other.json<number>();
    await counts.put('k', 1);
    const release = async (count = 0) => {
      if (count === 1) await counts.put('k', 5);
      return count === 1 ? DELETE : count - 1;
    };
    expect(await counts.update('k', release)).toBe(4);
  }),
);

test(
  'each read of an invalid value fails with the key and revision that guard its replacement (V2)',
  simulated(async ({ other }) => {
    const counts = other.namespace('counts/').json(v.number());
    for (const read of [
      () => counts.get('k'),
      () => counts.update('k', () => 1),
      () => counts.stm((tx) => tx.get('k')),
    ]) {
      await other.put('counts/k', '"many"');
      const { key, modRevision } = await read().then(
        () => expect.unreachable(),
        (err) => err,
      );
      const guard = Compare.modRevision(key, '=', modRevision);
      await counts.put(key, 0, { guard });
      expect([await counts.get('k'), await codeOf(counts.put(key, 1, { guard }))]).toEqual([0, 'ERR_GUARD_FAILED']);
    }
    const unwritten = { code: 'ERR_INVALID_VALUE', key: 'k', modRevision: undefined };
    await expect(counts.update('k', () => 'many' as never)).rejects.toMatchObject(unwritten);
  }),
);

test(
  'update checks the old and the new value once each, and its function may change the old one in place (T3)',
  simulated(async ({ other }) => {
    let checks = 0;
    const schema = v.pipe(
      v.object({ a: v.number(), b: v.optional(v.number()) }),
      v.check(() => ++checks > 0),
    );
    const change = (old: any) => Object.assign(old, { a: 2, b: undefined });
    await other.put('k', '{ "b": 1, "a": 1 }');
    await other.json(schema).update('k', change);
    expect([checks, await other.text().get('k')]).toEqual([2, '{"a":2}']);
    await other.put('k', '{"a":1,"b":1,"c":1.0}');
    await other.json(schema).update('k', change);
    expect(await other.text().get('k')).toBe('{"a":2,"c":1.0}');
  }),
);

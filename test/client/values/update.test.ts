import { expect, test } from 'vitest';
import { Compare } from '../../../src/client/index.js';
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

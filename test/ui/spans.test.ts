import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Role, Sample } from '../../src/ui/state/spans.js';
import { gapsOf, lanesOf, ratesOf, withSample } from '../../src/ui/state/spans.js';

function sample(second: number, fields: Partial<Sample> = {}): Sample {
  return { at: 1000 * second, afterGap: false, members: [], revision: null, ...fields };
}

test('a lane shows each observed state at its time, and nothing within a gap', () => {
  const states = fc.record({ role: fc.constantFrom<Role>('leader', 'follower'), term: fc.nat(1) });
  const polls = fc.array(fc.record({ state: fc.option(states), afterGap: fc.boolean() }), { minLength: 1 });
  fc.assert(
    fc.property(polls, (all) => {
      const samples = all.map(({ state, afterGap }, i) =>
        sample(i, { afterGap, members: [{ id: '1', name: 'a', state }] }),
      );
      const { spans } = lanesOf(samples)[0]!;
      for (const [i, { state, afterGap }] of all.entries()) {
        const justBefore = ({ from, to }: { from: number; to: number }) => from < 1000 * i && 1000 * i <= to;
        expect(gapsOf(samples).some(justBefore)).toBe(afterGap && i > 0);
        if (afterGap) expect(spans.filter(justBefore)).toEqual([]);
        else if (state && all[i - 1]?.state) expect(spans.filter(justBefore)).toMatchObject([state]);
      }
    }),
  );
});

test('a steady writer has a steady rate, whichever polls are missing or late', () => {
  const samples = [
    sample(0, { revision: { value: 500, at: 0 } }),
    sample(1),
    sample(2, { revision: { value: 514, at: 1400 } }),
    sample(60, { afterGap: true }),
    sample(61, { revision: { value: 1110, at: 61_000 } }),
    // The store was restored from a snapshot.
    sample(62, { revision: { value: 5, at: 62_000 } }),
    sample(63, { revision: { value: 15, at: 63_000 } }),
  ];
  expect(ratesOf(samples)).toEqual([
    { from: 0, to: 1400, perSecond: 10 },
    { from: 62_000, to: 63_000, perSecond: 10 },
  ]);
});

test('ten minutes of samples are kept, and stay in order when the clock is set back', () => {
  const hour = Array.from({ length: 3601 }, (_, i) => sample(i)).reduce(withSample, []);
  expect(hour).toHaveLength(601);
  expect(withSample(hour, sample(3001))).toEqual([sample(3000), sample(3001)]);
});

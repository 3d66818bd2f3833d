import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Age } from '../../../src/base/memory/index.js';

const PERIOD_MS = 5000;
const TICK_MS_MAX = 300;

test('an item becomes old after one period at the earliest, and after two at the latest', () => {
  const gaps = fc.array(fc.integer({ min: 1, max: TICK_MS_MAX }), { minLength: 100, maxLength: 300 });
  fc.assert(
    fc.property(fc.nat(100_000), gaps, (start, gapsMs) => {
      const age = new Age('entries');
      let now = start + 1;
      // Each tick adds one item, whose position is the time of that tick.
      for (const gapMs of gapsMs) {
        now += gapMs;
        age.tick(now, now);
        if (age.old > 0) expect(now - age.old).toBeGreaterThanOrEqual(PERIOD_MS);
        expect(now - Math.max(age.old, start)).toBeLessThanOrEqual(2 * (PERIOD_MS + TICK_MS_MAX));
      }
    }),
  );
});

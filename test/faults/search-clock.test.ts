import { expect, test } from 'vitest';
import { ShrinkClock } from './search/search-clock.js';

test.each([
  [1000, 60],
  [7000, 8],
  [61_000, 0],
])('shrinking ends within a minute of the failure, if a run takes %i ms', (runMs, runs) => {
  let now = 0;
  const clock = new ShrinkClock(() => now);
  let tried = 0;
  for (now += runMs; clock.mayShrink(); now += runMs) tried++;
  expect(tried).toBe(runs);
});

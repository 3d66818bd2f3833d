import { expect, test } from 'vitest';
import { SearchClock } from './support/search-clock.js';

function search() {
  const seen = { now: 0, lines: [] as string[] };
  const print = (line: string) => void seen.lines.push(line);
  return { seen, clock: new SearchClock({ seconds: 40, runs: Number.POSITIVE_INFINITY }, print, () => seen.now) };
}

test('a failure of the fault tests is printed before it is shrunk', () => {
  const { seen, clock } = search();
  clock.shrinking(0, 3, 'the rule and the replay command');
  expect(seen.lines[0]).toContain('the rule and the replay command');
  expect(clock.mayShrink()).toBe(true);
});

test.each([
  [1000, 60],
  [7000, 8],
  [61_000, 0],
])('shrinking ends within a minute of the failure, if a run takes %i ms', (runMs, runs) => {
  const { seen, clock } = search();
  seen.now += runMs;
  clock.shrinking(0, 3, '');
  let tried = 0;
  while (clock.mayShrink()) {
    seen.now += runMs;
    clock.shrinking(++tried, 3, '');
  }
  expect(tried).toBe(runs);
});

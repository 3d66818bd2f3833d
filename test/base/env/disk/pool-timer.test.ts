import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { timePoolWork } from '../../../../src/base/env/disk/pool-timer.js';

let now = 0;
beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  vi.spyOn(performance, 'now').mockImplementation(() => now);
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

/** Times work during which the event loop takes turns of these lengths. */
function timed(...turns: number[]): number {
  const end = timePoolWork();
  for (const ms of turns) {
    now += ms;
    vi.advanceTimersToNextTimer();
  }
  return end();
}

test('work that ends during a long turn of the event loop is not charged with that turn', () => {
  expect(timed(900)).toBe(10);
  expect(timed(5, 5, 900)).toBe(20);
});

test('slow work is seen as slow, whether the event loop is idle or busy', () => {
  expect(timed(...new Array<number>(200).fill(5))).toBe(1000);
  expect(timed(...new Array<number>(20).fill(50))).toBe(960);
  expect(vi.getTimerCount()).toBe(0);
});

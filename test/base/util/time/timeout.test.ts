import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { setLongTimeout } from '../../../../src/base/util/time/timeout.js';

const HOUR_MS = 3_600_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test('a timer of 600 hours, more than setTimeout supports, fires after 600 hours', () => {
  const fn = vi.fn();
  setLongTimeout(fn, 600 * HOUR_MS);
  vi.advanceTimersByTime(600 * HOUR_MS - 1);
  expect(fn).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect(fn).toHaveBeenCalledOnce();
});

test('clearTimeout cancels a long timer, also after its first internal timeout', () => {
  const fn = vi.fn();
  const timer = setLongTimeout(fn, 600 * HOUR_MS);
  vi.advanceTimersByTime(500 * HOUR_MS);
  clearTimeout(timer);
  vi.advanceTimersByTime(200 * HOUR_MS);
  expect(fn).not.toHaveBeenCalled();
});

test('a timer of Infinity never fires', () => {
  const fn = vi.fn();
  setLongTimeout(fn, Number.POSITIVE_INFINITY);
  vi.advanceTimersByTime(10_000 * HOUR_MS);
  expect(fn).not.toHaveBeenCalled();
});

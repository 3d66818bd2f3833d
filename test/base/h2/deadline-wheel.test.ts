import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Timed } from '../../../src/base/h2/deadline-wheel.js';
import { DeadlineWheel } from '../../../src/base/h2/deadline-wheel.js';
import { VirtualTime } from '../../support/time/virtual-time.js';
import { check } from '../../support/vitest/fc.js';

function timed(deadline: number, onDeadline: () => void): Timed {
  return { deadline, onDeadline, wheelNext: null, wheelPrevious: null, wheelSlot: -1 };
}

test('each deadline that was not removed is met once, never early, and at most 20 ms late', () => {
  const call = fc.record({ afterMs: fc.nat(3000), timeoutMs: fc.nat(20_000), isRemoved: fc.boolean() });
  check(
    fc.property(fc.array(call, { maxLength: 30 }), (calls) => {
      const time = new VirtualTime();
      const { clock, timers } = time.env();
      const wheel = new DeadlineWheel(clock, timers);
      const delays: number[] = [];
      for (const { afterMs, timeoutMs, isRemoved } of calls) {
        time.advance(afterMs);
        const one: Timed = timed(time.now + timeoutMs, () => delays.push(time.now - one.deadline));
        wheel.add(one, time.now);
        if (isRemoved) wheel.remove(one);
      }
      time.advance(30_000);
      expect(delays).toHaveLength(calls.filter(({ isRemoved }) => !isRemoved).length);
      expect(delays.filter((ms) => ms < 0 || ms > 20)).toEqual([]);
    }),
  );
});

test('a deadline wakes the process when it is due, and not on the way there', () => {
  const time = new VirtualTime();
  const { clock, timers } = time.env();
  let wakes = 0;
  const set = (ms: number, fn: () => void) =>
    timers.set(ms, () => {
      wakes++;
      fn();
    });
  const counting = { ...timers, set };
  new DeadlineWheel(clock, counting).add(
    timed(time.now + 5000, () => {}),
    time.now,
  );
  time.advance(10_000);
  expect(wakes).toBe(1);
});

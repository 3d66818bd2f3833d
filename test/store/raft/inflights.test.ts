import { describe, expect, it } from 'vitest';
import { Inflights } from '../../../src/store/raft/inflights.js';

describe('the window of appends in flight', () => {
  it.each([0, 3, 7])('keeps 40 appends in order after %i earlier ones were confirmed', (earlier) => {
    const window = new Inflights(100, 1_000_000);
    const last = earlier + 40;
    for (let index = 1; index <= last; index++) {
      window.add(index, index);
      if (index <= earlier) window.freeTo(index);
    }
    const freed = [];
    for (let index = earlier + 1; index <= last; index++) {
      const { count, bytes } = window;
      window.freeTo(index);
      freed.push([count - window.count, bytes - window.bytes]);
    }
    expect(freed).toEqual(Array.from({ length: 40 }, (_, i) => [1, earlier + 1 + i]));
    expect([window.count, window.bytes]).toEqual([0, 0]);
  });

  it('is empty after a reset', () => {
    const window = new Inflights(1, 100);
    window.add(1, 100);
    window.reset();
    expect(window.count).toBe(0);
    expect(window.bytes).toBe(0);
    expect(window.full).toBe(false);
  });
});

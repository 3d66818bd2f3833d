import { describe, expect, it } from 'vitest';
import { FilterType } from '../../../../src/base/wire/index.js';
import { Audience } from '../../../../src/store/mvcc/watch/audience.js';
import { loneWatcher } from './support/watched-store.js';

/** Makes the audience of watchers that start at these revisions. */
function audienceFrom(starts: number[], filters: number[] = []): Audience {
  const watchers = starts.map((startRevision, watchId) => loneWatcher({ startRevision, watchId, filters }));
  return Audience.of(watchers).get(watchers[0]!)!;
}

describe('an audience', () => {
  it('has the watchers that differ only in their cursors', () => {
    const { NOPUT, NODELETE } = FilterType;
    const others = [{ key: 'j' }, { rangeEnd: 'm' }, { prevKv: true }, { filters: [NOPUT] }, { filters: [NODELETE] }];
    const audiences = Audience.of([{}, { startRevision: 9 }, ...others].map((init) => loneWatcher(init)));
    expect([...audiences.values()].map(({ members }) => members.size)).toEqual([2, 2, 1, 1, 1, 1, 1]);
  });

  it('wants the changes from its earliest cursor on that pass its filters', () => {
    const audience = audienceFrom([7, 5, 9], [FilterType.NODELETE]);
    expect([4, 5].map((main) => audience.wants({ main, isDelete: false }))).toEqual([false, true]);
    expect(audience.wants({ main: 5, isDelete: true })).toBe(false);
  });

  it('gives each member the events from its cursor on, and the same list to members that get the same events', () => {
    const audience = audienceFrom([2, 3, 4, 5, 7, 8]);
    for (const [main, event] of [
      [3, 'a'],
      [5, 'bb'],
      [5, 'c'],
      [7, 'ddd'],
    ] as const)
      audience.push(main, Buffer.from(event));
    expect([audience.revisions, audience.bytes, audience.last]).toEqual([3, 7, 7]);
    const taken = audience.take();
    expect(taken.map(([{ id }, { events, bytes, first }]) => [id, events.join(), bytes, first])).toEqual([
      [0, 'a,bb,c,ddd', 7, 3],
      [1, 'a,bb,c,ddd', 7, 3],
      [2, 'bb,c,ddd', 6, 5],
      [3, 'bb,c,ddd', 6, 5],
      [4, 'ddd', 3, 7],
    ]);
    expect(new Set(taken.map(([, { events }]) => events)).size).toBe(3);
    expect([audience.take(), audience.revisions, audience.bytes]).toEqual([[], 0, 0]);
  });
});

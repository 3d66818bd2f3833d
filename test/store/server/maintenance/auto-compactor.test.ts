import { describe, expect, test } from 'vitest';
import { AutoCompactor } from '../../../../src/store/server/maintenance/auto-compactor.js';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

function run(mode: 'periodic' | 'revision', retention: number, untilMs: number, perMinute = 100): [number, number][] {
  const done: [number, number][] = [];
  let now = 0;
  const compactor = new AutoCompactor(mode, retention, 0, {
    isLeader: true,
    get revision() {
      return Math.floor((now / MINUTE) * perMinute);
    },
    revisionBefore(count) {
      return this.revision - count;
    },
    compactTo: (revision) => done.push([now / MINUTE, revision]),
  });
  for (; now <= untilMs; now += 1000) compactor.tick(now);
  return done;
}

describe('automatic compaction', () => {
  test('by revision keeps the given number of revisions, checked every five minutes', () => {
    expect(run('revision', 700, 15 * MINUTE)).toEqual([
      [10, 300],
      [15, 800],
    ]);
  });

  test('by time keeps the history of one period, and runs every period or hour', () => {
    const done = run('periodic', HOUR, 3 * HOUR);
    expect(done.map(([at]) => at)).toEqual([120, 180]);
    for (const [at, revision] of done) expect(Math.abs(revision - (at - 60) * 100)).toBeLessThanOrEqual(600);
  });

  test('does nothing if disabled, or on a follower', () => {
    expect(run('periodic', 0, HOUR)).toEqual([]);
    const compactor = new AutoCompactor('revision', 1, 0, {
      isLeader: false,
      revision: 100,
      revisionBefore: (count) => 100 - count,
      compactTo: () => expect.unreachable(),
    });
    compactor.tick(HOUR);
  });
});

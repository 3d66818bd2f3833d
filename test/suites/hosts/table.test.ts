import { expect, test } from 'vitest';
import type { Row } from './table.js';
import { isOnlySlower, judge } from './table.js';
import type { Round } from './trial.js';

const rounds = (levelsMs: number[], more: Partial<Round> = {}) =>
  levelsMs.map((levelMs) => ({ pauseMs: 40, levelMs, ...more }) as Round);
const row = (keel: Round[], etcd: Round[]): Row => ({ name: 'cut', title: 'a cut', elects: false, keel, etcd });

test('further rounds clear a slow round, but not a Keel that is slower in most rounds', () => {
  expect(isOnlySlower(row(rounds([900]), rounds([100])))).toBe(true);
  expect(judge(row(rounds([900, 100, 100]), rounds([100, 900, 100]))).problems).toEqual([]);
  expect(judge(row(rounds([900, 900, 100]), rounds([100, 900, 100]))).problems).toEqual(["level 9.0 times etcd's"]);
});

test.each([{ writesLost: 1 }, { leasesLost: 1 }, { failedCalls: 1 }, { levelMs: Infinity }])(
  'a slow round with %o gets no further rounds',
  (problem) => {
    expect(isOnlySlower(row(rounds([900], problem), rounds([100])))).toBe(false);
  },
);

import { describe, expect, test } from 'vitest';
import { isOnlySlower, judge } from './table.js';
import type { Round } from './trial.js';

const SOUND: Round = { pauseMs: 1000, renewals: 50, failedRenewals: 0, leasesLost: 0, writes: 250, writesLost: 0 };
const rounds = (count: number, metrics: Partial<Round> = {}): Round[] => Array(count).fill({ ...SOUND, ...metrics });
const problems = (keel: Round[], etcd: Round[]) => judge({ name: 'x', title: '', elects: true, keel, etcd }).problems;

test('the hosts suite treats a longer election as noise in one round, and as a problem in twenty', () => {
  expect(problems(rounds(1, { pauseMs: 1500 }), rounds(1))).toEqual([]);
  expect(problems(rounds(20, { pauseMs: 1500 }), rounds(20))).toEqual(["pause 1.50 s, 1.5 times etcd's"]);
  expect(problems(rounds(100, { pauseMs: 1190 }), rounds(100))).toEqual([]);
});

test('the hosts suite does not let a median hide one round that never ended or lost something', () => {
  const among = (metrics: Partial<Round>) => problems([...rounds(4), ...rounds(1, metrics)], []);
  expect(among({ pauseMs: Number.POSITIVE_INFINITY })).toEqual(['pause: gave up waiting']);
  expect(among({ writesLost: 2 })).toEqual(['2 acknowledged writes lost']);
  expect(among({ leasesLost: 1 })).toEqual(['leases lost']);
});

describe('a fault after which Keel was slower than etcd', () => {
  const roundsOf = (levelsMs: number[], more: Partial<Round> = {}) =>
    levelsMs.map((levelMs) => ({ pauseMs: 40, levelMs, ...more }) as Round);
  const rowOf = (keel: Round[], etcd: Round[]) => ({ name: 'cut', title: 'a cut', elects: false, keel, etcd });

  test('further rounds clear a slow round, but not a Keel that is slower in most rounds', () => {
    const etcd = roundsOf([100, 900, 100]);
    expect(isOnlySlower(rowOf(roundsOf([900]), roundsOf([100])))).toBe(true);
    expect(judge(rowOf(roundsOf([900, 100, 100]), etcd)).problems).toEqual([]);
    expect(judge(rowOf(roundsOf([900, 900, 100]), etcd)).problems).toEqual(["level 0.90 s, 9.0 times etcd's"]);
  });

  test.each([{ writesLost: 1 }, { leasesLost: 1 }, { failedCalls: 1 }, { levelMs: Infinity }])(
    'a slow round with %o gets no further rounds',
    (problem) => {
      expect(isOnlySlower(rowOf(roundsOf([900], problem), roundsOf([100])))).toBe(false);
    },
  );
});

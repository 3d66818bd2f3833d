import { describe, expect, test } from 'vitest';
import { drawPair } from '../suites/hosts/pairs/draw.js';
import { LOST_WRITES } from '../suites/hosts/pairs/judge.js';
import { judge } from '../suites/hosts/table.js';
import type { Round } from '../suites/hosts/trial.js';
import { inputOfPair, inputOfWorkload, isKnown } from '../suites/known-failures.js';

function inputOf(budgetMiB: number, leases: number, leasedKeys: number): string {
  const store = { keys: 300_000, keyBytes: 50, valueBytes: 10, leases, leasedKeys, revisions: 0, changes: 0 };
  return inputOfWorkload({ budgetMiB, store }, '--seed 7 --runs 1');
}

test('a new workload shares the known failure of a lease only if its lease has more keys than the manual promises', () => {
  expect(inputOf(256, 1, 146_000)).toBe('workloads --seed 64702638 --runs 1');
  const allowed = [
    inputOf(256, 1, 145_000),
    inputOf(256, 3, 300_000),
    inputOf(512, 1, 300_000),
    inputOf(0, 1, 300_000),
  ];
  expect(new Set(allowed)).toEqual(new Set(['workloads --seed 7 --runs 1']));
});

describe('the known failure of a slow restart', () => {
  function unknownProblems(name: string, keel: Partial<Round>, etcdLevelMs = 70): string[] {
    const roundOf = (metrics: Partial<Round>) => [{ pauseMs: 100, ...metrics } as Round];
    const row = { name, title: '', elects: false, keel: roundOf(keel), etcd: roundOf({ levelMs: etcdLevelMs }) };
    const { problems } = judge(row);
    expect(problems).not.toEqual([]);
    return problems.filter((problem) => !isKnown(`hosts --only ${name}`, problem));
  }

  test("ends at one second, whatever etcd's time is", () => {
    for (const etcdLevelMs of [20, 70, 400]) {
      expect(unknownProblems('leader-killed', { levelMs: 990 }, etcdLevelMs)).toEqual([]);
      expect(unknownProblems('leader-killed', { levelMs: 1000 }, etcdLevelMs)).toHaveLength(1);
    }
  });

  test('covers neither another problem nor another fault', () => {
    expect(unknownProblems('leader-killed', { levelMs: 600, pauseMs: 600 })).toHaveLength(1);
    expect(unknownProblems('leader-killed', { levelMs: 600, writesLost: 1 })).toEqual(['1 acknowledged writes lost']);
    expect(unknownProblems('thin-log', { levelMs: 600 })).toHaveLength(1);
  });
});

test('the known pair of faults covers only the renewals of clients that stay with the hung follower', () => {
  const pair = drawPair(223393006);
  const renewals = 'etcd serves lease renewals and Keel does not';
  expect(isKnown(inputOfPair(pair, 7), renewals)).toBe(true);
  expect(isKnown(inputOfPair(pair, 7), LOST_WRITES)).toBe(false);
  for (const balancerPrefers of ['the leader', 'follower 2', undefined] as const) {
    expect(isKnown(inputOfPair({ ...pair, balancerPrefers }, 7), renewals)).toBe(false);
  }
});

import { expect, test } from 'vitest';
import { inputOfWorkload, maybeReportKnown } from '../suites/known-failures.js';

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

test('the known failure of a slow restart does not cover a much slower restart, another problem or another fault', () => {
  const isKnown = (fault: string, problem: string) => maybeReportKnown(`hosts --only ${fault}`, problem);
  for (const problem of ["level 15.0 times etcd's", "pause 2.0 times etcd's", '1 acknowledged writes lost']) {
    expect(isKnown('leader-killed', problem)).toBe(false);
  }
  expect(isKnown('thin-log', "level 9.2 times etcd's")).toBe(false);
});

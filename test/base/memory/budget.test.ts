import { expect, test } from 'vitest';
import { MEMORY_BUDGET_MIN, MemoryBudget, poolsOf } from '../../../src/base/memory/index.js';
import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';

const MiB = 1 << 20;

function budgetOf(memoryBudget: number) {
  const member = { keys: 0, writes: 0, cacheBytes: 0 };
  const lines: LogLine[] = [];
  const budget = new MemoryBudget({ memoryBudget, maxRequestBytes: MiB }, memoryLogger(lines), {
    keysBytes: () => member.keys,
    pendingWriteBytes: () => member.writes,
    resize: ({ caches }, scale) => (member.cacheBytes = caches * scale),
  });
  return { budget, member, lines };
}

test('no pool shrinks as the budget grows, and each is above zero', () => {
  const budgets = [1000, MEMORY_BUDGET_MIN, 128 * MiB, 256 * MiB, 2 ** 30, 2 ** 36, 0];
  const all = budgets.map((memoryBudget) => Object.values(poolsOf({ memoryBudget })));
  for (const [i, pools] of all.entries()) {
    for (const [k, bytes] of pools.entries()) expect(bytes).toBeGreaterThanOrEqual(all[i - 1]?.[k] ?? 1);
  }
});

test.each([96, 256, 4096])(
  'the pools fit into a budget of %d MiB, and so does the largest delete beside the reads',
  (mib) => {
    const { budget } = budgetOf(mib * MiB);
    const { keys, caches, requests, responses, garbage, burst } = budget.pools;
    const available = (mib - 56) * MiB;
    expect(keys + caches + requests + responses + garbage).toBeLessThanOrEqual(available);
    expect(keys + burst + responses + garbage).toBeLessThanOrEqual(available);
    expect(keys + budget.leaseEndBytesMax + garbage).toBeLessThanOrEqual(available);
  },
);

test('a member admits fewer writes while its process fills the budget, and any number without a budget', () => {
  const isOverloaded = (limit: number, used: number, writes: number): boolean => {
    const { budget, member } = budgetOf(limit * MiB);
    budget.measure = () => used * MiB;
    member.writes = writes * MiB;
    budget.tick(0);
    return budget.admission.isOverloaded();
  };
  expect([1, 10].map((writes) => isOverloaded(256, 128, writes))).toEqual([false, true]);
  expect([0, 1].map((writes) => isOverloaded(256, 256, writes))).toEqual([false, true]);
  expect(isOverloaded(0, 256, 1000)).toBe(false);
});

test.each([
  [128, 4096],
  [4096, 128],
  [0, 128],
  [128, 0],
])('a member whose limit goes from %d to %d MiB is then sized like one that started with the new limit', (from, to) => {
  const run = (start: number) => {
    const { budget, member, lines } = budgetOf(start * MiB);
    member.keys = 30 * MiB;
    budget.measure = () => 120 * MiB;
    budget.tick(0);
    budget.readLimit = () => to * MiB;
    for (const now of [10_000, 20_000]) budget.tick(now);
    const { pools, writeBytesMax, queuedBytesMax, inFlightBytesMax } = budget;
    return { member, pools, writeBytesMax, queuedBytesMax, inFlightBytesMax, warnings: lines.length };
  };
  expect(run(from)).toEqual({ ...run(to), warnings: 1 });
});

import { expect, test } from 'vitest';
import type { LogLine } from '../../../../src/base/util/log.js';
import { memoryLogger } from '../../../../src/base/util/log.js';
import { MemoryKeeper } from '../../../../src/store/server/maintenance/memory-keeper.js';
import { memoryShares } from '../../../../src/store/server/memory-shares.js';

const BUDGET = 256 << 20;
const { intake: INTAKE } = memoryShares(BUDGET);

function keeperOf(budget: number) {
  const proposals = { pendingBytes: 0 };
  const mvcc = { indexBytes: 0, scaleCaches: () => {} };
  const lines: LogLine[] = [];
  const parts = { log: memoryLogger(lines), mvcc, lessor: { bytes: 0 }, proposals, trimmed: { scale: 1 } };
  return { keeper: new MemoryKeeper(parts, budget, memoryShares(budget)), proposals, lines };
}

test.each([
  ['its share while the process is far from the budget', 0.5, INTAKE],
  ['an eighth of its share while the process fills the budget', 1, Math.ceil(INTAKE / 8)],
])('the intake is crowded when the pending writes reach %s', (_, used, limit) => {
  const { keeper, proposals } = keeperOf(BUDGET);
  const { intake } = keeper;
  keeper.measure = () => used * BUDGET;
  keeper.tick(0);
  const isCrowdedAt = (bytes: number) => {
    proposals.pendingBytes = bytes;
    return intake?.isCrowded();
  };
  expect([limit - 1, limit, 0].map(isCrowdedAt)).toEqual([false, true, false]);
  expect(intake?.bytesMax).toBe(INTAKE);
});

test('a member without a budget does not limit its intake', () => {
  expect(keeperOf(0).keeper.intake).toBeNull();
});

test('a member follows a limit that changes while it runs, and warns once of each change', () => {
  const { keeper, lines } = keeperOf(4 * BUDGET);
  keeper.measure = () => BUDGET;
  const scaleUnder = (limit: number, now: number): number => {
    keeper.readLimit = () => limit;
    keeper.tick(now);
    return keeper.scale;
  };
  expect(scaleUnder(4 * BUDGET, 0)).toBe(1);
  expect(scaleUnder(BUDGET, 10_000)).toBe(1 / 8);
  expect(scaleUnder(BUDGET, 20_000)).toBe(1 / 8);
  expect(scaleUnder(0, 30_000)).toBe(1);
  expect(lines.map(({ level }) => level)).toEqual(['warn', 'warn']);
});

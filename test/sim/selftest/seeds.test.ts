// @module-tag extended
import { describe, expect, test } from 'vitest';
import { drawOptions } from '../../../src/sim/selftest/run/draw-options.js';
import { runSeed } from '../../../src/sim/selftest/runner/seed.js';
import { defaultSeed, TESTS_ALL } from '../../support/vitest/slow.js';

/** Fixed seeds, and fresh ones in `test:all`. KEEL_SIM_SEED runs a single seed. */
const FIXED = TESTS_ALL ? [2, 3, 4, 5, 6, 7, 8, 9] : [4, 5, 8];
const FRESH_COUNT = TESTS_ALL ? 3 : 0;

function seeds(): number[] {
  const one = process.env.KEEL_SIM_SEED;
  if (one !== undefined) return [Number(one)];
  const fresh = defaultSeed() * 1000;
  return [...FIXED, ...Array.from({ length: FRESH_COUNT }, (_, i) => fresh + i)];
}

describe('the simulated cluster keeps its guarantees under faults', () => {
  const all = seeds();
  console.log(`simulator seeds: ${all.join(' ')}`);

  for (const seed of all) {
    test(`with seed ${seed}`, { timeout: 180_000 }, () => {
      const { failure } = runSeed({ options: drawOptions(seed) });
      const text =
        failure === null ? '' : `${failure.rule}\n${failure.message}\nreproduce: npm run sim -- --seed ${seed}`;
      expect(text).toBe('');
    });
  }

  test('and runs a seed the same way each time', { timeout: 180_000 }, () => {
    const hashes = [1, 2].map(() => runSeed({ options: drawOptions(6) }).result?.traceHash);
    expect(hashes[0]).toBeTypeOf('number');
    expect(hashes[1]).toBe(hashes[0]);
  });
});

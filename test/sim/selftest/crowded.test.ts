// @module-tag extended
import { expect, test } from 'vitest';
import { drawOptions } from '../../../src/sim/selftest/run/draw-options.js';
import { runSeed } from '../../../src/sim/selftest/runner/seed.js';

// Members that accept one or two pending proposals, and ranges above their limits: refused requests have no effect,
// accepted ones get one response, and leases stay alive.
test.each([
  [102, 2],
  [103, 1],
])(
  'a cluster that accepts few pending proposals keeps its guarantees (seed %i, limit %i)',
  (seed, maxPendingProposals) => {
    const drawn = drawOptions(seed);
    const options = {
      ...drawn,
      loadMs: 4000,
      clients: 8,
      leaseHolders: 3,
      opsPerSecond: 200,
      tuning: { ...drawn.tuning, maxPendingProposals, maxPendingBytes: 4000, maxApplyGap: 3 },
    };
    const { failure, result } = runSeed({ options });
    expect(failure === null ? '' : `${failure.rule}\n${failure.message}`).toBe('');
    expect(result?.acknowledged).toBeGreaterThan(20);
    expect(result?.acknowledged).toBeLessThan(result?.operations ?? 0);
  },
);

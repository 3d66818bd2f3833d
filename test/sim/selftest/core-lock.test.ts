// @module-tag extended
import { expect, test } from 'vitest';
import { drawOptions } from '../../../src/sim/selftest/run/draw-options.js';
import { runSeed } from '../../../src/sim/selftest/runner/seed.js';

/** Without faults, where many get the lock, and with: whether two ever do at once. */
test.each(['calm', 'swarm'] as const)(
  'locks and elections stay exclusive among competing clients (%s faults)',
  (profile) => {
    const options = drawOptions(24, { profile, loadMs: 8000, opsPerSecond: 30, others: { lockers: 3 } });
    const { result, failure } = runSeed({ options });
    expect(failure).toBeNull();
    if (profile !== 'calm') return;
    const without = runSeed({ options: { ...options, others: {} } }).result;
    // The clients have made progress.
    expect(result?.operations).toBeGreaterThan((without?.operations ?? 0) + 50);
  },
);

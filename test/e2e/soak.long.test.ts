import { describe, expect, it } from 'vitest';
import { missing } from '../support/programs/binaries.js';
import { runSoak } from '../support/soak/soak.js';
import { skipFor } from '../support/vitest/tiers.js';

const reason = missing('keel');
if (reason) console.warn(`SKIPPED soak: ${reason}`);

// The short run of `npm run suite -- soak`.
describe('the soak test', () => {
  it(
    'keeps memory, descriptors and lag bounded and hashes equal for a minute of mixed load',
    skipFor(reason),
    async () => {
      const report = await runSoak({ durationMs: 60_000, intervalMs: 5000, rate: 200 });
      expect(report.problems).toEqual([]);
      expect(report.operations).toBeGreaterThan(2000);
      expect(report.samples).toHaveLength(36);
    },
  );
});

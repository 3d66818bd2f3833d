import { describe, expect, it } from 'vitest';
import { missing } from '../support/programs/binaries.js';
import { runQuietSoak } from '../support/soak/quiet.js';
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

  it(
    'serves the whole quiet load for 45 seconds, and gives no verdict on so short a run',
    skipFor(reason),
    async () => {
      const report = await runQuietSoak({ durationMs: 45_000, intervalMs: 2000, hasBackup: true });
      expect(report.problems).toEqual([]);
      expect(report.jobs.get('writes')?.succeeded).toBeGreaterThan(1000);
      for (const [job, { succeeded }] of report.jobs) expect(succeeded, job).toBeGreaterThan(2);
      expect(report.expiredEvents).toBeGreaterThan(0);
      expect(report.findings).toHaveLength(13);
      for (const { resource, peak, verdict } of report.findings) {
        expect(peak, resource).toBeGreaterThan(0);
        expect(verdict).toBe('not judged');
      }
    },
  );
});

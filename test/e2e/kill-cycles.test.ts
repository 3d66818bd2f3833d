// @module-tag extended

import { describe, expect, it } from 'vitest';
import { summaryOf, total } from '../support/chaos/report.js';
import { runScenario } from '../support/chaos/run.js';
import { drawnKills } from '../support/chaos/scenarios/drawn-kills.js';
import { missing } from '../support/programs/binaries.js';
import { skipFor } from '../support/vitest/tiers.js';

const reason = missing('keel');
if (reason) console.warn(`SKIPPED cycles of kill -9: ${reason}`);

// The short run of `npm run suite -- kill`.
describe('cycles of kill -9', () => {
  it('lose no write in 4 cycles, half of them with the lossy disk, with proxies between the members', {
    ...skipFor(reason),
    timeout: 360_000,
  }, async () => {
    const scenario = drawnKills({ cluster: { peerProxies: true }, lossy: 'half', clients: 5 });
    const report = await runScenario({ ...scenario, cycles: 4, cyclesPerEpoch: 2 });
    const { violations, cycles, lossyCycles, kills } = report;
    console.log(summaryOf(report));
    expect(violations.slice(0, 5)).toEqual([]);
    expect(cycles).toBe(4);
    expect(lossyCycles).toBe(2);
    expect(kills).toBeGreaterThanOrEqual(4);
    expect(total(report, 'acknowledged')).toBeGreaterThanOrEqual(800);
  });
});

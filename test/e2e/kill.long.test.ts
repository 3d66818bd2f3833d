// @module-tag extended

import { describe, expect, it } from 'vitest';
import { summaryOf, total } from '../support/chaos/report.js';
import { runScenario } from '../support/chaos/run.js';
import { killsInTurn } from '../support/chaos/scenarios/kills-in-turn.js';
import { kindUnderTest, missing } from '../support/programs/binaries.js';
import { TESTS_ALL } from '../support/vitest/slow.js';
import { skipFor } from '../support/vitest/tiers.js';

const CYCLES = TESTS_ALL ? 25 : 10;

/**
 * Every acknowledged write is there afterwards, the members are equal, no client saw a revision fall, the history is
 * linearizable, and watchers that resumed have seen every event once.
 */
function killTest({ lossyDisk }: { lossyDisk: boolean }): void {
  const kind = kindUnderTest();
  const title = `${CYCLES} cycles of kill -9 and pauses${lossyDisk ? ', with a lossy disk' : ''}`;
  const reason = missing(kind) ?? (lossyDisk && kind === 'etcd' ? 'etcd has no lossy disk' : undefined);
  if (reason) console.warn(`SKIPPED ${title}: ${reason}`);
  it(title, { ...skipFor(reason), timeout: 600_000 }, async () => {
    const report = await runScenario(killsInTurn({ kind, lossyDisk }, CYCLES));
    console.log(summaryOf(report));
    expect(report.violations.slice(0, 5)).toEqual([]);
    expect(report.kills).toBeGreaterThanOrEqual(CYCLES);
    expect(total(report, 'acknowledged')).toBeGreaterThanOrEqual(500 * CYCLES);
  });
}

describe('a long run in which members are killed and paused while clients write', () => {
  killTest({ lossyDisk: false });
  killTest({ lossyDisk: true });
});

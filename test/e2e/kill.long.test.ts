// @module-tag extended

import { describe, expect, it } from 'vitest';
import { summaryOf, total } from '../support/chaos/report.js';
import { runScenario } from '../support/chaos/run.js';
import { killsInTurn } from '../support/chaos/scenarios/kills-in-turn.js';
import { kindUnderTest, missing } from '../support/programs/binaries.js';
import { TESTS_ALL } from '../support/vitest/slow.js';
import { skipFor } from '../support/vitest/tiers.js';

const seconds = TESTS_ALL ? 60 : 25;

/**
 * Every acknowledged write is there afterwards, the members are equal, no client saw a revision fall, the history is
 * linearizable, and watchers that resumed have seen every event once.
 */
function killTest({ lossyDisk }: { lossyDisk: boolean }): void {
  const kind = kindUnderTest();
  const title = `${seconds} s of kill -9 and pauses${lossyDisk ? ', with a lossy disk' : ''}`;
  const reason = missing(kind) ?? (lossyDisk && kind === 'etcd' ? 'etcd has no lossy disk' : undefined);
  if (reason) console.warn(`SKIPPED ${title}: ${reason}`);
  it(title, { ...skipFor(reason), timeout: seconds * 1000 + 90_000 }, async () => {
    const report = await runScenario(killsInTurn({ kind, lossyDisk }, seconds));
    console.log(summaryOf(report));
    expect(report.violations.slice(0, 5)).toEqual([]);
    expect(report.kills).toBeGreaterThanOrEqual(seconds / 10);
    expect(total(report, 'acknowledged')).toBeGreaterThan(seconds * 20);
  });
}

describe('a long run in which members are killed and paused while clients write', () => {
  killTest({ lossyDisk: false });
  killTest({ lossyDisk: true });
});

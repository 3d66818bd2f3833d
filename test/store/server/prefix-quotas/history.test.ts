// @module-tag extended
import { expect, test } from 'vitest';
import { opDel, opPut } from '../../mvcc/support/requests.js';
import { rule, WithQuotas } from './support.js';

const STORE_BYTES = 2_000_000;
const BYTES = 20_000;
const RATE = 220;

/** Three tenants write as much as they can for 35 minutes. @returns what a fourth has suffered */
function runAway({ hasQuotas }: { hasQuotas: boolean }) {
  const config = {
    compactNearQuota: true,
    autoDefrag: true,
    autoCompactionRetention: 3_600_000,
    quotaBackendBytes: STORE_BYTES,
  };
  const cluster = new WithQuotas({ config: { ...config, heartbeatMs: 500, electionMs: 3000 } });
  if (hasQuotas) cluster.setRules(rule('*/', { bytes: BYTES, bytesPerSecond: RATE }));
  const outcomes: string[] = [];
  const revisions: number[] = [];
  let keptSeconds = Number.POSITIVE_INFINITY;
  for (let second = 0; second < 35 * 60 && keptSeconds >= 600; second++) {
    const node = cluster.nodes[second % 3]!;
    // Each of them uses both allowances, and deletes, which uses neither. With long keys, a deletion is as large as a put.
    for (const tenant of ['a', 'b', 'c']) {
      cluster.send(opPut(`${tenant}/${second}`.padEnd(1500)), node);
      cluster.send(opPut(`${tenant}/~`, 'x'.repeat(1500)), node);
      if (second % 10 === 0) cluster.send(opDel(`${tenant}/`, `${tenant}/~`), node);
    }
    cluster.send(opPut('good/key', 'x'.repeat(100)), node, outcomes);
    revisions.push(cluster.lead.member!.revision);
    cluster.run(1000);
    const { compactRev } = cluster.lead.member!.inside.mvcc;
    if (compactRev > 0)
      keptSeconds = Math.min(keptSeconds, second - revisions.findLastIndex((rev) => rev < compactRev));
  }
  return { keptSeconds, outcomes: new Set(outcomes), alarms: cluster.lead.member!.alarms() };
}

test('quotas that fit the store leave a tenant ten minutes of history, and none of its writes fails', () => {
  // This is the manual's rule.
  expect(4 * (2.5 * BYTES + 1800 * RATE)).toBeLessThan(0.9 * STORE_BYTES);
  const { keptSeconds, outcomes, alarms } = runAway({ hasQuotas: true });
  expect(keptSeconds, 'the store has compacted early').toBeLessThan(35 * 60);
  expect(keptSeconds).toBeGreaterThanOrEqual(600);
  expect([outcomes, alarms]).toEqual([new Set(['ok']), []]);
});

test('without quotas, the same tenants erase that history', () => {
  expect(runAway({ hasQuotas: false }).keptSeconds).toBeLessThan(600);
});

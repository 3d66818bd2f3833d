// @module-tag extended

import { describe, expect, test } from 'vitest';
import { summaryOf, total } from '../support/chaos/report.js';
import { runScenario } from '../support/chaos/run.js';
import { drawnKills } from '../support/chaos/scenarios/drawn-kills.js';
import { move } from '../support/chaos/scenarios/move.js';
import { runCatchUp } from '../support/mixed/away.js';
import { corruptionChecks } from '../support/servers/cluster/etcd-flags.js';
import { needs } from '../support/vitest/tiers.js';

// The short run of `npm run suite -- mixed`.
describe('clusters of Keel and etcd', { ...needs('etcd', 'etcdctl'), timeout: 360_000 }, () => {
  test('two etcd members are replaced by Keel under load and back, with TLS and auth', async () => {
    const report = await runScenario(move({ to: ['keel', 'etcd'], secure: true, size: 2, clients: 6, perSecond: 100 }));
    console.log(summaryOf(report));
    expect(report.violations.slice(0, 5)).toEqual([]);
    expect(report.epochs).toHaveLength(2);
    for (const { acknowledged } of report.epochs) expect(acknowledged).toBeGreaterThanOrEqual(500);
  });

  test('an etcd and two Keel members survive kills, pauses and partitions', async () => {
    const cluster = { kinds: ['etcd', 'keel', 'keel'], flags: corruptionChecks(), peerProxies: true } as const;
    const report = await runScenario({ ...drawnKills({ cluster, lossy: 'none', clients: 5 }), cycles: 2 });
    console.log(summaryOf(report));
    expect(report.violations.slice(0, 5)).toEqual([]);
    expect(total(report, 'acknowledged')).toBeGreaterThanOrEqual(400);
  });

  test('a member that was down catches up from a leader of the other implementation', async () => {
    const reports = await runCatchUp(2000);
    expect(reports.map(({ isBySnapshot, hashes }) => [isBySnapshot, hashes.length])).toEqual([
      [true, 1],
      [true, 1],
    ]);
  });
});

import { expect, test } from 'vitest';
import { summaryOf } from '../support/chaos/report.js';
import { runScenario } from '../support/chaos/run.js';
import { move } from '../support/chaos/scenarios/move.js';
import { describeNewestEtcd } from '../support/servers/stores.js';

describeNewestEtcd('the move', () => {
  test('three etcds are replaced by Keels under load and back, with TLS and users', { timeout: 600_000 }, async () => {
    const report = await runScenario(move({ to: ['keel', 'etcd'], secure: true, clients: 6, perSecond: 100 }));
    expect(report.violations.slice(0, 5), summaryOf(report)).toEqual([]);
    for (const { acknowledged } of report.epochs) expect(acknowledged).toBeGreaterThan(100);
  });
});

import { expect, test } from 'vitest';
import { runMove } from '../support/mixed/move.js';
import { describeNewestEtcd } from '../support/stores.js';

describeNewestEtcd('the move', () => {
  test('three etcds are replaced by Keels under load and back, with TLS and users', { timeout: 600_000 }, async () => {
    const steps = await runMove({ to: ['keel', 'etcd'], secure: true, clients: 6, perSecond: 100 });
    expect(steps.flatMap(({ violations }) => violations.slice(0, 5))).toEqual([]);
    for (const { acknowledged } of steps) expect(acknowledged).toBeGreaterThan(100);
  });
});

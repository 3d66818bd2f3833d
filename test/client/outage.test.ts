// @module-tag extended
/** A member gives a write up after some seconds, whatever the client's timeout is. etcd 3.5 reports that with another code than Keel. */
import { describe, expect, test } from 'vitest';
import { KeelClient, Op } from '../../src/client/index.js';
import { Cluster } from '../support/servers/cluster.js';
import { until } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';

describe("in an outage that is longer than the members' own timeout", needs('etcd'), () => {
  test.concurrent.each(['keel', 'etcd'] as const)(
    'only the writes that are safe to repeat wait for %s (E3, E4)',
    async (kind) => {
      await using cluster = await Cluster.start({ kinds: [kind, kind] });
      await using client = new KeelClient({ endpoints: cluster.member('m1').endpoint, requestTimeoutMs: 120_000 });
      await cluster.kill9('m2');
      await until(async () => (await client.maintenance.status()).leader === 0n, 'the member has no leader');

      const repeated = Promise.allSettled([
        client.txn({ success: [Op.put('a', '1')] }, { idempotent: true }),
        client.withLock('lock', () => {}),
        client.withSemaphore('semaphore', 2, () => {}),
        client.register('service', ''),
      ]);
      await expect(client.lease.grant(60)).rejects.toMatchObject({ mayHaveHappened: true });
      await cluster.restart('m2');
      expect(await repeated).toMatchObject(Array(4).fill({ status: 'fulfilled' }));
    },
  );
});

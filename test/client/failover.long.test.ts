/**
 * As failover.test.ts, with the cases that wait for time-outs and leases.
 */
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import type { KeelError } from '../../src/client/index.js';
import { KeelClient } from '../../src/client/index.js';
import { Cluster } from '../support/servers/cluster.js';
import { sleep } from '../support/servers/member-process.js';
import { describeStores } from '../support/servers/stores.js';

describeStores('client, three members, long failovers', (kind) => {
  let cluster: Cluster;
  const clients: KeelClient[] = [];

  const connect = (options: Partial<ConstructorParameters<typeof KeelClient>[0]> = {}): KeelClient => {
    const client = new KeelClient({ endpoints: cluster.endpoints, ...options });
    clients.push(client);
    return client;
  };

  /** Restarts or resumes the members that were killed or paused. */
  const heal = async () => {
    for (const m of cluster.members) if (m.process.paused) cluster.resume(m.name);
    await cluster.restart(...cluster.members.filter((m) => !m.process.running).map((m) => m.name));
    await cluster.converged();
  };

  beforeAll(async () => {
    cluster = await Cluster.start({ kind, size: 3, electionMs: 500 });
    await cluster.leader();
  });

  afterEach(async () => {
    await Promise.all(clients.splice(0).map((c) => c.close()));
    await heal();
  });

  afterAll(async () => {
    await cluster?.dispose();
  });

  it('reads succeed without an error while a member is stopped', async () => {
    const client = connect({ requestTimeoutMs: 3000 });
    await client.put('stopped', 'v');
    const leader = await cluster.leader();
    const stopped = cluster.members.find((m) => m.name !== leader)!;
    // Every connection is up before the stop: what follows is silence, not refusal.
    for (let i = 0; i < 6; i++) await client.get('stopped');
    cluster.pause(stopped.name);
    const times: number[] = [];
    for (let i = 0; i < 9; i++) {
      const start = performance.now();
      expect((await client.get('stopped')).kvs[0]?.value.toString()).toBe('v');
      times.push(performance.now() - start);
    }
    // The stopped member was tried once, for a third of the timeout, and avoided afterwards.
    expect(times.filter((t) => t > 900).length).toBeLessThanOrEqual(1);
    await client.put('stopped', 'w');
  });

  it('a stopped leader costs one timeout, then the client uses the next member', async () => {
    const client = connect({ requestTimeoutMs: 4000 });
    await client.put('paused', '0');
    cluster.pause(await cluster.leader());
    const start = performance.now();
    let tries = 0;
    for (;;) {
      tries++;
      const outcome = await client.put('paused', String(tries)).then(
        () => true,
        () => false,
      );
      if (outcome) break;
    }
    expect(tries).toBeLessThanOrEqual(3);
    expect(performance.now() - start).toBeLessThan(12_000);
  });

  it('a lease is kept alive while the leader is killed', async () => {
    const client = connect();
    const { id, ttl } = await client.lease.grant(3);
    await client.put('kept', 'v', { lease: id });
    const kept = client.lease.keepAlive(id, { ttl });
    let lost: KeelError | null = null;
    void kept.lost.then((err) => {
      lost = err;
    });
    await sleep(500);
    await cluster.kill9(await cluster.leader());
    await sleep(6000);
    expect(lost).toBeNull();
    expect((await client.get('kept')).count).toBe(1);
    kept.stop();
    await expect.poll(async () => (await client.get('kept')).count, { interval: 200 }).toBe(0);
  });

  it('without a quorum, serializable reads succeed and other calls fail at their deadline (K2)', async () => {
    const client = connect({ requestTimeoutMs: 2000 });
    await client.put('quorum', 'v');
    // A serializable read may be stale, so the surviving member must have applied the write before the others die.
    await cluster.converged();
    const alive = cluster.members[1]!;
    await Promise.all(cluster.members.filter((m) => m !== alive).map((m) => cluster.kill9(m.name)));
    // Each connection gets a read, so that the write below is not the first call to find one of them broken.
    for (let i = 0; i < 6; i++)
      expect((await client.get('quorum', { serializable: true })).kvs[0]?.value.toString()).toBe('v');
    const start = performance.now();
    // The member knows the deadline as well, and may be the first to say so.
    const late = expect.stringMatching(/^ERR_(DEADLINE_EXCEEDED|TIMEOUT)$/);
    await expect(client.put('quorum', 'w')).rejects.toMatchObject({ code: late });
    await expect(client.get('quorum', { requireLeader: true })).rejects.toMatchObject({ grpcCode: 4 });
    expect(performance.now() - start).toBeLessThan(5000);
  });
});

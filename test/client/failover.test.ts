// @module-tag extended
/**
 * The client over three members that are killed and stopped under it. A server under test is etcd, or our own.
 */
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { Election, KeelClient, KeelError, Mutex, Op, Session } from '../../src/client/index.js';
import { expectNoneLost, Writers } from '../support/clients/writers.js';
import { Cluster } from '../support/servers/cluster.js';
import { sleep } from '../support/servers/member-process.js';
import { describeStores } from '../support/servers/stores.js';
import { awakeMs } from '../support/time/awake.js';

describeStores('client, three members', (kind) => {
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

  it('writes continue when the leader is killed; none is lost or applied twice (C1, E3)', async () => {
    const client = connect();
    const uncertain: string[] = [];
    const put = async (n: number, writer: number) => {
      const key = `kill/${writer}/${n}`;
      try {
        const { prevKv } = await client.put(key, 'v', { prevKv: true, timeoutMs: 1500 });
        // A second application of the same put would show here.
        expect(prevKv).toBeNull();
        return key;
      } catch (err) {
        expect(err).toBeInstanceOf(KeelError);
        if ((err as KeelError).mayHaveHappened) uncertain.push(key);
        return undefined;
      }
    };
    const writers = new Writers(put, { count: 4 });
    try {
      await writers.waitForMore(100);
      await cluster.kill9(await cluster.leader());
      // The remaining members can answer a few of the pending writes; the others go to the next leader.
      await writers.waitForMore(100);
    } finally {
      await writers.stop();
    }
    const found = await client.get('kill/', { prefix: true });
    const stored = found.kvs.map((kv) => kv.key.toString());
    expectNoneLost(writers.acknowledged, stored, 'the cluster');
    for (const kv of found.kvs) expect(kv.version, kv.key.toString()).toBe(1);
    // A write that was stored but not acknowledged must have been reported as uncertain.
    const known = new Set([...writers.acknowledged, ...uncertain]);
    for (const key of stored) expect(known.has(key), key).toBe(true);
  });

  it('a watch sees every revision once while its members are killed in turn and history is compacted (W1)', async () => {
    const client = connect({ balance: 'pinned' });
    const writer = connect();
    const watch = client.watch('seq', { progressNotify: true });
    await watch.created();
    const statuses = await cluster.statuses(5000);
    const nameOf = (id: bigint) => [...statuses].find(([, { memberId }]) => memberId === String(id))?.[0];
    const seen: number[] = [];
    let carrier: string | undefined;
    let interruptions = 0;
    watch.on('interrupted', () => interruptions++);
    const consumed = (async () => {
      for await (const batch of watch) {
        carrier = nameOf(batch.header.memberId);
        for (const e of batch.events) seen.push(Number(e.kv.value));
        if (seen[seen.length - 1] === 60) return;
      }
    })();
    for (let n = 1; n <= 60; n++) {
      for (;;) {
        try {
          // A value that may have been written is not written again: the history is one of unique values.
          const { kvs } = await writer.get('seq', { timeoutMs: 5000 });
          if (Number(kvs[0]?.value ?? 0) >= n) break;
          const { header } = await writer.put('seq', String(n), { timeoutMs: 5000 });
          if (n % 20 === 10) {
            // Do not compact revisions that the watch has not seen: the next test covers that.
            while (seen.length < n - 3) await sleep(5);
            await writer.compact(header.revision - 5, { timeoutMs: 5000 }).catch(() => {});
          }
          break;
        } catch {
          await sleep(50);
        }
      }
      if (n === 20 || n === 40) {
        const down = cluster.members.find((m) => !m.process.running);
        if (down) await cluster.restart(down.name);
        await cluster.kill9(carrier!);
      }
    }
    await consumed;
    expect(seen).toEqual(Array.from({ length: 60 }, (_, i) => i + 1));
    expect(interruptions).toBeGreaterThanOrEqual(2);
  });

  it('a watch interrupted during a compaction ends with the compact revision (W3)', async () => {
    const away = cluster.members[0]!;
    const client = connect({ endpoints: [away.endpoint] });
    const writer = connect({ endpoints: cluster.members.slice(1).map((m) => m.endpoint) });
    const watch = client.watch('behind');
    await watch.created();
    await cluster.kill9(away.name);
    // A put that etcd forwards to a dead leader times out.
    await cluster.leader();
    let revision = 0;
    for (let i = 0; i < 5; i++) revision = (await writer.put('behind', String(i))).header.revision;
    await writer.compact(revision);
    client.setEndpoints(cluster.members.slice(1).map((m) => m.endpoint));
    await expect(watch[Symbol.asyncIterator]().next()).rejects.toMatchObject({
      code: 'ERR_COMPACTED',
      compactRevision: revision,
    });
  });

  it('a call without any reachable member ends at its deadline and tells why', async () => {
    const client = connect({ endpoints: ['127.0.0.1:1', '127.0.0.1:2'], requestTimeoutMs: 500 });
    const err = await client.put('a', 'b').then(
      () => null,
      (e) => e as KeelError,
    );
    expect(err?.code).toBe('ERR_DEADLINE_EXCEEDED');
    expect(err?.cause).toMatchObject({ code: 'ERR_UNAVAILABLE', message: expect.stringContaining('ECONNREFUSED') });
  });

  it('sync() takes the endpoints from the member list', async () => {
    const client = connect({ endpoints: [cluster.endpoints[0]!] });
    await client.sync();
    expect(client.endpoints.sort()).toEqual(cluster.endpoints.map((e) => `http://${e}`).sort());
    await client.put('synced', 'v');
  });

  describe('locks and elections during a failover', () => {
    it('a lock is held by one at a time, also when its holder dies (L1)', async () => {
      const sessions = await Promise.all(Array.from({ length: 3 }, async () => Session.open(connect())));
      let inside = 0;
      let most = 0;
      await Promise.all(
        sessions.map(async (session) => {
          for (let i = 0; i < 4; i++) {
            const mutex = new Mutex(session, 'lock');
            await mutex.lock();
            most = Math.max(most, ++inside);
            const guarded = await session.client.txn({ compare: [mutex.guard()], success: [Op.get(mutex.key!)] });
            expect(guarded.succeeded).toBe(true);
            await sleep(10);
            inside--;
            await mutex.unlock();
          }
        }),
      );
      expect(most).toBe(1);

      const [holding, waiting] = sessions as [Session, Session, Session];
      const held = new Mutex(holding, 'lock');
      await held.lock();
      await expect(new Mutex(waiting, 'lock').tryLock()).rejects.toMatchObject({ code: 'ERR_LOCKED' });
      await expect(new Mutex(waiting, 'lock').lock({ signal: AbortSignal.timeout(300) })).rejects.toMatchObject({
        code: 'ERR_CANCELED',
      });
      // An abandoned wait leaves no key behind that others would wait for.
      expect((await waiting.client.get('lock/', { prefix: true })).count).toBe(1);
      await held.unlock();

      // This session's lease is no longer renewed once it holds the lock.
      const dying = await Session.open(connect(), { ttl: 2 });
      await new Mutex(dying, 'lock').lock();
      dying.orphan();
      const next = new Mutex(waiting, 'lock');
      // The time limit is the subject here: the lock is free once the TTL is over.
      expect(await awakeMs(next.lock())).toBeLessThan(8000);
      expect((await waiting.client.get('lock/', { prefix: true })).kvs.map(({ key }) => key)).toEqual([next.key]);
      await Promise.all(sessions.map((s) => s.close()));
    });

    it('an election has one leader that all can observe, and a successor (L12)', async () => {
      const [one, two] = await Promise.all([Session.open(connect(), { ttl: 5 }), Session.open(connect(), { ttl: 5 })]);
      const [first, second] = [new Election(one, 'elect'), new Election(two, 'elect')];
      const seen: string[] = [];
      const stop = new AbortController();
      const observing = (async () => {
        for await (const kv of second.observe({ signal: stop.signal })) seen.push(kv.value.toString());
      })();
      await first.campaign('one');
      const waiting = second.campaign('two');
      await expect.poll(() => seen).toEqual(['one']);
      await first.proclaim('one again');
      await expect.poll(() => seen).toEqual(['one', 'one again']);
      await first.resign();
      await waiting;
      expect((await first.leader())?.value.toString()).toBe('two');
      await expect.poll(() => seen).toEqual(['one', 'one again', 'two']);
      await expect(first.proclaim('me')).rejects.toMatchObject({ code: 'ERR_ELECTION_NOT_LEADER' });
      stop.abort();
      await observing.catch(() => {});
      await Promise.all([one.close(), two.close()]);
    });
  });
});

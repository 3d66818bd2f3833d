import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { Compare, HeldLock, KeelClient } from '../../../src/client/index.js';
import { Election, Mutex, Op, Session } from '../../../src/client/index.js';
import { Etcdctl } from '../../support/programs/etcdctl.js';
import { describeStores } from '../../support/servers/stores.js';
import { needs } from '../../support/vitest/tiers.js';
import { codeOf, compactAll, keysOf, oneMember } from '../one-member.js';

describeStores('locks and elections of the client', (kind) => {
  const { cluster, connect, connectFaulty } = oneMember(kind);
  const queued = (client: KeelClient, name: string, count: number) =>
    expect.poll(() => keysOf(client, `${name}/`)).toHaveLength(count);

  type Around = (work: () => Promise<void>) => Promise<void>;
  const under =
    (mutex: Mutex): Around =>
    async (work) => {
      await mutex.lock();
      await work();
      await mutex.unlock();
    };
  const sharing: Record<string, (session: Session, name: string) => Around> = {
    'a session': (session, name) => (work) => under(new Mutex(session, name))(work),
    'a Mutex': (session, name) => under(new Mutex(session, name)),
    'a lease':
      ({ client, lease }, name) =>
      async (work) =>
        under(new Mutex(await Session.open(client, { lease }), name))(work),
    'a session in an election': (session, name) => async (work) => {
      const election = new Election(session, name);
      await election.campaign('me');
      await work();
      await election.resign();
    },
    'a client, with withLock':
      ({ client }, name) =>
      (work) =>
        client.withLock(name, work),
  };
  it.each(Object.keys(sharing))('ten tasks that share %s exclude each other (L1, L11)', async (name) => {
    const client = connect();
    const around = sharing[name]!(await Session.open(client), name);
    const increment = async () => {
      const old = Number((await client.text().get(name)) ?? 0);
      await client.put(name, String(old + 1));
    };
    await Promise.all(Array.from({ length: 10 }, () => around(increment)));
    expect([await client.text().get(name), await keysOf(client, `${name}/`)]).toEqual(['10', []]);
  });

  it('a task that is refused or gives up leaves the lock of a shared Mutex with its holder', async () => {
    const client = connect();
    const mutex = new Mutex(await Session.open(client), 'shared');
    await mutex.lock();
    expect(await codeOf(mutex.tryLock())).toBe('ERR_LOCKED');
    expect(await codeOf(mutex.lock({ signal: AbortSignal.timeout(10) }))).toBe('ERR_CANCELED');
    expect((await client.txn({ compare: [mutex.guard()], success: [Op.put('k', '')] })).succeeded).toBe(true);
  });

  it('guard refuses while the Mutex only waits', async () => {
    const client = connect();
    await new Mutex(await Session.open(client), 'waits').lock();
    const mutex = new Mutex(await Session.open(client), 'waits');
    void mutex.lock().catch(() => {});
    await expect.poll(() => mutex.key).not.toBeNull();
    expect(() => mutex.guard()).toThrow('mutex: not locked');
  });

  it('a second campaign of a leading Election changes its value', async () => {
    const election = new Election(await Session.open(connect()), 'again');
    await election.campaign('one');
    await election.campaign('two');
    expect(`${(await election.leader())?.value}`).toBe('two');
  });

  it('another Session on the lease of an orphaned one takes over its lock', async () => {
    const client = connect();
    const first = await Session.open(client);
    await new Mutex(first, 'handed').lock();
    first.orphan();
    expect(await codeOf(new Mutex(await Session.open(client, { lease: first.lease }), 'handed').tryLock())).toBe(
      'resolved',
    );
  });

  it('a session whose lease was revoked unnoticed fails with ERR_SESSION_EXPIRED, and closes quietly', async () => {
    const [client, line] = connectFaulty();
    line.cutStreams();
    const session = await Session.open(client);
    await client.lease.revoke(session.lease);
    const mutex = new Mutex(session, 'gone');
    for (const call of [() => mutex.lock(), () => mutex.tryLock(), () => new Election(session, 'gone').campaign('')]) {
      expect(await codeOf(call())).toBe('ERR_SESSION_EXPIRED');
    }
    await session.close();
    await session.close();
  });

  it.each([
    ['session', 'ERR_SESSION_EXPIRED'],
    ['client', 'ERR_CANCELED'],
  ])('closing the %s ends every wait for a lock with %s (L12)', async (what, code) => {
    const client = connect();
    await new Mutex(await Session.open(connect()), what).lock();
    const session = await Session.open(client);
    const waits = [new Mutex(session, what).lock(), new Mutex(session, what).lock()].map(codeOf);
    await queued(client, what, 2);
    await (what === 'session' ? session : client).close();
    expect(await Promise.all(waits)).toEqual([code, code]);
    await session.close();
  });

  it.each([
    ['lock', (session: Session, signal: AbortSignal) => new Mutex(session, 'abort').lock({ signal })],
    ['campaign', (session: Session, signal: AbortSignal) => new Election(session, 'abort').campaign('', { signal })],
  ])('%s: an abort while joining an empty queue is refused and leaves no key behind', async (_, begin) => {
    const [client, line] = connectFaulty();
    const enough = new AbortController();
    const code = codeOf(begin(await Session.open(client), enough.signal));
    while (line.txns === 0) await Promise.resolve();
    enough.abort();
    expect([await code, await keysOf(client, 'abort/')]).toEqual(['ERR_CANCELED', []]);
  });

  it('a lock request that is applied after its task gave up does not hold the lock', async () => {
    const [client, line] = connectFaulty();
    const mutex = new Mutex(await Session.open(client), 'late');
    const deliver = line.holdRequest();
    await mutex.lock();
    await mutex.unlock();
    await deliver();
    await queued(client, 'late', 0);
  });

  it('an unlock that is applied late does not take the lock from the next task of the session', async () => {
    const [client, line] = connectFaulty();
    const mutex = new Mutex(await Session.open(client), 'unlock');
    await mutex.lock();
    const deliver = line.holdRequest();
    await mutex.unlock();
    await mutex.lock();
    await deliver();
    expect(await keysOf(client, 'unlock/')).toHaveLength(1);
  });

  it('a waiting lock and an observer read the queue again when a compaction hides a change (L12)', async () => {
    const other = connect();
    const leader = new Election(await Session.open(other), 'hidden');
    await leader.campaign('first');
    const [client, line] = connectFaulty();
    line.cutStreams();
    const election = new Election(await Session.open(client), 'hidden');
    const leaders = election.observe();
    await leaders.next();
    const next = leaders.next();
    const won = election.campaign('second');
    await queued(other, 'hidden', 2);
    await leader.resign();
    await compactAll(other);
    line.heal();
    await won;
    expect(`${(await next).value?.value}`).toBe('second');
  });

  it('withLock gives growing tokens, returns the result, and releases the lock when the work throws (L1, L8)', async () => {
    const client = connect();
    const first = await client.withLock('token', ({ token }) => token);
    await expect(client.withLock('token', () => Promise.reject(new Error('mine')))).rejects.toThrow('mine');
    expect(await client.withLock('token', ({ token }) => token)).toBeGreaterThan(first);
    expect(await keysOf(client, 'token/')).toEqual([]);
  });

  it('withLock fires its signal when its key is deleted, fails its guard, and rejects (L5, L6, L7)', async () => {
    const client = connect();
    let written: boolean | undefined;
    const held = client.withLock('deleted', async ({ signal, guard }) => {
      await Promise.all([once(signal, 'abort'), client.delete('deleted/', { prefix: true })]);
      written = (await client.txn({ compare: [guard()], success: [Op.put('k', '')] })).succeeded;
    });
    expect([await codeOf(held), written]).toEqual(['ERR_SESSION_EXPIRED', false]);
  });

  it('a leader that cannot renew its lease is stopped before the next one begins (L5)', async () => {
    const [client, line] = connectFaulty();
    const order: string[] = [];
    let next: Promise<unknown> = Promise.resolve();
    const led = client.withLeadership(
      'cut',
      'first',
      async ({ signal }) => {
        signal.addEventListener('abort', () => order.push('first stops'));
        next = connect().withLeadership('cut', 'second', () => order.push('second begins'));
        line.cutStreams();
        await sleep(60_000, undefined, { signal });
      },
      { ttl: 2 },
    );
    expect(await codeOf(led)).toBe('ERR_SESSION_EXPIRED');
    await next;
    expect(order).toEqual(['first stops', 'second begins']);
  });

  it('an abort ends the wait of withLock and leaves the queue (L4)', async () => {
    const client = connect();
    await client.withLock('timeout', async () => {
      expect(await codeOf(client.withLock('timeout', () => {}, { signal: AbortSignal.timeout(50) }))).toBe(
        'ERR_CANCELED',
      );
      await queued(client, 'timeout', 1);
    });
  });

  it('waitMs limits the wait and not the work, and 0 takes only a free lock (L3)', async () => {
    const client = connect();
    const attempt = (waitMs: number) => client.withLock('limit', () => 'ran', { waitMs });
    expect(await attempt(0)).toBe('ran');
    const whileHeld = async ({ signal }: HeldLock) => {
      await expect(attempt(0)).rejects.toMatchObject({ code: 'ERR_LOCKED', message: 'the lock "limit" is taken' });
      await expect(attempt(1500)).rejects.toThrow(/^the (wait for the )?lock "limit" .*timed out after 1500 ms/);
      await queued(client, 'limit', 1);
      return signal.aborted;
    };
    expect(await client.withLock('limit', whileHeld, { waitMs: 60_000 })).toBe(false);
    for (const waitMs of [-1, Number.NaN, '5s' as never])
      expect(await codeOf(attempt(waitMs))).toBe('ERR_INVALID_ARGUMENT');
  });

  it('a caller that is refused without waiting writes no key, which could refuse another (L3)', async () => {
    const client = connect();
    await client.withLock('tried', async ({ token }) => {
      expect(await codeOf(client.withLock('tried', () => {}, { waitMs: 0 }))).toBe('ERR_LOCKED');
      const mutex = new Mutex(await Session.open(client), 'tried');
      expect([await codeOf(mutex.tryLock()), mutex.key]).toEqual(['ERR_LOCKED', null]);
      const { kvs, header } = await client.get('tried/', { prefix: true });
      expect([kvs.length, header.revision]).toEqual([1, token]);
    });
  });

  it('guard() protects put, update and stm, and a conflict is still repeated (L7)', async () => {
    const client = connect();
    const numbers = client.namespace('guarded/').json<number>();
    const writes = (guard: Compare) => [
      numbers.put('put', 1, { guard, ttl: 60 }),
      ...[1, 2, 3].map(() => numbers.update('update', (old = 0) => old + 1, { guard })),
      numbers.stm((tx) => tx.put('stm', 1), { guard }),
    ];
    const guard = await client.withLock('guard', async (lock) => {
      await Promise.all(writes(lock.guard()));
      const { prevKv } = await numbers.put('put', 2, { guard: lock.guard(), prevKv: true });
      expect([`${prevKv?.key}`, prevKv?.lease === 0n]).toEqual(['put', false]);
      return lock.guard();
    });
    await numbers.delete('stm');
    expect(new Set(await Promise.all(writes(guard).map(codeOf)))).toEqual(new Set(['ERR_GUARD_FAILED']));
    expect(await Promise.all(['put', 'update', 'stm'].map((key) => numbers.get(key)))).toEqual([2, 3, undefined]);
  });

  it('a wait that a timeout ends says so (L3, L4)', async () => {
    const client = connect();
    const signal = AbortSignal.timeout(0);
    await once(signal, 'abort');
    const timedOut = { code: 'ERR_CANCELED', message: 'the wait for the lock "slow" timed out' };
    await expect(client.withLock('slow', () => {}, { signal })).rejects.toMatchObject(timedOut);
    await expect(client.get('a', { signal })).rejects.toThrow('the signal of the call timed out');
    const alone = connect({ endpoints: 'http://127.0.0.1:1', requestTimeoutMs: 0 });
    expect(await codeOf(alone.withLock('slow', () => {}, { waitMs: 20 }))).toBe('ERR_DEADLINE_EXCEEDED');
  });

  it("the signal of the options fires the lock's signal, and a release does not (L4, L5)", async () => {
    const client = connect();
    expect((await client.withLock('quiet', ({ signal }) => signal)).aborted).toBe(false);
    const shutdown = new AbortController();
    const work = ({ signal }: HeldLock) => {
      shutdown.abort('bye');
      return signal.reason;
    };
    expect(await client.withLock('quiet', work, { signal: shutdown.signal })).toBe('bye');
  });

  it('withLock rejects after a loss that no watch or renewal has told of, with the stack of its call (L6, E1)', async () => {
    const [client, line] = connectFaulty();
    const mine = new Error('mine');
    const causes: unknown[] = [];
    for (const end of [() => 'done', () => Promise.reject(mine)]) {
      line.heal();
      const work = async () => {
        line.cutStreams();
        await client.delete('unheard/', { prefix: true });
        return end();
      };
      const err = await client.withLock('unheard', work).catch((err) => err);
      expect(err).toMatchObject({ code: 'ERR_SESSION_EXPIRED', stack: expect.stringContaining('locks.test.ts') });
      causes.push(err.cause);
    }
    expect(causes).toEqual([undefined, mine]);
  });

  it("withLock reports the loss that ended a call of the client with the lock's signal (L6)", async () => {
    const client = connect();
    const held = client.withLock('own-call', async ({ signal }) => {
      await client.lease.revoke((await client.leader('own-call'))!.lease);
      for (;;) await client.get('jobs', { signal });
    });
    await expect(held).rejects.toMatchObject({
      code: 'ERR_SESSION_EXPIRED',
      stack: expect.stringContaining('locks.test.ts'),
    });
  });

  it('observeLeader yields each leader and the times without one, and ends at its signal (L9)', async () => {
    const client = connect().namespace('app/');
    const enough = new AbortController();
    const leaders = client.observeLeader('seen', { signal: enough.signal });
    const next = async () => (await leaders.next()).value?.value.toString();
    expect([await next(), await client.leader('seen')]).toEqual([undefined, undefined]);
    for (const name of ['ann', 'bob']) {
      expect(await client.withLeadership('seen', name, next)).toBe(name);
      expect(await leaders.next()).toEqual({ done: false, value: undefined });
    }
    const last = leaders.next();
    enough.abort();
    expect((await last).done).toBe(true);
  });

  it('a lock of a namespace has its key in that namespace, and guards transactions of any namespace', async () => {
    const client = connect();
    const mutex = new Mutex(await Session.open(client.namespace('app/')), 'l');
    await mutex.lock();
    expect(await codeOf(new Mutex(await Session.open(client), 'app/l').tryLock())).toBe('ERR_LOCKED');
    for (const where of [client, client.namespace('app/'), client.namespace('other/')]) {
      expect((await where.txn({ compare: [mutex.guard()], success: [Op.put('k', '')] })).succeeded).toBe(true);
    }
  });

  it.each([
    ['go', 'go'],
    [['first', 'second'], 'second'],
  ])(
    "withLock of %j and Go's Mutex of %s in etcdctl wait for each other (L10, L13)",
    needs('etcdctl'),
    async (names, name) => {
      const client = connect();
      const etcdctl = new Etcdctl(cluster());
      try {
        let go!: ReturnType<Etcdctl['background']>;
        const released = await client.withLock(names, async () => {
          go = etcdctl.background(['lock', name, '-w', 'json']);
          await queued(client, name, 2);
          return (await client.put('k', '')).header.revision;
        });
        const answer = JSON.parse(await go.until((stdout) => stdout.endsWith('\n')));
        expect(answer.header.revision).toBeGreaterThan(released);
        expect(await codeOf(client.withLock(names, () => {}, { signal: AbortSignal.timeout(300) }))).toBe(
          'ERR_CANCELED',
        );
      } finally {
        etcdctl.kill();
      }
    },
  );
});

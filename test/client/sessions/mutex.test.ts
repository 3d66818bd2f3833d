import { expect, test } from 'vitest';
import { Election, GrpcCode, Mutex, Op, Session } from '../../../src/client/index.js';
import type { World } from '../concurrency/world.js';
import { contender, errorOf, listenersOf, simulated, track } from '../concurrency/world.js';

async function holder(world: World) {
  const program = await contender(world);
  await program.mutex.lock();
  program.line.takeCalls();
  return program;
}

async function holds({ other }: World, mutex: Mutex): Promise<boolean> {
  return (await other.txn({ compare: [mutex.guard()], success: [Op.get('any')] })).succeeded;
}

test.each(['lock', 'tryLock'] as const)(
  "%s takes a free lock in one request, with the empty key that Go's client would write (L10)",
  simulated(async (world, take: 'lock' | 'tryLock') => {
    const { mutex, session, line } = await contender(world);
    expect([mutex.key, mutex.header]).toEqual([null, null]);
    await mutex[take]();
    const { kvs, header } = await world.other.get('a/', { prefix: true });
    const key = `a/${session.lease.toString(16)}`;
    expect(kvs.map((kv) => [`${kv.key}`, `${kv.value}`, kv.lease])).toEqual([[key, '', session.lease]]);
    expect([`${mutex.key}`, mutex.header?.revision, line.takeCalls()]).toEqual([key, header.revision, ['Txn']]);
  }),
);

test(
  'unlock deletes the key, and does nothing for a Mutex that is not locked',
  simulated(async (world) => {
    const { mutex, line } = await holder(world);
    await mutex.unlock();
    await mutex.unlock();
    expect([mutex.key, await world.queue('a'), line.takeCalls()]).toEqual([null, [], ['Txn']]);
    expect(() => mutex.guard()).toThrow(
      expect.objectContaining({ code: 'ERR_NOT_LOCKED', message: 'mutex: not locked' }),
    );
  }),
);

test(
  'a lock leaves no listener on the signal of its call once it is held, and none on the session once it is released',
  simulated(async (world) => {
    const { mutex, session } = await contender(world);
    const { signal } = new AbortController();
    const listeners = listenersOf(session.signal);
    await mutex.lock({ signal });
    expect(listenersOf(signal)).toBe(0);
    await mutex.unlock();
    expect(listenersOf(session.signal)).toBe(listeners);
  }),
);

test(
  'programs get the lock in the order of their arrival, and a release wakes only the next one (L2)',
  simulated(async (world) => {
    // The leases are granted in the opposite order, so that the order of the keys is not that of the queue.
    const [third, second, first] = [await contender(world), await contender(world), await holder(world)];
    const secondCall = track(second.mutex.lock());
    await world.sleep();
    const thirdCall = track(third.mutex.lock());
    await world.sleep();
    expect([secondCall.state, thirdCall.state, second.mutex.header]).toEqual(['waits', 'waits', null]);
    expect(() => second.mutex.guard()).toThrow('mutex: not locked');
    third.line.takeCalls();
    await first.mutex.unlock();
    await world.sleep();
    expect([secondCall.state, thirdCall.state, third.line.takeCalls()]).toEqual(['resolved', 'waits', []]);
    await second.mutex.unlock();
    await world.sleep();
    expect([thirdCall.state, await holds(world, third.mutex)]).toEqual(['resolved', true]);
  }),
);

test(
  'a waiter goes on waiting for the holder when the waiter before it gives up',
  simulated(async (world) => {
    const [first, second, third] = [await holder(world), await contender(world), await contender(world)];
    const enough = new AbortController();
    const refusal = errorOf(second.mutex.lock({ signal: enough.signal }));
    await world.sleep();
    const thirdCall = track(third.mutex.lock());
    await world.sleep();
    enough.abort('bye');
    expect(await refusal).toMatchObject({ code: 'ERR_CANCELED', cause: 'bye' });
    expect([second.mutex.key, await world.queue('a')]).toEqual([null, ['', '']]);
    await world.sleep();
    expect(thirdCall.state).toBe('waits');
    await first.mutex.unlock();
    await world.sleep();
    expect(thirdCall.state).toBe('resolved');
  }),
);

test(
  'a waiter sleeps through new values of the key before it, and reads no values when it wakes',
  simulated(async (world) => {
    const [leader, waiter] = [new Election(await Session.open(world.other), 'a'), await world.session()];
    await leader.campaign('first address');
    void new Election(waiter.session, 'a').campaign('own address');
    await world.sleep();
    waiter.line.takeCalls();
    waiter.line.takeReplies();
    await leader.proclaim('second address');
    await world.sleep();
    expect(waiter.line.takeCalls()).toEqual([]);
    waiter.line.cut('Watch');
    await world.sleep();
    expect(waiter.line.takeCalls()).toContain('Txn');
    expect(waiter.line.takeReplies()).not.toContain('address');
  }),
);

test(
  'tryLock of a taken lock fails with ERR_LOCKED after one request, which writes nothing (L3)',
  simulated(async (world) => {
    const [first, second] = [await holder(world), await contender(world)];
    expect(await errorOf(second.mutex.tryLock())).toMatchObject({
      code: 'ERR_LOCKED',
      message: 'mutex: Locked by another session',
      grpcCode: GrpcCode.FAILED_PRECONDITION,
    });
    expect([second.mutex.key, second.line.takeCalls()]).toEqual([null, ['Txn']]);
    expect((await world.other.get('a')).header.revision).toBe(first.mutex.header?.revision);
    await first.mutex.unlock();
    await second.mutex.tryLock();
  }),
);

test(
  'tasks that share a Mutex wait within the program, and one that fails leaves the lock with its holder (L11)',
  simulated(async (world) => {
    const { mutex, line } = await holder(world);
    const { header } = mutex;
    const enough = new AbortController();
    const calls = [mutex.tryLock(), mutex.lock({ signal: enough.signal }), mutex.lock()].map(track);
    enough.abort();
    await world.sleep();
    expect(calls.map(({ state }) => state)).toEqual(['ERR_LOCKED', 'ERR_CANCELED', 'waits']);
    expect([line.takeCalls(), mutex.header, await holds(world, mutex)]).toEqual([[], header, true]);
    await mutex.unlock();
    await world.sleep();
    expect([calls[2]?.state, await holds(world, mutex)]).toEqual(['resolved', true]);
  }),
);

test(
  'locks of one name in two namespaces are independent, and each guards transactions outside of its namespace',
  simulated(async (world) => {
    const { lease } = await Session.open(world.other);
    for (const prefix of ['one/', 'two/']) {
      const mutex = new Mutex(await Session.open(world.other.namespace(prefix), { lease }), 'a');
      await mutex.tryLock();
      expect([await world.queue(`${prefix}a`), await holds(world, mutex)]).toEqual([[''], true]);
    }
  }),
);

test(
  'a guard fails once the key was deleted, even if the key has been written again',
  simulated(async (world) => {
    const { mutex, session } = await holder(world);
    await world.other.delete(mutex.key!);
    await world.other.put(mutex.key!, 'again', { lease: session.lease });
    expect(await holds(world, mutex)).toBe(false);
    await mutex.unlock();
    expect(await world.queue('a')).toEqual(['again']);
  }),
);

test(
  'unlock ends the wait of a Mutex that is only queued, with one request',
  simulated(async (world) => {
    const [, { mutex, line }] = [await holder(world), await contender(world)];
    const refusal = errorOf(mutex.lock());
    await world.sleep();
    line.takeCalls();
    await mutex.unlock();
    expect([(await refusal).code, await world.queue('a')]).toEqual(['ERR_SESSION_EXPIRED', ['']]);
    expect(line.takeCalls()).toEqual(['Txn']);
  }),
);

test(
  'a new session on the lease of an orphaned one takes over its lock, with the value of the key',
  simulated(async (world) => {
    const { client, session } = await world.session();
    await new Election(session, 'a').campaign('kept');
    session.orphan();
    for (const take of ['tryLock', 'lock'] as const) {
      const heir = await Session.open(client, { lease: session.lease });
      await new Mutex(heir, 'a')[take]();
      expect(await world.queue('a')).toEqual(['kept']);
      expect((await errorOf(new Mutex(session, 'a').tryLock())).code).toBe('ERR_SESSION_EXPIRED');
      heir.orphan();
    }
  }),
);

test(
  'an orphaned waiter keeps its place, and a tryLock on its lease gives that place up',
  simulated(async (world) => {
    const [, { client, session, mutex }] = [await holder(world), await contender(world)];
    const refusal = errorOf(mutex.lock());
    await world.sleep();
    session.orphan();
    expect(await refusal).toBe(session.signal.reason);
    await world.sleep();
    expect(await world.queue('a')).toHaveLength(2);
    const heir = new Mutex(await Session.open(client, { lease: session.lease }), 'a');
    expect([(await errorOf(heir.tryLock())).code, await world.queue('a')]).toEqual(['ERR_LOCKED', ['']]);
  }),
);

test(
  'a session that ends just as its task begins to lock does not block the next session on its lease',
  simulated(async (world) => {
    const { client, session, mutex, line } = await contender(world);
    const refusal = errorOf(mutex.lock());
    session.orphan();
    expect([(await refusal).code, line.takeCalls()]).toEqual(['ERR_SESSION_EXPIRED', []]);
    await new Mutex(await Session.open(client, { lease: session.lease }), 'a').tryLock();
  }),
);

test(
  'a late unlock of an orphaned session does not let a second task of the next session in',
  simulated(async (world) => {
    const { client, session, mutex } = await holder(world);
    session.orphan();
    await world.other.delete(mutex.key!);
    const heir = await Session.open(client, { lease: session.lease });
    await new Mutex(heir, 'a').lock();
    await mutex.unlock();
    expect((await errorOf(new Mutex(heir, 'a').tryLock())).code).toBe('ERR_LOCKED');
  }),
);

test(
  'a guard fails after a restore has put its holder back behind an earlier holder (L7)',
  simulated(async (world) => {
    const first = await holder(world);
    const second = await contender(world);
    const locked = second.mutex.lock();
    await world.sleep();
    const backup = await world.backup();
    await first.mutex.unlock();
    await locked;
    expect(await holds(world, second.mutex)).toBe(true);
    await world.restore(backup);
    await first.mutex.lock();
    expect({ first: await holds(world, first.mutex), second: await holds(world, second.mutex) }).toEqual({
      first: true,
      second: false,
    });
  }),
);

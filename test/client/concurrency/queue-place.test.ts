/** The queue of a lock when requests fail, get no answer or arrive late. */
import { describe, expect, test } from 'vitest';
import { Place } from '../../../src/client/concurrency/queue-place.js';
import { Mutex } from '../../../src/client/index.js';
import { BROKEN, DENIED, delayed, duringAnswer, fails, losesAnswer, OVERLOADED, passes, silent } from './line.js';
import { contender, errorOf, heldByOther, simulated, track } from './world.js';

describe('a request to join the queue', () => {
  test(
    'tells its caller that the key is queued only if it has created one',
    simulated(async (world) => {
      const { session } = await contender(world);
      const tryToJoin = async () => {
        let isQueued = false;
        const place = new Place(session, Buffer.from('a/'));
        const isFirst = await place.take({ wait: false, onQueued: () => (isQueued = true) });
        return { isFirst, isQueued };
      };
      const other = await heldByOther(world);
      expect(await tryToJoin()).toEqual({ isFirst: false, isQueued: false });
      await other.unlock();
      expect(await tryToJoin()).toEqual({ isFirst: true, isQueued: true });
    }),
  );

  test(
    'is not sent if the signal fires right after the call',
    simulated(async (world) => {
      const { mutex, line } = await contender(world);
      const enough = new AbortController();
      const refusal = errorOf(mutex.lock({ signal: enough.signal }));
      enough.abort();
      expect([(await refusal).code, line.takeCalls()]).toEqual(['ERR_CANCELED', []]);
      await mutex.tryLock();
    }),
  );

  test(
    'is undone before the call fails, if the signal fires while the answer is on its way',
    simulated(async (world) => {
      const { mutex, line } = await contender(world);
      const enough = new AbortController();
      line.next(
        'Txn',
        duringAnswer(() => enough.abort()),
      );
      expect((await errorOf(mutex.lock({ signal: enough.signal }))).code).toBe('ERR_CANCELED');
      await mutex.tryLock();
      expect(line.takeCalls()).toEqual(['Txn', 'Txn', 'Txn']);
    }),
  );

  test(
    'is undone by a client that closes while the answer is on its way (C12)',
    simulated(async (world) => {
      const { client, mutex, line } = await contender(world);
      line.next(
        'Txn',
        duringAnswer(() => void client.close()),
      );
      expect((await errorOf(mutex.lock())).code).toBe('ERR_CANCELED');
      await client.close();
      expect(await world.queue('a')).toEqual([]);
    }),
  );

  test(
    'is not repeated after a refusal for good',
    simulated(async (world) => {
      const { mutex, line } = await contender(world);
      line.next('Txn', fails(DENIED));
      expect([(await errorOf(mutex.lock())).code, line.takeCalls()]).toEqual(['ERR_PERMISSION_DENIED', ['Txn']]);
      await mutex.tryLock();
    }),
  );

  test(
    'fails with ERR_SESSION_EXPIRED if the lease is gone and no renewal has told of that',
    simulated(async (world) => {
      const { mutex, session, line } = await contender(world);
      line.cut('LeaseKeepAlive');
      await world.other.lease.revoke(session.lease);
      expect(await errorOf(mutex.lock())).toMatchObject({
        code: 'ERR_SESSION_EXPIRED',
        cause: { code: 'ERR_LEASE_NOT_FOUND' },
      });
    }),
  );

  test(
    'is repeated through several lost answers, and makes one key',
    simulated(async (world) => {
      const { mutex, line } = await contender(world);
      line.next('Txn', losesAnswer, losesAnswer, losesAnswer);
      await mutex.lock();
      await world.sleep();
      expect((await world.other.get('a/', { prefix: true })).kvs).toMatchObject([{ version: 1 }]);
    }),
  );

  test(
    'is repeated after a third of the request timeout without an answer',
    simulated(async (world) => {
      const { mutex, line } = await contender(world);
      line.next('Txn', silent);
      const call = track(mutex.lock());
      await world.sleep(3300);
      expect(call.state).toBe('waits');
      await world.sleep();
      expect(call.state).toBe('resolved');
    }),
  );

  test.each([
    ['first', [silent]],
    ['repeated', [fails(BROKEN), silent]],
  ])(
    'ends with the session while its %s attempt has no answer',
    simulated(async (world, _: string, faults: (typeof silent)[]) => {
      const { mutex, session, line } = await contender(world);
      line.next('Txn', ...faults);
      const call = track(mutex.lock());
      await world.sleep();
      session.orphan();
      await world.sleep(1);
      expect(call.state).toBe('ERR_SESSION_EXPIRED');
    }),
  );
});

describe('a request to join that arrives after its task has left', () => {
  test(
    'holds no lock, however often that happens and for whichever lock of the session',
    simulated(async (world) => {
      const { session, line } = await world.session();
      const late = ['a', 'a', 'b'].map((name) => ({ name, request: delayed() }));
      for (const { name, request } of late) {
        const mutex = new Mutex(session, name);
        line.next('Txn', request);
        await mutex.lock();
        await mutex.unlock();
        await world.sleep();
      }
      for (const { name, request } of late) {
        await request.deliver();
        await world.sleep();
        expect(await world.queue(name)).toEqual([]);
      }
    }),
  );

  test(
    'is looked for with one read after each use of the lock, and no longer when the session has ended',
    simulated(async (world) => {
      const { mutex, session, line } = await contender(world);
      const use = async () => {
        await mutex.lock();
        await world.sleep();
        expect(await world.queue('a')).toEqual(['']);
        await mutex.unlock();
        await world.sleep();
        return line.takeCalls().filter((name) => name === 'Range').length;
      };
      expect(await use()).toBe(0);
      for (let i = 0; i < 2; i++) {
        line.next('Txn', fails(BROKEN));
        expect(await use()).toBe(1);
      }
      session.orphan();
      await world.other.put(`a/${session.lease.toString(16)}`, 'of the next session');
      await world.sleep();
      expect([line.takeCalls(), await world.queue('a')]).toEqual([[], ['of the next session']]);
    }),
  );

  test(
    'is deleted through an overload, and its own deletion causes no further read',
    simulated(async (world) => {
      const { mutex, line } = await contender(world);
      const request = delayed();
      line.next('Txn', request);
      await mutex.lock();
      await mutex.unlock();
      await world.sleep();
      line.takeCalls();
      line.next('Range', fails(OVERLOADED));
      line.next('Txn', fails(OVERLOADED));
      await request.deliver();
      await world.sleep(1000);
      expect([await world.queue('a'), line.takeCalls()]).toEqual([[], ['Range', 'Range', 'Txn', 'Txn']]);
    }),
  );

  test(
    'does not block the tasks of a session that may not look for it',
    simulated(async (world) => {
      const { mutex, line } = await contender(world);
      line.next('Txn', fails(BROKEN));
      line.always('Range', fails(DENIED));
      await mutex.lock();
      await mutex.unlock();
      await world.sleep();
      await mutex.tryLock();
    }),
  );

  test(
    'does not let two tasks in when the watch for it is refused while a task holds the lock',
    simulated(async (world) => {
      const { mutex, session, line } = await contender(world);
      line.next('Txn', fails(BROKEN));
      await mutex.lock();
      await mutex.unlock();
      await world.sleep();
      line.next('Txn', async (send) => {
        line.cut('Watch', DENIED);
        await world.sleep();
        return send();
      });
      await mutex.lock();
      expect((await errorOf(new Mutex(session, 'a').tryLock())).code).toBe('ERR_LOCKED');
    }),
  );
});

describe('a waiter', () => {
  test(
    'reads the queue through an overload, and after a compaction that hid the release',
    simulated(async (world) => {
      const [first, { mutex, line }] = [await heldByOther(world), await contender(world)];
      line.cut('Watch');
      line.next('Txn', passes, fails(OVERLOADED));
      const locked = mutex.lock();
      await world.sleep(500);
      await first.unlock();
      await world.compact();
      line.heal();
      await locked;
    }),
  );

  test(
    'ends at its signal while its read has no answer',
    simulated(async (world) => {
      const [, { mutex, line }] = [await heldByOther(world), await contender(world)];
      const enough = new AbortController();
      line.next('Txn', passes, silent);
      const call = track(mutex.lock({ signal: enough.signal }));
      await world.sleep();
      enough.abort();
      await world.sleep();
      expect([call.state, await world.queue('a')]).toEqual(['ERR_CANCELED', ['']]);
    }),
  );

  test(
    'reports its signal, and not the failure of its attempt to leave',
    simulated(async (world) => {
      const [, { mutex, line }] = [await heldByOther(world), await contender(world)];
      const enough = new AbortController();
      const refusal = errorOf(mutex.lock({ signal: enough.signal }));
      await world.sleep();
      line.next('Txn', fails(OVERLOADED));
      enough.abort();
      expect((await refusal).code).toBe('ERR_CANCELED');
      await world.sleep();
      expect(await world.queue('a')).toEqual(['']);
    }),
  );

  test.each(['deleted', 'replaced'])(
    'whose key was %s fails with ERR_SESSION_EXPIRED, and leaves no key',
    simulated(async (world, fate: string) => {
      const [first, { mutex, session }] = [await heldByOther(world), await contender(world)];
      const refusal = errorOf(mutex.lock());
      await world.sleep();
      await world.other.delete(mutex.key!);
      if (fate === 'replaced') await world.other.put(mutex.key!, '', { lease: session.lease });
      await first.unlock();
      expect([(await refusal).code, await world.queue('a')]).toEqual(['ERR_SESSION_EXPIRED', []]);
    }),
  );

  test(
    'leaves the queue when its client closes (C12)',
    simulated(async (world) => {
      const [, { client, mutex }] = [await heldByOther(world), await contender(world)];
      const refusal = errorOf(mutex.lock());
      await world.sleep();
      await client.close();
      expect([(await refusal).code, await world.queue('a')]).toEqual(['ERR_CANCELED', ['']]);
    }),
  );
});

describe('an unlock', () => {
  test(
    'is repeated after a lost connection, and its first request does not release the next lock of the session',
    simulated(async (world) => {
      const { mutex, line } = await contender(world);
      const request = delayed();
      await mutex.lock();
      line.next('Txn', request);
      await mutex.unlock();
      await mutex.lock();
      await request.deliver();
      expect(await world.queue('a')).toEqual(['']);
    }),
  );

  test(
    'that fails goes on trying, and the next task of the session waits until the key is deleted',
    simulated(async (world) => {
      const { mutex, line } = await contender(world);
      await mutex.lock();
      const { revision } = mutex.header!;
      line.next('Txn', fails(OVERLOADED), fails(OVERLOADED), fails(OVERLOADED));
      expect((await errorOf(mutex.unlock())).code).toBe('ERR_TOO_MANY_REQUESTS');
      await mutex.lock();
      expect((await world.other.leader('a'))?.createRevision).toBe(revision + 2);
    }),
  );

  test(
    'that is refused for good lets the next task of the session take over the key',
    simulated(async (world) => {
      const { mutex, line } = await contender(world);
      await mutex.lock();
      line.next('Txn', fails(DENIED), fails(DENIED));
      expect((await errorOf(mutex.unlock())).code).toBe('ERR_PERMISSION_DENIED');
      await mutex.lock();
    }),
  );

  test(
    'of a session that has ended does not fail, since the key goes with the lease',
    simulated(async (world) => {
      const { mutex, session, line } = await contender(world);
      await mutex.lock();
      session.orphan();
      line.always('Txn', fails(OVERLOADED));
      await mutex.unlock();
    }),
  );
});

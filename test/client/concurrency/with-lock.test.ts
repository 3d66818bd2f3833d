/** withLock from the start of its function to the release. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { HeldLock, KeelClient, LockOptions } from '../../../src/client/index.js';
import { Op } from '../../../src/client/index.js';
import { DENIED, duringAnswer, duringRequest, fails, silent } from './line.js';
import type { World } from './world.js';
import { errorOf, heldByOther, simulated, track } from './world.js';

let losses: unknown[];
const noteLoss = (message: unknown) => losses.push((message as { error: unknown }).error);
beforeEach(() => {
  losses = [];
  subscribe('keel:session:lost', noteLoss);
});
afterEach(() => void unsubscribe('keel:session:lost', noteLoss));

function runsUnderLock<R>(client: KeelClient, work: (lock: HeldLock) => R, options?: LockOptions) {
  return client.withLock('a', work, options);
}

const deleteKey = ({ other }: World) => other.delete('a/', { prefix: true });
const revokeLease = async ({ other }: World) => other.lease.revoke((await other.leader('a'))!.lease);
const replaceKey = async ({ other }: World) => {
  const { key, lease } = (await other.leader('a'))!;
  await other.delete(key);
  await other.put(key, '', { lease });
};

describe('a lock that is kept', () => {
  test(
    'has the revision of its key as token, guards writes, and is released before the call returns (L1, L7, L8)',
    simulated(async (world) => {
      const { client, line } = world.program();
      line.next(
        'LeaseRevoke',
        duringRequest(() => world.sleep()),
      );
      const lock = await runsUnderLock(client, async (held) => {
        expect(held.token).toBe((await client.leader('a'))?.createRevision);
        await client.put('k', '', { guard: held.guard() });
        return held;
      });
      expect((await client.txn({ compare: [lock.guard()], success: [Op.get('k')] })).succeeded).toBe(false);
      expect([await world.queue('a'), lock.signal.aborted, losses]).toEqual([[], false, []]);
    }),
  );

  test(
    'is released when the function throws at once, and the caller gets that error',
    simulated(async (world) => {
      const mine = new Error('mine');
      const work = () => {
        throw mine;
      };
      expect(await errorOf(runsUnderLock(world.other, work))).toBe(mine);
      expect(await world.queue('a')).toEqual([]);
    }),
  );

  test(
    'survives a new value, a lost watch and the end of waitMs, and reads its key only after the lost watch (L3)',
    simulated(async (world) => {
      const { client, line } = world.program();
      const work = async ({ signal }: HeldLock) => {
        const { key, lease } = (await world.other.leader('a'))!;
        line.takeCalls();
        line.takeReplies();
        await world.other.put(key, 'new address', { lease });
        await world.sleep();
        expect(line.takeCalls()).toEqual([]);
        line.cut('Watch');
        line.heal();
        await world.sleep(1000);
        expect(line.takeCalls()).toEqual(['Range']);
        return signal.aborted;
      };
      expect(await runsUnderLock(client, work, { waitMs: 500 })).toBe(false);
      expect(line.takeReplies()).not.toContain('address');
    }),
  );

  test(
    "passes the caller's signal on to the function, but not once the function has ended (L4)",
    simulated(async (world) => {
      const { client, line } = world.program();
      const [during, afterwards] = [new AbortController(), new AbortController()];
      const stops = ({ signal }: HeldLock) => {
        during.abort('bye');
        return signal.reason;
      };
      expect(await runsUnderLock(client, stops, { signal: during.signal })).toBe('bye');
      line.next(
        'Range',
        duringRequest(() => afterwards.abort()),
      );
      expect((await runsUnderLock(client, (lock) => lock, { signal: afterwards.signal })).signal.aborted).toBe(false);
    }),
  );

  test(
    'returns the result without waiting for the release if the store cannot be asked at the end',
    simulated(async (world) => {
      const { client, line } = world.program();
      line.always('Range', fails(DENIED));
      line.always('LeaseRevoke', silent);
      const call = track(runsUnderLock(client, () => {}));
      await world.sleep();
      expect([call.state, line.takeCalls().at(-1)]).toEqual(['resolved', 'LeaseRevoke']);
    }),
  );

  test(
    'returns the result if the lease runs out only after the function has ended',
    simulated(async (world) => {
      const { client, line } = world.program();
      line.always('Range', silent);
      const call = track(runsUnderLock(client, () => line.cut('LeaseKeepAlive'), { ttl: 2 }));
      await world.sleep(2500);
      expect(call.state).toBe('resolved');
    }),
  );
});

describe('a lock that is lost', () => {
  test.each([
    ['its key is deleted', deleteKey],
    ['its key is replaced', replaceKey],
    ['its lease is revoked', revokeLease],
  ])(
    'fires its signal when %s, and the call fails with the stack of its caller (L5, L6, E1)',
    simulated(async (world, _: string, lose: (world: World) => Promise<unknown>) => {
      const { client, line } = world.program();
      line.next(
        'Range',
        duringRequest(() => world.sleep()),
      );
      let reason: unknown;
      const work = async ({ signal }: HeldLock) => {
        await Promise.all([once(signal, 'abort'), lose(world)]);
        reason = signal.reason;
      };
      const err = await errorOf(runsUnderLock(client, work));
      expect(err).toMatchObject({ code: 'ERR_SESSION_EXPIRED', stack: expect.stringContaining('runsUnderLock') });
      expect(reason).toBe(err);
      expect([losses, await world.queue('a')]).toEqual([[err], []]);
    }),
  );

  test.each([
    ['deleted', deleteKey],
    ['replaced', replaceKey],
  ])(
    'is noticed at the end if its key was %s and no watch has told of that (L6)',
    simulated(async (world, _: string, lose: (world: World) => Promise<unknown>) => {
      const { client, line } = world.program();
      line.cut('Watch');
      let lock!: HeldLock;
      const err = await errorOf(runsUnderLock(client, (held) => lose(world).then(() => (lock = held))));
      expect([err.code, lock.signal.reason, losses]).toEqual(['ERR_SESSION_EXPIRED', err, [err]]);
    }),
  );

  test(
    'is noticed at the end if the store does not answer the read, but a renewal finds the lease gone (L6)',
    simulated(async (world) => {
      const { client, line } = world.program();
      line.always('Range', silent);
      const err = await errorOf(runsUnderLock(client, () => revokeLease(world), { ttl: 2 }));
      expect(err).toMatchObject({ code: 'ERR_SESSION_EXPIRED', cause: { code: 'ERR_LEASE_NOT_FOUND' } });
    }),
  );

  test(
    'is noticed by the clock after a function that kept the process busy, without waiting for the store (L6)',
    simulated(async (world) => {
      const { client, line, block } = world.program();
      line.always('LeaseRevoke', silent);
      const call = track(runsUnderLock(client, () => block(15_000)));
      await world.sleep();
      expect(call.state).toBe('ERR_SESSION_EXPIRED');
    }),
  );

  test(
    'does not begin its function if the process was suspended for the whole ttl before it read the answer',
    simulated(async (world) => {
      const { client, line, block } = world.program();
      line.next(
        'Txn',
        duringAnswer(() => world.sleep().then(() => block(15_000))),
      );
      let hasRun = false;
      const err = await errorOf(runsUnderLock(client, () => (hasRun = true)));
      expect([err.code, hasRun]).toEqual(['ERR_SESSION_EXPIRED', false]);
    }),
  );

  test(
    'includes one that may not be watched, with the refusal as cause',
    simulated(async (world) => {
      const { client, line } = world.program();
      line.cut('Watch', DENIED);
      const err = await errorOf(runsUnderLock(client, ({ signal }) => once(signal, 'abort')));
      expect(err).toMatchObject({ code: 'ERR_SESSION_EXPIRED', cause: { code: 'ERR_PERMISSION_DENIED' } });
    }),
  );

  type Thrown = (reason: unknown) => unknown;
  test.each<[string, Thrown, boolean]>([
    ['the reason of its signal', (reason) => reason, false],
    ['an error that the signal caused', (cause) => new Error('stopped', { cause }), false],
    ['an AbortError', () => new DOMException('stopped', 'AbortError'), false],
    ['an error of its own', () => new Error('mine'), true],
    ['null', () => null, true],
  ])(
    'is reported when the function throws %s (L6)',
    simulated(async (world, _: string, make: Thrown, isCause: boolean) => {
      let thrown: unknown;
      const work = async ({ signal }: HeldLock) => {
        await Promise.all([once(signal, 'abort'), deleteKey(world)]);
        thrown = make(signal.reason);
        throw thrown;
      };
      const err = await errorOf(runsUnderLock(world.program().client, work));
      expect(err).toMatchObject({ code: 'ERR_SESSION_EXPIRED', stack: expect.stringContaining('runsUnderLock') });
      expect(err.cause).toBe(isCause ? thrown : undefined);
    }),
  );
});

test.each([
  ['returns', undefined, 'ERR_CANCELED'],
  ['throws', Object.assign(new Error('mine'), { code: 'MINE' }), 'MINE'],
])(
  'a client that closes fires the signal, and releases the lock only when the function %s (C12)',
  simulated(async (world, _: string, thrown: Error | undefined, code: string) => {
    const { client } = world.program();
    const work = async ({ signal }: HeldLock) => {
      await once(signal, 'abort');
      await world.sleep(1000);
      if (thrown) throw thrown;
    };
    const call = track(runsUnderLock(client, work));
    await world.sleep();
    const closed = client.close();
    await world.sleep();
    expect(await world.queue('a')).toEqual(['']);
    await closed;
    expect([await world.queue('a'), call.state, losses]).toEqual([[], code, []]);
  }),
);

test(
  'a holder learns that a restore has put it back behind an earlier holder (L5, L6)',
  simulated(async (world) => {
    const first = await heldByOther(world);
    const { client } = world.program();
    const call = track(client.withLock('a', ({ signal }) => once(signal, 'abort'), { ttl: 60 }));
    await world.sleep();
    const backup = await world.backup();
    await first.unlock();
    await world.sleep();
    await world.restore(backup);
    await world.sleep(5000);
    expect(call.state).toBe('ERR_SESSION_EXPIRED');
  }),
);

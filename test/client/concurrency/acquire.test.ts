/** The wait of withLock, until its function begins. */
import { expect, test } from 'vitest';
import type { KeelClient, LockOptions } from '../../../src/client/index.js';
import { GrpcCode } from '../../../src/client/index.js';
import type { Line } from './line.js';
import { DENIED, duringAnswer, duringRequest, fails, silent } from './line.js';
import type { World } from './world.js';
import { errorOf, heldByOther, listenersOf, simulated, track } from './world.js';

function asksForLock(client: KeelClient, options?: LockOptions): Promise<string> {
  return client.withLock('a', () => 'ran', options);
}

async function leaseCount({ other }: World): Promise<number> {
  return (await other.lease.leases()).leases.length;
}

test(
  'the calls of one client join the queue in their order, even if the lease of the first is granted last (L2)',
  simulated(async (world) => {
    const [, { client, line }] = [await heldByOther(world), world.program()];
    line.next(
      'LeaseGrant',
      duringRequest(() => world.sleep(100)),
    );
    for (const name of ['ann', 'bob', 'eve']) void client.withLeadership('a', name, () => {});
    await world.sleep(300);
    expect(await world.queue('a')).toEqual(['', 'ann', 'bob', 'eve']);
  }),
);

test(
  'a slow call holds up no call for another lock, or for the same name in another namespace',
  simulated(async (world) => {
    const { client, line } = world.program();
    line.next('LeaseGrant', silent);
    const calls = [
      client.withLock('a', () => {}),
      client.withLock('b', () => {}),
      client.namespace('app/').withLock('a', () => {}),
    ].map(track);
    await world.sleep();
    expect(calls.map(({ state }) => state)).toEqual(['waits', 'resolved', 'resolved']);
  }),
);

test(
  'calls that fail do not let a later call overtake an earlier one (L2)',
  simulated(async (world) => {
    const [, { client, line }] = [await heldByOther(world), world.program()];
    const queued = track(asksForLock(client, { waitMs: 300 }));
    await world.sleep();
    line.next(
      'LeaseGrant',
      duringRequest(() => world.sleep(600)),
      fails(DENIED),
    );
    void client.withLeadership('a', 'ann', () => {});
    const refused = track(asksForLock(client));
    void client.withLeadership('a', 'bob', () => {});
    await world.sleep(400);
    expect([queued.state, refused.state]).toEqual(['ERR_LOCKED', 'ERR_PERMISSION_DENIED']);
    await world.sleep(400);
    expect(await world.queue('a')).toEqual(['', 'ann', 'bob']);
  }),
);

test.each(['LeaseGrant', 'Txn'] as const)(
  'a call whose %s is refused fails with that error, leaves no lease, and lets the next call go on',
  simulated(async (world, name: 'LeaseGrant' | 'Txn') => {
    const { client, line } = world.program();
    line.next(name, fails(DENIED));
    const [err, next] = await Promise.all([errorOf(asksForLock(client)), asksForLock(client)]);
    expect([err.code, next, await leaseCount(world)]).toEqual(['ERR_PERMISSION_DENIED', 'ran', 0]);
  }),
);

test(
  'waitMs 0 takes a free lock, and refuses a taken one without a write (L3)',
  simulated(async (world) => {
    const { client } = world.program();
    expect(await asksForLock(client, { waitMs: 0 })).toBe('ran');
    const { header } = await heldByOther(world);
    const began = world.now;
    expect(await errorOf(asksForLock(client, { waitMs: 0 }))).toMatchObject({
      code: 'ERR_LOCKED',
      message: 'the lock "a" is taken',
      grpcCode: GrpcCode.FAILED_PRECONDITION,
      stack: expect.stringContaining('asksForLock'),
    });
    expect(world.now - began).toBeLessThan(500);
    expect([(await client.get('a')).header.revision, await leaseCount(world)]).toEqual([header?.revision, 1]);
  }),
);

test(
  'a wait behind others ends after waitMs with ERR_LOCKED, and its key and lease are gone by then (L3)',
  simulated(async (world) => {
    const [, { client, line }] = [await heldByOther(world), world.program()];
    line.next(
      'LeaseRevoke',
      duringRequest(() => world.sleep(300)),
    );
    const began = world.now;
    expect(await errorOf(asksForLock(client, { waitMs: 500 }))).toMatchObject({
      code: 'ERR_LOCKED',
      message: 'the lock "a" is still taken: the wait timed out after 500 ms',
    });
    expect(Math.floor(Math.round(world.now - began) / 100)).toBe(8);
    expect([await world.queue('a'), await leaseCount(world)]).toEqual([[''], 1]);
  }),
);

test.each<[string, (line: Line) => void]>([
  ['the request for a lease', (line) => line.always('LeaseGrant', silent)],
  ['the request to join', (line) => line.always('Txn', silent)],
  ['the first renewal', (line) => line.cut('LeaseKeepAlive')],
])(
  'a wait ends after waitMs with ERR_DEADLINE_EXCEEDED if %s has no answer (L3)',
  simulated(async (world, _: string, disturb: (line: Line) => void) => {
    const { client, line } = world.program();
    disturb(line);
    const began = world.now;
    expect(await errorOf(asksForLock(client, { waitMs: 500 }))).toMatchObject({
      code: 'ERR_DEADLINE_EXCEEDED',
      message: 'the wait for the lock "a" timed out after 500 ms, before the store had responded',
      grpcCode: GrpcCode.DEADLINE_EXCEEDED,
    });
    expect(Math.floor(Math.round(world.now - began) / 100)).toBe(5);
  }),
);

test(
  'a call that gives up waits for the revoke of its lease for one second at most',
  simulated(async (world) => {
    const [, { client, line }] = [await heldByOther(world), world.program()];
    line.always('LeaseRevoke', silent);
    const began = world.now;
    await errorOf(asksForLock(client, { waitMs: 500 }));
    expect(world.now - began).toBeCloseTo(1500);
  }),
);

test(
  'a waiter that loses its lease fails at once, without waiting for a revoke',
  simulated(async (world) => {
    const [, { client, line }] = [await heldByOther(world), world.program()];
    line.cut('LeaseKeepAlive');
    line.always('LeaseRevoke', silent);
    const began = world.now;
    expect((await errorOf(asksForLock(client, { ttl: 2 }))).code).toBe('ERR_SESSION_EXPIRED');
    expect(world.now - began).toBeLessThan(2500);
  }),
);

test.each([
  ['any reason', 'bye', 'context canceled'],
  ['a timeout', new DOMException('too late', 'TimeoutError'), 'the wait for the lock "a" timed out'],
])(
  'a signal that fires for %s ends the wait with ERR_CANCELED and that cause (L4)',
  simulated(async (world, _: string, cause: unknown, message: string) => {
    const [, { client }] = [await heldByOther(world), world.program()];
    const enough = new AbortController();
    const refusal = errorOf(asksForLock(client, { signal: enough.signal }));
    await world.sleep();
    enough.abort(cause);
    expect(await refusal).toMatchObject({ code: 'ERR_CANCELED', grpcCode: GrpcCode.CANCELLED, message, cause });
    expect(await world.queue('a')).toEqual(['']);
  }),
);

test(
  'a client that closes ends the wait with ERR_CANCELED, and revokes the lease (C12)',
  simulated(async (world) => {
    const [, { client }] = [await heldByOther(world), world.program()];
    const refusal = errorOf(asksForLock(client));
    await world.sleep();
    await client.close();
    expect([(await refusal).code, await world.queue('a'), await leaseCount(world)]).toEqual(['ERR_CANCELED', [''], 1]);
  }),
);

test(
  'a call that has ended leaves no timer, and no listener on its signal',
  simulated(async (world) => {
    const { client, timers } = world.program();
    const { signal } = new AbortController();
    await asksForLock(client, { waitMs: 50_000, signal });
    await world.sleep(4000);
    expect([timers(), listenersOf(signal)]).toEqual([0, 0]);
  }),
);

test(
  'a signal that fires at any moment around the start either cancels the call or reaches the function (L4)',
  simulated(async (world) => {
    const { client, line } = world.program();
    const outcomes = new Set<unknown>();
    for (let ticks = 0; !outcomes.has('began before the signal'); ticks++) {
      const enough = new AbortController();
      const abortSoon = async () => {
        for (let i = 0; i < ticks; i++) await null;
        enough.abort();
      };
      // By the end of the pause the first renewal has arrived, and the call waits for nothing else.
      line.next(
        'Txn',
        duringAnswer(() => world.sleep(20).then(() => void abortSoon())),
      );
      const call = client.withLock(
        'a',
        ({ signal }) => (enough.signal.aborted ? signal.aborted : 'began before the signal'),
        { signal: enough.signal },
      );
      outcomes.add(await call.catch((err) => err.code));
    }
    expect(outcomes).toContain('ERR_CANCELED');
    expect(outcomes).not.toContain(false);
  }),
);

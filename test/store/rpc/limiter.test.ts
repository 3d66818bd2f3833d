/** Limits on clients in virtual time, on a member that only pretends. client-limits.test.ts has real members. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { clientText, parseLimit } from '../../../src/base/store/client-limits.js';
import type { Input, LimitRequest } from '../../../src/base/wire/index.js';
import { KV, TopMember, Watch, WatchCreateRequest, WatchKind } from '../../../src/base/wire/index.js';
import type { StreamRoute, UnaryRoute } from '../../../src/store/rpc/index.js';
import type { AuthGuard, CallContext, Refused, RulesApi, TimedLimit } from '../../../src/store/server/index.js';
import { KnownCaller, PendingCaller } from '../../../src/store/server/requests/call-identity.js';
import { FakeStream, FakeUnary, fakeMember, fakeRouter, OPEN } from './support/fake.js';

const TOO_MANY = { code: 2, message: 'etcdserver: too many requests' };

class CallFrom extends FakeUnary {
  override get remote(): string {
    return `${this.metadata('address')}:4711`;
  }
}

function setUp(configured: string[] = [], guard: Partial<AuthGuard> = {}) {
  const temporary = new Map<string, TimedLimit>();
  let onLimits = (_: readonly TimedLimit[]): void => {};
  const member = fakeMember({
    rules: { watchLimits: (cb) => void (onLimits = cb) } as RulesApi,
    guard: { ...OPEN, identityOf: ({ token = '' }: CallContext) => new KnownCaller(token), ...guard },
    range: (_request, _ctx, done) => done.ok({ revision: 1, kvs: [], more: false, count: 0 }),
  });
  const { router, timers } = fakeRouter(member, {
    watchProgressMs: 1000,
    configuredLimits: configured.map(parseLimit),
  });
  const read = ({ user = 'ann', address = '10.0.0.7', deadline = 0 } = {}): FakeUnary => {
    const call = new CallFrom(KV.Range.request.encode({ key: 'a' }), { token: user, address });
    router.unary(router.at(KV.Range.path) as UnaryRoute, Object.assign(call, { deadline }));
    return call;
  };
  const served = (calls: number, who: Parameters<typeof read>[0] = {}): number =>
    Array.from({ length: calls }, () => read(who)).filter(({ response }) => response !== null).length;
  const change = ({ set = [], remove = [], seconds = 3600 }: Input<LimitRequest>) => {
    for (const client of remove) temporary.delete(client);
    for (const rule of set.map(parseLimit))
      temporary.set(clientText(rule), { rule, endsAt: timers.now + 1000 * seconds });
    onLimits([...temporary.values()].filter(({ endsAt }) => endsAt > timers.now));
    return TopMember.decode(member.traffic.limit(null));
  };
  return { member, router, timers, read, served, change };
}

test('a client that wants more gets its rate, and at most the calls of one more second', () => {
  const anyPauses = fc.array(fc.integer({ min: 0, max: 500 }), { maxLength: 20 });
  fc.assert(
    fc.property(fc.integer({ min: 2, max: 30 }), anyPauses, (rate, pauses) => {
      const { timers, served } = setUp([`user:ann=${rate}`]);
      timers.advance(60_000);
      let total = served(rate + 1);
      for (const ms of pauses) {
        timers.advance(ms);
        total += served(rate + 1);
      }
      const allowed = rate + (rate * (timers.now - 60_000)) / 1000;
      expect(total).toBeLessThanOrEqual(allowed + 1e-6);
      expect(total).toBeGreaterThanOrEqual(allowed - 1 - 1e-6);
    }),
  );
});

test('a call must be within the limits of its user and its address, and a refused one uses up neither', () => {
  const { served } = setUp(['user:ann=3', 'address:10.0.0.7=5']);
  expect({
    ann: served(10),
    annElsewhere: served(10, { address: '10.0.0.8' }),
    bob: served(10, { user: 'bob' }),
    bobElsewhere: served(10, { user: 'bob', address: '10.0.0.8' }),
  }).toEqual({ ann: 3, annElsewhere: 0, bob: 2, bobElsewhere: 10 });
});

test('a limit ends after its time, and the configured one is then in force again', () => {
  const { timers, served, change } = setUp(['user:ann=1']);
  change({ set: ['user:bob=0'] });
  change({ set: ['user:ann=9'], seconds: 60 });
  timers.advance(59_000);
  expect([served(20), served(20, { user: 'bob' })]).toEqual([9, 0]);
  timers.advance(1000);
  expect(served(20)).toBe(1);
  expect(change({ remove: ['user:ann'] }).limits).toEqual([
    { client: 'user:ann', callsPerSecond: 1, secondsLeft: 0, refused: 19 },
    { client: 'user:bob', callsPerSecond: 0, secondsLeft: 3540, refused: 20 },
  ]);
  timers.advance(3_540_000);
  expect(served(20, { user: 'bob' })).toBe(20);
  expect(timers.waiting).toBe(0);
});

test('a refusal waits a moment, unless its deadline is near, too many are waiting, or the member stops', () => {
  const { router, timers, read, change } = setUp();
  change({ set: ['user:ann=0'] });
  const patient = read();
  expect([patient.status, read({ deadline: 300 }).status]).toMatchObject([null, TOO_MANY]);
  timers.advance(200);
  expect(patient.status).toMatchObject(TOO_MANY);
  const flood = Array.from({ length: 5000 }, () => read());
  expect(flood.filter(({ answers }) => answers === 0)).toHaveLength(4096);
  router.stop();
  expect(flood.filter(({ answers }) => answers !== 1)).toEqual([]);
  expect(timers.waiting).toBe(0);
});

test('a user whose login this member has not applied yet does not slip past its limit', () => {
  let user: string | null = null;
  let applied = (): void => {};
  const { timers, read } = setUp(['user:ann=0'], {
    identityOf: () => new PendingCaller(() => (user === null ? null : new KnownCaller(user))),
    asUser: (_ctx: CallContext, _refused: Refused, go: () => void) => {
      applied = go;
    },
  });
  const call = read();
  user = 'ann';
  applied();
  timers.advance(1000);
  expect(call.status).toMatchObject(TOO_MANY);
});

test('watches wait for their turns in order, also beside a flood of calls, and no longer once the limit is gone', () => {
  const { member, router, timers, served, change } = setUp();
  const created: number[] = [];
  const watchers = { create: ({ key }: WatchCreateRequest) => created.push(Number(key)), close: () => {} };
  Object.assign(member, { watch: { openStream: () => watchers } });
  change({ set: ['user:ann=2'] });
  const streams = Array.from({ length: 10 }, (_, i) => {
    const call = new FakeStream({ token: 'ann' });
    router.stream(router.at(Watch.Watch.path) as StreamRoute, call);
    call.push(
      Watch.Watch.request.encode({ kind: WatchKind.CREATE, request: WatchCreateRequest.make({ key: `${i}` }) }),
    );
    return call;
  });
  for (let i = 0; i < 10; i++) {
    timers.advance(100);
    served(10);
  }
  expect(created).toEqual([0, 1, 2, 3]);
  streams[5]!.cutOff(TOO_MANY);
  change({ remove: ['user:ann'] });
  expect(created).toEqual([0, 1, 2, 3, 4, 6, 7, 8, 9]);
  timers.advance(10_000);
  expect(created).toHaveLength(9);
});

test('a client that is cut off can release a lock at a member that has not applied the lock yet', () => {
  const { member, router } = setUp(['user:ann=0']);
  let lease = 0n;
  const deleted: string[] = [];
  Object.assign(member, {
    lessor: { leaseOf: () => lease },
    range: (_request: unknown, _ctx: unknown, done: { ok(): void }) => {
      lease = 0xabn;
      done.ok();
    },
    deleteRange: ({ key }: { key: string }) => deleted.push(key),
  });
  const call = new CallFrom(KV.DeleteRange.request.encode({ key: 'lock/ab' }), { token: 'ann' });
  router.unary(router.at(KV.DeleteRange.path) as UnaryRoute, call);
  expect(deleted).toEqual(['lock/ab']);
});

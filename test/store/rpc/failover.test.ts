import { describe, expect, test } from 'vitest';
import { KV, PutRequest, Watch } from '../../../src/base/wire/index.js';
import type { StreamRoute, UnaryRoute } from '../../../src/store/rpc/index.js';
import type { AuthGuard, MemberApi } from '../../../src/store/server/index.js';
import { ANONYMOUS, ServerError } from '../../../src/store/server/index.js';
import { encode } from '../../support/clients/etcd-proto.js';
import { FakeStream, FakeUnary, fakeMember, fakeRouter, OPEN } from './support/fake.js';

const GO = { 'client-api-version': '3.5', 'user-agent': 'grpc-go/1.59.0' };
const SENT_AWAY = { code: 14, message: 'there is no connection available' };
const PUT = PutRequest.encode({ key: 'k' });

const from = <T extends object>(call: T, port: number): T =>
  Object.defineProperty(call, 'remote', { value: `127.0.0.1:${port}` });

function withoutLeader(leaderlessMs = 2000, guard = OPEN) {
  const proposed: unknown[] = [];
  /** What the store was asked to do with new watchers. */
  const watchers: string[] = [];
  const stream = {
    isResumable: true,
    create: () => watchers.push('created'),
    refuse: () => watchers.push('refused'),
    close: () => {},
  };
  const member = fakeMember({
    hasLeader: false,
    leaderlessMs,
    guard,
    put: (_req, _raw, call) => void proposed.push(call),
    watch: { openStream: () => stream } as unknown as MemberApi['watch'],
  });
  const { router, timers } = fakeRouter(member);
  const put = (metadata: Record<string, string> = GO, deadline = 0, { port = 1, request = PUT } = {}): FakeUnary => {
    const call = from(Object.assign(new FakeUnary(request, metadata), { deadline }) as FakeUnary, port);
    router.unary(router.at(KV.Put.path) as UnaryRoute, call);
    return call;
  };
  const watch = (key: string, metadata: Record<string, string> = GO, port = 1): FakeStream => {
    const call = from(new FakeStream(metadata), port);
    router.stream(router.at(Watch.Watch.path) as StreamRoute, call);
    call.push(encode('WatchRequest', { create_request: { key: Buffer.from(key) } }));
    return call;
  };
  /** Makes a put that is sent away and never comes back. */
  const putOnce = (key: string, port = 1) => put(GO, 0, { port, request: PutRequest.encode({ key }) });
  /** Repeats a put as Go's client does, until it is no longer refused at once. */
  const insist = (): FakeUnary => {
    for (let attempt = 0; attempt < 100; attempt++) {
      const call = put();
      if (call.status === null) return call;
      timers.advance(25);
    }
    throw new Error('the client has used up its attempts');
  };
  return { member, router, timers, proposed, watchers, put, putOnce, watch, insist };
}

describe('a member without a leader', () => {
  test('sends a burst of equal writes away without proposing them', () => {
    const { put, proposed } = withoutLeader();
    for (let i = 0; i < 100; i++) expect(put().status).toEqual(SENT_AWAY);
    expect(proposed).toEqual([]);
  });

  test('lets a write wait during an ordinary election', () => {
    const { put, proposed } = withoutLeader(1900);
    expect([put()]).toEqual(proposed);
  });

  test.each([{}, { 'user-agent': GO['user-agent'] }, { ...GO, 'user-agent': 'grpc-java-netty/1.60.0' }])(
    'lets a write with the metadata %j wait, because its client would not repeat it',
    (metadata) => {
      const { put, proposed } = withoutLeader();
      expect([put(metadata as Record<string, string>)]).toEqual(proposed);
    },
  );

  test.each([0, 40])(
    'makes a client with one endpoint log at most 20 attempts in 5 s, with a jitter of %i ms',
    (jitterMs) => {
      const { put, timers } = withoutLeader();
      let attempts = 0;
      while (timers.clock.now() < 5000) {
        const call = put(GO, 5000 + (Math.sin(attempts++) * jitterMs) / 2);
        do timers.advance(25);
        while (call.status === null && timers.clock.now() < 5000);
      }
      expect(attempts).toBeLessThanOrEqual(20);
    },
  );

  describe.each([
    ['on one connection', () => 1],
    ['through a proxy that dials for each attempt', (attempt: number) => attempt],
    ['through a proxy with a pool of connections', (attempt: number) => attempt % 7],
  ])('%s', (_, portOf) => {
    test.each([0, 5000, 90_000, 3_600_000, 1e11])(
      'lets 100 attempts last for a timeout of %i ms, or for 100 request timeouts',
      (deadline) => {
        const { put, timers, proposed } = withoutLeader();
        const end = Math.min(deadline || 700_000, 700_000);
        for (let attempt = 0; attempt < 100 && timers.clock.now() < end; attempt++) {
          const call = put(GO, deadline, { port: portOf(attempt) });
          for (let waited = 0; call.status === null && waited < 20_000; waited += 100) timers.advance(100);
          expect(call.status).toEqual(SENT_AWAY);
          timers.advance(25);
        }
        expect(timers.clock.now()).toBeGreaterThanOrEqual(end);
        expect(proposed).toEqual([]);
      },
    );

    test('opens a watch that keeps coming back', () => {
      const { watch, watchers, timers } = withoutLeader();
      for (let attempt = 0; attempt < 20 && watch('k', GO, portOf(attempt)).status !== null; attempt++) {
        timers.advance(25);
      }
      expect(watchers).toEqual(['created']);
    });
  });

  test('sends any number of equal writes away at once if each has its full timeout', () => {
    const { put, timers } = withoutLeader();
    for (let i = 0; i < 200; i++) {
      expect(put(GO, timers.clock.now() + 5000).status).toEqual(SENT_AWAY);
      timers.advance(25);
    }
  });

  test('opens a watch at once if it is the first call of its connection', () => {
    const { router, watchers } = withoutLeader();
    const call = Object.assign(new FakeStream(GO), { isFirstOfConnection: true });
    router.stream(router.at(Watch.Watch.path) as StreamRoute, call);
    call.push(encode('WatchRequest', { create_request: { key: 'k' } }));
    expect(watchers).toEqual(['created']);
  });

  test('sends any number of different watches away', () => {
    const { watch, timers } = withoutLeader();
    for (let i = 0; i < 200; i++) {
      expect(watch(`k${i}`).status).toEqual(SENT_AWAY);
      timers.advance(25);
    }
  });

  test('stops holding equal writes without a timeout once other calls of their connection stay away', () => {
    const { put, putOnce, timers } = withoutLeader();
    const statuses = Array.from({ length: 100 }, (_, i) => {
      putOnce(`k${i}`);
      timers.advance(50);
      return put().status;
    });
    expect(statuses.slice(30)).toEqual(Array(70).fill(SENT_AWAY));
  });

  test('still holds a write if a call stays away by chance while others keep coming back', () => {
    const { insist, put, putOnce, timers } = withoutLeader();
    insist();
    putOnce('cancelled');
    timers.advance(1100);
    expect(put().status).toBeNull();
  });

  test('ends a watch that came back only after a call of its own connection has stayed away', () => {
    const { watch, putOnce, timers } = withoutLeader();
    let call = watch('k');
    for (; call.status !== null; call = watch('k')) timers.advance(25);
    for (const key of ['a', 'b']) putOnce(key, 2);
    timers.advance(5000);
    expect(call.status).toBeNull();
    for (const key of ['a', 'b']) putOnce(key);
    timers.advance(5000);
    expect(call.status).toEqual(SENT_AWAY);
  });

  test('ends the open watches when it is cut off, but never one with a token', () => {
    const { member, watch, putOnce, timers } = withoutLeader(0);
    const calls = [watch('k'), watch('k', { ...GO, token: 't' })];
    Object.assign(member, { leaderlessMs: 2000 });
    for (const key of ['a', 'b']) putOnce(key);
    timers.advance(5000);
    expect(calls.map(({ status }) => status)).toEqual([SENT_AWAY, null]);
  });

  test.each(['created', 'refused'])('holds a watch whose token it cannot check, until it is %s', (outcome) => {
    let check: { refused: { fail(err: ServerError): void }; go: () => void };
    const guard: AuthGuard = {
      ...OPEN,
      enabled: true,
      identityOf: () => ({ ...ANONYMOUS, isPending: true }),
      toRead: (_key, _end, _ctx, refused, go) => {
        check = { refused, go };
      },
    };
    const timeOut = () => check.refused.fail(new ServerError('ERR_INVALID_AUTH_TOKEN'));
    const { member, watch, watchers } = withoutLeader(2000, guard);
    watch('k', { token: 't' });
    for (let i = 0; i < 5; i++) timeOut();
    // It has just got its leader back, and has not caught up yet.
    Object.assign(member, { hasLeader: true });
    timeOut();
    expect(watchers).toEqual([]);
    if (outcome === 'created') check!.go();
    else timeOut();
    expect(watchers).toEqual([outcome]);
  });

  test('proposes a held write once when it has a leader again, and never sends it away afterwards', () => {
    const { member, insist, timers, proposed } = withoutLeader();
    const call = insist();
    Object.assign(member, { hasLeader: true });
    timers.advance(100);
    Object.assign(member, { hasLeader: false });
    timers.advance(60_000);
    expect(proposed).toEqual([call]);
    expect(call.status).toBeNull();
  });

  test('sends a held write away when it stops', () => {
    const { router, insist } = withoutLeader();
    const call = insist();
    router.stop();
    expect(call.status).toEqual(SENT_AWAY);
  });
});

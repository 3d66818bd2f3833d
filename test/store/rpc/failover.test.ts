import { describe, expect, test } from 'vitest';
import { KV, PutRequest } from '../../../src/base/wire/index.js';
import type { UnaryRoute } from '../../../src/store/rpc/index.js';
import { Attempts } from '../../../src/store/rpc/interceptors/failover/attempts.js';
import { FakeUnary, fakeMember, fakeRouter } from './support/fake.js';

const GO = { 'client-api-version': '3.5', 'user-agent': 'grpc-go/1.59.0' };
const SENT_AWAY = { code: 14, message: 'there is no connection available' };
const PUT = PutRequest.encode({ key: 'k' });

function withoutLeader(leaderlessMs = 2000) {
  const proposed: unknown[] = [];
  const member = fakeMember({ hasLeader: false, leaderlessMs, put: (_req, _raw, call) => void proposed.push(call) });
  const { router, timers } = fakeRouter(member);
  const put = (metadata: Record<string, string> = GO, deadline = 0): FakeUnary => {
    const call = Object.assign(new FakeUnary(PUT, metadata), { deadline }) as FakeUnary;
    router.unary(router.at(KV.Put.path) as UnaryRoute, call);
    return call;
  };
  /** Repeats a put as Go's client does, until it is no longer refused at once. */
  const insist = (): FakeUnary => {
    for (let attempt = 0; attempt < 100; attempt++) {
      const call = put();
      if (call.status === null) return call;
      timers.advance(25);
    }
    throw new Error('the client has used up its attempts');
  };
  return { member, router, timers, proposed, put, insist };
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
    'makes a client with one endpoint log at most 15 attempts in 5 s, with a jitter of %i ms',
    (jitterMs) => {
      const { put, timers } = withoutLeader();
      let attempts = 0;
      while (timers.clock.now() < 5000) {
        const call = put(GO, 5000 + (Math.sin(attempts++) * jitterMs) / 2);
        do timers.advance(25);
        while (call.status === null && timers.clock.now() < 5000);
      }
      expect(attempts).toBeLessThanOrEqual(15);
    },
  );

  test('makes the 100 attempts of a call without a deadline last at least 100 request timeouts', () => {
    const { put, timers, proposed } = withoutLeader();
    for (let attempt = 0; attempt < 100; attempt++) {
      const call = put();
      for (let waited = 0; call.status === null && waited < 20_000; waited += 100) timers.advance(100);
      expect(call.status).toEqual(SENT_AWAY);
      timers.advance(25);
    }
    expect(timers.clock.now()).toBeGreaterThan(700_000);
    expect(proposed).toEqual([]);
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

test('a connection counts as served elsewhere only if a call stayed away, and none kept coming back', () => {
  const attempts = new Attempts();
  const note = (remote: string, deadline: number, now: number) =>
    attempts.note({ remote, path: '', request: PUT, deadline }, now);
  note('served', 5000, 0);
  note('timed out', 20, 0);
  note('stranded', 9000, 0);
  for (let i = 0; i <= 10; i++) note('stranded', 5000, 25 * i);
  expect([...attempts.expire(1000)]).toEqual(['served']);
});

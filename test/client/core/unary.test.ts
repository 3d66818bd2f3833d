import { describe, expect, it } from 'vitest';
import { AuthenticateResponse } from '../../../src/base/wire/index.js';
import { ClientCore } from '../../../src/client/core/client-core.js';
import type { Balance } from '../../../src/client/core/endpoints.js';
import type { Repeat, Status } from '../../../src/client/core/status.js';
import { GrpcCode, judge, makeStatus } from '../../../src/client/core/status.js';
import { VirtualTime } from '../../support/time/virtual-time.js';
import { FakeNetwork } from '../fake.js';

const REPLY = Buffer.from('reply');

function setUp(options: { urls?: string[]; balance?: Balance; auth?: boolean } = {}) {
  const time = new VirtualTime();
  const network = new FakeNetwork(time.env());
  const core = new ClientCore(time.env(), network, {
    endpoints: options.urls ?? ['a', 'b', 'c'],
    balance: options.balance ?? 'pinned',
    credentials: options.auth ? { name: 'root', password: 'secret' } : null,
    authTimeoutMs: 5000,
    progressRequestMs: 0,
  });
  const results: { status: Status; reply: Buffer | null; at: number }[] = [];
  const call = (repeat: Repeat, timeoutMs = 5000, endpoint?: string) =>
    core.unary(
      '/svc/Rpc',
      Buffer.from('request'),
      { repeat, timeoutMs, requireLeader: false, ...(endpoint === undefined ? {} : { endpoint }) },
      (status, reply) => void results.push({ status, reply, at: time.now }),
    );
  return { time, network, core, results, call };
}

describe("the client's retry policy", () => {
  const table: [status: Status, read: string, write: string][] = [
    [makeStatus(14, 'connection refused', { sent: false }), 'retry', 'retry'],
    [makeStatus(14, 'etcdserver: no leader'), 'retry', 'retry'],
    [makeStatus(9, 'etcdserver: rpc not supported for learner'), 'retry', 'retry'],
    [makeStatus(9, 'etcdserver: not capable'), 'retry', 'retry'],
    [makeStatus(14, 'Connection dropped'), 'retry', 'final'],
    [makeStatus(14, 'etcdserver: leader changed'), 'retry', 'final'],
    [makeStatus(14, 'etcdserver: server stopped'), 'retry', 'final'],
    [makeStatus(14, 'etcdserver: request timed out'), 'retry', 'final'],
    [makeStatus(14, 'etcdserver: request timed out, possibly due to previous leader failure'), 'retry', 'final'],
    [makeStatus(13, 'Received RST_STREAM with code 2 (Internal server error)'), 'retry', 'final'],
    [makeStatus(13, 'grpc: error unmarshalling request'), 'final', 'final'],
    [makeStatus(4, 'context deadline exceeded'), 'retry', 'final'],
    [makeStatus(2, 'context deadline exceeded'), 'retry', 'final'],
    [makeStatus(1, 'context canceled'), 'final', 'final'],
    [makeStatus(2, 'etcdserver: too many requests'), 'final', 'final'],
    [makeStatus(3, 'etcdserver: key is not provided'), 'final', 'final'],
    [makeStatus(8, 'etcdserver: mvcc: database space exceeded'), 'final', 'final'],
    [makeStatus(11, 'etcdserver: mvcc: required revision has been compacted'), 'final', 'final'],
    [makeStatus(16, 'etcdserver: invalid auth token'), 'authenticate', 'authenticate'],
    [makeStatus(3, 'etcdserver: revision of auth store is old'), 'authenticate', 'authenticate'],
    [makeStatus(7, 'etcdserver: permission denied'), 'final', 'final'],
  ];

  it.each(table)('%o: read %s, write %s', (status, read, write) => {
    expect([judge(status, 'read'), judge(status, 'write')]).toEqual([read, write]);
  });
});

describe('a frozen member among three (C8)', () => {
  /** Starts a write every 50 ms. @returns how many of them went to the endpoint `a` */
  function writeFor(ms: number, { time, network, call }: ReturnType<typeof setUp>, abortAfterMs?: number): number {
    const before = network.calls.length;
    for (let at = 0; at < ms; at += 50) {
      const started = call('write', 10_000);
      if (abortAfterMs !== undefined) time.env().timers.set(abortAfterMs, () => started.cancel());
      time.advance(50);
    }
    return network.calls.slice(before).filter(({ url, path }) => url === 'a' && path === '/svc/Rpc').length;
  }

  function freeze(balance: Balance) {
    const client = setUp({ balance });
    for (const url of ['b', 'c']) client.network.answer.set(url, (c) => c.ok(REPLY));
    // Only a health check leaves its timeout to the transport alone.
    client.network.answer.set('a', (c) => {
      if (c.path === '/svc/Rpc') return;
      client.time.env().timers.set(c.options.timeoutMs, () => c.fail(GrpcCode.DEADLINE_EXCEEDED, 'too late'));
    });
    return client;
  }

  it.each([undefined, 100])('gets no call after half a second, with calls aborted after %s ms', (abortAfterMs) => {
    const client = freeze('round-robin');
    expect(writeFor(700, client, abortAfterMs)).toBeGreaterThan(0);
    expect(writeFor(60_000, client, abortAfterMs)).toBe(0);
  });

  it('is left by a pinned client whose calls are all aborted before their timeout', () => {
    const client = freeze('pinned');
    expect(writeFor(4000, client, 100)).toBeGreaterThan(0);
    expect(writeFor(60_000, client, 100)).toBe(0);
  });

  it('gets its share again once it answers, even if it refuses the health check for want of a user', () => {
    const client = freeze('round-robin');
    writeFor(20_000, client);
    client.network.answer.set('a', (c) =>
      c.path === '/svc/Rpc' ? c.ok(REPLY) : c.fail(GrpcCode.INVALID_ARGUMENT, 'etcdserver: user name is empty'),
    );
    writeFor(4000, client);
    expect(writeFor(1500, client)).toBe(10);
  });

  it('is sent no health check by an idle client, and none stays open after close()', () => {
    const client = freeze('round-robin');
    writeFor(1000, client);
    // The check that the last calls have started runs to its end.
    client.time.advance(5000);
    const calls = client.network.calls.length;
    client.time.advance(60_000);
    expect(client.network.calls.length).toBe(calls);
    writeFor(50, client);
    client.core.close();
    expect(client.network.calls.filter((c) => !c.answered && !c.canceled)).toEqual([]);
  });
});

describe('a unary call of the client', () => {
  it('succeeds with one request to one endpoint', () => {
    const { time, network, results, call } = setUp();
    call('write');
    network.calls[0]!.ok(REPLY);
    time.advance(0);
    expect(results).toMatchObject([{ status: { code: 0 }, reply: REPLY }]);
    expect(network.calls.length).toBe(1);
    expect(time.waiting).toBe(0);
  });

  it('goes to the next endpoint in turn with round-robin (C1)', () => {
    const { time, network, call } = setUp({ balance: 'round-robin' });
    for (const url of ['a', 'b', 'c']) network.answer.set(url, (c) => c.ok(REPLY));
    for (let i = 0; i < 6; i++) {
      call('read');
      time.advance(0);
    }
    const urls = network.calls.map((c) => c.url);
    expect(new Set(urls.slice(0, 3)).size).toBe(3);
    expect(urls.slice(3)).toEqual(urls.slice(0, 3));
  });

  it('a refused connection sends a write to the next endpoint at once', () => {
    const { time, network, results, call } = setUp();
    network.answer.set('a', (c) => c.fail(14, 'ECONNREFUSED', false));
    network.answer.set('b', (c) => c.ok(REPLY));
    call('write');
    time.advance(0);
    expect(network.calls.map((c) => c.url)).toEqual(['a', 'b']);
    expect(results[0]).toMatchObject({ status: { code: 0 }, at: 0 });
  });

  it('a write whose connection broke is never sent again (E3)', () => {
    const { time, network, results, call } = setUp();
    network.answer.set('a', (c) => c.fail(14, 'Connection dropped'));
    call('write');
    time.advance(60_000);
    expect(network.calls.length).toBe(1);
    expect(results).toMatchObject([{ status: { code: 14, message: 'Connection dropped', sent: true } }]);
  });

  it('a read whose connection broke is sent again to the next endpoint (E2)', () => {
    const { time, network, results, call } = setUp();
    network.answer.set('a', (c) => c.fail(14, 'Connection dropped'));
    network.answer.set('b', (c) => c.fail(14, 'etcdserver: leader changed'));
    network.answer.set('c', (c) => c.ok(REPLY));
    call('read');
    time.advance(0);
    expect(network.calls.map((c) => c.url)).toEqual(['a', 'b', 'c']);
    expect(results).toMatchObject([{ status: { code: 0 } }]);
  });

  it('refused by a learner is retried on another member, and fails if there is none', () => {
    const refusal = 'etcdserver: rpc not supported for learner';
    const several = setUp();
    several.network.answer.set('a', (c) => c.fail(9, refusal));
    several.network.answer.set('b', (c) => c.ok(REPLY));
    several.call('write');
    several.time.advance(0);
    expect(several.results).toMatchObject([{ status: { code: 0 } }]);
    for (const [urls, endpoint] of [
      [['a', 'b', 'c'], 'a'],
      [['a'], undefined],
    ] as const) {
      const { time, network, results, call } = setUp({ urls: [...urls] });
      network.answer.set('a', (c) => c.fail(9, refusal));
      call('read', 5000, endpoint);
      time.advance(10_000);
      expect(network.calls.filter(({ path }) => path === '/svc/Rpc').length).toBe(1);
      expect(results).toMatchObject([{ status: { code: 9, message: refusal }, at: 0 }]);
    }
  });

  it('is retried with growing waits while no endpoint is reachable, and ends at its deadline with the cause', () => {
    const { time, network, results, call } = setUp();
    for (const url of ['a', 'b', 'c']) network.answer.set(url, (c) => c.fail(14, 'ECONNREFUSED', false));
    call('write', 5000);
    time.advance(10_000);
    expect(results).toMatchObject([
      {
        status: { code: 4, message: 'context deadline exceeded', sent: false, cause: { message: 'ECONNREFUSED' } },
        at: 5000,
      },
    ]);
    expect(network.calls.length).toBeGreaterThan(9);
    expect(network.calls.length).toBeLessThan(45);
    expect(time.waiting).toBe(0);
  });

  it('succeeds when an endpoint is reachable again', () => {
    const { time, network, results, call } = setUp({ urls: ['a'] });
    network.answer.set('a', (c) => c.fail(14, 'ECONNREFUSED', false));
    call('write', 10_000);
    time.advance(3000);
    network.answer.set('a', (c) => c.ok(REPLY));
    time.advance(1300);
    expect(results).toMatchObject([{ status: { code: 0 } }]);
  });

  it('leaves a silent endpoint after a third of the timeout if it is a read, and never if it is a write', () => {
    const { time, network, results, call } = setUp();
    network.answer.set('b', (c) => c.ok(REPLY));
    call('read', 3000);
    time.advance(3000);
    expect(results).toMatchObject([{ status: { code: 0 }, at: 1000 }]);
    expect(network.calls[0]!.canceled).toBe(true);

    const other = setUp();
    other.call('write', 3000);
    other.time.advance(3000);
    expect(other.network.calls.length).toBe(1);
    expect(other.results).toMatchObject([{ status: { code: 4, sent: true }, at: 3000 }]);
  });

  it('uses an endpoint that timed out last, until it answers', () => {
    const { time, network, results, call } = setUp();
    call('write', 1000);
    time.advance(1000);
    for (const url of ['a', 'b', 'c']) network.answer.set(url, (c) => c.ok(REPLY));
    call('write');
    call('write');
    time.advance(0);
    expect(network.calls.slice(1).map((c) => c.url)).not.toContain('a');
    expect(results.length).toBe(3);
  });

  it('with round-robin avoids an endpoint that timed out, until its health check is answered', () => {
    const { time, network, call } = setUp({ balance: 'round-robin' });
    for (const url of ['b', 'c']) network.answer.set(url, (c) => c.ok(REPLY));
    while (!network.calls.some((c) => c.url === 'a')) {
      call('write', 1000);
      time.advance(1000);
    }
    network.answer.set('a', (c) => c.ok(REPLY));
    const asked = () => {
      const before = network.calls.length;
      for (let i = 0; i < 6; i++) {
        call('read');
        time.advance(0);
      }
      return new Set(network.calls.slice(before).map((c) => c.url));
    };
    expect(asked()).toEqual(new Set(['b', 'c']));
    time.advance(10_000);
    expect(asked()).toEqual(new Set(['a', 'b', 'c']));
  });

  it('sends the remaining time to the server as its deadline', () => {
    const { time, network, call } = setUp();
    network.answer.set('a', (c) => time.env().timers.set(400, () => c.fail(14, 'etcdserver: no leader')));
    call('write', 1000);
    time.advance(500);
    expect(network.calls.map((c) => Math.round(c.options.timeoutMs))).toEqual([1000, 600]);
  });

  it('to a named endpoint stays there', () => {
    const { time, network, results, call } = setUp();
    network.answer.set('b', (c) => c.fail(14, 'ECONNREFUSED', false));
    call('read', 1000, 'b');
    call('read', 1000, 'unlisted');
    time.advance(2000);
    expect(new Set(network.calls.map((c) => c.url))).toEqual(new Set(['b', 'unlisted']));
    expect(results.length).toBe(2);
  });

  it('that is cancelled ends with Canceled, is cancelled at the server and ignores a late answer', () => {
    const { time, network, results, call } = setUp();
    const running = call('write');
    running.cancel();
    running.cancel();
    network.calls[0]!.ok(REPLY);
    time.advance(10_000);
    expect(results).toMatchObject([{ status: { code: 1 } }]);
    expect(network.calls[0]!.canceled).toBe(true);
  });

  it('without a deadline never gives up (C4)', () => {
    const { time, network, results, call } = setUp();
    for (const url of ['a', 'b', 'c']) network.answer.set(url, (c) => c.fail(14, 'etcdserver: no leader'));
    call('read', 0);
    time.advance(600_000);
    expect([network.calls.length > 1000, results]).toEqual([true, []]);
    network.answer.set('b', (c) => c.ok(REPLY));
    time.advance(2000);
    expect(results).toMatchObject([{ status: { code: 0 } }]);
  });

  it('ends with Canceled when the client closes, and after it', () => {
    const { time, core, network, results, call } = setUp();
    call('write');
    core.close();
    call('write');
    time.advance(0);
    expect(results.map((r) => r.status.code)).toEqual([GrpcCode.CANCELLED, GrpcCode.CANCELLED]);
    expect(network.closed).toEqual(['a']);
    expect(time.waiting).toBe(0);
  });

  it('keeps the connections of endpoints that stay when the list changes', () => {
    const { time, core, network, call } = setUp({ balance: 'round-robin' });
    for (const url of ['a', 'b', 'c', 'd']) network.answer.set(url, (c) => c.ok(REPLY));
    for (let i = 0; i < 3; i++) call('read');
    core.endpoints.update(['b', 'd']);
    for (let i = 0; i < 4; i++) call('read');
    time.advance(0);
    expect(network.closed.sort()).toEqual(['a', 'c']);
    expect(new Set(network.calls.slice(3).map((c) => c.url))).toEqual(new Set(['b', 'd']));
  });
});

describe("the client's auth token", () => {
  const token = (text: string) => AuthenticateResponse.encode({ token: text });

  it('is fetched once for all waiting calls, and sent with them', () => {
    const { time, network, results, call } = setUp({ auth: true });
    call('write');
    call('read');
    time.advance(0);
    expect(network.calls.map((c) => c.path)).toEqual(['/etcdserverpb.Auth/Authenticate']);
    expect(network.calls[0]!.options.metadata).toBeNull();
    network.calls[0]!.ok(token('t1'));
    time.advance(0);
    expect(network.calls.slice(1).map((c) => c.options.metadata)).toMatchObject([{ token: 't1' }, { token: 't1' }]);
    for (const c of network.calls.slice(1)) c.ok(REPLY);
    time.advance(0);
    expect(results.length).toBe(2);
  });

  it('that is refused is replaced, also for a write, which was not executed', () => {
    const { time, network, results, call } = setUp({ auth: true });
    let issued = 0;
    network.answer.set('a', (c) => {
      if (c.path.endsWith('Authenticate')) c.ok(token(`t${++issued}`));
      else if (c.options.metadata?.token === 't1') c.fail(16, 'etcdserver: invalid auth token');
      else c.ok(REPLY);
    });
    call('write');
    time.advance(0);
    expect(results).toMatchObject([{ status: { code: 0 } }]);
    expect(issued).toBe(2);
  });

  it.each([0, 90_000])('is waited for through an outage by a call with the timeout %i (C2, C4)', (timeoutMs) => {
    const { time, network, results, call } = setUp({ auth: true });
    for (const url of ['a', 'b', 'c']) network.answer.set(url, (c) => c.fail(14, 'etcdserver: no leader'));
    call('write', timeoutMs);
    time.advance(60_000);
    network.answer.set('a', (c) => c.ok(c.path.endsWith('Authenticate') ? token('t1') : REPLY));
    time.advance(5000);
    expect(results).toMatchObject([{ status: { code: 0 } }]);
  });

  it('that cannot be fetched gives its reason to a call that times out', () => {
    const { time, network, results, call } = setUp({ auth: true });
    for (const url of ['a', 'b', 'c']) network.answer.set(url, (c) => c.fail(14, 'ECONNREFUSED', false));
    call('write', 2000);
    time.advance(2000);
    expect(results).toMatchObject([{ status: { code: 4, sent: false, cause: { message: 'ECONNREFUSED' } } }]);
  });

  it('with which a call timed out is replaced, and stays in use until then (C2)', () => {
    const { time, network, call } = setUp({ auth: true });
    const logins = () => network.calls.filter((c) => c.path.endsWith('Authenticate'));
    call('write', 5000);
    time.advance(0);
    logins()[0]!.ok(token('t1'));
    time.advance(5000);
    call('write');
    expect([logins().length, network.calls.at(-1)!.options.metadata]).toMatchObject([2, { token: 't1' }]);
    logins()[1]!.ok(token('t2'));
    time.advance(0);
    call('write');
    expect(network.calls.at(-1)!.options.metadata).toMatchObject({ token: 't2' });
  });

  it('is not sent if authentication is disabled; a wrong password fails the call', () => {
    const { time, network, results, call } = setUp({ auth: true });
    network.answer.set('a', (c) =>
      c.path.endsWith('Authenticate') ? c.fail(9, 'etcdserver: authentication is not enabled') : c.ok(REPLY),
    );
    call('read');
    time.advance(0);
    expect(results).toMatchObject([{ status: { code: 0 } }]);

    const wrong = setUp({ auth: true });
    const text = 'etcdserver: authentication failed, invalid user ID or password';
    wrong.network.answer.set('a', (c) => c.fail(3, text));
    wrong.call('read');
    wrong.time.advance(0);
    expect(wrong.results).toMatchObject([{ status: { code: 3, message: text } }]);
  });
});

describe('a client on a high-latency or low-bandwidth link', () => {
  it('takes the answer of a slow first attempt, and cancels the later one', () => {
    const { time, network, results, call } = setUp();
    call('read', 3000);
    time.advance(1500);
    expect(network.calls.map(({ url }) => url)).toEqual(['a', 'b']);
    network.calls[0]!.ok(REPLY);
    time.advance(0);
    expect(results).toMatchObject([{ reply: REPLY, at: 1500 }]);
    expect(network.calls[1]!.canceled).toBe(true);
  });

  it('asks no other member while a large answer arrives, but does when it stalls', () => {
    const { time, network, call } = setUp();
    call('read', 9000);
    Object.assign(network.calls[0]!, { isReceiving: () => time.now < 5000 });
    time.advance(5900);
    expect(network.calls).toHaveLength(1);
    time.advance(200);
    expect(network.calls).toHaveLength(2);
  });

  it('waits 20 s for the connection of a snapshot, not ten short attempts', () => {
    const { time, network, core } = setUp();
    const ended: number[] = [];
    core.stream('/svc/Snapshot', REPLY, 'a', { message() {}, end: () => ended.push(time.now) });
    while (ended.length === 0) {
      time.advance(251);
      network.last.end(14, 'no connection to a within 250 ms', false);
      time.advance(0);
    }
    expect(Math.round(ended[0]! / 1000)).toBe(20);
  });
});

import { describe, expect, it } from 'vitest';
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse, makeResponseHeader } from '../../../src/base/wire/index.js';
import { ClientCore } from '../../../src/client/core/client-core.js';
import type { LeaseSink } from '../../../src/client/core/lease-keeper.js';
import { VirtualTime } from '../../support/time/virtual-time.js';
import type { FakeStream } from '../fake.js';
import { FakeNetwork } from '../fake.js';

function setUp(urls = ['a', 'b', 'c']) {
  const time = new VirtualTime();
  const network = new FakeNetwork(time.env());
  const core = new ClientCore(time.env(), network, {
    endpoints: urls,
    balance: 'pinned',
    credentials: null,
    authTimeoutMs: 5000,
    progressRequestMs: 0,
  });
  const log: string[] = [];
  const sink = (name = ''): LeaseSink => ({
    renewed: (r) => void log.push(`${name}renewed ${r.ttl} at ${Math.round(time.now)}`),
    lost: (loss) => void log.push(`${name}${loss.kind} at ${Math.round(time.now)}`),
  });
  /** Runs the clock in small steps; a member answers whatever it is asked with the TTL of the lease, 0 for none. */
  const serve = (ms: number, ttlOf: (id: bigint) => number | null, which: (s: FakeStream) => boolean = () => true) => {
    for (let t = 0; t < ms; t += 10) {
      time.advance(10);
      for (const stream of network.streams) {
        if (stream.canceled || stream.ended || !which(stream)) continue;
        for (const bytes of stream.sent.splice(0)) {
          const { id } = LeaseKeepAliveRequest.decode(bytes);
          const ttl = ttlOf(id);
          if (ttl === null) continue;
          stream.push(LeaseKeepAliveResponse.encode({ header: makeResponseHeader(1n, 2n, 3, 4), id, ttl }));
        }
      }
    }
  };
  return { time, network, core, log, sink, serve };
}

describe('a lease that is kept alive', () => {
  it('is renewed every third of its TTL, with hasleader', () => {
    const { network, core, log, sink, serve } = setUp();
    core.leases.keep(7n, 9, sink());
    serve(10_000, () => 9);
    expect(network.streams.length).toBe(1);
    expect(network.last.metadata).toEqual({ hasleader: 'true' });
    const times = log.map((l) => Number(l.split(' at ')[1]));
    expect(log.length).toBe(4);
    expect(times.every((at, i) => Math.abs(at - i * 3000) <= 300)).toBe(true);
  });

  it('shares one stream with others, each renewed by its own TTL', () => {
    const { network, core, log, sink, serve } = setUp();
    core.leases.keep(1n, 3, sink('x '));
    core.leases.keep(2n, 30, sink('y '));
    core.leases.keep(2n, 30, sink('z '));
    serve(5900, (id) => (id === 1n ? 3 : 30));
    expect(network.streams.length).toBe(1);
    expect(log.filter((l) => l.startsWith('x ')).length).toBe(6);
    expect(log.filter((l) => l.startsWith('y ')).length).toBeLessThan(3);
    expect(log.filter((l) => l.startsWith('z ')).length).toBe(log.filter((l) => l.startsWith('y ')).length);
  });

  it('is lost when the server no longer has it', () => {
    const { time, network, core, log, sink, serve } = setUp();
    core.leases.keep(7n, 9, sink());
    serve(2000, () => 9);
    serve(4000, () => 0);
    expect(log[log.length - 1]).toMatch(/^expired at 3\d\d\d$/);
    expect(network.last.canceled).toBe(true);
    expect(time.waiting).toBe(0);
  });

  it('moves to another member when the stream breaks, and is renewed there at once', () => {
    const { network, core, log, sink, serve } = setUp();
    core.leases.keep(7n, 9, sink());
    serve(1000, () => 9);
    network.last.end(14, 'etcdserver: no leader');
    serve(1000, () => 9);
    expect(network.streams.map((s) => s.url)).toEqual(['a', 'b']);
    expect(log.length).toBe(2);
  });

  it('moves from a silent member to another well before it expires', () => {
    const { network, core, log, sink, serve } = setUp();
    core.leases.keep(7n, 9, sink());
    serve(1000, () => 9);
    serve(
      8000,
      () => 9,
      (s) => s.url !== 'a',
    );
    expect(network.streams.map((s) => s.url)).toEqual(['a', 'b']);
    expect(log.some((l) => l.includes('unreachable'))).toBe(false);
    expect(log.length).toBeGreaterThanOrEqual(2);
  });

  it('is lost when it was not renewed for its whole TTL, counted from the last renewal request', () => {
    const { time, core, log, sink, serve } = setUp();
    core.leases.keep(7n, 6, sink());
    serve(100, () => 6);
    serve(20_000, () => null);
    expect(log.length).toBe(2);
    const [renewed, lost] = log.map((l) => Number(l.split(' at ')[1])) as [number, number];
    expect(log[1]).toContain('unreachable');
    expect(lost - renewed).toBeLessThanOrEqual(6000 + 250);
    expect(lost).toBeGreaterThanOrEqual(6000);
    expect(time.waiting).toBe(0);
  });

  it('is lost after its TTL when no member is reachable', () => {
    const { time, network, core, log, sink } = setUp(['a']);
    core.leases.keep(7n, 3, sink());
    for (let i = 0; i < 500; i++) {
      time.advance(10);
      for (const s of network.streams) if (!s.ended && !s.canceled) s.end(14, 'ECONNREFUSED', false);
    }
    expect(log).toEqual([expect.stringMatching(/^unreachable at 3\d\d\d$/)]);
  });

  it('is still renewed for one owner when another drops it', () => {
    const { time, network, core, log, sink, serve } = setUp();
    const [x, y] = [sink('x '), sink('y ')];
    core.leases.keep(7n, 3, x);
    core.leases.keep(7n, 3, y);
    serve(500, () => 3);
    core.leases.drop(7n, x);
    serve(3000, () => 3);
    expect(log.filter((l) => l.startsWith('x ')).length).toBe(1);
    expect(log.filter((l) => l.startsWith('y ')).length).toBeGreaterThan(2);
    core.leases.drop(7n, y);
    expect(network.last.canceled).toBe(true);
    expect(time.waiting).toBe(0);
  });

  it('ends when the client closes, and when its stream fails with an error that is not retried', () => {
    const { time, core, log, sink } = setUp();
    core.leases.keep(7n, 3, sink());
    time.advance(0);
    core.close();
    core.leases.keep(8n, 3, sink('late '));
    time.advance(0);
    expect(log.map((l) => l.split(' at')[0])).toEqual(['failed', 'late failed']);
    expect(time.waiting).toBe(0);

    const other = setUp();
    other.core.leases.keep(7n, 3, other.sink());
    other.time.advance(0);
    other.network.last.end(7, 'etcdserver: permission denied');
    other.time.advance(10_000);
    expect(other.log).toEqual(['failed at 0']);
    expect(other.time.waiting).toBe(0);
  });
});

it('a lease is kept although every member needs more than a third of its TTL to answer', () => {
  const { time, network, core, log, sink } = setUp();
  const { timers } = time.env();
  const answer = LeaseKeepAliveResponse.encode({ header: makeResponseHeader(1n, 2n, 3, 4), id: 7n, ttl: 5 });
  core.leases.keep(7n, 5, sink());
  while (time.now < 30_000) {
    time.advance(10);
    for (const stream of network.streams)
      for (const _ of stream.sent.splice(0)) timers.set(2100, () => stream.push(answer));
  }
  expect(log.filter((line) => !line.startsWith('renewed'))).toEqual([]);
  expect(log.length).toBeGreaterThan(10);
  expect(network.streams.filter(({ canceled }) => !canceled).length).toBeLessThanOrEqual(2);
});

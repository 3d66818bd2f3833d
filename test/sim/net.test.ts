import { describe, expect, test } from 'vitest';
import type { Conn } from '../../src/base/util/interfaces/env.js';
import { Rng } from '../../src/base/util/rng.js';
import { Engine, Incarnation } from '../../src/sim/env/engine.js';
import { SimNet } from '../../src/sim/env/net/net.js';

const THIN = { bytesPerSecond: 100_000, delayUs: 50_000, queueUs: 100_000 };

/** Hosts a and b; b listens, and keeps what each connection brings. */
function twoHosts() {
  const engine = new Engine();
  const net = new SimNet(engine, new Rng(1), { slowOneIn: 0 });
  const life = new Incarnation(engine, (err) => expect.fail(err.message));
  const a = net.attach('a', life);
  const accepted: { conn: Conn; chunks: Buffer[]; closed: string | null }[] = [];
  const accept = (conn: Conn): void => {
    const end: (typeof accepted)[number] = { conn, chunks: [], closed: null };
    conn.onData = (chunk) => end.chunks.push(chunk);
    conn.onClose = (err) => {
      end.closed = err?.code ?? 'orderly';
    };
    accepted.push(end);
  };
  net.attach('b', life).listen('b:1', accept, () => {});
  const run = (ms: number): void => engine.run(engine.now + ms * 1000);
  const connect = (): Conn => {
    const conn = a.dial('b:1');
    run(500);
    return conn;
  };
  run(1);
  return { net, a, accepted, run, connect, received: (i = 0) => Buffer.concat(accepted[i]?.chunks ?? []) };
}

describe('a simulated link with limited bandwidth', () => {
  test('delivers a large write in pieces, whole and in order, at its speed', () => {
    const { net, run, connect, received } = twoHosts();
    net.shape('a', 'b', THIN);
    const data = Buffer.from(Array.from({ length: 300_000 }, (_, i) => i % 251));
    connect().write([data]);
    run(1050);
    expect(received().length / 1000).toBeCloseTo(100, -1);
    run(2050);
    expect(received().equals(data)).toBe(true);
  });

  test('makes the writer wait for a drain', () => {
    const { net, run, connect } = twoHosts();
    net.shape('a', 'b', THIN);
    const conn = connect();
    let drains = 0;
    conn.onDrain = () => drains++;
    expect(conn.write([Buffer.alloc(2_000_000)])).toBe(false);
    run(10_000);
    expect([drains, conn.pendingBytes > 800_000]).toEqual([0, true]);
    run(10_100);
    expect([drains, conn.pendingBytes]).toEqual([1, 0]);
  });

  test('delays a small write of another connection by the queue only', () => {
    const { net, run, connect, received } = twoHosts();
    net.shape('a', 'b', THIN);
    const [large, small] = [connect(), connect()];
    large.write([Buffer.alloc(1_000_000)]);
    run(1000);
    small.write([Buffer.from('ping')]);
    run(100);
    expect(received(1).length).toBe(0);
    run(120);
    expect(received(1).toString()).toBe('ping');
  });

  test('sends the buffer of the kernel after a destroy, and then closes', () => {
    const { net, accepted, run, connect, received } = twoHosts();
    net.shape('a', 'b', THIN);
    const conn = connect();
    conn.write([Buffer.alloc(1_000_000)]);
    conn.destroy();
    run(20_000);
    expect(received().length).toBeGreaterThan(65_536);
    expect(received().length).toBeLessThan(100_000);
    expect([accepted[0]?.closed, net.connections('a')]).toEqual(['orderly', 0]);
  });
});

describe('the simulated network', () => {
  test('lets the bytes of a host wait for its uplink, and adds the delay of their line', () => {
    const { net, run, connect, received } = twoHosts();
    const conn = connect();
    net.limitUplink('a', { bytesPerSecond: 10_000, delayUs: 0, queueUs: 0 });
    net.shape('a', 'b', { bytesPerSecond: Number.POSITIVE_INFINITY, delayUs: 500_000, queueUs: 0 });
    conn.write([Buffer.alloc(10_000)]);
    run(1450);
    expect(received().length).toBeLessThan(10_000);
    run(150);
    expect(received().length).toBe(10_000);
  });

  test('stops a connection at its first large write while the MTU is wrong', () => {
    const { net, run, connect, received } = twoHosts();
    const conn = connect();
    net.setWrongMtu('a', 'b', true);
    for (const bytes of [100, 2000, 100]) conn.write([Buffer.alloc(bytes)]);
    run(1000);
    expect(received().length).toBe(100);
    net.setWrongMtu('a', 'b', false);
    run(1000);
    expect(received().length).toBe(2200);
  });

  test('holds back a writer whose reader has paused', () => {
    const { accepted, run, connect, received } = twoHosts();
    const conn = connect();
    accepted[0]?.conn.pause();
    conn.write([Buffer.alloc(10 << 20)]);
    run(1000);
    expect(conn.pendingBytes).toBe(6 << 20);
    accepted[0]?.conn.resume();
    run(1000);
    expect([conn.pendingBytes, received().length]).toEqual([0, 10 << 20]);
  });

  test('tells nobody of a vanished host until it is back', () => {
    const { net, accepted, run, connect } = twoHosts();
    connect();
    net.vanish('a');
    net.down('a');
    run(600_000);
    expect(accepted[0]?.closed).toBeNull();
    net.reappear('a');
    expect(accepted[0]?.closed).toBe('ECONNRESET');
  });

  test('lets a dial and a look-up wait for a name that hangs', () => {
    const { net, a, accepted, run, connect } = twoHosts();
    const found: string[] = [];
    net.delayName('b', Number.POSITIVE_INFINITY);
    a.lookup('b', (addresses) => found.push(...addresses));
    connect();
    run(60_000);
    expect([accepted.length, found]).toEqual([0, []]);
    net.delayName('b', 0);
    run(500);
    expect([accepted.length, found]).toEqual([1, ['b']]);
  });
});

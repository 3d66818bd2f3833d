import { connect } from 'node:net';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { Header } from '../../base/h2/support/wire.js';
import { data, headers, message, settings, windowUpdate } from '../../base/h2/support/wire.js';
import { encode } from '../../support/clients/etcd-proto.js';
import { Cluster } from '../../support/servers/cluster.js';
import { fill } from './support/fill.js';
import { Honest } from './support/honest.js';
import type { ResourceUsage } from './support/inspect.js';
import { inspectable, mustStopCleanly, recovered, resourceUsage } from './support/inspect.js';
import { pause, RawH2 } from './support/raw-h2.js';
import { report } from './support/report.js';

// Clients that ask for much and take nothing: answers and events must not pile up.

const VALUE_BYTES = 400;
const MIB = 1 << 20;

const call = (path: string): Header[] => [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', `/etcdserverpb.${path}`],
  [':authority', 'a'],
  ['content-type', 'application/grpc'],
  ['te', 'trailers'],
];

function everything(id: number, more: Record<string, unknown> = {}): Buffer {
  const request = encode('RangeRequest', { key: Buffer.from('k'), range_end: Buffer.from('l'), ...more });
  return Buffer.concat([headers(id, call('KV/Range')), data(id, message(request), true)]);
}

function watchAll(id: number, startRevision: number): Buffer {
  const create = { key: Buffer.from('k'), range_end: Buffer.from('l'), start_revision: startRevision };
  return Buffer.concat([
    headers(id, call('Watch/Watch')),
    data(id, message(encode('WatchRequest', { create_request: create }))),
  ]);
}

const kept = (resourceUsage: ResourceUsage): number => resourceUsage.heapBytes + resourceUsage.externalBytes;

/** @param keys of 430 bytes each */
export function hogSuite(keys: number): void {
  let victim: Cluster;
  let honest: Honest;
  let before: ResourceUsage;
  let attacking: RawH2[] = [];

  beforeAll(async () => {
    victim = await Cluster.start(inspectable());
    await fill(victim.first.endpoint, keys, VALUE_BYTES);
    honest = await Honest.start(victim.first.endpoint);
    // Fill the cache first.
    await readEverything();
    await pause(1000);
    before = await resourceUsage(victim);
    honest.latencies();
  });
  // Clean up after a failed test too, or its connections would disturb the next one.
  afterEach(() => {
    for (const attacker of attacking) attacker.destroy();
  });
  afterAll(async () => {
    await honest.stop();
    await mustStopCleanly(victim);
  });

  /** Lists all keys as a client that takes its answer. @returns the bytes that it has received */
  async function readEverything(): Promise<number> {
    const reader = await RawH2.open(victim.first.clientPort, [4, 0x7fffffff]);
    reader.onlyCount();
    reader.write(windowUpdate(0, 0x7fff0000 - 65_535), everything(1));
    await reader.until(() => reader.bytes > keys * VALUE_BYTES);
    reader.destroy();
    return reader.bytes;
  }

  /** Connections whose streams have no window. */
  async function attack(count: number): Promise<RawH2[]> {
    attacking = await Promise.all(Array.from({ length: count }, () => RawH2.open(victim.first.clientPort, [4, 0])));
    return attacking;
  }

  async function finish(name: string, attackers: readonly RawH2[], worstMs: number): Promise<void> {
    for (const attacker of attackers) attacker.destroy();
    const seen = honest.latencies();
    const after = await recovered(victim, before);
    report(name, { written: 0, goaway: attackers[0]?.goaway?.[1] ?? '', seen, before, after });
    expect(seen.worstMs).toBeLessThan(worstMs);
  }

  test('a member survives many unread full ranges on each connection', async () => {
    const attackers = await attack(12);
    for (const attacker of attackers)
      for (let id = 1; id < 100; id += 2) attacker.write(everything(id, { sort_target: 3 }));
    await pause(4000);
    const during = await resourceUsage(victim, false);
    // The bound is for 600 answers of many MiB each.
    expect(kept(during) - kept(before)).toBeLessThan(900 * MIB);
    await finish('ranges that nobody reads', attackers, 6000);
  });

  test('a client gets its full range beside many connections with unread sorted ones', async () => {
    // Each connection stays within its bound, and there are many of them.
    const attackers = await attack(60);
    for (const attacker of attackers) attacker.write(everything(1, { sort_target: 3 }), everything(3));
    await pause(4000);
    expect(await readEverything()).toBeGreaterThan(keys * VALUE_BYTES);
    const during = await resourceUsage(victim, false);
    expect(kept(during) - kept(before)).toBeLessThan(900 * MIB);
    await finish('too many that read nothing', attackers, 6000);
  });

  test('a member survives unread watches from the first revision', async () => {
    const attackers = await attack(10);
    for (const attacker of attackers) for (let id = 1; id < 40; id += 2) attacker.write(watchAll(id, 1));
    await pause(3000);
    await fill(victim.first.endpoint, 2000, VALUE_BYTES);
    const during = await resourceUsage(victim, false);
    expect(during.watchers - before.watchers).toBe(200);
    // 200 watchers are behind by all of it, and keep a response or two.
    expect(kept(during) - kept(before)).toBeLessThan(300 * MIB);
    await finish('watches that nobody reads', attackers, 6000);
  });

  test('a member survives a flow-control window that opens one byte at a time', async () => {
    const attackers = await attack(4);
    for (const attacker of attackers) attacker.write(everything(1), watchAll(3, 1));
    const floods = attackers.map((attacker) =>
      attacker.flood(() => Buffer.concat([windowUpdate(1, 1), windowUpdate(3, 1), settings([4, 0])]), 1500),
    );
    await Promise.all(floods);
    await finish('a window that opens by a byte', attackers, 6000);
  });

  test('a member survives unread full ranges over the JSON gateway', async () => {
    const body = '{"key":"aw==","range_end":"bA=="}';
    const request = `POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
    const sockets = Array.from({ length: 40 }, () => {
      const socket = connect(victim.first.clientPort, '127.0.0.1');
      socket.on('error', () => {});
      socket.write(request.repeat(3));
      socket.pause();
      return socket;
    });
    await pause(4000);
    const during = await resourceUsage(victim, false);
    expect(kept(during) - kept(before)).toBeLessThan(900 * MIB);
    for (const socket of sockets) socket.destroy();
    await finish('JSON that nobody reads', [], 6000);
  });
}

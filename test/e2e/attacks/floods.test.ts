// @module-tag extended

import { connect } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Header } from '../../base/h2/support/wire.js';
import {
  block,
  data,
  E,
  F,
  frame,
  headers,
  message,
  ping,
  reset,
  settings,
  T,
  u32,
  windowUpdate,
} from '../../base/h2/support/wire.js';
import { encode } from '../../support/clients/etcd-proto.js';
import { Cluster } from '../../support/servers/cluster.js';
import { PATIENCE_MS } from '../../support/time/until.js';
import { Honest, STANDSTILL_ROUNDS } from './support/honest.js';
import type { ResourceUsage } from './support/inspect.js';
import { inspectable, logged, metrics, mustStopCleanly, recovered, resourceUsage } from './support/inspect.js';
import { pause, RawH2, times } from './support/raw-h2.js';
import { report } from './support/report.js';

// Floods over HTTP/2. A well-behaved client works throughout, and afterwards the member holds no more than before.

let victim: Cluster;
let honest: Honest;
let before: ResourceUsage;

beforeAll(async () => {
  victim = await Cluster.start(inspectable());
  honest = await Honest.start(victim.first.endpoint);
  await honest.addBystander();
  await pause(1000);
  before = await resourceUsage(victim);
  honest.latencies();
});
afterAll(async () => {
  await honest.stop();
  await mustStopCleanly(victim);
});

const call = (path: string, more: readonly Header[] = []): Header[] => [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', `/etcdserverpb.${path}`],
  [':authority', 'a'],
  ['content-type', 'application/grpc'],
  ['te', 'trailers'],
  ...more,
];
const rangeOf = (id: number): Buffer =>
  Buffer.concat([
    headers(id, call('KV/Range')),
    data(id, message(encode('RangeRequest', { key: Buffer.from('a') })), true),
  ]);
const watchOf = (id: number): Buffer =>
  Buffer.concat([
    headers(id, call('Watch/Watch')),
    data(id, message(encode('WatchRequest', { create_request: { key: Buffer.from('honest') } }))),
  ]);

/** Id of the n-th client stream. */
const idOf = (n: number): number => 2 * n + 1;

interface Flood {
  readonly name: string;
  /** Bytes of the n-th write. */
  readonly bytes: (n: number) => Buffer;
  /** Code of the GOAWAY that ends it; null: it may go on for as long as it likes. */
  readonly code: number | null;
  readonly first?: Buffer;
}

const floods: Flood[] = [
  { name: 'PING', bytes: () => times(100, ping()), code: E.ENHANCE_YOUR_CALM },
  { name: 'SETTINGS', bytes: () => times(100, settings([4, 65_535])), code: E.ENHANCE_YOUR_CALM },
  { name: 'SETTINGS with ACK', bytes: () => times(100, frame(T.SETTINGS, F.ACK, 0)), code: E.ENHANCE_YOUR_CALM },
  { name: 'PRIORITY', bytes: () => times(100, frame(T.PRIORITY, 0, 1, Buffer.alloc(5))), code: E.ENHANCE_YOUR_CALM },
  { name: 'frames of no known type', bytes: () => times(100, frame(0xee, 0, 1, 'beef')), code: E.ENHANCE_YOUR_CALM },
  {
    name: 'empty DATA',
    first: headers(1, call('Watch/Watch')),
    bytes: () => times(100, data(1, '')),
    code: E.ENHANCE_YOUR_CALM,
  },
  {
    name: 'empty DATA with padding',
    first: headers(1, call('Watch/Watch')),
    bytes: () => times(50, frame(T.DATA, F.PADDED, 1, Buffer.concat([Buffer.from([255]), Buffer.alloc(255)]))),
    code: E.ENHANCE_YOUR_CALM,
  },
  {
    name: 'WINDOW_UPDATE by one',
    first: headers(1, call('Watch/Watch')),
    bytes: () => times(100, Buffer.concat([windowUpdate(0, 1), windowUpdate(1, 1)])),
    code: E.ENHANCE_YOUR_CALM,
  },
  {
    name: 'WINDOW_UPDATE beyond 2^31-1',
    bytes: () => windowUpdate(0, 0x7fffffff),
    code: E.FLOW_CONTROL_ERROR,
  },
  {
    name: 'CONTINUATION without end',
    first: frame(T.HEADERS, 0, 1, block(call('KV/Range'))),
    bytes: () => times(20, frame(T.CONTINUATION, 0, 1, block([['a', 'b'.repeat(1000)]]))),
    code: E.ENHANCE_YOUR_CALM,
  },
  {
    name: 'CONTINUATION that is empty',
    first: frame(T.HEADERS, 0, 1, block(call('KV/Range'))),
    bytes: () => times(100, frame(T.CONTINUATION, 0, 1)),
    code: E.ENHANCE_YOUR_CALM,
  },
  {
    name: 'rapid reset',
    bytes: (n) =>
      Buffer.concat(
        Array.from({ length: 50 }, (_, k) => Buffer.concat([rangeOf(idOf(50 * n + k)), reset(idOf(50 * n + k))])),
      ),
    code: E.ENHANCE_YOUR_CALM,
  },
  {
    name: 'rapid reset of watches',
    bytes: (n) =>
      Buffer.concat(
        Array.from({ length: 50 }, (_, k) => Buffer.concat([watchOf(idOf(50 * n + k)), reset(idOf(50 * n + k))])),
      ),
    code: E.ENHANCE_YOUR_CALM,
  },
  {
    name: 'resets that the member must make',
    bytes: (n) =>
      Buffer.concat(
        Array.from({ length: 50 }, (_, k) =>
          Buffer.concat([headers(idOf(50 * n + k), call('KV/Range')), windowUpdate(idOf(50 * n + k), 0)]),
        ),
      ),
    code: E.ENHANCE_YOUR_CALM,
  },
  {
    name: 'header blocks that grow out of one byte',
    first: frame(
      T.HEADERS,
      F.END_HEADERS | F.END_STREAM,
      1,
      Buffer.concat([block(call('KV/Range')), indexed('a', 'b'.repeat(3900))]),
    ),
    bytes: (n) =>
      Buffer.concat(
        Array.from({ length: 4 }, (_, k) =>
          frame(T.HEADERS, F.END_HEADERS | F.END_STREAM, idOf(4 * n + k + 1), Buffer.alloc(16_000, 0xbe)),
        ),
      ),
    code: null,
  },
  {
    name: 'header blocks that are none',
    bytes: () => frame(T.HEADERS, F.END_HEADERS, 1, Buffer.alloc(100, 0xff)),
    code: E.COMPRESSION_ERROR,
  },
  {
    name: 'streams that are opened and left',
    bytes: (n) => Buffer.concat(Array.from({ length: 50 }, (_, k) => headers(idOf(50 * n + k), call('KV/Put')))),
    code: null,
  },
  {
    name: 'watches on one connection',
    bytes: (n) => Buffer.concat(Array.from({ length: 20 }, (_, k) => watchOf(idOf(20 * n + k)))),
    code: null,
  },
  {
    name: 'calls without a pause',
    bytes: (n) => Buffer.concat(Array.from({ length: 50 }, (_, k) => rangeOf(idOf(50 * n + k)))),
    code: null,
  },
  {
    name: 'answers that are never read',
    bytes: (n) => times(50, Buffer.concat([ping(n.toString(16).padStart(16, '0'))])),
    code: null,
  },
];

/** A literal that goes into the table. */
function indexed(name: string, value: string): Buffer {
  const long = (text: string): Buffer => {
    const { length } = text;
    const head = length < 127 ? [length] : [127, ((length - 127) & 127) | 128, (length - 127) >> 7];
    return Buffer.concat([Buffer.from(head), Buffer.from(text)]);
  };
  return Buffer.concat([Buffer.from([0x40]), long(name), long(value)]);
}

test.each(floods)('a member survives a flood: $name', async ({ name, bytes, code, first }) => {
  const attackers = await Promise.all(
    Array.from({ length: 2 }, () => RawH2.open(victim.first.clientPort, [4, 65_535])),
  );
  for (const attacker of attackers) {
    if (first !== undefined) attacker.write(first);
    if (name === 'answers that are never read') attacker.stopReading();
    else if (code === null) attacker.onlyCount();
  }
  // A flood that should be cut off continues until it is.
  const ms = code === null ? 1000 : PATIENCE_MS;
  const written = await Promise.all(attackers.map((attacker) => attacker.flood(bytes, ms)));
  if (code !== null) {
    await Promise.all(attackers.map((attacker) => attacker.until(() => attacker.closed)));
    expect(attackers.map((attacker) => attacker.goaway?.[0])).toEqual([code, code]);
  }
  for (const attacker of attackers) attacker.destroy();
  const seen = honest.latencies();
  if (code !== null) expect(logged(victim, 'closed a client connection').length).toBeGreaterThanOrEqual(2);
  const after = await recovered(victim, before);
  report(name, {
    written: written.reduce((a, b) => a + b),
    goaway: attackers[0]?.goaway?.[1] ?? '',
    seen,
    before,
    after,
  });
  expect(seen.worstRounds).toBeLessThan(STANDSTILL_ROUNDS);
  expect(seen.medianRounds).toBeLessThan(STANDSTILL_ROUNDS / 5);
});

test('a client that is cut off is logged with address, reason and remedy, and counted in a metric', async () => {
  const count = async () => (await metrics(victim))('keel_client_connections_cut_off_total');
  const earlier = await count();
  const attacker = await RawH2.open(victim.first.clientPort);
  const address = `127.0.0.1:${attacker.socket.localPort}`;
  await attacker.flood(() => times(100, settings()), PATIENCE_MS);
  await attacker.until(() => attacker.closed);
  expect(await count()).toBe(earlier + 1);
  const line = logged(victim, 'closed a client connection').find((one) => one['remote-addr'] === address);
  expect(line).toMatchObject({
    level: 'warn',
    reason: 'too many SETTINGS frames that no call asks for',
    'way-out': expect.stringContaining('update the client library'),
  });
});

test('a member survives a flood of silent and half-open connections', async () => {
  const first = [Buffer.alloc(0), Buffer.from('PRI * HT'), Buffer.from('POST /v3/kv/range HTTP/1.1\r\nHo'), u32(1)];
  const sockets = Array.from({ length: 600 }, (_, n) => {
    const socket = connect(victim.first.clientPort, '127.0.0.1');
    socket.on('error', () => {});
    socket.on('connect', () => socket.write(first[n % first.length] as Buffer));
    return socket;
  });
  await pause(1500);
  const seen = honest.latencies();
  for (const socket of sockets) socket.destroy();
  const after = await recovered(victim, before);
  report('connections', { written: 0, goaway: '', seen, before, after });
  expect(seen.worstRounds).toBeLessThan(STANDSTILL_ROUNDS);
});

// @module-tag extended
/** Clients that stop reading, on real sockets and on every transport. */
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import * as http from 'node:http';
import * as http2 from 'node:http2';
import * as https from 'node:https';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { createWebSocketStream, WebSocket } from 'ws';
import type { Rpc } from '../../../src/base/wire/index.js';
import {
  KV,
  Maintenance,
  makeWatchRequest,
  RangeRequest,
  Watch,
  WatchCreateRequest,
  WatchKind,
  WatchRequest,
} from '../../../src/base/wire/index.js';
import { KeelClient } from '../../../src/client/index.js';
import type { RunningMember } from '../../../src/index.js';
import { H2Client } from '../../support/clients/h2-client.js';
import { framed } from '../../support/clients/h2-stream.js';
import { Members } from '../../support/servers/members.js';
import { until } from '../../support/time/until.js';
import { Authority } from '../../support/tls/certificates.js';
import { needsSystem } from '../../support/vitest/systems.js';

const ALL = RangeRequest.encode({ key: 'k', rangeEnd: 'l' });
const ALL_JSON = '{"key":"aw==","range_end":"bA=="}';
const INSECURE = { rejectUnauthorized: false };
const members = new Members();
let keel: RunningMember;
let plain: string;
let secure: string;

beforeAll(async () => {
  const ca = Authority.make();
  const { cert, key } = ca.issue('server', { commonName: 'server', hosts: ['127.0.0.1'] });
  keel = await members.start({
    config: { memoryBudget: 96 << 20 },
    listenClientUrls: ['http://127.0.0.1:0', 'https://127.0.0.1:0'],
    clientTls: { certFile: cert, keyFile: key },
  });
  await keel.ready;
  [plain, secure] = keel.clientUrls as [string, string];
  const client = new KeelClient({ endpoints: plain, requestTimeoutMs: 60_000 });
  for (let i = 0; i < 8; i++) await client.put(`k${i}`, randomBytes(600_000));
  await client.close();
  return () => ca.remove();
});
afterAll(() => members.dispose());

function overHttp2(url: string, headers: http2.OutgoingHttpHeaders, body: Buffer | string): Readable {
  const session = http2.connect(url, INSECURE).on('error', () => {});
  onTestFinished(() => session.destroy());
  return session.request({ ':method': 'POST', ...headers }).end(body);
}

const grpc = ({ path }: Pick<Rpc, 'path'>) =>
  overHttp2(plain, { ':path': path, 'content-type': 'application/grpc' }, framed(ALL));

async function overHttp1(url: string): Promise<Readable> {
  const request = (url.startsWith('https') ? https : http).request(url, { method: 'POST', agent: false, ...INSECURE });
  return (await once(request.on('error', () => {}).end(ALL_JSON), 'response'))[0];
}

async function overWebSocket(): Promise<Readable> {
  const ws = new WebSocket(`${plain.replace('http', 'ws')}/v3/kv/range`);
  await once(ws, 'open');
  ws.send(ALL_JSON);
  ws.pause();
  return createWebSocketStream(ws);
}

type Ask = () => Readable | Promise<Readable>;
const TRANSPORTS: [string, Ask][] = [
  ['a range', () => grpc(KV.Range)],
  ['a RangeStream', () => grpc(KV.RangeStream)],
  ['JSON over HTTP/1.1', () => overHttp1(`${plain}/v3/kv/range`)],
  ['JSON over TLS', () => overHttp1(`${secure}/v3/kv/range`)],
  ['JSON over HTTP/2', () => overHttp2(secure, { ':path': '/v3/kv/range' }, ALL_JSON)],
];

async function stall(ask: Ask, count: number): Promise<Readable[]> {
  const all = await Promise.all(Array.from({ length: count }, ask));
  for (const response of all) onTestFinished(() => void response.destroy());
  return all.map((response) => response.on('error', () => {}));
}

async function digestOf(response: Readable) {
  const bytes = Buffer.concat(await response.toArray());
  return { isLarge: bytes.length > 4_800_000, hash: createHash('sha256').update(bytes).digest('hex') };
}

/** Adds up the send queues of the plain port, as `netstat` shows them. */
function kernelBytes(): number {
  const rows = readFileSync('/proc/net/tcp', 'latin1').trim().split('\n').slice(1);
  return rows
    .map((row) => row.trim().split(/[\s:]+/))
    .filter((fields) => Number.parseInt(fields[2]!, 16) === Number(new URL(plain).port))
    .reduce((sum, fields) => sum + Number.parseInt(fields[6]!, 16), 0);
}

describe('beside more stalled clients than the memory has chunks for', () => {
  test.each<[string, Ask]>([...TRANSPORTS, ['a WebSocket', overWebSocket]])(
    '%s is served, and the stalled clients get the same bytes when they read again',
    async (_, ask) => {
      const stalled = await stall(ask, 8);
      const wanted = await digestOf(await ask());
      expect(wanted.isLarge).toBe(true);
      for (const response of stalled) expect(await digestOf(response)).toEqual(wanted);
    },
  );

  test('the kernel holds only a few megabytes for all of them', needsSystem('linux'), async () => {
    await stall(() => overHttp1(`${plain}/v3/kv/range`), 10);
    for (let i = 0; i < 10; i++) {
      const client = new H2Client(new URL(plain).host, { pace: 'stalled' });
      onTestFinished(() => client.close());
      client.stream(KV.Range.path).sendLast(ALL);
    }
    await digestOf(grpc(KV.Range));
    expect(kernelBytes()).toBeGreaterThan(100_000);
    expect(kernelBytes()).toBeLessThan(6e6);
  });
});

/** Shows the member a time that is five minutes later. */
function skipFiveMinutes(): void {
  const { memory, inside } = keel.member;
  for (const ms of [0, 301_000]) memory.clients.check(inside.env.clock.now() + ms);
}

test('a client that takes nothing of a RangeStream for five minutes keeps it, as long as nothing is compacted', async () => {
  const [response] = await stall(() => grpc(KV.RangeStream), 1);
  await once(response!, 'readable');
  // The member looks for blocked streams once a second.
  await sleep(2500);
  skipFiveMinutes();
  expect((await digestOf(response!)).isLarge).toBe(true);
});

test.each<[string, Ask]>([...TRANSPORTS, ['a snapshot', () => grpc(Maintenance.Snapshot)]])(
  'a client that takes nothing of %s for five minutes gets an error after a compaction',
  needsSystem('linux'),
  async (_, ask) => {
    const [response] = await stall(ask, 1);
    await once(response!, 'readable');
    const client = new KeelClient({ endpoints: plain });
    onTestFinished(() => client.close());
    await client.kv.compact((await client.kv.put('other', '')).header.revision);
    let isEvicted = false;
    keel.member.memory.clients.onEvicted = () => (isEvicted = true);
    await until(() => {
      skipFiveMinutes();
      return isEvicted;
    });
    await expect(response!.toArray()).rejects.toThrow();
  },
);

test.each(['JSON', 'in-process'])(
  'unread %s watches beyond the limit of all queues get their events while the process has room',
  async (transport) => {
    const client = new KeelClient({ endpoints: plain, requestTimeoutMs: 60_000 });
    onTestFinished(() => client.close());
    const keys = Array.from({ length: 40 }, (_, i) => `${transport}/${i}`);
    const watches = await Promise.all(keys.map(transport === 'JSON' ? pausedJsonWatch : pausedLocalWatch));
    for (let i = 0; i < 2; i++) for (const key of keys) await client.put(key, randomBytes(700_000));
    skipFiveMinutes();
    for (const readMoreThan of watches) await readMoreThan(1_400_000);
  },
);

/** @returns a function that reads on, and fails if the watch ends before so many bytes */
async function pausedJsonWatch(key: string): Promise<(bytes: number) => Promise<void>> {
  const request = http.request(`${plain}/v3/watch`, { method: 'POST', agent: false });
  request.on('error', () => {}).end(JSON.stringify({ create_request: { key: btoa(key) } }));
  const response: Readable = (await once(request, 'response'))[0];
  onTestFinished(() => void response.destroy());
  return async (bytes) => {
    for await (const chunk of response) if ((bytes -= chunk.length) < 0) return;
    throw new Error('the watch has ended');
  };
}

async function pausedLocalWatch(key: string): Promise<(bytes: number) => Promise<void>> {
  let receivedBytes = 0;
  let hasEnded = false;
  const stream = keel.dialer.dial('local').stream(
    Watch.Watch.path,
    { metadata: null, timeoutMs: 0 },
    {
      message: ({ length }) => void (receivedBytes += length),
      end: () => void (hasEnded = true),
    },
  );
  onTestFinished(() => stream.cancel());
  stream.send(WatchRequest.encode(makeWatchRequest(WatchKind.CREATE, WatchCreateRequest.make({ key }))));
  await until(() => receivedBytes > 0);
  stream.pause();
  return async (bytes) => {
    stream.resume();
    await until(() => hasEnded || receivedBytes > bytes);
    expect(hasEnded).toBe(false);
  };
}

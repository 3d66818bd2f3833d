// @module-tag extended
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterEach, describe, expect, test } from 'vitest';
import type { ClientOptions } from 'ws';
import { WebSocket } from 'ws';
import { runKeelctl } from '../../support/programs/ctl.js';
import { Cluster } from '../../support/servers/cluster.js';
import { Authority } from '../../support/tls/certificates.js';
import { needs } from '../../support/vitest/tiers.js';
import { ctl, useMembers } from '../embed/members.js';

const { path, start } = useMembers();
const sockets: WebSocket[] = [];
afterEach(() => {
  for (const socket of sockets.splice(0)) socket.terminate();
});

async function open(url: string, options: ClientOptions = {}, protocols: string[] = []) {
  const socket = new WebSocket(url, protocols, options);
  sockets.push(socket);
  const messages: string[] = [];
  socket.on('message', (data) => messages.push(String(data)));
  const closed = new Promise<number>((resolve) => socket.on('close', resolve));
  await once(socket, 'open');
  socket.on('error', () => {});
  const received = (count: number) => expect.poll(() => messages.length).toBeGreaterThanOrEqual(count);
  return { socket, messages, closed, received };
}

/** Sends one request, and returns all messages up to the end of the call. */
async function call(url: string, body: string, options?: ClientOptions, protocols?: string[]): Promise<string[]> {
  const { socket, messages, closed } = await open(url, options, protocols);
  socket.send(body);
  await closed;
  return messages;
}

async function started(...args: Parameters<typeof start>) {
  const member = await start(...args);
  await ctl(member, 'put', 'a', 'b');
  return { member, url: member.clientUrls[0]! };
}

const WATCH = '{"create_request":{"key":"YQ==","start_revision":1}}';
const RANGE = '{"key":"YQ=="}';

describe('a WebSocket to the gateway', () => {
  test('gives the messages of etcd 3.7 for watches, leases, tokens and errors', needs('etcd-3.7'), async () => {
    const story = async (url: string): Promise<unknown> => {
      const run = (...args: string[]) => runKeelctl({ args: ['--endpoints', url, '--command-timeout=30s', ...args] });
      const post = async (to: string, body: string) => (await fetch(url + to, { method: 'POST', body })).text();
      await run('put', 'a', 'b');
      const watch = await open(`${url}/v3/watch`);
      watch.socket.send(WATCH);
      await watch.received(2);
      // A request may span messages, as text or as bytes.
      watch.socket.send('{"cancel_request":');
      watch.socket.send(Buffer.from('{}}'));
      await watch.received(3);
      await post('/v3/lease/grant', '{"ID":7,"TTL":500}');
      const lease = await open(`${url}/v3beta/lease/keepalive`);
      lease.socket.send('{"ID":7}{"ID":7}');
      await lease.received(2);
      await run('user', 'add', 'root:pw');
      await run('auth', 'enable');
      const { token } = JSON.parse(await post('/v3/auth/authenticate', '{"name":"root","password":"pw"}'));
      const told = [watch.messages, lease.messages];
      for (const { socket, messages, received } of [
        await open(`${url}/v3/watch`, {}, ['Bearer', token]),
        await open(`${url}/v3/watch`, { headers: { cookie: `other=1; token=${token}` } }),
        await open(`${url}/v3/watch`),
      ]) {
        socket.send(WATCH);
        await received(1);
        told.push([socket.protocol, messages[0]!]);
      }
      return told.map((list) => list.map((message) => message.replace(/"header":\{[^}]*\}|(?<=[:,]) /g, '')));
    };
    const etcd = await Cluster.start({ kind: 'etcd', etcd: 'etcd-3.7', size: 1, flags: ['--bcrypt-cost=4'] });
    try {
      const member = await start('a', { config: { bcryptCost: 4 } });
      await member.ready;
      expect(await story(member.clientUrls[0]!)).toEqual(
        await story(`http://${etcd.endpoints[0]!.replace('http://', '')}`),
      );
    } finally {
      await etcd.dispose();
    }
  });

  test('answers an rpc with one request in one message, however large, and closes', async () => {
    const { member, url } = await started('a');
    const value = Buffer.alloc(1 << 20, 'é').toString('base64');
    for (const key of ['YjE=', 'YjI=', 'YjM=', 'YjQ=', 'YjU=']) {
      expect(await call(`${url}/v3/kv/put`, JSON.stringify({ key, value }))).toEqual([
        expect.stringContaining('revision'),
      ]);
    }
    const answers = await call(`${url}/v3/kv/range`, '{"key":"Yg==","range_end":"Yw=="}');
    expect(answers.map((answer) => JSON.parse(answer).kvs.map((kv: { value: string }) => kv.value === value))).toEqual([
      [true, true, true, true, true],
    ]);
    expect(await call(`${url}/v3/kv/range`, '{}')).toEqual(['{"code":3,"message":"etcdserver: key is not provided"}']);
    expect(await ctl(member, 'get', 'a')).toBe('a\nb\n');
  });

  test('is refused to a page of another site unless --cors lists it, and to a wrong host or path', async () => {
    const { url } = await started('a', { corsOrigins: ['https://ours.test'], hostWhitelist: ['127.0.0.1'] });
    await expect(open(`${url}/v3/watch`, { origin: 'https://other.test' })).rejects.toThrow('403');
    await expect(open(`${url}/v3/watch`, { headers: { host: 'other.test' } })).rejects.toThrow('421');
    await expect(open(`${url}/v3/nope`)).rejects.toThrow('404');
    for (const origin of ['https://ours.test', url]) {
      expect(await call(`${url}/v3/kv/range`, RANGE, { origin })).toEqual([expect.stringContaining('"Yg=="')]);
    }
  });

  test('is closed with 1009 for a message above the limit', async () => {
    const { url } = await started('a');
    const { socket, closed } = await open(`${url}/v3/watch`);
    socket.send(Buffer.alloc((8 << 20) + 1, ' '));
    expect(await closed).toBe(1009);
  });

  test('answers pings, ends its watchers with it, and is closed when the member stops', async () => {
    const { member, url } = await started('a');
    const watchers = async () =>
      /^etcd_debugging_mvcc_watcher_total (\d+)/m.exec(await (await fetch(`${url}/metrics`)).text())?.[1];
    const [first, second] = [await open(`${url}/v3/watch`), await open(`${url}/v3/watch`)];
    for (const { socket } of [first, second]) socket.send(WATCH);
    await expect.poll(watchers).toBe('2');
    first.socket.ping();
    await once(first.socket, 'pong');
    first.socket.close();
    await expect.poll(watchers).toBe('1');
    await member.stop();
    await second.closed;
  });

  test('works over TLS', async () => {
    const ca = Authority.make('ca', path('pki'));
    const { cert, key } = ca.issue('server', { commonName: 'server', hosts: ['127.0.0.1'] });
    const member = await start('a', {
      listenClientUrls: ['https://127.0.0.1:0'],
      clientTls: { certFile: cert, keyFile: key },
    });
    await member.ready;
    const answers = await call(`${member.clientUrls[0]}/v3/kv/range`, RANGE, { ca: readFileSync(ca.caFile) });
    expect(answers).toEqual([expect.stringContaining('"revision":"1"')]);
  });
});

test('a request that offers another upgrade, as curl --http2 does, is served as HTTP/1.1', async () => {
  const { url } = await started('a');
  const headers = { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c', 'http2-settings': '' };
  const [response] = await once(
    request(`${url}/v3/kv/range`, { method: 'POST', headers, agent: false }).end(RANGE),
    'response',
  );
  expect(await text(response)).toContain('"value":"Yg=="');
});

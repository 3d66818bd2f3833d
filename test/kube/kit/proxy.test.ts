import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo, Server } from 'node:net';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { pipeline } from 'node:stream';
import { afterAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { ApiClientOptions } from '../../../src/kube/kit/index.js';
import { HttpApiClient } from '../../../src/kube/kit/index.js';
import { proxyOf } from '../../../src/kube/kit/proxy.js';
import { until } from '../../support/time/until.js';
import { Authority } from '../../support/tls/certificates.js';

const authority = Authority.make();
const { cert, key } = authority.issue('api', { commonName: 'api', hosts: ['127.0.0.1'] });
const ca = readFileSync(authority.caFile);
afterAll(() => authority.remove());
beforeEach(() => {
  for (const name of ['https_proxy', 'no_proxy']) vi.stubEnv(name, undefined);
  return () => void vi.unstubAllEnvs();
});

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** Starts a server that echoes, and a proxy that leads only to that server. @param status null for a proxy that stays silent */
async function behindProxy(status: string | null, options: Partial<ApiClientOptions> = {}) {
  const server = createSecureServer({ cert: readFileSync(cert), key: readFileSync(key) }, (asked, answer) =>
    asked.pipe(answer),
  );
  server.keepAliveTimeout = 0;
  const port = await listen(server);
  const links: Duplex[] = [];
  const seen = { tunnels: [] as string[], open: 0 };
  const proxy = createServer().on('connect', ({ url, headers }, socket) => {
    seen.tunnels.push(`${url} ${headers['proxy-authorization']}`);
    seen.open++;
    links.push(socket);
    if (status !== null) socket.write(`HTTP/1.1 ${status}\r\n\r\n`);
    pipeline(socket, connect(port, '127.0.0.1'), socket, () => seen.open--);
  });
  const proxyUrl = `http://ann:p%40ss@127.0.0.1:${await listen(proxy)}`;
  const client = new HttpApiClient({ server: `https://127.0.0.1:${port}`, ca, proxyUrl, ...options });
  onTestFinished(() => client.close());
  return { client, seen, port, server, links };
}

test('calls share at most maxSockets tunnels, which end with the client', async () => {
  const { client, seen, port } = await behindProxy('200 OK', { maxSockets: 2 });
  const body = { text: 'x'.repeat(300_000) };
  for (const _ of [1, 2]) {
    expect(await Promise.all([1, 2, 3].map(() => client.call('POST', '/', body)))).toEqual([body, body, body]);
  }
  expect(seen.tunnels).toEqual(Array(2).fill(`127.0.0.1:${port} Basic ${btoa('ann:p@ss')}`));
  client.close();
  await until(() => seen.open === 0);
});

test.each(['server', 'proxy'])('a write takes a new tunnel after the %s has closed the idle one', async (closer) => {
  const { client, seen, server, links } = await behindProxy('200 OK');
  await client.call('POST', '/', {});
  if (closer === 'server') server.closeIdleConnections();
  else links[0]!.destroy();
  await until(() => links[0]!.writableFinished || links[0]!.closed);
  // A call of another client takes several turns of the event loop, in which the first client reads the end of its tunnel.
  await (await behindProxy('200 OK')).client.call('POST', '/', {});
  expect(await client.call('POST', '/', { second: true })).toEqual({ second: true });
  expect(seen.tunnels).toHaveLength(2);
});

test.each([
  ['refuses', '407 Who', {}, /through the proxy http:\/\/127.0.0.1:\d+: it answered 407/],
  ['stays silent', null, { timeoutMs: 200 }, /no answer/],
  ['leads to a server of another name', '200 OK', { tlsServerName: 'other.example' }, /x509.*other.example/],
])('a call fails with the reason if the proxy %s', async (_, status, options, reason) => {
  const { client, seen } = await behindProxy(status, options);
  await expect(client.raw('GET', '/')).rejects.toThrow(reason);
  await until(() => seen.open === 0);
});

test.each([
  ['https://api.example', undefined, 'proxy.example:3128'],
  ['https://api.example', '', undefined],
  ['https://10.0.0.1', undefined, undefined],
  ['https://10.0.0.1', 'https://own.example', 'own.example'],
  ['https://127.0.0.1:6443', undefined, undefined],
  ['https://localhost', undefined, undefined],
])('with HTTPS_PROXY and NO_PROXY, %s with the proxyUrl %j has the proxy %s', (server, configured, host) => {
  vi.stubEnv('HTTPS_PROXY', 'proxy.example:3128');
  vi.stubEnv('NO_PROXY', '10.0.0.0/8');
  expect(proxyOf(new URL(server), configured)?.host).toBe(host);
});

test.each([
  ['https://localhost:6443', 'socks5://ann:secret@localhost:1080'],
  ['http://localhost:8080', 'http://ann:secret@localhost:3128'],
])('%s is not dialed directly in place of the unusable proxyUrl %s', (server, proxyUrl) => {
  expect(() => new HttpApiClient({ server, proxyUrl })).toThrow(/^proxy-url needs (?!.*secret)/);
});

test('an idle connection is closed before the 60 s of a load balancer and the 90 s of kube-apiserver', async () => {
  const port = await listen(createServer({ keepAliveTimeout: 0 }, (_, answer) => answer.end('{}')));
  const socket = connect(port, '127.0.0.1');
  const client = new HttpApiClient({ server: `http://127.0.0.1:${port}`, connect: () => socket, timeoutMs: 100_000 });
  onTestFinished(() => client.close());
  await Promise.all([once(socket, 'free'), client.raw('GET', '/')]);
  expect(socket.timeout).toSatisfy((ms) => ms > 0 && ms < 55_000);
});

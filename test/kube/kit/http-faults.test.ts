/** The client against a server that is silent, throttles, or refuses its token. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { RequestListener } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo, Server } from 'node:net';
import { createServer as createTcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { ApiClientOptions } from '../../../src/kube/kit/index.js';
import { CONFIG_MAPS, HttpApiClient } from '../../../src/kube/kit/index.js';
import { until } from '../../support/time/until.js';

async function clientOf(server: Server, options: Partial<ApiClientOptions>, scheme = 'http') {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const client = new HttpApiClient({ server: `${scheme}://127.0.0.1:${port}`, ...options });
  onTestFinished(() => {
    client.close();
    server.close();
  });
  const maps = client.resource(CONFIG_MAPS);
  const watch = (query = {}) => maps.watch('', query, () => {}, new AbortController().signal);
  return { client, maps, watch };
}

const serve = (handle: RequestListener, options: Partial<ApiClientOptions> = {}) =>
  clientOf(createServer(handle), options);

test('a watch that is silent beyond its timeoutSeconds fails, and one without them may stay silent', async () => {
  const server = createServer((_, response) => response.flushHeaders());
  const { watch } = await clientOf(server, { timeoutMs: 200 });
  // On a busy machine the connection itself may take longer than the timeout.
  const { endless } = await until(async () => {
    const opening = watch().catch(() => 'failed');
    return (await Promise.race([opening, once(server, 'request')])) !== 'failed' && { endless: opening };
  });
  await expect(watch({ timeoutSeconds: 1 })).rejects.toThrow('no answer to GET');
  expect(await Promise.race([endless, sleep(0, 'still open')])).toBe('still open');
});

test('a call and a watch fail if the TLS handshake gets no answer', async () => {
  const silent = createTcpServer((socket) => socket.on('error', () => {}).resume());
  const { maps, watch } = await clientOf(silent, { timeoutMs: 50, insecureSkipTlsVerify: true }, 'https');
  await expect(maps.get('default', 'a')).rejects.toThrow('no answer to GET');
  await expect(watch()).rejects.toThrow('no answer to GET');
});

test('a throttled call is tried five more times, and a throttled watch says how long to wait', async () => {
  let requests = 0;
  const { maps, watch } = await serve((request, response) => {
    requests++;
    response.writeHead(429, { 'retry-after': request.url?.includes('watch') ? '7' : '0' }).end('Too many requests');
  });
  await expect(maps.get('default', 'a')).rejects.toMatchObject({ code: 429 });
  expect(requests).toBe(6);
  await expect(watch()).rejects.toMatchObject({ code: 429, details: { retryAfterSeconds: 7 } });
});

test('a watch whose token was rotated on the way is repeated with the new one', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'keel-token-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const path = join(dir, 'token');
  writeFileSync(path, 'old');
  const tokens: unknown[] = [];
  const rotate: RequestListener = ({ headers }, response) => {
    tokens.push(headers.authorization);
    writeFileSync(path, 'new');
    response.writeHead(headers.authorization === 'Bearer new' ? 200 : 401).end();
  };
  const { watch } = await serve(rotate, { tokenFile: { path, token: 'old' } });
  await watch();
  expect(tokens).toEqual(['Bearer old', 'Bearer new']);
});

test('close() ends the calls that wait for a connection or for a retry, and sends none of them', async () => {
  const asked: unknown[] = [];
  const throttleOrHang: RequestListener = ({ method }, response) => {
    asked.push(method);
    if (method === 'GET') response.writeHead(429, { 'retry-after': '3600' }).end();
  };
  const { client, maps } = await serve(throttleOrHang, { maxSockets: 1, timeoutMs: 0 });
  const calls = [maps.get('default', 'a'), maps.patch('default', 'a', 'merge', {}), maps.delete('default', 'a')];
  const outcomes = Promise.all(calls.map((call) => call.catch((err: Error) => err.message)));
  await until(() => asked.length === 2);
  client.close();
  expect(await outcomes).toEqual(new Array(3).fill(expect.stringContaining('the client is closed')));
  expect(asked).toEqual(['GET', 'PATCH']);
});

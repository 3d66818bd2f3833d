/** Clients that leave between their question and its answer: whoever works for them must come to an end, or is counted for ever. */
import { once } from 'node:events';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { createServer, request as httpRequest } from 'node:http';
import type { AddressInfo } from 'node:net';
import { gzipSync } from 'node:zlib';
import { afterEach, expect, test } from 'vitest';
import { Exchange } from '../../../../src/kube/apiserver/http/exchange.js';
import type { NodeAgents } from '../../../../src/kube/apiserver/http/node-agents.js';
import type { ServerParts } from '../../../../src/kube/apiserver/http/parts.js';
import { proxyRequest } from '../../../../src/kube/apiserver/http/proxy/reverse-proxy.js';
import { readBody } from '../../../../src/kube/apiserver/http/request-body.js';
import { parseRequestInfo } from '../../../../src/kube/apiserver/http/request-info.js';
import { respondList, viewOptions } from '../../../../src/kube/apiserver/http/respond-object.js';
import { logHandler } from '../../../../src/kube/apiserver/http/subresources/log.js';
import { configMapKind } from '../../../../src/kube/apiserver/kinds/core/config-map.js';
import { EncodedObject, ObjectList } from '../../../../src/kube/apiserver/registry/index.js';

const servers: Server[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.close().closeAllConnections();
});

/** One that never answers. */
async function silent(): Promise<{ server: Server; port: number }> {
  const server = createServer().listen(0, '127.0.0.1');
  servers.push(server);
  await once(server, 'listening');
  return { server, port: (server.address() as AddressInfo).port };
}

/** A request as the server has it when its client has gone, and nothing was answered yet. */
async function abandoned(path: string, headers: Record<string, string> = {}, body?: Buffer): Promise<Exchange> {
  const { server, port } = await silent();
  const client = httpRequest({ port, host: '127.0.0.1', path, method: body ? 'POST' : 'GET', headers });
  client.on('error', () => {}).flushHeaders();
  if (body !== undefined) client.write(body);
  const [request, response] = (await once(server, 'request')) as [IncomingMessage, ServerResponse];
  for (const one of [request, response]) one.on('error', () => {});
  client.destroy();
  await once(response, 'close');
  const exchange = new Exchange(request, response, 0);
  exchange.info = parseRequestInfo('GET', path);
  return exchange;
}

test('a long list fails if its client has disconnected', async () => {
  const exchange = await abandoned('/api/v1/configmaps');
  const one = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'a', resourceVersion: '1' },
    data: { a: 'x'.repeat(300_000) },
  };
  const list = new ObjectList([EncodedObject.of(one), EncodedObject.of(one)], { resourceVersion: '1' });
  await expect(respondList(exchange, configMapKind, list, viewOptions(exchange, 0, configMapKind))).rejects.toThrow(
    'is gone',
  );
});

test('a long list for a slow client registers its listeners once', async () => {
  const { server, port } = await silent();
  const client = httpRequest({ port, host: '127.0.0.1' }).end();
  const [request, response] = (await once(server, 'request')) as [IncomingMessage, ServerResponse];
  client.on('response', (answer) => answer.resume());
  const exchange = new Exchange(request, response, 0);
  exchange.info = parseRequestInfo('GET', '/api/v1/configmaps');
  const one = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'a', resourceVersion: '1' },
    data: { a: 'x'.repeat(300_000) },
  };
  const before = response.listenerCount('close');
  const list = new ObjectList(Array(20).fill(EncodedObject.of(one)), { resourceVersion: '1' });
  await respondList(exchange, configMapKind, list, viewOptions(exchange, 0, configMapKind));
  expect(response.listenerCount('close')).toBe(before);
});

test('a proxied request fails if its client has disconnected', async () => {
  const { port } = await silent();
  const exchange = await abandoned('/');
  const target = { secure: false, host: '127.0.0.1', port, path: '/' };
  await expect(proxyRequest(exchange, target)).rejects.toThrow('socket hang up');
});

test('reading a gzipped body fails if its client has disconnected', async () => {
  const packed = gzipSync(Buffer.alloc(100_000, 'x'));
  const headers = { 'content-encoding': 'gzip', 'content-length': String(packed.length) };
  const { request } = await abandoned('/', headers, packed.subarray(0, 20));
  await expect(readBody(request)).rejects.toThrow('the body could not be read');
});

test('a followed log ends if its client has disconnected', async () => {
  const exchange = await abandoned('/api/v1/namespaces/default/pods/p/log?follow=true');
  const status = { containerStatuses: [{ name: 'c', state: { running: {} }, lastState: {} }] };
  const pod = { metadata: { name: 'p' }, spec: { nodeName: 'n', containers: [{ name: 'c' }] }, status };
  const logs = async (_pod: unknown, _query: unknown, _onLine: unknown, signal: AbortSignal): Promise<void> => {
    if (!signal.aborted) await once(signal, 'abort');
  };
  const parts = { now: () => 0, resources: { of: () => ({ get: async () => pod }) } } as unknown as ServerParts;
  const agents = { find: () => ({ logs }), closing: new AbortController().signal } as unknown as NodeAgents;
  await logHandler(parts, { agents, kubelets: null as never })(exchange, configMapKind);
});

import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { createServer } from 'node:http';
import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http2';
import { connect, constants } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, expect, test } from 'vitest';
import { makeCertificate } from '../../../../src/base/pki/certificate.js';
import { CertificateAuthorities } from '../../../../src/kube/apiserver/authn/index.js';
import type { ApiServer, Peer } from '../../../../src/kube/apiserver/http/api-server.js';
import type { ApiResponse } from '../../../../src/kube/apiserver/http/exchange.js';
import { Exchange } from '../../../../src/kube/apiserver/http/exchange.js';
import { Listener } from '../../../../src/kube/apiserver/http/listener.js';
import { proxyRequest } from '../../../../src/kube/apiserver/http/proxy/reverse-proxy.js';
import { readBody } from '../../../../src/kube/apiserver/http/request-body.js';
import { parseRequestInfo } from '../../../../src/kube/apiserver/http/request-info.js';

type Handle = (request: IncomingMessage, response: ApiResponse, peer: Peer) => Promise<void> | void;

const ended: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const end of ended.splice(0)) await end();
});

async function connected(
  handle: Handle,
  connectionFailed = (_: unknown) => {},
): Promise<{ session: ClientHttp2Session; listener: Listener }> {
  const root = makeCertificate({ commonName: 'root', isCa: true });
  const own = makeCertificate({ commonName: 'kube', hosts: ['127.0.0.1'], issuer: root });
  const jane = makeCertificate({ commonName: 'jane', issuer: root });
  const serve = async (request: IncomingMessage, response: ApiResponse, peer: Peer): Promise<void> => {
    request.on('error', () => {});
    response.on('error', () => {});
    await handle(request, response, peer);
  };
  const api = { handle: serve, connectionFailed, stop: async () => {} } as unknown as ApiServer;
  const authorities = new CertificateAuthorities({ client: root.cert });
  const where = { host: '127.0.0.1', port: 0, maxConnections: 10 };
  const listener = new Listener(api, { ...own, ...where, clientCa: root.cert, authorities });
  const port = await listener.listen();
  const session = connect(`https://127.0.0.1:${port}`, { ca: root.cert, cert: jane.cert, key: jane.key });
  session.on('error', () => {});
  await once(session, 'connect');
  ended.push(async () => {
    session.destroy();
    await listener.stop(0);
  });
  return { session, listener };
}

async function answerOf(stream: ClientHttp2Stream): Promise<{ headers: IncomingHttpHeaders; body: string }> {
  const [headers] = (await once(stream, 'response')) as [IncomingHttpHeaders];
  return { headers, body: await text(stream) };
}

function ask(session: ClientHttp2Session, path: string, headers: OutgoingHttpHeaders = {}, body?: string) {
  const stream = session.request({ ':path': path, ...headers }, { endStream: body === undefined });
  stream.on('error', () => {});
  if (body !== undefined) stream.end(body);
  return stream;
}

test('HTTP/2 requests and responses behave as in HTTP/1.1', async () => {
  const seen: unknown[] = [];
  const { session } = await connected(async (request, response, { certificate }) => {
    const { method, url, headers, headersDistinct } = request;
    seen.push(method, url, headers.host?.split(':')[0], headersDistinct['impersonate-group'], certificate?.commonName);
    const body = await readBody(request);
    response.writeHead(201, { 'Audit-Id': 'a', Warning: ['one', 'two'], Connection: 'close' });
    response.end(body);
  });
  const body = 'x'.repeat(3_000_000);
  const stream = ask(session, '/api/v1/pods?a=b', { ':method': 'POST', 'impersonate-group': ['a', 'b,c'] }, body);
  const answer = await answerOf(stream);
  expect(seen).toEqual(['POST', '/api/v1/pods?a=b', '127.0.0.1', ['a', 'b,c'], 'jane']);
  expect(answer.headers).toMatchObject({ ':status': 201, 'audit-id': 'a', warning: 'one, two' });
  expect(answer.body === body).toBe(true);
});

test('a header may be named like a property of Object.prototype', async () => {
  const { session } = await connected(({ headers }, response) => void response.end(String(headers.constructor)));
  expect((await answerOf(ask(session, '/', { constructor: 'x' } as OutgoingHttpHeaders))).body).toBe('x');
});

test('an exception while a connection is read closes that connection and is reported', async () => {
  const failures: unknown[] = [];
  const fault = new TypeError('a fault');
  const { session } = await connected(
    (request, response) => {
      request.socket.on('data', () => {
        throw fault;
      });
      response.end();
    },
    (err) => void failures.push(err),
  );
  const closed = new Promise((resolve) => session.once('close', resolve));
  await answerOf(ask(session, '/'));
  if (!session.destroyed) ask(session, '/');
  await closed;
  expect(failures).toEqual([fault]);
});

test('hundreds of open HTTP/2 responses share a connection with new requests', async () => {
  const open: ApiResponse[] = [];
  const { session } = await connected((request, response) => {
    response.writeHead(200, {});
    if (request.url === '/watch') open.push(response);
    else response.end('done');
  });
  const watches = Array.from({ length: 300 }, () => ask(session, '/watch'));
  await Promise.all(watches.map((watch) => once(watch, 'response')));
  expect((await answerOf(ask(session, '/'))).body).toBe('done');
  const lines = watches.map((watch) => once(watch, 'data'));
  for (const response of open) response.write('event\n');
  expect((await Promise.all(lines)).map(String)).toEqual(watches.map(() => 'event\n'));
});

test('an unread HTTP/2 response does not block the others', async () => {
  let held: ApiResponse | undefined;
  const { session } = await connected((request, response) => {
    if (request.url !== '/large') return void response.end('small');
    held = response;
    while (response.write(Buffer.alloc(100_000)));
  });
  const large = ask(session, '/large');
  await once(large, 'response');
  expect((await answerOf(ask(session, '/'))).body).toBe('small');
  expect(held?.writableNeedDrain).toBe(true);
  const drained = once(held!, 'drain');
  large.resume();
  await drained;
});

test('reusing a buffer after a write does not change the HTTP/2 response', async () => {
  const { session } = await connected((_, response) => {
    const piece = Buffer.alloc(500_000, 'a');
    response.write(piece, () => response.end(piece.fill('b')));
  });
  expect((await answerOf(ask(session, '/'))).body).toBe('a'.repeat(500_000) + 'b'.repeat(500_000));
});

test('a client that cancels closes request and response', async () => {
  let closed: Promise<unknown> | undefined;
  let read: Promise<Buffer> | undefined;
  const { session } = await connected((request, response) => {
    closed = once(response, 'close');
    read = readBody(request);
    read.catch(() => {});
    response.writeHead(200, {});
  });
  const stream = session.request({ ':path': '/', ':method': 'POST' });
  stream.on('error', () => {});
  stream.write('half');
  await once(stream, 'response');
  stream.close(constants.NGHTTP2_CANCEL);
  await closed;
  await expect(read).rejects.toThrow('the body could not be read');
});

test('an aborted HTTP/2 response is not mistaken for a complete one', async () => {
  const { session } = await connected((_, response) => {
    response.write('half');
    setImmediate(() => response.destroy());
  });
  const stream = ask(session, '/');
  await new Promise((resolve) => stream.once('close', resolve));
  expect(stream.rstCode).toBe(constants.NGHTTP2_INTERNAL_ERROR);
});

test('a proxy forwards an HTTP/2 request and its response', async () => {
  const backend = createServer(async (request, response) => {
    response.setHeader('x-seen', `${request.method} ${request.headers['transfer-encoding'] ?? 'no body'}`);
    response.end(await text(request));
  }).listen(0, '127.0.0.1');
  await once(backend, 'listening');
  const { port } = backend.address() as AddressInfo;
  const { session } = await connected(async (request, response) => {
    const exchange = new Exchange(request, response, 0);
    exchange.info = parseRequestInfo(request.method ?? '', request.url ?? '');
    await proxyRequest(exchange, { secure: false, host: '127.0.0.1', port, path: '/' });
  });
  const deleted = await answerOf(ask(session, '/', { ':method': 'DELETE' }, 'options'));
  expect([deleted.headers['x-seen'], deleted.body]).toEqual(['DELETE chunked', 'options']);
  const got = await answerOf(ask(session, '/'));
  expect([got.headers['x-seen'], got.body]).toEqual(['GET no body', '']);
  backend.close();
});

test('stopping the server lets HTTP/2 requests finish, and sends GOAWAY', async () => {
  const { session, listener } = await connected(async (_, response) => {
    response.writeHead(200, {});
    await sleep(100);
    response.end('finished');
  });
  const answer = answerOf(ask(session, '/'));
  await sleep(50);
  const goaway = once(session, 'goaway');
  const stopped = listener.stop(1000);
  expect((await answer).body).toBe('finished');
  expect((await goaway)[0]).toBe(constants.NGHTTP2_NO_ERROR);
  await stopped;
});

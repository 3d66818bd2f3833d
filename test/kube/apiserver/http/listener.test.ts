import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { get } from 'node:https';
import type { AddressInfo } from 'node:net';
import { connect, Server } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { expect, test } from 'vitest';
import { makeCertificate } from '../../../../src/base/pki/certificate.js';
import { CertificateAuthorities } from '../../../../src/kube/apiserver/authn/index.js';
import type { ApiServer, Peer } from '../../../../src/kube/apiserver/http/api-server.js';
import { Listener } from '../../../../src/kube/apiserver/http/listener.js';

type Handle = (request: IncomingMessage, response: ServerResponse) => Promise<void>;

async function listening(
  headersMs = 32_000,
  handle: Handle = async () => {},
): Promise<{ listener: Listener; port: number }> {
  const own = makeCertificate({ commonName: 'kube', hosts: ['127.0.0.1'] });
  const api = { handle, stop: async () => {} } as unknown as ApiServer;
  const authorities = new CertificateAuthorities({ client: own.cert, frontProxy: own.cert });
  const options = {
    ...own,
    clientCa: own.cert,
    authorities,
    host: '127.0.0.1',
    port: 0,
    maxConnections: 10,
    headersMs,
  };
  const listener = new Listener(api, options);
  return { listener, port: await listener.listen() };
}

test('intermediate certificates sent by a client complete its chain', async () => {
  const root = makeCertificate({ commonName: 'root', isCa: true });
  const middle = makeCertificate({ commonName: 'middle', isCa: true, issuer: root });
  const jane = makeCertificate({ commonName: 'jane', issuer: middle });
  const own = makeCertificate({ commonName: 'kube', hosts: ['127.0.0.1'] });
  const seen: (string | undefined)[] = [];
  const handle = async (_: unknown, response: ServerResponse, { certificate }: Peer) => {
    seen.push(certificate?.authority);
    response.end();
  };
  const api = { handle, stop: async () => {} } as unknown as ApiServer;
  const authorities = new CertificateAuthorities({ client: root.cert });
  const limits = { host: '127.0.0.1', port: 0, maxConnections: 10, headersMs: 32_000 };
  const listener = new Listener(api, { ...own, ...limits, clientCa: root.cert, authorities });
  const port = await listener.listen();
  for (const cert of [jane.cert + middle.cert, jane.cert]) {
    const options = { port, host: '127.0.0.1', agent: false, cert, key: jane.key, rejectUnauthorized: false };
    const [response] = await once(get(options), 'response');
    response.resume();
  }
  expect(seen).toEqual(['client', 'none']);
  await listener.stop(0);
});

test('stopping the listener does not wait for unfinished TLS handshakes', async () => {
  const { listener, port } = await listening();
  const silent = connect(port, '127.0.0.1').on('error', () => {});
  await once(silent, 'connect');
  const closed = once(silent, 'close');
  await listener.stop(0);
  await closed;
});

test('a failed accept does not crash the server', async () => {
  const { listener, port } = await listening();
  const handles = (process as unknown as { _getActiveHandles(): unknown[] })._getActiveHandles();
  const servers = handles.filter((one): one is Server => one instanceof Server);
  const server = servers.find((one) => (one.address() as AddressInfo | null)?.port === port);
  // As Node tells it where descriptors have run out; it throws if nobody listens.
  server!.emit('error', new Error('accept EMFILE'));
  await listener.stop(0);
});

test('an idle connection is closed silently', async () => {
  const { listener, port } = await listening(200);
  const spare = connectTls({ port, host: '127.0.0.1', rejectUnauthorized: false });
  let told = '';
  spare.on('data', (data) => {
    told += data;
  });
  await once(spare, 'close');
  expect(told).toBe('');
  await listener.stop(0);
});

test('a large request is read while the response before it is still being sent', async () => {
  const sizes: number[] = [];
  const { listener, port } = await listening(32_000, async (request, response) => {
    if (request.method === 'GET') return void response.end(Buffer.alloc(200_000));
    let size = 0;
    for await (const chunk of request) size += (chunk as Buffer).length;
    sizes.push(size);
    response.setHeader('connection', 'close');
    response.end();
  });
  const client = connectTls({ port, host: '127.0.0.1', rejectUnauthorized: false });
  client.resume();
  const post = `POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 100000\r\n\r\n${'x'.repeat(100_000)}`;
  client.write(`GET / HTTP/1.1\r\nhost: a\r\n\r\n${post}`);
  await once(client, 'close');
  expect(sizes).toEqual([100_000]);
  await listener.stop(0);
});

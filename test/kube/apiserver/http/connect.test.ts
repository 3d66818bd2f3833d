import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { makeCertificate } from '../../../../src/base/pki/certificate.js';
import { CertificateAuthorities } from '../../../../src/kube/apiserver/authn/index.js';
import type { ApiServer, Peer } from '../../../../src/kube/apiserver/http/api-server.js';
import { Listener } from '../../../../src/kube/apiserver/http/listener.js';
import { HttpApiClient, PODS } from '../../../../src/kube/kit/index.js';

const USER = { commonName: 'somebody', organizations: ['some'] };
const EVENT = { type: 'ADDED', object: { metadata: { name: 'a', annotations: { long: 'x'.repeat(100_000) } } } };

/** The server, below its connections. */
let handle: (request: IncomingMessage, response: ServerResponse, peer: Peer) => unknown;
let listener: Listener;
let client: HttpApiClient;

function clientWith(timeoutMs: number): HttpApiClient {
  const connect = () => listener.connect({ certificate: USER });
  return new HttpApiClient({ server: 'https://127.0.0.1', connect, timeoutMs });
}

beforeEach(async () => {
  const own = makeCertificate({ commonName: 'kube', hosts: ['127.0.0.1'] });
  const api = {
    handle: async (request: IncomingMessage, response: ServerResponse, peer: Peer) => {
      await handle(request, response, peer);
    },
    stop: async () => {},
  } as unknown as ApiServer;
  const authorities = new CertificateAuthorities({ client: own.cert, frontProxy: own.cert });
  listener = new Listener(api, {
    ...own,
    clientCa: own.cert,
    authorities,
    host: '127.0.0.1',
    port: 0,
    maxConnections: 0,
  });
  await listener.listen();
  client = clientWith(60_000);
});
afterEach(async () => {
  client.close();
  await listener.stop(0);
});

describe('an in-process client', () => {
  it('acts as the given user, and sends and receives large bodies intact', async () => {
    handle = async (request, response, peer) => {
      const chunks: Buffer[] = [];
      for await (const chunk of request) chunks.push(chunk as Buffer);
      const { length } = Buffer.concat(chunks);
      response.end(
        JSON.stringify({
          user: peer.certificate,
          line: `${request.method} ${request.url}`,
          length,
          text: 'y'.repeat(5e6),
        }),
      );
    };
    const body = { text: 'x'.repeat(3e6) };
    for (let i = 0; i < 3; i++) {
      const answer = await client.raw('POST', '/some/path', body);
      expect(answer.body).toMatchObject({ user: USER, line: 'POST /some/path', length: JSON.stringify(body).length });
      expect((answer.body as { text: string }).text).toHaveLength(5e6);
    }
  });

  it('sees the end of a watch, and its own close reaches the server', async () => {
    const responses: ServerResponse[] = [];
    handle = (_request, response) => {
      responses.push(response);
      for (let i = 0; i < 100; i++) response.write(`${JSON.stringify(EVENT)}\n`);
    };
    const stopping = new AbortController();
    let seen = 0;
    const note = () => void seen++;
    const ended = client.resource(PODS).watch('', {}, note, stopping.signal);
    while (seen < 100) await new Promise((resolve) => setImmediate(resolve));
    responses[0]!.end();
    await ended;
    const other = client.resource(PODS).watch('', {}, note, stopping.signal);
    while (seen < 200) await new Promise((resolve) => setImmediate(resolve));
    const closed = once(responses[1]!, 'close');
    stopping.abort();
    await Promise.all([closed, other]);
    const broken = client.resource(PODS).watch('', {}, note, new AbortController().signal);
    while (seen < 300) await new Promise((resolve) => setImmediate(resolve));
    responses[2]!.destroy();
    await expect(broken).rejects.toThrow('aborted');
  });

  it('gives up on a server that does not answer', async () => {
    handle = () => {};
    client.close();
    client = clientWith(300);
    await expect(client.raw('GET', '/slow')).rejects.toThrow('no answer to GET /slow in time');
  });
});

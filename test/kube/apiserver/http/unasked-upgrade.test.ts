import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { makeCertificate } from '../../../../src/base/pki/certificate.js';
import { WebhookClient } from '../../../../src/kube/apiserver/admission/webhook-client.js';
import { askJson } from '../../../../src/kube/apiserver/http/proxy/ask-json.js';
import { HttpApiClient } from '../../../../src/kube/kit/index.js';
import { httpGet } from '../../../../src/kube/node/process/http-get.js';

const HOST = '127.0.0.1';
const ca = makeCertificate({ commonName: 'ca', isCa: true });
const server = createServer(
  makeCertificate({ commonName: 'x', hosts: [HOST], issuer: ca, usages: ['server'] }),
  (_, response) => void response.writeHead(101, { connection: 'upgrade', upgrade: 'x' }).end(),
);
let port: number;
let api: HttpApiClient;
beforeAll(async () => {
  server.listen(0, HOST);
  await once(server, 'listening');
  ({ port } = server.address() as AddressInfo);
  api = new HttpApiClient({ server: `https://${HOST}:${port}`, ca: ca.cert });
});
afterAll(() => {
  api.close();
  server.closeAllConnections();
  server.close();
});

/** Node gives up such a request without a word: whoever waited did so for ever, whatever time he had set. */
test.each<[string, () => Promise<unknown>]>([
  ['an API', () => api.call('GET', '/x')],
  ['a watch', () => api.stream('/x', () => {}, new AbortController().signal)],
  ['an aggregated server', () => askJson({ secure: true, host: HOST, port, path: '/', tls: { ca: ca.cert } }, {})],
  [
    'a webhook',
    async () => {
      const client = new WebhookClient();
      const caBundle = Buffer.from(ca.cert).toString('base64');
      await client.call({ url: `https://${HOST}:${port}/`, caBundle }, 10, {}).finally(() => client.stop());
    },
  ],
])('%s that switches protocols unasked counts as failed', async (_, ask) => {
  await expect(ask()).rejects.toThrow('another protocol');
});

test('a probe treats an unrequested upgrade as its HTTP status', async () => {
  const access = { host: HOST, ports: new Map(), run: () => Promise.reject(new Error('not here')) };
  expect(await httpGet({ port, scheme: 'HTTPS' }, access, 5000)).toBe(101);
});

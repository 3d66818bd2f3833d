import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { makeCertificate } from '../../../../src/base/pki/certificate.js';
import { askJson } from '../../../../src/kube/apiserver/http/proxy/ask-json.js';

test('askJson times out on an endless response', async () => {
  const ca = makeCertificate({ commonName: 'ca', isCa: true });
  const hosts = ['127.0.0.1'];
  const { cert, key } = makeCertificate({ commonName: 'x', hosts, issuer: ca, usages: ['server'] });
  let writing: NodeJS.Timeout | undefined;
  const server = createServer({ cert, key }, (_, response) => {
    writing = setInterval(() => response.write(' '), 100);
  });
  server.listen(0, hosts[0]);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const answer = askJson({ secure: true, host: '127.0.0.1', port, path: '/', tls: { ca: ca.cert } }, {}, 500);
  try {
    await expect(answer).rejects.toThrow('no answer in time');
  } finally {
    clearInterval(writing);
    server.closeAllConnections();
    server.close();
  }
});

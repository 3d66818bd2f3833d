/** Which servers the connections to S3 trust. The requests go to the test's own servers, so no S3 server is needed. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { get } from 'node:https';
import type { AddressInfo } from 'node:net';
import { connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { afterAll, afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { makeAgents } from '../../../../src/base/env/backup/s3/agents.js';
import { Authority } from '../../../support/tls/certificates.js';
import { asSystemCa, listenAs } from '../../../support/tls/ends.js';

const ownCa = Authority.make();
const systemCa = Authority.make('system ca', join(ownCa.dir, 'system'));
afterAll(() => ownCa.remove());
afterEach(() => vi.unstubAllEnvs());

const SERVERS = {
  'of the private CA': ownCa.issue('s3', { commonName: 's3', hosts: ['127.0.0.1'] }),
  "of the system's CA": systemCa.issue('s3', { commonName: 's3', hosts: ['127.0.0.1'] }),
  "of the private CA for the proxy's name": ownCa.issue('proxy', { commonName: 's3', hosts: ['localhost'] }),
};

async function startProxy(): Promise<string> {
  const proxy = createServer().on('connect', ({ url = '' }, from) => {
    const to = connect(Number(url.split(':')[1]), '127.0.0.1', () => from.write('HTTP/1.1 200 OK\r\n\r\n'));
    pipeline(from, to, from, () => from.destroy());
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  return `http://localhost:${(proxy.address() as AddressInfo).port}`;
}

async function trustedServers(caBundle: string): Promise<string[]> {
  const { httpsAgent: agent } = await makeAgents(caBundle, () => {});
  onTestFinished(() => agent.destroy());
  const trusted: string[] = [];
  for (const [name, files] of Object.entries(SERVERS)) {
    using server = await listenAs(files, { ALPNProtocols: ['http/1.1'] });
    // The server never responds, so every request ends with an error.
    await once(get(server.url, { agent }), 'error');
    if (await server.hearsClient) trusted.push(name);
  }
  return trusted;
}

describe.each(['directly', 'through a proxy'])('a request to S3 that goes %s', (route) => {
  test.each([
    ['AWS_CA_BUNDLE', ownCa.caFile, 'of the private CA'],
    ["the system's CAs", '', "of the system's CA"],
  ])('reaches only a server with a certificate for its host from %s', async (_, caBundle, expected) => {
    for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) vi.stubEnv(name, undefined);
    for (const [name, value] of Object.entries(asSystemCa(systemCa))) vi.stubEnv(name, value);
    if (route !== 'directly') vi.stubEnv('https_proxy', await startProxy());
    expect(await trustedServers(caBundle)).toEqual([expected]);
  });
});

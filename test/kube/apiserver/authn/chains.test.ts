/** Every part of the control plane that judges a certificate chain gives Go's verdict. */
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { Agent, createServer, get } from 'node:https';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { makeCertificate } from '../../../../src/base/pki/certificate.js';
import { WebhookClient } from '../../../../src/kube/apiserver/admission/index.js';
import { CertificateAuthorities } from '../../../../src/kube/apiserver/authn/index.js';
import type { ApiServer, Peer } from '../../../../src/kube/apiserver/http/api-server.js';
import { Listener } from '../../../../src/kube/apiserver/http/listener.js';
import { openSocket } from '../../../../src/kube/apiserver/http/proxy/open-socket.js';
import { HttpApiClient } from '../../../../src/kube/kit/index.js';
import { CHAINS, makeChain } from '../../../support/tls/certificate-chains.js';
import { extended } from '../../../support/vitest/tiers.js';

const CASES = CHAINS.map(([what, verdict, specs, host]) => [what, { verdict, specs, host }] as const);
/** OpenSSL must present weak certificates too. */
const LAX = { ciphers: 'DEFAULT@SECLEVEL=0' };
const own = makeCertificate({ commonName: 'kube', hosts: ['127.0.0.1'] });

/** Starts a listener that answers with the CA that it found for the client. @returns a function that asks it */
async function listening(client: string, frontProxy: string) {
  const handle = async (_: unknown, response: ServerResponse, peer: Peer) => response.end(peer.certificate?.authority);
  const listener = new Listener({ handle, stop: async () => {} } as unknown as ApiServer, {
    ...{ ...own, host: '127.0.0.1', port: 0, maxConnections: 10, clientCa: client + frontProxy },
    authorities: new CertificateAuthorities({ client, frontProxy }),
  });
  const port = await listener.listen();
  onTestFinished(() => listener.stop(0));
  return async (agent: Agent): Promise<string> => {
    const [response] = await once(get({ port, host: '127.0.0.1', agent, rejectUnauthorized: false }), 'response');
    return (await response.toArray()).join('');
  };
}

test.each(CASES)(
  "a client or a front proxy with %s gets Go's verdict",
  extended,
  async (_, { verdict, specs, host }) => {
    const { ca, cert, key } = makeChain(specs, host);
    const agent = new Agent({ cert, key, ...LAX });
    const seen = [await (await listening(ca, own.cert))(agent), await (await listening(own.cert, ca))(agent)];
    expect(seen).toEqual(verdict === 'both' || verdict === 'client' ? ['client', 'front-proxy'] : ['none', 'none']);
  },
);

test.each(['TLSv1.2', 'TLSv1.3'] as const)(
  'a client that offers its last %s session keeps its user',
  async (maxVersion) => {
    const { ca, cert, key } = makeChain([{}, {}, {}]);
    const ask = await listening(ca, '');
    const agent = new Agent({ cert, key, maxVersion });
    expect([await ask(agent), await ask(agent), await ask(agent)]).toEqual(['client', 'client', 'client']);
  },
);

test.each(CASES)(
  "a server with %s gets Go's verdict, and no request if refused",
  extended,
  async (_, { verdict, specs, host }) => {
    const { ca, cert, key, host: servername } = makeChain(specs, host);
    let requests = 0;
    const server = createServer({ cert, key, ...LAX }, (_request, response) => response.end(String(++requests)));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const target = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
    const kit = new HttpApiClient({ server: `https://127.0.0.1:${target.port}`, ca, tlsServerName: servername });
    const dial = () => openSocket({ ...target, secure: false }, 30_000);
    const webhooks = new WebhookClient({ resolve: async () => null, url: dial });
    const url = `https://${servername.includes(':') ? `[${servername}]` : servername}/`;
    const results = await Promise.allSettled([
      kit.raw('POST', '/', {}),
      webhooks.call({ url, caBundle: Buffer.from(ca).toString('base64') }, 30, {}),
      // Aggregated servers, kubelets and other API servers are reached in this way.
      openSocket({ ...target, secure: true, tls: { ca, servername } }, 30_000).then((socket) => socket.destroy()),
    ]);
    kit.close();
    webhooks.stop();
    await once(server.close(), 'close');
    const isAccepted = verdict === 'both' || verdict === 'server';
    expect(results.map(({ status }) => status)).toEqual(Array(3).fill(isAccepted ? 'fulfilled' : 'rejected'));
    expect(requests).toBe(isAccepted ? 2 : 0);
  },
);

import { once } from 'node:events';
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { connect as connectPlain, createServer } from 'node:net';
import { connect } from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { TlsSettings } from '../../../src/base/env/tls/index.js';
import { TlsServer, tlsDefaults } from '../../../src/base/env/tls/index.js';
import type { CertificateSpec } from '../../../src/base/pki/certificate.js';
import { makeCertificate, parseCertificate } from '../../../src/base/pki/certificate.js';
import { Trust } from '../../../src/base/pki/x509/trust.js';
import { CHAIN_BYTES_MAX } from '../../../src/base/pki/x509/verified-chains.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import { CertificateAuthorities } from '../../../src/kube/apiserver/authn/certificates.js';
import type { CertFiles } from '../../support/tls/certificates.js';
import { Authority } from '../../support/tls/certificates.js';
import { needsSystem } from '../../support/vitest/systems.js';

const NOW = Date.UTC(2030, 0, 1);
const DAY_MS = 86_400_000;
const CLIENT = { usage: 'client' } as const;
const UNKNOWN = 'signed by unknown authority';

type Specs = Partial<Record<'root' | 'middle' | 'leaf', CertificateSpec>>;

/** Makes a root, an intermediate and a leaf. Each call of `verify` parses the certificates anew, as a connection does. */
function chainOf(specs: Specs = {}) {
  const valid = { notBefore: NOW - 9 * DAY_MS, notAfter: NOW + 9 * DAY_MS };
  const root = makeCertificate({ ...valid, commonName: 'root', isCa: true, ...specs.root });
  const middle = makeCertificate({ ...valid, commonName: 'middle', isCa: true, issuer: root, ...specs.middle });
  const leaf = makeCertificate({ ...valid, commonName: 'leaf', issuer: middle, ...specs.leaf });
  const presented = () => [leaf, middle].map(({ cert }) => parseCertificate(cert));
  const trust = new Trust(root.cert);
  return { root, middle, leaf, presented, trust, verify: (now = NOW) => trust.verify(presented(), CLIENT, now) };
}

describe('a verified chain', () => {
  test('is not verified again', () => {
    const { verify } = chainOf();
    expect(verify()).toBe(verify());
  });

  test('does not vouch for its leaf alone, or with another intermediate of the same name', () => {
    const { trust, presented, verify } = chainOf();
    verify();
    const leaf = presented()[0]!;
    expect(() => trust.verify([leaf], CLIENT, NOW)).toThrow(UNKNOWN);
    expect(() => trust.verify([leaf, chainOf().presented()[1]!], CLIENT, NOW)).toThrow(UNKNOWN);
  });

  test('does not vouch for another leaf with the same name and key', () => {
    const { trust, leaf, presented, verify } = chainOf();
    verify();
    const other = chainOf({ leaf: { key: leaf.key } }).presented()[0]!;
    expect(() => trust.verify([other, presented()[1]!], CLIENT, NOW)).toThrow(UNKNOWN);
  });

  test('counts only for the set of CAs that verified it', () => {
    const [client, proxy] = [chainOf(), chainOf()];
    client.verify();
    expect(() => proxy.trust.verify(client.presented(), CLIENT, NOW)).toThrow(UNKNOWN);
    const authorities = new CertificateAuthorities(
      { client: client.root.cert, frontProxy: proxy.root.cert },
      () => NOW,
    );
    const found = [client, proxy, client, proxy].map(({ presented }) => authorities.identify(presented()).authority);
    expect(found).toEqual(['client', 'front-proxy', 'client', 'front-proxy']);
  });

  test('counts only for the usage for which it was verified', () => {
    const { trust, presented, verify } = chainOf({ leaf: { usages: ['client'], hosts: ['a.test'] } });
    verify();
    expect(() => trust.verify(presented(), { usage: 'server', host: 'a.test' }, NOW)).toThrow('incompatible key usage');
  });

  test('of a server is still compared with each dialed host', () => {
    const { trust, presented } = chainOf({ leaf: { hosts: ['a.test'] } });
    trust.verify(presented(), { usage: 'server', host: 'a.test' }, NOW);
    expect(() => trust.verify(presented(), { usage: 'server', host: 'b.test' }, NOW)).toThrow('not b.test');
  });

  test.each(['leaf', 'middle', 'root'])('is refused outside the validity of its %s certificate', (which) => {
    const { verify } = chainOf({ [which]: { notBefore: NOW - DAY_MS, notAfter: NOW + DAY_MS } });
    expect(verify()).toBe(verify(NOW + DAY_MS));
    expect(() => verify(NOW + DAY_MS + 1)).toThrow('has expired or is not yet valid');
    expect(() => verify(NOW - DAY_MS - 1)).toThrow('has expired or is not yet valid');
  });

  test('is evicted when newer chains fill the cache, unless it is in use', () => {
    const { trust, middle, verify } = chainOf();
    const hosts = Array.from({ length: 600 }, (_, i) => `${'a'.repeat(50)}.host-${i}.test`);
    const large = () => [
      parseCertificate(makeCertificate({ issuer: middle, hosts, notBefore: NOW }).cert),
      parseCertificate(middle.cert),
    ];
    const unused = large();
    const [first, inUse] = [trust.verify(unused, CLIENT, NOW), verify()];
    for (let bytes = 0; bytes <= CHAIN_BYTES_MAX; bytes += unused[0]!.raw.length) {
      trust.verify(large(), CLIENT, NOW);
      expect(verify()).toBe(inUse);
    }
    expect(trust.verify(unused, CLIENT, NOW)).not.toBe(first);
  });
});

test('a refusal is not cached', () => {
  const { verify } = chainOf({ middle: { notBefore: NOW + DAY_MS } });
  expect(() => verify()).toThrow('not yet valid');
  expect(verify(NOW + DAY_MS)).toHaveLength(3);
});

describe('a listener that has accepted a certificate', () => {
  /** @returns its CA, and a function that connects and says whether the listener has accepted the connection */
  async function listen(settings: (ca: Authority) => Partial<TlsSettings> = () => ({})) {
    const ca = Authority.make();
    const { cert: certFile, key: keyFile } = ca.issue('server', {});
    const server = new TlsServer(
      { ...tlsDefaults, certFile, keyFile, trustedCaFile: ca.caFile, ...settings(ca) },
      { side: 'peer', protocols: [], log: memoryLogger([]) },
    );
    let accepted = 0;
    server.onSecure = (socket) => socket.resume().end(String(++accepted));
    const listener = createServer((socket) => server.accept(socket));
    await once(listener.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => {
      listener.close();
      server.close();
      ca.remove();
    });
    const { port } = listener.address() as AddressInfo;
    const accepts = async ({ cert, key }: CertFiles, localAddress = '127.0.0.1'): Promise<boolean> => {
      const before = accepted;
      const plain = connectPlain({ host: '127.0.0.1', port, localAddress });
      const socket = connect({
        socket: plain,
        cert: readFileSync(cert),
        key: readFileSync(key),
        rejectUnauthorized: false,
      });
      await new Promise((resolve) => socket.resume().on('error', resolve).on('close', resolve));
      return accepted > before;
    };
    return { ca, accepts };
  }

  test('refuses it once the CA file has lost its CA', async () => {
    const { ca, accepts } = await listen();
    const next = Authority.make('next ca', `${ca.dir}/next`);
    const client = ca.issue('client', {});
    expect(await accepts(client)).toBe(true);
    copyFileSync(next.caFile, ca.caFile);
    expect([await accepts(client), await accepts(next.issue('client', {}))]).toEqual([false, true]);
  });

  test.each(['leaf', 'intermediate'])('refuses it once its %s is revoked', async (which) => {
    const { ca, accepts } = await listen((root) => ({ crlFile: root.revoke('crl', []) }));
    const middle = ca.authority('middle');
    const client = middle.issue('client', {});
    const [leaf, intermediate] = [readFileSync(client.cert, 'utf8'), readFileSync(middle.caFile, 'utf8')];
    writeFileSync(client.cert, leaf + intermediate);
    expect(await accepts(client)).toBe(true);
    ca.revoke('crl', [which === 'leaf' ? leaf : intermediate]);
    expect(await accepts(client)).toBe(false);
  });

  test('refuses it while the revocation list is missing', async () => {
    const { ca, accepts } = await listen((root) => ({ crlFile: root.revoke('crl', []) }));
    const client = ca.issue('client', {});
    expect(await accepts(client)).toBe(true);
    rmSync(`${ca.dir}/crl`);
    expect(await accepts(client)).toBe(false);
  });

  test.each([1, 2])('refuses it without the intermediates, of which it had sent %i', async (count) => {
    const { ca, accepts } = await listen();
    const middle = ca.issue('middle', { commonName: 'middle', isCa: true });
    const issuer = { cert: readFileSync(middle.cert, 'utf8'), key: readFileSync(middle.key, 'utf8') };
    // OpenSSL links the copy that leads to no trusted CA, so the listener has to ask for all that the client has sent.
    const copy = makeCertificate({ commonName: 'middle', isCa: true, key: issuer.key, issuer: chainOf().root });
    const { cert: alone, key } = makeCertificate({ issuer, notBefore: Date.now() - DAY_MS });
    const client = { cert: `${ca.dir}/client.pem`, key: `${ca.dir}/client.key` };
    writeFileSync(client.key, key);
    writeFileSync(client.cert, alone + (count === 2 ? copy.cert : '') + issuer.cert);
    expect([await accepts(client), await accepts(client)]).toEqual([true, true]);
    writeFileSync(client.cert, alone);
    expect(await accepts(client)).toBe(false);
  });

  test('refuses it from an address that it does not name', needsSystem('loopback'), async () => {
    const { ca, accepts } = await listen();
    const client = ca.issue('client', { hosts: ['127.0.0.1'] });
    expect([await accepts(client), await accepts(client, '127.0.0.2')]).toEqual([true, false]);
  });

  test('refuses a valid certificate whose name is not allowed, each time', async () => {
    const { ca, accepts } = await listen(() => ({ allowedCns: ['anna'] }));
    const [anna, bob] = [ca.issue('anna', { commonName: 'anna' }), ca.issue('bob', { commonName: 'bob' })];
    expect([await accepts(anna), await accepts(bob), await accepts(bob)]).toEqual([true, false, false]);
  });
});

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { checkOrigin, checkRevoked } from '../../../src/base/env/tls/check.js';
import { tlsVersions } from '../../../src/base/env/tls/cipher-suites.js';
import { tlsErrorText } from '../../../src/base/env/tls/error-texts.js';
import { readAuthorities, readPair } from '../../../src/base/env/tls/files.js';
import { readRevocations } from '../../../src/base/env/tls/revocation.js';
import { TlsError } from '../../../src/base/env/tls/settings.js';
import { Watched } from '../../../src/base/env/tls/watched.js';
import { makeCertificate } from '../../../src/base/pki/certificate.js';
import { integer } from '../../../src/base/pki/der.js';
import { Certificate } from '../../../src/base/pki/x509/parse.js';
import { NameServer } from '../../support/servers/name-server.js';
import { makeChain } from '../../support/tls/certificate-chains.js';
import { Authority } from '../../support/tls/certificates.js';
import { check } from '../../support/vitest/fc.js';

let ca: Authority;
beforeAll(() => {
  ca = Authority.make();
});
afterAll(() => ca.remove());

const x509 = (path: string): X509Certificate => new X509Certificate(readFileSync(path));

describe('a generated certificate', () => {
  test('has the given issuer, names and validity', () => {
    const notAfter = Date.UTC(2051, 1, 3, 4, 5, 6);
    const hosts = ['10.1.2.3', '::1', '2001:db8::1:0', '::ffff:1.2.3.4', 'a.example.com', '*.example.org'];
    const leaf = x509(ca.issue('leaf', { commonName: 'Jürgen', organization: 'o', hosts, notAfter }).cert);
    const issuer = x509(ca.caFile);
    expect(leaf.verify(issuer.publicKey)).toBe(true);
    expect(leaf.checkIssued(issuer)).toBe(true);
    expect(issuer.ca).toBe(true);
    expect(leaf.ca).toBe(false);
    expect(leaf.subject).toBe('O=o\nCN=Jürgen');
    expect(new Date(leaf.validTo).getTime()).toBe(notAfter);
    for (const ip of ['10.1.2.3', '::1', '2001:db8::1:0', '::ffff:1.2.3.4']) expect(leaf.checkIP(ip)).toBe(ip);
    expect(leaf.checkIP('10.1.2.4')).toBeUndefined();
    expect(leaf.checkHost('a.example.com')).toBe('a.example.com');
    expect(leaf.checkHost('x.example.org')).toBe('*.example.org');
  });

  test('is self-signed without an issuer', () => {
    const self = new X509Certificate(makeCertificate({ organization: 'etcd', curve: 'P-521' }).cert);
    expect(self.verify(self.publicKey)).toBe(true);
    expect(self.publicKey.asymmetricKeyDetails?.namedCurve).toBe('secp521r1');
  });
});

describe('an invalid TLS file is named with the reason:', () => {
  const indented = (text: string): string => text.replaceAll(/^/gm, '    ');
  const cut = (text: string): string => text.slice(0, 200);
  const NO_PEM = 'tls: failed to find any PEM data in';

  test.each<[string, 'cert' | 'key', (text: string) => string, string]>([
    ['a certificate with spaces in front of its lines', 'cert', indented, `${NO_PEM} certificate input`],
    ['half a certificate', 'cert', cut, 'tls: bad end line'],
    ['a key with spaces in front of its lines', 'key', indented, `${NO_PEM} key input`],
    ['a key that is damaged', 'key', (text) => text.replaceAll('M', '!'), 'tls: failed to parse private key'],
    [
      'a key with a passphrase',
      'key',
      (key) =>
        createPrivateKey(key).export({
          type: 'pkcs8',
          format: 'pem',
          cipher: 'aes-128-cbc',
          passphrase: 'p',
        }) as string,
      'tls: the private key is encrypted; `openssl pkey` writes it without a passphrase',
    ],
  ])('%s', (_, which, spoil, text) => {
    const files = ca.issue('spoilt', { commonName: 'spoilt' });
    writeFileSync(files[which], spoil(readFileSync(files[which], 'utf8')));
    expect(() => readPair(files.cert, files.key)).toThrow(new TlsError(`${text} (${files[which]})`));
  });

  test('a CA bundle with a truncated certificate', () => {
    const path = join(ca.dir, 'several.pem');
    const one = readFileSync(ca.caFile, 'utf8');
    writeFileSync(path, `${one}\n${one}`);
    expect(readAuthorities(path).ca).toHaveLength(2 * one.length + 1);
    writeFileSync(path, `${one}\n${cut(one)}`);
    expect(() => readAuthorities(path)).toThrow(`tls: bad end line (${path})`);
    writeFileSync(path, 'nothing');
    expect(() => readAuthorities(path)).toThrow(`${NO_PEM} certificate input (${path})`);
  });
});

describe('a certificate revocation list', () => {
  test('yields serial numbers in the format of node:crypto', () => {
    const certs = ['a', 'b', 'c'].map((name) => readFileSync(ca.issue(name, { commonName: name }).cert, 'utf8'));
    const serials = certs.map((cert) => new X509Certificate(cert).serialNumber.replace(/^0+/, ''));
    for (const form of ['der', 'pem'] as const) {
      const list = readFileSync(ca.revoke('crl', certs.slice(0, 2), form));
      expect([...readRevocations(list)[0]!.serials]).toEqual(serials.slice(0, 2));
    }
    expect(readRevocations(readFileSync(ca.revoke('crl', [])))[0]!.serials.size).toBe(0);
  });

  test('with random or damaged bytes is read or refused with an error', () => {
    const good = readFileSync(ca.revoke('crl', [readFileSync(ca.caFile, 'utf8')]));
    check(
      fc.property(
        fc.oneof(
          fc.uint8Array({ maxLength: 60 }).map((bytes) => Buffer.from(bytes)),
          fc.tuple(fc.nat(good.length - 1), fc.nat(255)).map(([at, byte]) => {
            const bent = Buffer.from(good);
            bent[at] = byte;
            return bent;
          }),
        ),
        (bytes) => {
          try {
            expect(readRevocations(bytes)[0]!.serials).toBeInstanceOf(Set);
          } catch (err) {
            expect((err as Error).message).toMatch(/^(?:asn1|x509): /);
          }
        },
      ),
    );
  });

  test('in PEM may be followed by the lists of other CAs', () => {
    const other = ca.authority('other');
    const lists = [ca, other].map((one) =>
      readFileSync(one.revoke('crl', [readFileSync(other.caFile, 'utf8')], 'pem')),
    );
    expect(readRevocations(Buffer.concat(lists)).map(({ serials }) => serials.size)).toEqual([1, 1]);
  });

  test.each<[string, [leaf: number, intermediate: number, root: number], 'intermediate' | 'root', boolean]>([
    ['refuses the client with that number', [1, 2, 3], 'intermediate', true],
    ['refuses the client with that number, whichever CA made the list', [1, 2, 3], 'root', true],
    ['refuses the clients of an intermediate that its root has revoked', [2, 1, 3], 'root', true],
    ['spares the clients of a root with that number', [2, 3, 1], 'root', false],
    ['spares the clients of an intermediate that has that number and made the list', [2, 1, 1], 'intermediate', false],
  ])('of serial number 1 %s', (_, serials, by, isRefused) => {
    const made = makeChain(serials.map((serial) => ({ serial: integer(Buffer.from([serial])) })));
    const chain = (made.cert + made.ca)
      .split(/(?=-----BEGIN)/)
      .map((pem) => new Certificate(new X509Certificate(pem).raw));
    const list = { issuer: chain[by === 'root' ? 2 : 1]!.subject, serials: new Set(['1']) };
    expect(checkRevoked([list], chain)).toBe(isRefused ? 'transport: certificate serial 01 revoked' : null);
  });
});

describe('the address of a peer', () => {
  let server: NameServer;
  beforeAll(async () => {
    server = await NameServer.start();
  });
  afterAll(() => server.close());
  const origin = (hosts: string[], remote: string): Promise<string | null> => {
    const { raw } = x509(ca.issue('peer', { commonName: 'peer', hosts }).cert);
    return checkOrigin(new Certificate(raw), remote, server.names());
  };

  test('is found although other names in its certificate, and the reverse look-up, get no response', async () => {
    server.silent.add('m1.test').add('2.0.0.10.in-addr.arpa');
    server.known.set('m2.test', ['10.0.0.2']);
    expect(await origin(['m1.test', 'm2.test'], '10.0.0.2')).toBeNull();
  });

  test('is compared with a wildcard by its reverse look-up', async () => {
    server.known.set(`1${'.0'.repeat(23)}.8.b.d.0.1.0.0.2.ip6.arpa`, ['store-0.store']);
    expect(await origin(['*.store'], '2001:db8::1')).toBeNull();
    expect(await origin(['*.other'], '2001:db8::1')).toMatch('does not match any of DNSNames');
  });

  test('must be covered by its certificate, if that names addresses or hosts', async () => {
    expect(await origin([], '10.0.0.1')).toBeNull();
    expect(await origin(['10.0.0.1', '::1'], '10.0.0.1')).toBeNull();
    expect(await origin(['10.0.0.1', '::1'], '::1')).toBeNull();
    expect(await origin(['10.0.0.1', '10.0.0.2'], '10.0.0.3')).toBe(
      'x509: certificate is valid for 10.0.0.1, 10.0.0.2, not 10.0.0.3',
    );
    expect(await origin(['localhost'], '127.0.0.1')).toBeNull();
    expect(await origin(['10.0.0.1', 'localhost'], '127.0.0.1')).toBeNull();
    expect(await origin(['nowhere.invalid'], '192.0.2.1')).toBe(
      'tls: "192.0.2.1" does not match any of DNSNames ["nowhere.invalid"]',
    );
  });
});

describe('TLS versions and cipher suites', () => {
  test("are given by Go's names", () => {
    expect(tlsVersions([], 'TLS1.2', '')).toEqual({ ciphers: '', minVersion: 'TLSv1.2', maxVersion: 'TLSv1.3' });
    expect(tlsVersions([], 'TLS1.3', 'TLS1.3')).toMatchObject({ minVersion: 'TLSv1.3' });
    const suites = ['TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384', 'TLS_RSA_WITH_RC4_128_SHA'];
    expect(tlsVersions(suites, '', 'TLS1.2').ciphers).toMatch(/:ECDHE-RSA-AES256-GCM-SHA384$/);
    expect(() => tlsVersions(['toString'], '', '')).toThrow('unexpected TLS cipher suite "toString"');
  });

  test("fail with Go's error texts instead of Node's", () => {
    expect(tlsErrorText({ code: 'ERR_SSL_TLSV1_ALERT_UNKNOWN_CA', message: '' })).toBe(
      'remote error: tls: unknown certificate authority',
    );
    expect(tlsErrorText({ code: 'ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE', message: '' })).toBe(
      'remote error: tls: bad certificate',
    );
    expect(tlsErrorText(new Error('as it is'))).toBe('as it is');
  });
});

test('a watched value is reloaded when its files change, and kept while they are invalid', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'keel-watched-'));
  const path = join(dir, 'a');
  writeFileSync(path, '1');
  const failed: string[] = [];
  let loads = 0;
  const watched = new Watched(
    [path, ''],
    (source) => {
      loads++;
      return JSON.parse(String(source(path))) as number;
    },
    (err) => failed.push(err.name),
  );
  const current = () => watched.refresh().then(() => watched.get());
  expect([await current(), await current(), loads]).toEqual([1, 1, 1]);
  writeFileSync(path, '[');
  expect([await current(), await current(), loads, failed]).toEqual([1, 1, 2, ['SyntaxError']]);
  rmSync(path);
  expect(await current()).toBe(1);
  writeFileSync(path, '22');
  expect(await current()).toBe(22);
  rmSync(dir, { recursive: true });
});

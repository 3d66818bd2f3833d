import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Pki } from '../../../src/kube/app/pki.js';
import { openPki, usableTokenKey } from '../../../src/kube/app/pki.js';
import type { Spec } from '../../support/tls/certificate-chains.js';
import { ca, keyId, makeChain, notCa } from '../../support/tls/certificate-chains.js';

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'keel-test-pki-'));
});
afterEach(() => rmSync(home, { recursive: true, force: true }));

const options = () => ({ dir: join(home, 'data', 'pki'), hosts: ['127.0.0.1'], now: Date.now() });
const open = (): Pki => openPki(options());

test('two servers that start at once share one authority and one token key', () => {
  let second: Pki | undefined;
  const first = openPki({
    ...options(),
    // Another process, from beginning to end, after this one has found no folder.
    get hosts() {
      second ??= open();
      return ['127.0.0.1'];
    },
  });
  expect(first).toEqual(second);
  expect(open()).toEqual(first);
  expect(readdirSync(join(home, 'data'))).toEqual(['pki']);
});

/** Puts a CA of the user's own into the folder. */
function placeCa(spec: Spec): { cert: string; file: string } {
  open();
  const { cert, key } = makeChain([{ extensions: [ca()], ...spec }]);
  const file = join(home, 'data', 'pki', 'ca');
  writeFileSync(`${file}.crt`, cert);
  writeFileSync(`${file}.key`, key);
  return { cert, file };
}

test.each<[string, Spec]>([
  ['an RSA key', { key: 'rsa' }],
  ['an Ed25519 key', { key: 'ed25519' }],
  ['a key identifier that is no SHA-1', { extensions: [ca(), keyId('other')] }],
  ['version 1', { extensions: null }],
])('a CA with %s is kept, and OpenSSL accepts the certificates that it signs', (_, spec) => {
  const { cert } = placeCa(spec);
  const pki = open();
  const [issuer, server] = [new X509Certificate(cert), new X509Certificate(pki.server.cert)];
  expect([pki.ca.cert, server.checkIssued(issuer), server.verify(issuer.publicKey)]).toEqual([cert, true, true]);
  expect(open()).toEqual(pki);
});

test.each<[string, Spec, (file: string) => void]>([
  ['has expired', { validity: [-2, -1] }, () => {}],
  ['may not sign', { extensions: [notCa] }, () => {}],
  ['has an Ed448 key', { key: 'ed448' }, () => {}],
  ['lacks its key', {}, (file) => rmSync(`${file}.key`)],
  ['has the key of another', {}, (file) => writeFileSync(`${file}.key`, makeChain([{}]).key)],
])('a CA that %s is refused by its file name, and is not replaced', (_, spec, spoil) => {
  const { cert, file } = placeCa(spec);
  spoil(file);
  expect(open).toThrow(`the CA in ${file}.crt`);
  expect(readFileSync(`${file}.crt`, 'utf8')).toBe(cert);
});

test.each(['ca.crt', 'ca.key', 'front-proxy-ca.key', 'sa.key'])(
  'an empty or broken %s is named in the error',
  (name) => {
    open();
    const { dir } = options();
    const start = () => usableTokenKey(open(), dir);
    writeFileSync(join(dir, name), '');
    expect(start).toThrow(`${join(dir, name)} is empty`);
    writeFileSync(join(dir, name), '\0'.repeat(200));
    expect(start).toThrow(join(dir, name));
  },
);

test('a certificate that does not match its key is reissued', () => {
  const before = open();
  const key = join(home, 'data', 'pki', 'admin.key');
  writeFileSync(key, before.server.key);
  const after = open();
  expect(after.ca).toEqual(before.ca);
  expect(after.admin.key).toBe(readFileSync(key, 'utf8'));
  expect(new X509Certificate(after.admin.cert).checkPrivateKey(createPrivateKey(after.admin.key))).toBe(true);
});

import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { SecureContext } from 'node:tls';
import { connect, createSecureContext, TLSSocket } from 'node:tls';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import type { KeyAndCertificate } from '../../../src/base/pki/certificate.js';
import { makeCertificate } from '../../../src/base/pki/certificate.js';
import type * as TrustModule from '../../../src/base/pki/x509/trust.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';

/** The test uses up the allowance of its process, which other test files share. So it loads a copy of the built code. */
function importCopy(): Promise<typeof TrustModule> {
  const dir = mkdtempSync(join(tmpdir(), 'keel-trust-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  for (const path of ['package.json', 'dist/base']) cpSync(join(REPO_ROOT, path), join(dir, path), { recursive: true });
  return import(pathToFileURL(join(dir, 'dist/base/pki/x509/trust.js')).href);
}

test('refused clients do not lock out clients with a cross-signed intermediate', async () => {
  const { Trust } = await importCopy();
  const oldRoot = makeCertificate({ commonName: 'old', isCa: true });
  const newRoot = makeCertificate({ commonName: 'new', isCa: true });
  const issuer = makeCertificate({ commonName: 'issuer', isCa: true, issuer: oldRoot });
  const cross = makeCertificate({ commonName: 'issuer', isCa: true, issuer: newRoot, key: issuer.key });
  // With two of these, a hundred handshakes send as many bytes as 20,000 ordinary ones.
  const large = makeCertificate({ commonName: 'large', hosts: ['a'.repeat(45_000)] });
  const trust = new Trust(newRoot.cert);
  const secureContext = createSecureContext(makeCertificate({ commonName: 'member' }));
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const to = { host: '127.0.0.1', port: (server.address() as AddressInfo).port, rejectUnauthorized: false };

  const sending = (...chain: KeyAndCertificate[]): SecureContext =>
    createSecureContext({ key: chain[0]!.key, cert: chain.map(({ cert }) => cert).join('') });
  async function isAccepted(ofClient: SecureContext, by = trust): Promise<boolean> {
    const client = connect({ ...to, secureContext: ofClient });
    client.on('error', () => {});
    const [plain] = await once(server, 'connection');
    const socket = new TLSSocket(plain, { isServer: true, secureContext, requestCert: true });
    await once(socket, 'secure');
    try {
      return by.verifyPeer(socket, { usage: 'client' }).length > 0;
    } catch {
      return false;
    } finally {
      socket.destroy();
      client.destroy();
    }
  }
  const newClient = () => makeCertificate({ commonName: 'client', issuer });

  const forgotten = newClient();
  const incomplete = sending(forgotten, issuer, large, large);
  for (let i = 0; i < 100; i++) expect(await isAccepted(incomplete)).toBe(false);
  expect(await isAccepted(sending(newClient(), issuer, cross)), 'after one client was refused often').toBe(true);
  expect(await isAccepted(sending(forgotten, issuer))).toBe(false);
  expect(await isAccepted(sending(forgotten, issuer, cross)), 'the refused client with a complete chain').toBe(true);
  // To each new list of CAs in this process, the client is one that it has never seen.
  for (let i = 0; i < 75; i++) expect(await isAccepted(incomplete, new Trust(''))).toBe(false);
  expect(await isAccepted(sending(newClient(), issuer, cross)), 'after many clients were refused').toBe(true);
});

// @module-tag extended
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo, Server } from 'node:net';
import { connect as connectPlain, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { SecureVersion } from 'node:tls';
import { connect, createServer as createTlsServer } from 'node:tls';
import { afterAll, afterEach, expect, test } from 'vitest';
import { RealNet } from '../../../src/base/env/real-net.js';
import { TlsDialer, TlsServer, tlsDefaults } from '../../../src/base/env/tls/index.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import { KeelClient } from '../../../src/client/index.js';
import type { Chain } from '../../support/tls/certificate-chains.js';
import { CHAINS, ip, makeChain, names } from '../../support/tls/certificate-chains.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-chains-'));
afterAll(() => rmSync(dir, { recursive: true }));
const servers: Server[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.close();
});

/** The other side loads certificates that OpenSSL finds weak. */
const LAX = { ciphers: 'DEFAULT:@SECLEVEL=0', rejectUnauthorized: false };
const SECRET = 'a request with a password';
const log = memoryLogger([]);
const own = makeChain([{}, {}]);
const ownFiles = { certFile: file('own.pem', own.cert), keyFile: file('own.key', own.key) };

function file(name: string, text: string): string {
  writeFileSync(join(dir, name), text);
  return join(dir, name);
}

async function listening(server: Server): Promise<number> {
  servers.push(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

/** Starts a server with this chain. `heard` has the first bytes of its first client, '' for none. */
async function serverWith({ cert, key }: Chain): Promise<{ port: number; heard: Promise<string> }> {
  const server = createTlsServer({ ...LAX, cert, key, ALPNProtocols: ['keel-peer', 'h2'] });
  const heard = new Promise<string>((resolve) => {
    server.on('tlsClientError', () => resolve(''));
    server.on('secureConnection', (socket) => {
      socket.on('error', () => {}).on('close', () => resolve(''));
      socket.once('data', (chunk) => {
        resolve(String(chunk));
        socket.destroy();
      });
    });
  });
  return { port: await listening(server), heard };
}

/** Dials as a member does, and writes before the connection is open. */
async function dialerAccepts(chain: Chain): Promise<boolean> {
  const { port, heard } = await serverWith(chain);
  const dialer = new TlsDialer({ ...tlsDefaults, trustedCaFile: file('ca.pem', chain.ca) }, log);
  const net = new RealNet();
  // The certificate's host is reached at the server's address.
  const connectTo = dialer.connect.bind(dialer);
  dialer.connect = ({ host }) => connectTo({ host, socket: connectPlain(port, '127.0.0.1') });
  net.dialWith(dialer);
  const conn = net.dial(`tls://${chain.host}:${port}`);
  let isOpen = false;
  conn.onOpen = () => (isOpen = true);
  conn.write([Buffer.from(SECRET)]);
  expect(await heard).toBe(isOpen ? SECRET : '');
  conn.destroy();
  return isOpen;
}

/** Connects twice, the second time with the session of the first. @returns how often the client reached the owner */
async function listenerAccepts({ ca, cert, key }: Chain, maxVersion: SecureVersion = 'TLSv1.3'): Promise<number> {
  const settings = { ...tlsDefaults, ...ownFiles, trustedCaFile: file('ca.pem', ca) };
  const server = new TlsServer(settings, { side: 'client', protocols: [], log });
  let accepted = 0;
  server.onSecure = (socket) => socket.resume().end(String(++accepted));
  const port = await listening(createServer((socket) => server.accept(socket)));
  let session: Buffer | undefined;
  for (let i = 0; i < 2; i++) {
    const socket = connect({ ...LAX, host: '127.0.0.1', port, cert, key, maxVersion, ...(session && { session }) });
    socket.on('session', (given) => (session = given)).on('error', () => {});
    await new Promise((resolve) => socket.resume().on('close', resolve));
  }
  return accepted;
}

for (const [what, verdict, specs, host] of CHAINS) {
  test(`a certificate with ${what} is accepted in the same roles as by Go: ${verdict}`, async () => {
    const chain = makeChain(specs, host);
    expect({ server: await dialerAccepts(chain), client: await listenerAccepts(chain) }).toEqual({
      server: verdict === 'both' || verdict === 'server',
      client: verdict === 'both' || verdict === 'client' ? 2 : 0,
    });
  });
}

test('a client with an intermediate is accepted again over TLS 1.2 when it offers its old session', async () => {
  expect(await listenerAccepts(makeChain([{}, {}, {}]), 'TLSv1.2')).toBe(2);
});

test.each([
  ['the subject of its authority', {}, true],
  ['a forged signature', { isForged: true }, false],
  ['another address', { extensions: [names(ip('127.0.0.2'))] }, false],
])('a server whose certificate has %s hears from the client only if Go accepts it', async (_, spec, isAccepted) => {
  const chain = makeChain([{ name: 'same', extensions: [names(ip('127.0.0.1'))], ...spec }, { name: 'same' }]);
  const { port, heard } = await serverWith(chain);
  const client = new KeelClient({
    endpoints: `https://127.0.0.1:${port}`,
    tls: { ca: Buffer.from(chain.ca) },
    auth: { name: 'root', password: SECRET },
  });
  const call = client.get('a').catch(() => {});
  expect((await heard) !== '').toBe(isAccepted);
  await client.close();
  await call;
});

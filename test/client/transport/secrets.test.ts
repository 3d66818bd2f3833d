// @module-tag extended
/** Certificates and passwords that change while a client runs. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import type { KeelClientOptions } from '../../../src/client/index.js';
import { KeelClient } from '../../../src/client/index.js';
import { TcpProxy } from '../../../src/testing/tcp-proxy.js';
import { Cluster } from '../../support/servers/cluster.js';
import { Authority } from '../../support/tls/certificates.js';
import { extended } from '../../support/vitest/tiers.js';
import { codeOf } from '../one-member.js';

const authority = Authority.make();
const clients: KeelClient[] = [];
let cluster: Cluster;
let proxy: TcpProxy;
let root: KeelClient;

beforeAll(async () => {
  const certificate = authority.issue('server', { commonName: 'server', hosts: ['store.example'] });
  const flags = ['--bcrypt-cost=4', '--client-cert-auth', `--trusted-ca-file=${authority.caFile}`];
  cluster = await Cluster.start({ kind: 'keel', size: 1, certificate, flags });
  proxy = await TcpProxy.start(Number(cluster.member('m1').tlsEndpoint?.split(':')[1]));
  root = new KeelClient({ endpoints: cluster.endpoints, auth: { name: 'root', password: 'secret' } });
  await root.auth.userAdd('root', 'secret');
  await root.auth.roleAdd('root');
  await root.auth.userGrantRole('root', 'root');
  await root.auth.enable();
});
afterEach(async () => {
  vi.restoreAllMocks();
  await Promise.all(clients.splice(0).map((client) => client.close()));
});
afterAll(async () => {
  await root?.close();
  await proxy?.close();
  await cluster?.dispose();
  authority.remove();
});

function connect(options: Partial<KeelClientOptions>): KeelClient {
  clients.push(new KeelClient({ endpoints: cluster.endpoints, ...options }));
  return clients.at(-1)!;
}

async function addUser(name: string): Promise<void> {
  await root.auth.userAdd(name, 'old');
  await root.auth.userGrantRole(name, 'root');
}

/** Returns a client whose certificate names this user, until its files are written again. */
function overTls(commonName: string, tls: KeelClientOptions['tls'] = {}): KeelClient {
  const { cert, key } = authority.issue('client', { commonName });
  const pems = {
    ca: () => readFileSync(authority.caFile, 'utf8'),
    cert: () => readFile(cert),
    key: () => readFile(key),
  };
  return connect({
    endpoints: `https://127.0.0.1:${proxy.port}`,
    tls: { ...pems, servername: 'store.example', ...tls },
  });
}

test('each connection asks for the current certificate, and verifies tls.servername (C13)', async () => {
  const client = overTls('nobody');
  expect(await codeOf(client.get('a'))).toBe('ERR_PERMISSION_DENIED');
  const { key } = authority.issue('client', { commonName: 'root' });
  proxy.drop();
  expect(await codeOf(client.get('a'))).toBe('resolved');
  // A renewal may also keep the key.
  authority.issue('client', { commonName: 'nobody', key: readFileSync(key, 'utf8') });
  proxy.drop();
  expect(await codeOf(client.get('a'))).toBe('ERR_PERMISSION_DENIED');
});

test('each connection trusts only the current CA, although the certificate stays the same (C13)', async () => {
  const other = Authority.make('other ca', join(authority.dir, 'other'));
  let trusted = authority;
  const client = overTls('root', { ca: () => readFile(trusted.caFile) });
  expect(await codeOf(client.get('a'))).toBe('resolved');
  trusted = other;
  proxy.drop();
  const failure = () => client.get('a', { timeoutMs: 300 }).catch((err) => err.message);
  await expect.poll(failure).toEqual(expect.stringContaining('unknown authority'));
  trusted = authority;
  await expect.poll(() => codeOf(client.get('a'))).toBe('resolved');
});

test.each<[string, KeelClientOptions['tls'], string]>([
  ['another server name', { servername: 'other.example' }, 'is valid for store.example, not other.example'],
  ['a function that fails', { key: () => Promise.reject(new Error('sealed')) }, 'the function tls.key failed: sealed'],
  ['a function that returns a path', { ca: () => 'ca.pem' }, 'tls.ca holds no PEM'],
])('a connection with %s fails, and says why (C13)', async (_, tls, reason) => {
  const client = overTls('root', tls);
  const failure = () => client.get('a', { timeoutMs: 300 }).catch((err) => err.message);
  await expect.poll(failure).toContain(reason);
});

test('a password function that has never worked fails a call at once (C13)', async () => {
  const attempt = (password: () => string) =>
    connect({ auth: { name: 'root', password }, requestTimeoutMs: 0 }).get('a');
  expect(await codeOf(attempt(() => 'wrong'))).toBe('ERR_AUTH_FAILED');
  await expect(attempt(() => undefined as never)).rejects.toMatchObject({
    code: 'ERR_UNAUTHENTICATED',
    message: 'the function auth.password failed: password must be text, not undefined',
  });
});

test('calls and helpers wait while the store has a new password that the program lacks (C13)', extended, async () => {
  await addUser('ann');
  let password = 'old';
  let logins = 0;
  const ask = async () => {
    logins++;
    return password;
  };
  const client = connect({ auth: { name: 'ann', password: ask } });
  const registration = await client.register('ann/up', '', { ttl: 60 });
  await root.auth.userChangePassword('ann', 'new');
  const restored = once(registration, 'restored');
  await root.delete('ann/up');
  const write = client.put('ann/a', '', { timeoutMs: 0 });
  await expect.poll(() => logins).toBeGreaterThan(2);
  await expect(client.get('a', { timeoutMs: 3000 })).rejects.toThrow(
    /deadline exceeded: .*invalid user ID or password/,
  );
  password = 'new';
  await Promise.all([write, restored]);
});

test('a registration whose fixed password has changed ends with a warning, and not with an uncaught error (R2)', async () => {
  await addUser('bob');
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  await connect({ auth: { name: 'bob', password: 'old' } }).register('bob/up', '');
  await root.auth.userChangePassword('bob', 'new');
  await root.delete('bob/up');
  await expect
    .poll(() => warn.mock.calls)
    .toMatchObject([
      [
        expect.stringMatching(/^a registration has ended.*invalid user ID or password/),
        { code: 'WARN_REGISTRATION_STOPPED' },
      ],
    ]);
});

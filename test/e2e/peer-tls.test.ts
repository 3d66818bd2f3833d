// @module-tag extended
import { existsSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import type { RunningMember, TlsOptions } from '../../src/index.js';
import { freePorts } from '../support/network/ports.js';
import { Members } from '../support/servers/members.js';
import { until } from '../support/time/until.js';
import { withoutTimeouts } from '../support/time/without-timeouts.js';
import { Authority } from '../support/tls/certificates.js';

// TLS between members.
let ca: Authority;
const members = new Members();

beforeAll(() => {
  ca = Authority.make();
});
afterAll(() => ca.remove());
afterEach(() => members.dispose());

/** Starts members in this process, each with its own TLS; does not wait for them. */
async function startPeers(tlsOf: (name: string) => TlsOptions, names = ['a', 'b', 'c']): Promise<RunningMember[]> {
  const ports = await freePorts(names.length);
  const urls = ports.map((port) => `https://127.0.0.1:${port}`);
  const initialCluster = names.map((name, i) => ({ name, peerUrls: [urls[i] as string] }));
  return Promise.all(
    names.map((name, i) =>
      members.start({ peerTls: tlsOf(name), config: { name, initialCluster, listenPeerUrls: [urls[i] as string] } }),
    ),
  );
}

const peer = (file: string, spec: Parameters<Authority['issue']>[1]): TlsOptions => {
  const { cert, key } = ca.issue(file, spec);
  return { certFile: cert, keyFile: key, trustedCaFile: ca.caFile, clientCertAuth: true };
};

test('three members form a cluster over peer TLS', async () => {
  const all = await startPeers((name) => ({
    ...peer(`peer-${name}`, { commonName: 'member', hosts: ['127.0.0.1'] }),
    allowedCns: ['member'],
  }));
  await Promise.all(all.map((member) => member.ready));
  const client = new KeelClient({ endpoints: all.map((member) => member.clientUrls[0] as string) });
  // More than a turn's writes, so that back-pressure of TLS is met.
  await Promise.all(Array.from({ length: 40 }, (_, i) => client.put(`k${i}`, Buffer.alloc(100_000, i))));
  for (const member of all) {
    const one = new KeelClient({ endpoints: member.clientUrls[0] as string });
    expect((await one.get('k39')).kvs[0]?.value.length).toBe(100_000);
    await one.close();
  }
  await client.close();
  expect(members.refusals('peer')).toEqual([]);
  expect(members.log.filter(({ level }) => level === 'error')).toEqual([]);
});

test('members form a cluster with --peer-auto-tls', async () => {
  const all = await startPeers(() => ({ auto: true }));
  await Promise.all(all.map((member) => member.ready));
  expect(existsSync(members.path('a', 'fixtures', 'peer', 'cert.pem'))).toBe(true);
});

const HERE = { commonName: 'member', hosts: ['127.0.0.1'] };

/** Members that must be refused, and the cause that the others log. */
const outsiders: [string, () => TlsOptions, RegExp][] = [
  ['of another name', () => peer('x', { ...HERE, commonName: 'else' }), /^client certificate authentication failed$/],
  [
    'of another authority',
    () => {
      const { cert, key } = Authority.make('another ca', join(ca.dir, 'other')).issue('x', HERE);
      return { certFile: cert, keyFile: key, trustedCaFile: ca.caFile, clientCertAuth: true };
    },
    /x509: certificate signed by unknown authority$/,
  ],
  [
    'from another place',
    () => peer('x', { ...HERE, hosts: ['10.9.8.7'] }),
    /^x509: certificate is valid for 10\.9\.8\.7, not 127\.0\.0\.1$/,
  ],
  ['that is revoked', () => peer('x', HERE), /^transport: certificate serial [0-9a-f]+ revoked$/],
];

test.each(outsiders)('a member %s is refused by its peers', async (what, tlsOf, why) => {
  const bad = tlsOf();
  const revoked = what === 'that is revoked' ? [readFileSync(bad.certFile as string, 'utf8')] : [];
  const crlFile = ca.revoke('peer.crl', revoked);
  const good = (name: string): TlsOptions => ({ ...peer(`peer-${name}`, HERE), allowedCns: ['member'], crlFile });
  const [a, b, x] = (await startPeers((name) => (name === 'x' ? bad : good(name)), ['a', 'b', 'x'])) as [
    RunningMember,
    RunningMember,
    RunningMember,
  ];
  await Promise.all([a.ready, b.ready]);
  await until(() => members.refusals('peer').some((error) => why.test(String(error))));
  // The other members do not connect to it either.
  const id = x.member.memberId.toString(16);
  await until(() =>
    members.log.some(({ msg, fields }) => msg === 'cannot connect to a remote peer' && fields['remote-peer-id'] === id),
  );
  expect(
    [a, b].map(({ member }) => member.metrics().peers.find((one) => one.id === x.member.memberId)?.active),
  ).toEqual([false, false]);
  const isReady = x.ready.then(
    () => true,
    () => false,
  );
  expect(await Promise.race([isReady, new Promise((done) => setTimeout(done, 50, 'waiting'))])).toBe('waiting');
});

test('a member with an https peer URL and no certificate refuses to start', async () => {
  const [port] = await freePorts(1);
  const config = { listenPeerUrls: [`https://127.0.0.1:${port}`] };
  await expect(members.start({ config })).rejects.toThrow(
    `cannot listen on TLS for 127.0.0.1:${port}: KeyFile and CertFile are not presented`,
  );
});

test('a stopping member does not wait for unfinished TLS handshakes', async () => {
  const [member] = await startPeers(
    (name) => peer(`peer-${name}`, { commonName: 'member', hosts: ['127.0.0.1'] }),
    ['a'],
  );
  await member?.ready;
  const { hostname, port } = new URL(member?.peerUrls[0] as string);
  const sockets = Array.from({ length: 3 }, () => connect(Number(port), hostname));
  const closed = Promise.all(
    sockets.map(
      (socket) =>
        new Promise((resolve) => {
          socket.on('error', () => {});
          socket.on('close', resolve);
        }),
    ),
  );
  await Promise.all(sockets.map((socket) => new Promise((resolve) => socket.on('connect', resolve))));
  sockets[0]?.write(Buffer.from('160301', 'hex'));
  await new Promise((resolve) => setTimeout(resolve, 100));
  expect(sockets.every((socket) => !socket.closed)).toBe(true);
  await withoutTimeouts(5000, () => Promise.all([member?.stop(), closed]));
  // The timers of the handshakes were set before the stop.
  expect(members.refusals('peer')).not.toContain('i/o timeout');
});

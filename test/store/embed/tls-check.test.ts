import { existsSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import type { StartOptions } from '../../../src/index.js';
import { ConfigError } from '../../../src/index.js';
import { Authority } from '../../support/tls/certificates.js';
import { useMembers } from './members.js';

const members = useMembers();
const ca = Authority.make();
afterAll(() => ca.remove());

const { cert: certFile, key: keyFile } = ca.issue('member', { commonName: 'member', hosts: ['127.0.0.1'] });
const pair = { certFile, keyFile };
const mutual = { ...pair, trustedCaFile: ca.caFile };
const crlFile = ca.revoke('crl', []);
const [HTTP, HTTPS] = ['http://127.0.0.1:0', 'https://127.0.0.1:0'];
const plain = { listenClientUrls: [HTTP], listenPeerUrls: [HTTP] };

const NO_CLIENT_TLS = 'would protect nothing, since no client URL has TLS; use https in --listen-client-urls';
const NO_PEER_TLS = 'would protect nothing, since no peer URL has TLS; use https in --listen-peer-urls';

test.each<[string, StartOptions]>([
  [`--client-cert-auth ${NO_CLIENT_TLS}`, { clientTls: { clientCertAuth: true } }],
  [`--trusted-ca-file ${NO_CLIENT_TLS}`, { clientTls: { trustedCaFile: ca.caFile } }],
  [`--cert-file ${NO_CLIENT_TLS}`, { clientTls: pair }],
  [`--auto-tls ${NO_CLIENT_TLS}`, { clientTls: { auto: true } }],
  ['--client-cert-auth would', { clientTls: { ...mutual, clientCertAuth: true }, listenMetricsUrls: [HTTPS] }],
  ['--trusted-ca-file, --cert-file would', { clientTls: mutual, peerTls: mutual, listenPeerUrls: [HTTPS] }],
  [`--peer-client-cert-auth ${NO_PEER_TLS}`, { peerTls: { ...mutual, clientCertAuth: true } }],
  [`--peer-cert-allowed-cn ${NO_PEER_TLS}`, { peerTls: { ...mutual, allowedCns: ['a'] } }],
  ['--client-cert-auth would', { clientTls: { auto: true, clientCertAuth: true }, listenClientUrls: [HTTPS] }],
  ['--peer-client-cert-auth would', { peerTls: { auto: true, clientCertAuth: true }, listenPeerUrls: [HTTPS] }],
  [
    'add --trusted-ca-file',
    { clientTls: { ...pair, clientCertAuth: true }, listenClientUrls: [], listenMetricsUrls: [HTTPS] },
  ],
  ...[{ clientCertAuth: true }, { crlFile }, { allowedCns: ['a'] }, { allowedHostnames: ['a'] }].flatMap(
    (filter): [string, StartOptions][] => [
      ['add --trusted-ca-file', { clientTls: { ...pair, ...filter }, listenClientUrls: [HTTPS] }],
      ['add --peer-trusted-ca-file', { peerTls: { ...pair, ...filter }, listenPeerUrls: [HTTPS] }],
    ],
  ),
])(
  'a member does not start with a TLS setting that protects no port, and writes nothing: %s (%#)',
  async (why, options) => {
    const refusal = await members.start('m', { ...plain, ...options }).catch((err: Error) => err);
    expect(refusal).toBeInstanceOf(ConfigError);
    expect((refusal as Error).message).toContain(why);
    expect(existsSync(members.path('m'))).toBe(false);
  },
);

test.each<[string, StartOptions]>([
  [
    'a port with TLS beside one without',
    { clientTls: { ...mutual, clientCertAuth: true }, listenClientUrls: [HTTP, HTTPS] },
  ],
  ['certificates for the metrics alone', { clientTls: mutual, listenMetricsUrls: [HTTPS] }],
  ['certificates with which it dials its peers', { peerTls: mutual }],
  ['no client port at all', { clientTls: { ...mutual, clientCertAuth: true }, listenClientUrls: [] }],
])('a member starts with %s', async (_, options) => {
  const member = await members.start('m', { ...plain, ...options });
  await member.ready;
  expect(member.member.members()).toHaveLength(1);
});

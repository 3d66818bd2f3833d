/**
 * The TLS flags of `keel server`. Where clients and peers each have a flag, the two get different values, or only one is given, and
 * both ports are tried. So a member fails here if it takes one flag for the other.
 */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { copyFileSync, readFileSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { ConnectionOptions, TlsOptions } from 'node:tls';
import { connect as connectTls } from 'node:tls';
import { Auth, Cluster, UserAddOptions } from '../../../../src/base/wire/index.js';
import type { CertFiles } from '../../../support/tls/certificates.js';
import { Authority } from '../../../support/tls/certificates.js';
import { asSystemCa, isAnswered, listenAs, pemsOf, respondsToHttp } from '../../../support/tls/ends.js';
import type { PortName, Server } from './server.js';
import type { Attempt, Protection } from './table.js';

const YEAR_MS = 365 * 24 * 3_600_000;
const SITE = 'https://app.example';
const AES_128 = 'ECDHE-ECDSA-AES128-GCM-SHA256';
const AES_256 = 'ECDHE-ECDSA-AES256-GCM-SHA384';

const at =
  (port: PortName, files: CertFiles | null, options: ConnectionOptions = {}): Attempt<Server> =>
  ({ ports }) =>
    isAnswered(ports[port], { ...(files && pemsOf(files)), ...options });

/** The metrics port has the settings of the client port. */
const atClientPorts = (files: CertFiles | null, options: ConnectionOptions = {}): Attempt<Server>[] => [
  at('client', files, options),
  at('metrics', files, options),
];

const withoutTls =
  (port: PortName): Attempt<Server> =>
  ({ ports }) =>
    respondsToHttp(connect(ports[port], '127.0.0.1'));

/** Tells whether the member completes a second handshake on one connection, in which a client could show another certificate. */
const renegotiates =
  (port: PortName, files: CertFiles): Attempt<Server> =>
  async ({ ports }) => {
    const options = { ...pemsOf(files), maxVersion: 'TLSv1.2', rejectUnauthorized: false } as const;
    const socket = connectTls(ports[port], '127.0.0.1', options);
    await once(socket, 'secureConnect');
    return new Promise<boolean>((resolve) => {
      socket.on('error', () => {}).on('close', () => resolve(false));
      socket.resume().renegotiate({}, (err) => resolve(!err));
    }).finally(() => socket.destroy());
  };

/** Adds a learner with this certificate, and tells whether the member sends it anything. */
const dialedPeer =
  (files: CertFiles, options: TlsOptions = {}): Attempt<Server> =>
  async ({ client }) => {
    using peer = await listenAs(files, options);
    const added = await client.ask(Cluster.MemberAdd, { peerUrls: [peer.url], isLearner: true });
    if (!added.ok) throw new Error(added.text);
    const hearsMember = await peer.hearsClient;
    await client.ask(Cluster.MemberRemove, { id: added.value.member!.id });
    return hearsMember;
  };

/** Tries a peer in both directions: it connects to the member, and the member connects to it. */
const asPeer = (files: CertFiles, options: TlsOptions & ConnectionOptions = {}): Attempt<Server>[] => [
  at('peer', files, options),
  dialedPeer(files, options),
];

const everywhere = (files: CertFiles, options: TlsOptions & ConnectionOptions = {}): Attempt<Server>[] => [
  ...atClientPorts(files, options),
  ...asPeer(files, options),
];

/** Overwrites files of the running member before an attempt. */
const afterCopying =
  (copies: Record<string, string>) =>
  (attempt: Attempt<Server>): Attempt<Server> =>
  (server) => {
    for (const [target, source] of Object.entries(copies)) copyFileSync(source, target);
    return attempt(server);
  };

const USER_LIST = { ':path': '/etcdserverpb.Auth/UserList', 'content-type': 'application/grpc', te: 'trailers' };

/** Turns authentication on, and tells whether a request over HTTP/2 gets the users with this certificate and no token. */
const listsUsers =
  (files: CertFiles, headers: Record<string, string> = USER_LIST): Attempt<Server> =>
  async ({ client, ports }) => {
    await client.ask(Auth.UserAdd, { name: 'root', options: UserAddOptions.make({ noPassword: true }) });
    await client.ask(Auth.UserGrantRole, { user: 'root', role: 'root' });
    await client.ask(Auth.AuthEnable, {});
    const session = connectHttp2(`https://127.0.0.1:${ports.client}`, { ...pemsOf(files), rejectUnauthorized: false });
    // An empty gRPC message is a prefix of five zeros.
    const body = headers['content-type'] === 'application/grpc' ? Buffer.alloc(5) : '{}';
    const response = await text(session.request({ ':method': 'POST', ...headers }).end(body));
    session.destroy();
    return response.includes('root');
  };

const generatedFor = (side: 'client' | 'peer', { dir }: Server): Buffer =>
  readFileSync(join(dir, 'data', 'fixtures', side, 'cert.pem'));

/** Verifies the port against the certificate that the member has generated for `side`. */
const trustingGenerated =
  (port: PortName, side: 'client' | 'peer'): Attempt<Server> =>
  (server) =>
    at(port, null, { ca: generatedFor(side, server) })(server);

const isValidAfter =
  (years: number, side: 'client' | 'peer'): Attempt<Server> =>
  async (server) =>
    Date.parse(new X509Certificate(generatedFor(side, server)).validTo) > Date.now() + years * YEAR_MS;

/** @param ca the test removes it, and with it all files of these rows */
export function tlsRows(ca: Authority): Protection<Server>[] {
  const otherCa = Authority.make('other ca', join(ca.dir, 'other'));
  const issue = (name: string, by = ca): CertFiles =>
    by.issue(name, { commonName: name, hosts: ['127.0.0.1', `${name}.test`] });
  const [own, ann, bob, root] = [issue('own'), issue('ann'), issue('bob'), issue('root')];
  const [otherOwn, stranger] = [issue('own', otherCa), issue('stranger', otherCa)];
  const elsewhere = ca.issue('elsewhere', { commonName: 'elsewhere', hosts: ['127.0.0.2'] });
  const trusting = (one: Authority) => ({ ca: readFileSync(one.caFile) });
  const revoking = (file: string, { cert }: CertFiles): string => ca.revoke(file, [readFileSync(cert, 'utf8')]);

  const clientPair = [`--cert-file=${own.cert}`, `--key-file=${own.key}`];
  const peerPair = [`--peer-cert-file=${own.cert}`, `--peer-key-file=${own.key}`];
  const pairs = [...clientPair, ...peerPair];
  const mutual = [...pairs, `--trusted-ca-file=${ca.caFile}`, `--peer-trusted-ca-file=${ca.caFile}`];

  const changing = { ...issue('changing'), ca: join(ca.dir, 'changing-ca.pem'), crl: ca.revoke('changing.crl', []) };
  copyFileSync(ca.caFile, changing.ca);
  const revokedStranger = issue('revoked', otherCa);
  const afterRotation = afterCopying({
    [changing.cert]: otherOwn.cert,
    [changing.key]: otherOwn.key,
    [changing.ca]: otherCa.caFile,
    [changing.crl]: otherCa.revoke('later.crl', [readFileSync(revokedStranger.cert, 'utf8')]),
  });

  return [
    {
      title: 'the client and peer ports each show their own certificate, and serve nobody without TLS',
      flags: [...clientPair, `--peer-cert-file=${otherOwn.cert}`, `--peer-key-file=${otherOwn.key}`],
      admits: [...atClientPorts(null, trusting(ca)), at('peer', null, trusting(otherCa)), withoutTls('plain')],
      rejects: [
        ...atClientPorts(null, trusting(otherCa)),
        at('peer', null, trusting(ca)),
        ...[withoutTls('client'), withoutTls('metrics'), withoutTls('peer')],
        // The system's CAs do not know the test's.
        dialedPeer(ann),
      ],
    },
    {
      title: '--trusted-ca-file and --peer-trusted-ca-file each admit only the certificates of their own CA',
      flags: [...pairs, `--trusted-ca-file=${otherCa.caFile}`, `--peer-trusted-ca-file=${ca.caFile}`],
      // A CA file replaces the system's CAs.
      env: { ...asSystemCa(ca), NODE_EXTRA_CA_CERTS: otherCa.caFile },
      admits: [...atClientPorts(stranger), ...asPeer(ann)],
      rejects: [...atClientPorts(ann), ...atClientPorts(null), ...asPeer(stranger), at('peer', null)],
    },
    {
      title:
        '--client-cert-auth requires a certificate of its CA from clients, whose name is the user, and none from peers',
      flags: [...pairs, '--client-cert-auth', `--trusted-ca-file=${ca.caFile}`],
      env: asSystemCa(otherCa),
      admits: [...atClientPorts(ann), at('peer', null), listsUsers(root)],
      rejects: [...atClientPorts(null), ...atClientPorts(stranger), listsUsers(ann)],
    },
    {
      title: '--peer-client-cert-auth requires a certificate of its CA from peers, and none from clients',
      flags: [...pairs, '--peer-client-cert-auth', `--peer-trusted-ca-file=${ca.caFile}`],
      env: asSystemCa(otherCa),
      admits: [...asPeer(ann), ...atClientPorts(null)],
      rejects: [at('peer', null), ...asPeer(stranger), withoutTls('peer')],
    },
    {
      title: "a certificate is no login at the JSON gateway, or for a request that another server's gateway forwards",
      flags: [...mutual, '--client-cert-auth', `--cors=${SITE}`],
      admits: [listsUsers(root)],
      rejects: [
        listsUsers(root, { ':path': '/v3/auth/user/list' }),
        listsUsers(root, { ':path': '/v3/auth/user/list', origin: SITE }),
        listsUsers(root, { ...USER_LIST, 'grpcgateway-accept': '*/*' }),
      ],
    },
    {
      title: 'without --client-cert-auth, the name in a certificate is no user',
      flags: [...mutual, '--peer-client-cert-auth'],
      admits: atClientPorts(root),
      rejects: [listsUsers(root)],
    },
    {
      title: '--client-crl-file and --peer-crl-file each reject only the certificates on their own list',
      flags: [
        ...mutual,
        `--client-crl-file=${revoking('clients.crl', ann)}`,
        `--peer-crl-file=${revoking('peers.crl', bob)}`,
      ],
      admits: [...atClientPorts(bob), ...asPeer(ann)],
      rejects: [...atClientPorts(ann), ...asPeer(bob)],
    },
    {
      title: 'the next handshake on every port, and towards peers, uses a changed certificate, CA and CRL',
      flags: [
        ...[`--cert-file=${changing.cert}`, `--key-file=${changing.key}`],
        ...[`--peer-cert-file=${changing.cert}`, `--peer-key-file=${changing.key}`],
        ...[`--trusted-ca-file=${changing.ca}`, `--peer-trusted-ca-file=${changing.ca}`],
        ...[`--client-crl-file=${changing.crl}`, `--peer-crl-file=${changing.crl}`],
      ],
      admits: everywhere(stranger, trusting(otherCa)).map(afterRotation),
      // The first attempts make the member use its first files.
      rejects: [...everywhere(stranger), ...[...everywhere(ann), ...everywhere(revokedStranger)].map(afterRotation)],
    },
    {
      title: '--client-cert-allowed-cn and --peer-cert-allowed-cn each admit only their own names',
      flags: [...mutual, '--client-cert-allowed-cn=own,ann', '--peer-cert-allowed-cn=own,bob'],
      admits: [...atClientPorts(ann), ...atClientPorts(own), ...asPeer(bob), ...asPeer(own)],
      rejects: [
        ...[bob, issue('an'), issue('anna'), issue('ann', otherCa)].flatMap((files) => atClientPorts(files)),
        ...[ann, issue('bobby')].flatMap((files) => asPeer(files)),
      ],
    },
    {
      title: '--client-cert-allowed-hostname and --peer-cert-allowed-hostname each admit only their own hosts',
      flags: [
        ...mutual,
        '--client-cert-allowed-hostname=own.test,ann.test',
        '--peer-cert-allowed-hostname=own.test,bob.test',
      ],
      admits: [...atClientPorts(ann), ...atClientPorts(own), ...asPeer(bob), ...asPeer(own)],
      rejects: [...atClientPorts(bob), ...asPeer(ann)],
    },
    {
      title: "a peer's certificate must cover its address, and a client's need not",
      flags: mutual,
      admits: [...asPeer(ann), ...atClientPorts(elsewhere)],
      rejects: asPeer(elsewhere),
    },
    {
      title: '--peer-skip-client-san-verification waives only the address of a peer that connects',
      flags: [...mutual, '--peer-skip-client-san-verification', '--peer-cert-allowed-cn=elsewhere,stranger'],
      admits: [at('peer', elsewhere)],
      rejects: [dialedPeer(elsewhere), at('peer', stranger), at('peer', ann), at('peer', null)],
    },
    {
      title: 'a member shows --peer-client-cert-file to the peers that it connects to',
      flags: [...mutual, `--peer-client-cert-file=${otherOwn.cert}`, `--peer-client-key-file=${otherOwn.key}`],
      admits: [dialedPeer(ann, trusting(otherCa)), at('peer', ann, trusting(ca))],
      rejects: [dialedPeer(ann, trusting(ca))],
    },
    {
      title: '--auto-tls generates a certificate for --self-signed-cert-validity years, and peers are still verified',
      flags: ['--auto-tls', '--self-signed-cert-validity=3', ...peerPair, `--peer-trusted-ca-file=${ca.caFile}`],
      admits: [trustingGenerated('client', 'client'), isValidAfter(2.9, 'client'), dialedPeer(ann)],
      rejects: [withoutTls('client'), isValidAfter(3.1, 'client'), dialedPeer(stranger)],
    },
    {
      title: '--peer-auto-tls generates a certificate, and verifies no peer',
      flags: ['--peer-auto-tls', ...clientPair],
      admits: [trustingGenerated('peer', 'peer'), ...asPeer(stranger)],
      rejects: [withoutTls('peer'), trustingGenerated('client', 'peer')],
    },
    {
      title: '--peer-auto-tls beside a certificate leaves the verification of peers on',
      flags: [...mutual, '--peer-auto-tls'],
      admits: asPeer(ann),
      rejects: asPeer(stranger),
    },
    {
      title: 'TLS 1.2 is accepted by default, but without renegotiation',
      flags: mutual,
      admits: everywhere(ann, { maxVersion: 'TLSv1.2' }),
      rejects: [renegotiates('client', ann), renegotiates('peer', ann)],
    },
    {
      title: '--tls-min-version holds on every port, and towards peers',
      flags: [...mutual, '--tls-min-version=TLS1.3'],
      admits: everywhere(ann),
      rejects: everywhere(ann, { maxVersion: 'TLSv1.2' }),
    },
    {
      title: '--tls-max-version and --cipher-suites hold on every port, and towards peers',
      flags: [...mutual, '--tls-max-version=TLS1.2', '--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384'],
      admits: everywhere(ann, { ciphers: AES_256 }),
      rejects: [...everywhere(ann, { minVersion: 'TLSv1.3' }), ...everywhere(ann, { ciphers: AES_128 })],
    },
  ];
}

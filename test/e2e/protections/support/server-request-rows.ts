/** The flags of `keel server` that decide which requests are served: authentication, web pages, limits and the audit log. */
import { createSign, generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { connect } from 'node:http2';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Auth, KV, Watch, WatchCreateRequest, WatchKind } from '../../../../src/base/wire/index.js';
import { perm, put, putOp, READ, txn } from '../../../store/auth/support/story.js';
import type { RawClient } from '../../../support/clients/raw-client.js';
import { until } from '../../../support/time/until.js';
import type { PortName, Server } from './server.js';
import type { Attempt, Protection } from './table.js';

const PASSWORD = 'the first password';
const PROFILE = '/debug/pprof/heap?seconds=1';
const REFLECTION = {
  path: '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
  clientStreaming: true,
  serverStreaming: true,
};
/** The request of reflection that has only the field `list_services`. */
const LIST_SERVICES = Buffer.from('3a00', 'hex');

interface HttpOptions {
  readonly port?: PortName;
  readonly headers?: Record<string, string>;
}

/** Sends a range of one key to paths below /v3, and a GET to all others. */
const http =
  (path: string, { port = 'plain', ...options }: HttpOptions = {}): Attempt<Server> =>
  async ({ ports }) => {
    const isRpc = path.startsWith('/v3');
    const target = { host: '127.0.0.1', port: ports[port], path, method: isRpc ? 'POST' : 'GET', agent: false };
    const [response] = await once(request({ ...target, ...options }).end(isRpc ? '{"key":"YQ=="}' : ''), 'response');
    return response.resume().statusCode === 200;
  };

const fromPage = (origin: string, path = '/v3/kv/range'): Attempt<Server> => http(path, { headers: { origin } });
const toHost = (host: string, path = '/v3/kv/range'): Attempt<Server> => http(path, { headers: { host } });

const reflection: Attempt<Server> = async ({ client }) => (await client.send(REFLECTION, LIST_SERVICES)).code === 0;

const putOfBytes =
  (bytes: number): Attempt<Server> =>
  async ({ client }) =>
    (await client.ask(KV.Put, put('a', { value: Buffer.alloc(bytes) }))).ok;

const txnOfPuts =
  (length: number): Attempt<Server> =>
  async ({ client }) =>
    (await client.ask(KV.Txn, txn(Array.from({ length }, (_, i) => putOp(put(`k${i}`)))))).ok;

const offersStreams =
  (count: number): Attempt<Server> =>
  async ({ ports }) => {
    const session = connect(`http://127.0.0.1:${ports.plain}`);
    const [{ maxConcurrentStreams }] = await once(session, 'remoteSettings');
    session.destroy();
    return count <= maxConcurrentStreams;
  };

const canRead = async (client: RawClient, caller: string | null): Promise<boolean> =>
  (await client.ask(KV.Range, { key: 'a' }, caller)).ok;

const anonymous: Attempt<Server> = ({ client }) => canRead(client, null);

/** Logs in as root, and uses the token after `idleMs`. */
const asRoot =
  (password: string, idleMs = 0): Attempt<Server> =>
  async ({ client }) => {
    if ((await client.login('root', password)) !== 'OK') return false;
    await sleep(idleMs);
    return canRead(client, 'root');
  };

/** Adds a user who may read from a to b and from b to c, and logs it in. */
async function addReader(client: RawClient, name: string): Promise<void> {
  await client.login('root', PASSWORD);
  await client.ask(Auth.UserAdd, { name, password: name }, 'root');
  await client.ask(Auth.RoleAdd, { name }, 'root');
  await client.ask(Auth.RoleGrantPermission, { name, perm: perm(READ, 'a', 'b') }, 'root');
  await client.ask(Auth.RoleGrantPermission, { name, perm: perm(READ, 'b', 'c') }, 'root');
  await client.ask(Auth.UserGrantRole, { user: name, role: name }, 'root');
  await client.login(name, name);
}

const asReader =
  (name: string): Attempt<Server> =>
  async ({ client }) => {
    await addReader(client, name);
    return canRead(client, name);
  };

/** Watches from a to `end`, loses the permission from b to c, and tells whether an event still arrives. */
const watchesAfterLoss =
  (end: string): Attempt<Server> =>
  async ({ client }) => {
    await addReader(client, 'ann');
    const watch = client.stream(Watch.Watch, 'ann');
    watch.send({ kind: WatchKind.CREATE, request: WatchCreateRequest.make({ key: 'a', rangeEnd: end }) });
    if ((await watch.next())?.canceled) throw new Error('the watch was not created');
    await client.ask(Auth.RoleRevokePermission, { role: 'ann', key: 'b', rangeEnd: 'c' }, 'root');
    await client.ask(KV.Put, put('a'), 'root');
    const next = await watch.next().finally(watch.close);
    return next?.events.length === 1;
  };

const signedWith =
  (privateKey: string): Attempt<Server> =>
  async ({ client }) => {
    const status = await client.ask(Auth.AuthStatus, {});
    if (!status.ok) throw new Error(status.text);
    const parts = [{ alg: 'ES256' }, { username: 'root', revision: status.value.authRevision }];
    const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
    const signature = createSign('sha256').update(text).sign({ key: privateKey, dsaEncoding: 'ieee-p1363' });
    return canRead(client, `token:${text}.${signature.toString('base64url')}`);
  };

/** Tells whether the WAL has the text, after a user was added and its password was set again. */
const storesForUser =
  (text: string): Attempt<Server> =>
  async ({ client, dir }) => {
    await client.ask(Auth.UserAdd, { name: 'ann', password: PASSWORD });
    await client.ask(Auth.UserChangePassword, { name: 'ann', password: PASSWORD });
    const data = join(dir, 'data');
    const segments = readdirSync(data, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.wal'));
    return segments.some((name) => readFileSync(join(data, name)).includes(text));
  };

/** Tells whether the audit log has the text, after a put. */
const auditsPut =
  (text: string): Attempt<Server> =>
  async ({ client, dir }) => {
    await client.ask(KV.Put, put('the key', { value: Buffer.from('the value') }));
    const read = (): string => readFileSync(join(dir, 'audit.log'), 'utf8');
    await until(() => read().includes('KV.Put'), 'the line of the put');
    return read().includes(text);
  };

/** Tells whether the audit log has been rotated, after requests with keys of so many bytes. */
const rotatesAfter =
  (keyBytes: number): Attempt<Server> =>
  async ({ client, dir }) => {
    for (let sent = 0; sent < keyBytes; sent += 1000) await client.ask(KV.Range, { key: 'k'.repeat(1000) });
    return readdirSync(dir).filter((name) => name.startsWith('audit')).length > 1;
  };

function makeKeys(): { publicKey: string; privateKey: string } {
  return generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  });
}

/** @param dir gets the files that the flags name */
export function requestRows(dir: string): Protection<Server>[] {
  const file = (name: string, text: string): string => {
    writeFileSync(join(dir, name), text);
    return join(dir, name);
  };
  const withRoot = `--initial-root-password-file=${file('password', `${PASSWORD}\n`)}`;
  const keys = makeKeys();
  const jwt = '--auth-token=jwt,sign-method=ES256';
  const site = 'https://app.example';

  return [
    {
      title: '--initial-root-password-file turns authentication on before the first client',
      flags: [withRoot],
      admits: [asRoot(PASSWORD)],
      rejects: [anonymous, http('/v3/kv/range'), asRoot(''), asRoot('the first'), asRoot(`${PASSWORD}s`)],
    },
    {
      title: '--auth-token-ttl ends a simple token that is not used',
      flags: [withRoot, '--auth-token-ttl=1'],
      admits: [asRoot(PASSWORD, 100)],
      rejects: [asRoot(PASSWORD, 1500)],
    },
    {
      title: '--auth-token issues JSON web tokens that end after their ttl',
      flags: [withRoot, `${jwt},priv-key=${file('jwt.key', keys.privateKey)},ttl=3s`],
      admits: [asRoot(PASSWORD), signedWith(keys.privateKey)],
      rejects: [asRoot(PASSWORD, 3500), signedWith(makeKeys().privateKey)],
    },
    {
      title: '--auth-token with only a public key verifies tokens, and issues none',
      flags: [withRoot, `${jwt},pub-key=${file('jwt.pub', keys.publicKey)}`],
      admits: [signedWith(keys.privateKey)],
      rejects: [signedWith(makeKeys().privateKey), asRoot(PASSWORD)],
    },
    {
      title: 'a password is stored only as a hash of --bcrypt-cost',
      flags: ['--bcrypt-cost=5'],
      // The WAL has the hash in base64, as in etcd.
      admits: [storesForUser(btoa('$2a$05'))],
      rejects: [storesForUser(PASSWORD), storesForUser(btoa(PASSWORD))],
    },
    {
      title: 'a watch ends if its user loses a part of its range',
      flags: [withRoot],
      admits: [watchesAfterLoss('b')],
      rejects: [watchesAfterLoss('c')],
    },
    {
      title: '--auth-recheck-watches=false lets such a watch go on, and admits nobody else',
      flags: [withRoot, '--auth-recheck-watches=false'],
      admits: [watchesAfterLoss('c')],
      rejects: [anonymous],
    },
    {
      title: '--client-limits cuts off the users that it names',
      flags: [withRoot, '--client-limits=user:ann=0', '--client-limits=user:eve=0'],
      admits: [asReader('bob')],
      rejects: [asReader('ann'), asReader('eve')],
    },
    {
      title: 'without flags, pages of other sites are rejected, and profiles are off',
      flags: [],
      admits: [http('/v3/kv/range'), http('/debug/vars'), http('/ui/'), toHost('any.example'), reflection],
      rejects: [
        ...['/v3/kv/range', '/v3beta/kv/range', '/debug/vars'].map((path) => fromPage(site, path)),
        http('/debug/vars', { port: 'metrics', headers: { origin: site } }),
        http(PROFILE),
      ],
    },
    {
      title: '--enable-pprof serves profiles, but not to the pages of other sites',
      flags: ['--enable-pprof'],
      admits: [http(PROFILE)],
      rejects: [fromPage(site, PROFILE)],
    },
    {
      title: 'the metrics port serves the status pages, and not the API',
      flags: [],
      admits: ['/metrics', '/health'].map((path) => http(path, { port: 'metrics' })),
      rejects: ['/v3/kv/range', '/v3beta/kv/range', '/ui/'].map((path) => http(path, { port: 'metrics' })),
    },
    {
      title: '--cors admits only the pages of the sites that it lists',
      flags: [`--cors=https://first.example,${site}`],
      admits: [fromPage(site), fromPage('https://first.example')],
      rejects: ['https://other.example', 'http://app.example', `${site}:8443`, `${site}.other.example`, 'null'].map(
        (origin) => fromPage(origin),
      ),
    },
    {
      title: '--host-whitelist admits only the host names that it lists',
      flags: ['--host-whitelist=first.example,keel.example'],
      admits: [toHost('first.example'), toHost('keel.example:2379'), toHost('keel.example', '/metrics')],
      rejects: [
        ...['other.example', 'keel.example.other.example', 'my.keel.example'].map((host) => toHost(host)),
        toHost('other.example', '/metrics'),
      ],
    },
    {
      title: '--enable-grpc-gateway=false turns off the JSON gateway and the web UI',
      flags: ['--enable-grpc-gateway=false'],
      admits: [anonymous, reflection, http('/health')],
      rejects: [http('/v3/kv/range'), http('/v3beta/kv/range'), http('/ui/')],
    },
    {
      title: '--ui=false and --enable-grpc-reflection=false turn off the web UI and reflection',
      flags: ['--ui=false', '--enable-grpc-reflection=false'],
      admits: [anonymous, http('/v3/kv/range')],
      rejects: [http('/ui/'), reflection],
    },
    {
      title: '--max-request-bytes, --max-txn-ops and --max-concurrent-streams limit what a client may send',
      flags: ['--max-request-bytes=5000', '--max-txn-ops=3', '--max-concurrent-streams=7'],
      admits: [putOfBytes(4900), txnOfPuts(3), offersStreams(7)],
      rejects: [putOfBytes(5001), txnOfPuts(4), offersStreams(8)],
    },
    {
      title: '--audit-log-path records the key of a put, and not its value',
      flags: ['--audit-log-path={dir}/audit.log'],
      admits: [auditsPut('"the key"')],
      rejects: [auditsPut('the value'), auditsPut(btoa('the value'))],
    },
    {
      title: '--audit-log-rotation-config-json rotates the audit log when it is full',
      flags: ['--audit-log-path={dir}/audit.log', '--audit-log-rotation-config-json={"maxsize":1}'],
      admits: [rotatesAfter(1 << 20)],
      rejects: [rotatesAfter(1000)],
    },
  ];
}

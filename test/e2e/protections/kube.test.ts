// @module-tag extended
/** Each flag of `keel kube` that protects the API or its store, tried through the built program. */
import { createPublicKey, createSign, randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { RequestOptions } from 'node:https';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { kubeFlags } from '../../../src/cli/keel/kube/kube-flags.js';
import { RawClient } from '../../support/clients/raw-client.js';
import { PATIENCE_MS } from '../../support/time/until.js';
import type { CertFiles } from '../../support/tls/certificates.js';
import { Authority } from '../../support/tls/certificates.js';
import { asSystemCa, isAnswered, listenAs, pemsOf } from '../../support/tls/ends.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { Kube } from './support/kube.js';
import { startServer } from './support/server.js';
import type { Attempt, Protection } from './support/table.js';
import { testProtections, untried } from './support/table.js';

const DEFAULT = '/api/v1/namespaces/default';
const SECRETS = `${DEFAULT}/secrets`;
/** Discovery is open to every authenticated user, and to nobody else. */
const DISCOVERY = '/api';
const [ISSUER, AUDIENCE] = ['https://issuer.example', 'the-api'];

const ca = Authority.make();
const otherCa = Authority.make('other ca', join(ca.dir, 'other'));
afterAll(() => ca.remove());

function file(name: string, content: string | Buffer): string {
  writeFileSync(join(ca.dir, name), content);
  return join(ca.dir, name);
}

const issue = (name: string, by = ca, organization = 'people'): CertFiles =>
  by.issue(name, { commonName: name, organization, hosts: ['127.0.0.1'] });
const [own, ann, boss] = [issue('own'), issue('ann'), issue('boss', ca, 'system:masters')];
const stranger = issue('stranger', otherCa, 'system:masters');
const [signer, formerSigner] = [issue('signer'), issue('former signer')];
const TOKENS = ['of-ann,ann,1', 'of-boss,boss,2,"system:masters"', 'of-scheduler,system:kube-scheduler,3'];
const tokenFile = `--token-auth-file=${file('tokens.csv', TOKENS.join('\n'))}`;

const bearer = (token: string): RequestOptions => ({ headers: { authorization: `Bearer ${token}` } });

const get =
  (path: string, caller?: RequestOptions): Attempt<Kube> =>
  async (kube) =>
    (await kube.call(path, caller ?? kube.admin)).status === 200;

const create =
  (path: string, body: object, caller?: RequestOptions): Attempt<Kube> =>
  async (kube) =>
    (await kube.call(path, caller ?? kube.admin, { metadata: { generateName: 'a-' }, ...body })).status === 201;

const verifiedBy =
  ({ caFile }: Authority): Attempt<Kube> =>
  ({ port }) =>
    isAnswered(port, { ca: readFileSync(caFile) });

/** Tries a token of a ServiceAccount that the test signs itself. */
const signedBy =
  ({ key }: CertFiles, claims: object = {}): Attempt<Kube> =>
  async (kube) => {
    const created = await kube.call(`${DEFAULT}/serviceaccounts`, kube.admin, { metadata: { generateName: 'a-' } });
    const { name, uid } = JSON.parse(created.text).metadata;
    const payload = {
      ...{ iss: ISSUER, aud: [AUDIENCE], exp: Math.floor(Date.now() / 1000) + 3600 },
      sub: `system:serviceaccount:default:${name}`,
      'kubernetes.io': { namespace: 'default', serviceaccount: { name, uid } },
      ...claims,
    };
    const text = [{ alg: 'ES256' }, payload].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'));
    const signing = createSign('sha256').update(text.join('.'));
    const signature = signing.sign({ key: readFileSync(key), dsaEncoding: 'ieee-p1363' }, 'base64url');
    return get(DISCOVERY, bearer([...text, signature].join('.')))(kube);
  };

/** Creates a bootstrap token, and tries it with this secret. */
const bootstrapping =
  (secret: string): Attempt<Kube> =>
  async (kube) => {
    await kube.call('/api/v1/namespaces/kube-system/secrets', kube.admin, {
      metadata: { name: 'bootstrap-token-abcdef' },
      type: 'bootstrap.kubernetes.io/token',
      stringData: { 'token-id': 'abcdef', 'token-secret': 'a'.repeat(16), 'usage-bootstrap-authentication': 'true' },
    });
    return get(DISCOVERY, bearer(`abcdef.${secret}`))(kube);
  };

const pod = (securityContext: object): Attempt<Kube> =>
  create(`${DEFAULT}/pods`, { spec: { containers: [{ name: 'c', image: 'c', securityContext }] } });

/** Creates a Lease as the scheduler, whose role allows that, but does not let it block the deletion of an owner. */
const ownedLease = (blockOwnerDeletion: boolean): Attempt<Kube> => {
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Namespace', name: 'default', uid: '1', blockOwnerDeletion }];
  const lease = { metadata: { generateName: 'a-', ownerReferences } };
  return create('/apis/coordination.k8s.io/v1/namespaces/kube-system/leases', lease, bearer('of-scheduler'));
};

const storePortOf = (kube: Kube): number =>
  Number(/store is at \w+:\/\/127\.0\.0\.1:(\d+)/.exec(kube.process.log())![1]);

const atStore =
  (filesOf: (kube: Kube) => CertFiles | null): Attempt<Kube> =>
  (kube) => {
    const files = filesOf(kube);
    return isAnswered(storePortOf(kube), files === null ? {} : pemsOf(files));
  };

const storeClientOf = ({ dir }: Kube): CertFiles => ({
  cert: join(dir, 'data', 'pki', 'etcd', 'client.crt'),
  key: join(dir, 'data', 'pki', 'etcd', 'client.key'),
});

/** Creates an object, and tells whether a client of the store can read its data. */
const isReadableInStore =
  (plural: string): Attempt<Kube> =>
  async (kube) => {
    await kube.call(`${DEFAULT}/${plural}`, kube.admin, { metadata: { name: 'a' }, data: { a: 'c2VjcmV0' } });
    const client = new RawClient(`127.0.0.1:${storePortOf(kube)}`);
    const key = `/registry/${plural}/default/a`;
    const found = await client.call('KV/Range', 'RangeRequest', 'RangeResponse', { key }, PATIENCE_MS);
    client.close();
    if (!found.ok) throw new Error(found.error.message);
    return found.value.kvs[0].value.includes('c2VjcmV0');
  };

const ENCRYPTION = {
  apiVersion: 'apiserver.config.k8s.io/v1',
  kind: 'EncryptionConfiguration',
  resources: [
    {
      resources: ['secrets'],
      providers: [{ aesgcm: { keys: [{ name: 'first', secret: randomBytes(32).toString('base64') }] } }],
    },
  ],
};

mkdirSync(join(ca.dir, 'serving'));
file('serving/apiserver.crt', readFileSync(own.cert));
file('serving/apiserver.key', readFileSync(own.key));
const formerPublicKey = createPublicKey(readFileSync(formerSigner.key)).export({ type: 'spki', format: 'pem' });

const ROWS: readonly Protection<Kube>[] = [
  {
    title: 'without flags, a stranger gets only the version and the health checks',
    flags: [],
    admits: [get(SECRETS), get('/version', {}), get('/readyz', {}), bootstrapping('a'.repeat(16))],
    rejects: [get(DISCOVERY, {}), get(SECRETS, {}), get(SECRETS, pemsOf(stranger)), bootstrapping('b'.repeat(16))],
  },
  {
    title: '--client-ca-file and --token-auth-file admit their users, who need a role',
    flags: [`--client-ca-file=${ca.caFile}`, tokenFile, '--authorization-mode=Node,RBAC'],
    admits: [
      ...[pemsOf(ann), bearer('of-ann')].map((caller) => get(DISCOVERY, caller)),
      ...[pemsOf(boss), bearer('of-boss'), undefined].map((caller) => get(SECRETS, caller)),
    ],
    rejects: [
      ...[pemsOf(stranger), bearer('of-eve'), bearer('of-an')].map((caller) => get(DISCOVERY, caller)),
      ...[pemsOf(ann), bearer('of-ann')].map((caller) => get(SECRETS, caller)),
    ],
  },
  {
    title: '--authorization-mode=AlwaysAllow needs no role, but rejects strangers',
    flags: [tokenFile, '--authorization-mode=AlwaysAllow'],
    admits: [get(SECRETS, bearer('of-ann')), bootstrapping('a'.repeat(16))],
    rejects: [get('/version', {}), get(SECRETS, {}), get(SECRETS, bearer('of-eve'))],
  },
  {
    title: '--anonymous-auth=false rejects strangers',
    flags: ['--anonymous-auth=false'],
    admits: [get('/version')],
    rejects: [get('/version', {})],
  },
  {
    title: '--enable-bootstrap-token-auth=false rejects bootstrap tokens, and --ui=false turns off the web UI',
    flags: ['--enable-bootstrap-token-auth=false', '--ui=false'],
    admits: [get(DISCOVERY), get('/version', {})],
    rejects: [bootstrapping('a'.repeat(16)), get('/ui/')],
  },
  {
    title: 'the token of a ServiceAccount needs the given keys, issuer and audience',
    flags: [
      `--service-account-signing-key-file=${signer.key}`,
      `--service-account-key-file=${file('former.pub', formerPublicKey)}`,
      `--service-account-issuer=${ISSUER}`,
      `--api-audiences=another,${AUDIENCE}`,
    ],
    admits: [signedBy(signer), signedBy(formerSigner)],
    rejects: [
      signedBy(ann),
      signedBy(signer, { iss: 'https://kubernetes.default.svc' }),
      signedBy(signer, { aud: [ISSUER] }),
      signedBy(signer, { exp: 1 }),
    ],
  },
  {
    title: 'the API shows --tls-cert-file, and does not take its CA for that of the clients',
    flags: [`--tls-cert-file=${own.cert}`, `--tls-private-key-file=${own.key}`],
    admits: [verifiedBy(ca)],
    rejects: [verifiedBy(otherCa), get(DISCOVERY, pemsOf(boss))],
  },
  {
    title: 'the API shows the certificate in --cert-dir',
    flags: [`--cert-dir=${join(ca.dir, 'serving')}`],
    admits: [verifiedBy(ca)],
    rejects: [verifiedBy(otherCa)],
  },
  {
    title: '--allow-privileged=false and --enable-admission-plugins reject what they forbid',
    flags: [
      '--allow-privileged=false',
      '--enable-admission-plugins=OwnerReferencesPermissionEnforcement',
      tokenFile,
      // Without controllers, no namespace has the ServiceAccount that this plug-in requires of a pod.
      '--disable-admission-plugins=ServiceAccount',
    ],
    admits: [pod({}), ownedLease(false)],
    rejects: [pod({ privileged: true }), ownedLease(true)],
  },
  {
    title: "--embedded-client-url with https admits only the store's own client certificate",
    flags: ['--embedded-client-url=https://127.0.0.1:0', `--client-ca-file=${ca.caFile}`],
    admits: [atStore(storeClientOf)],
    rejects: [atStore(() => null), atStore(() => boss), (kube) => isAnswered(storePortOf(kube), kube.admin as object)],
  },
  {
    title: '--encryption-provider-config keeps the resources that it names from the clients of the store',
    flags: [
      `--encryption-provider-config=${file('encryption.json', JSON.stringify(ENCRYPTION))}`,
      '--embedded-client-url=http://127.0.0.1:0',
    ],
    admits: [isReadableInStore('configmaps'), get(`${SECRETS}/a`)],
    rejects: [isReadableInStore('secrets')],
  },
];

describe('keel kube:', () => testProtections(ROWS, ({ flags }) => Kube.start(flags)));

describe('keel kube with --etcd-servers', () => {
  const storeTls = [`--etcd-cafile=${ca.caFile}`, `--etcd-certfile=${ann.cert}`, `--etcd-keyfile=${ann.key}`];

  test('shows its certificate to the store, and logs in as --etcd-user', async () => {
    await using store = await startServer({
      hasTls: true,
      flags: [
        ...[`--cert-file=${own.cert}`, `--key-file=${own.key}`, `--trusted-ca-file=${ca.caFile}`, '--peer-auto-tls'],
        `--initial-root-password-file=${file('password', 'with:colon')}`,
      ],
    });
    const flags = [`--etcd-servers=https://127.0.0.1:${store.ports.client}`, ...storeTls];
    await using kube = await Kube.start([...flags, '--etcd-user=root:with:colon']);
    expect(await get(SECRETS)(kube)).toBe(true);
    await using locked = await Kube.spawn([...flags, '--etcd-user=root:with']);
    await expect(locked.process.ready()).rejects.toThrow('invalid user ID or password');
  });

  test('sends nothing to a store that --etcd-cafile does not verify', async () => {
    using impostor = await listenAs(stranger);
    await using _ = await Kube.spawn([`--etcd-servers=${impostor.url}`, ...storeTls], asSystemCa(otherCa));
    expect(await impostor.hearsClient).toBe(false);
  });
});

test('keel kube listens only on 127.0.0.1 by default', needsSystem('loopback'), async () => {
  await using kube = await Kube.start([]);
  const answers = await Promise.all(['127.0.0.1', '127.0.0.2'].map((host) => isAnswered(kube.port, { host })));
  expect(answers).toEqual([true, false]);
});

test('every flag of keel kube for authentication or authorization has a row', () => {
  const names = kubeFlags.filter(({ group }) => group === 'Authentication and authorization').map(({ name }) => name);
  expect(names).toContain('anonymous-auth');
  expect(untried(names, ROWS)).toEqual([]);
});

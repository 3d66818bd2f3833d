// @module-tag extended
import { execFile } from 'node:child_process';
import { createHash, X509Certificate } from 'node:crypto';
import { promisify } from 'node:util';
import { flattenedVerify } from 'jose';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { der } from '../../../src/base/pki/der.js';
import type { CertificateSigningRequest } from '../../../src/kube/api/api-types.js';
import { joinCommand } from '../../../src/kube/app/index.js';
import { expiryOf } from '../../../src/kube/controllers/certificates/cleaner.js';
import { KEEL_PROGRAM } from '../../support/programs/binaries.js';
import { until } from '../../support/time/until.js';
import { ApiClient } from '../support/api-client.js';
import { base64Of, COMMON_NAME, certificateRequest, ORGANIZATION } from '../support/certificate-request.js';
import { Plane } from '../support/plane.js';

const REQUESTS = '/apis/certificates.k8s.io/v1/certificatesigningrequests';
const SYSTEM = '/api/v1/namespaces/kube-system';
const CLUSTER_INFO = '/api/v1/namespaces/kube-public/configmaps/cluster-info';
const [CLIENT, SERVING] = ['kube-apiserver-client-kubelet', 'kubelet-serving'];
const MERGE = { 'content-type': 'application/merge-patch+json' };

let plane: Plane;
let api: ApiClient;
let token: string;
let line: string;

const bearer = (text: string) => ({ as: 'nobody', headers: { authorization: `Bearer ${text}` } }) as const;
const asNode = (name: string) => ({
  headers: { 'impersonate-user': `system:node:${name}`, 'impersonate-group': 'system:nodes' },
});
const dns = (name: string) => der(0x82, Buffer.from(name));
const ip = (address: string) => der(0x87, Buffer.from(address.split('.').map(Number)));
const subjectOf = (node: string): [string, string][] => [
  [ORGANIZATION, 'system:nodes'],
  [COMMON_NAME, `system:node:${node}`],
];

function submit(who: object, signer: string, subject: [string, string][], altNames: Buffer[] = [], usage?: string) {
  const usages = ['digital signature', usage ?? (signer === SERVING ? 'server auth' : 'client auth')];
  const spec = {
    signerName: `kubernetes.io/${signer}`,
    usages,
    request: base64Of(certificateRequest(subject, undefined, altNames)),
  };
  return api.call(`POST ${REQUESTS}`, { ...who, body: { metadata: { generateName: 'csr-' }, spec } });
}

async function request(...args: Parameters<typeof submit>): Promise<string> {
  const { status, text, json } = await submit(...args);
  expect(status, text).toBe(201);
  return json.metadata.name;
}

const statusOf = async (name: string) => (await api.call(`GET ${REQUESTS}/${name}`)).json.status;

async function issued(name: string): Promise<X509Certificate> {
  await until(async () => (await statusOf(name)).certificate !== undefined, 'a certificate');
  return new X509Certificate(Buffer.from((await statusOf(name)).certificate, 'base64'));
}

/** Requests are judged in their order, so an answer to a later one shows that this one was passed over. */
async function expectPending(name: string): Promise<void> {
  await issued(await request(asNode('later'), CLIENT, subjectOf('later')));
  expect(await statusOf(name)).toEqual({});
}

async function addToken(id: string, more: object = {}, type = 'bootstrap.kubernetes.io/token'): Promise<string> {
  const stringData = {
    'token-id': id,
    'token-secret': '0123456789abcdef',
    'usage-bootstrap-authentication': 'true',
    ...more,
  };
  await api.call(`POST ${SYSTEM}/secrets`, { body: { metadata: { name: `bootstrap-token-${id}` }, type, stringData } });
  return `${id}.0123456789abcdef`;
}

beforeAll(async () => {
  const controllers = ['kubeadm-objects', 'bootstrap-signer', 'token-cleaner'];
  controllers.push('certificatesigningrequest-signing', 'certificatesigningrequest-approving');
  plane = await Plane.start('embedded', { controllers, approvesServing: true });
  api = new ApiClient(plane);
  expect((await api.call(`GET ${CLUSTER_INFO}`)).status).toBe(404);
  ({ line } = await joinCommand(plane.kube.kubeconfig, 3_600_000));
  token = /--token (\S+)/.exec(line)![1]!;
  await until(
    async () => (await api.call(`GET ${CLUSTER_INFO}`, { as: 'nobody' })).status === 200,
    'the roles are known',
  );
});
afterAll(async () => {
  api?.close();
  await plane?.stop();
});

describe('keel kube join-command', () => {
  const keel = (...args: string[]) =>
    promisify(execFile)(process.execPath, [KEEL_PROGRAM, 'kube', 'join-command', ...args]);

  test('prints the address, a token and the hash of the authority, and warns of a loopback address', async () => {
    const hash = createHash('sha256')
      .update(api.ca.publicKey.export({ type: 'spki', format: 'der' }))
      .digest('hex');
    const { stdout, stderr } = await keel('--data-dir', `${plane.dir}/data`, '--ttl', '1h');
    const form = `^kubeadm join ${new URL(plane.kube.url).host} --token \\w{6}\\.\\w{16} --discovery-token-ca-cert-hash sha256:${hash}\n$`;
    expect(stdout).toMatch(new RegExp(form));
    expect(stderr).toContain('--bind-address');
  });

  test('refuses a token that would never expire', async () => {
    await expect(keel('--ttl', '0')).rejects.toMatchObject({ code: 2, stderr: expect.stringContaining('--ttl') });
  });

  test("leaves an administrator's change of the kubelets' configuration alone", async () => {
    const path = `${SYSTEM}/configmaps/kubelet-config`;
    expect((await api.call(`GET ${path}`)).json.data.kubelet).toContain('- 10.96.0.10');
    await api.call(`PATCH ${path}`, { headers: MERGE, body: '{"data":{"kubelet":"mine"}}' });
    await api.call(`DELETE ${CLUSTER_INFO}`);
    await joinCommand(plane.kube.kubeconfig, 3_600_000);
    expect((await api.call(`GET ${path}`)).json.data.kubelet).toBe('mine');
  });
});

describe('a bootstrap token', () => {
  test('signs cluster-info, which anybody may read', async () => {
    const [id, secret] = token.split('.');
    const { data } = (await api.call(`GET ${CLUSTER_INFO}`, { as: 'nobody' })).json;
    const [header, , signature] = data[`jws-kubeconfig-${id}`].split('.');
    const jws = { protected: header, payload: Buffer.from(data.kubeconfig).toString('base64url'), signature };
    expect((await flattenedVerify(jws, Buffer.from(secret!))).protectedHeader).toEqual({ alg: 'HS256', kid: id });
  });

  test('reads what kubeadm needs, and nothing else', async () => {
    const status = async (path: string) => (await api.call(`GET ${path}`, bearer(token))).status;
    for (const name of ['kubeadm-config', 'kubelet-config']) {
      await until(async () => (await status(`${SYSTEM}/configmaps/${name}`)) === 200, `${name} is readable`);
    }
    for (const path of [`${SYSTEM}/secrets`, `${SYSTEM}/configmaps`, '/api/v1/pods', '/api/v1/nodes'])
      expect(await status(path)).toBe(403);
  });

  test.each([
    ['has expired', 'aaaaa1', { expiration: '2020-01-01T00:00:00Z' }],
    ['has an unreadable expiration', 'aaaaa2', { expiration: 'May 2999' }],
    ['is not for authentication', 'aaaaa3', { 'usage-bootstrap-authentication': 'false' }],
    ['names a foreign group', 'aaaaa4', { 'auth-extra-groups': 'system:masters' }],
    ['has another secret', 'aaaaa5', { 'token-secret': 'fedcba9876543210' }],
    ['has another id', 'aaaaa6', { 'token-id': 'bbbbbb' }],
    ['is a Secret of another type', 'aaaaa7', {}, 'Opaque'],
  ])('is refused if it %s', async (_, id, more, type?: string) => {
    expect((await api.call('GET /api', bearer(await addToken(id, more, type)))).status).toBe(401);
  });

  test('is refused as soon as it is deleted, and loses its signature', async () => {
    const gone = await addToken('gone00', { 'usage-bootstrap-signing': 'true' });
    const isSigned = async () => (await api.call(`GET ${CLUSTER_INFO}`)).text.includes('jws-kubeconfig-gone00');
    await until(isSigned, 'the signature');
    expect((await api.call('GET /api', bearer(gone))).status).toBe(200);
    await api.call(`DELETE ${SYSTEM}/secrets/bootstrap-token-gone00`);
    expect((await api.call('GET /api', bearer(gone))).status).toBe(401);
    await until(async () => !(await isSigned()), 'no signature');
  });

  test('is deleted when it expires', async () => {
    await addToken('soon00', { expiration: new Date(Date.now() + 200).toISOString() });
    await until(
      async () => (await api.call(`GET ${SYSTEM}/secrets/bootstrap-token-soon00`)).status === 404,
      'its deletion',
    );
  });

  test("gets a new node's client certificate", async () => {
    const certificate = await issued(await request(bearer(token), CLIENT, subjectOf('new')));
    expect([certificate.subject, certificate.keyUsage]).toEqual([
      'O=system:nodes\nCN=system:node:new',
      ['1.3.6.1.5.5.7.3.2'],
    ]);
  });

  test('gets no other certificate, nor that of a working node', async () => {
    const status = {
      conditions: [{ type: 'Ready', status: 'True' }],
      addresses: [{ type: 'InternalIP', address: '203.0.113.1' }],
    };
    await api.call('POST /api/v1/nodes', { body: { metadata: { name: 'working' }, status } });
    // This one is issued only once the controller knows the node.
    await issued(await request(asNode('working'), SERVING, subjectOf('working'), [dns('working')]));
    await expectPending(await request(bearer(token), CLIENT, subjectOf('working')));
    await expectPending(await request(bearer(token), CLIENT, [...subjectOf('new'), [ORGANIZATION, 'system:masters']]));
    await expectPending(await request(bearer(token), 'kube-apiserver-client', subjectOf('new')));
    await expectPending(await request(bearer(token), SERVING, subjectOf('working'), [dns('working')]));
  });
});

describe("a node's certificates", () => {
  beforeAll(async () => {
    const addresses = ['203.0.113.7', '127.0.0.1'].map((address) => ({ type: 'InternalIP', address }));
    await api.call('POST /api/v1/nodes', { body: { metadata: { name: 'n' }, status: { addresses } } });
  });

  test('are renewed by that node, and by no other', async () => {
    await issued(await request(asNode('n'), CLIENT, subjectOf('n')));
    expect((await submit(asNode('n'), CLIENT, subjectOf('other'))).json.message).toContain(
      'can only create a node CSR with CN=system:node:n',
    );
  });

  test('are approved by the flag for its own name and address alone', async () => {
    const certificate = await issued(
      await request(asNode('n'), SERVING, subjectOf('n'), [dns('n'), ip('203.0.113.7')]),
    );
    expect([certificate.subjectAltName, certificate.keyUsage]).toEqual([
      'DNS:n, IP Address:203.0.113.7',
      ['1.3.6.1.5.5.7.3.1'],
    ]);
    for (const foreign of [ip('203.0.113.8'), dns('other'), ip('127.0.0.1')]) {
      await expectPending(await request(asNode('n'), SERVING, subjectOf('n'), [dns('n'), foreign]));
    }
  });

  test.each<[string, ...Parameters<typeof submit>]>([
    ['subject organization is not system:nodes', {}, CLIENT, [[COMMON_NAME, 'system:node:n']]],
    [
      'subject common name does not begin with system:node:',
      {},
      CLIENT,
      [
        [ORGANIZATION, 'system:nodes'],
        [COMMON_NAME, 'jane'],
      ],
    ],
    ['subject has several common names', {}, CLIENT, [...subjectOf('n'), [COMMON_NAME, 'jane']]],
    ['subjectAltNames are not allowed', {}, CLIENT, subjectOf('n'), [dns('n')]],
    ['invalid usage for server certificate: client auth', {}, SERVING, subjectOf('n'), [dns('n')], 'client auth'],
    ['DNS or IP subjectAltName is required', {}, SERVING, subjectOf('n')],
    [
      'only DNS and IP subjectAltNames are allowed',
      {},
      SERVING,
      subjectOf('n'),
      [dns('n'), der(0x81, Buffer.from('a@b'))],
    ],
    [
      'subjectAltName kubernetes.default.svc could name the API server',
      {},
      SERVING,
      subjectOf('n'),
      [dns('kubernetes.default.svc')],
    ],
  ])('fail in spite of an approval: %s', async (message, ...args) => {
    const name = await request(...args);
    const body = '{"status":{"conditions":[{"type":"Approved","status":"True"}]}}';
    await api.call(`PATCH ${REQUESTS}/${name}/approval`, { headers: MERGE, body });
    await until(async () => (await statusOf(name)).conditions.length > 1, 'the failure');
    expect(await statusOf(name)).toMatchObject({ conditions: [{ type: 'Approved' }, { type: 'Failed', message }] });
  });
});

test('a certificate request is kept for an hour after its answer, and for a day without one', () => {
  const hours = (type: string, certificate?: string) => {
    const status = { certificate, conditions: [{ type, status: 'True', lastUpdateTime: '1970-01-01T02:00:00Z' }] };
    return (
      expiryOf({ metadata: { creationTimestamp: '1970-01-01T00:00:00Z' }, status } as CertificateSigningRequest) /
      3_600_000
    );
  };
  expect([hours('Approved', 'x'), hours('Denied'), hours('Failed'), hours('Approved')]).toEqual([3, 3, 3, 24]);
});

/** Writes that need a second permission, besides that for their verb and path. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Loose } from '../../../../src/kube/api/object.js';
import { base64Of, certificateRequest } from '../../support/certificate-request.js';
import { playTrials } from '../../support/differential/access/play.js';
import { create } from '../../support/differential/access/scene.js';
import { APPLY, Client, MERGE, TOKEN_FILE } from '../../support/differential/servers.js';
import { Plane } from '../../support/plane.js';

const RBAC = 'rbac.authorization.k8s.io';
const clientOf = ({ kube }: Plane) => new Client(Number(new URL(kube.url).port));
let plane: Plane;
let admin: Client;
let users = 0;

beforeAll(async () => {
  plane = await Plane.start('embedded', { controllers: [], tokenFile: TOKEN_FILE });
  admin = clientOf(plane);
  await create(admin, '/api/v1/namespaces', { metadata: { name: 'differential' } });
});
afterAll(() => plane?.stop());

/** @returns the headers of a new user who has these rules */
async function userWith(...rules: (readonly [verbs: string, group: string, resource: string, name?: string])[]) {
  const id = `user-${users++}`;
  const role = rules.map(([verbs, group, resource, name]) => ({
    ...{ verbs: verbs.split(' '), apiGroups: [group], resources: [resource] },
    ...(name && { resourceNames: [name] }),
  }));
  const grants = [{ namespace: '', kind: 'ClusterRole', role } as const];
  await playTrials(admin, new Map(), [{ id, user: { name: id }, grants, requests: [] }]);
  return { 'impersonate-user': id };
}

const codeOf = async (...request: Parameters<Client['call']>) => (await admin.call(...request)).code;

test('an apply or a PUT creates an object only with the verb create, which a role may limit to its name', async () => {
  const changer = await userWith(['patch update', '', '*']);
  const maker = await userWith(['patch update', '', '*'], ['create', '', '*', 'mine']);
  for (const [method, kind, plural, type] of [
    ['PATCH', 'Secret', 'secrets', APPLY],
    ['PUT', 'Endpoints', 'endpoints', {}],
  ] as const) {
    const path = (name: string) => `/api/v1/namespaces/default/${plural}/${name}?fieldManager=test`;
    const write = (user: object, name: string, query = '') =>
      codeOf(method, path(name) + query, { apiVersion: 'v1', kind, metadata: { name } }, { ...user, ...type });
    expect(await write(changer, 'mine')).toBe(403);
    expect(await write(changer, 'mine', '&dryRun=All')).toBe(403);
    expect(await codeOf('GET', path('mine'))).toBe(404);
    expect(await write(maker, 'other')).toBe(403);
    expect(await write(maker, 'mine')).toBe(201);
    expect(await write(changer, 'mine')).toBe(200);
  }
});

test('escalate for one name does not count for a POST, whose path has no name', async () => {
  const user = await userWith(['create update', RBAC, 'clusterroles'], ['escalate', RBAC, 'clusterroles', 'strong']);
  const role = { metadata: { name: 'strong' }, rules: [{ verbs: ['*'], apiGroups: ['*'], resources: ['*'] }] };
  expect(await codeOf('POST', `/apis/${RBAC}/v1/clusterroles`, role, user)).toBe(403);
  expect(await codeOf('PUT', `/apis/${RBAC}/v1/clusterroles/strong`, role, user)).toBe(201);
});

test('every write to the approval of a certificate request needs approve on its signer', async () => {
  const group = 'certificates.k8s.io';
  const path = `/apis/${group}/v1/certificatesigningrequests`;
  const spec = { signerName: 'example.com/a', usages: ['client auth'], request: base64Of(certificateRequest()) };
  await create(admin, path, { metadata: { name: 'r' }, spec });
  const patch = ['patch', group, 'certificatesigningrequests/approval'] as const;
  const label = (user: object) =>
    codeOf('PATCH', `${path}/r/approval`, { metadata: { labels: { a: 'b' } } }, { ...user, ...MERGE });
  expect(await label(await userWith(patch))).toBe(403);
  expect(await label(await userWith(patch, ['approve', group, 'signers', 'example.com/a']))).toBe(200);
});

test("the allocation of a ResourceClaim, and each driver's devices, need a permission of their own", async () => {
  const group = 'resource.k8s.io';
  const path = `/apis/${group}/v1/namespaces/default/resourceclaims`;
  const requests = [{ name: 'one', exactly: { deviceClassName: 'gpu' } }];
  await create(admin, path, { metadata: { name: 'c' }, spec: { devices: { requests } } });
  const own = ['patch', group, 'resourceclaims/status'] as const;
  const write = (user: object, status: Loose) => codeOf('PATCH', `${path}/c/status`, { status }, { ...user, ...MERGE });
  const device = { driver: 'example.com', pool: 'p', device: 'd' };
  const allocation = {
    devices: { results: [{ ...device, request: 'one' }] },
    nodeSelector: { nodeSelectorTerms: [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['a'] }] }] },
  };
  expect(await write(await userWith(own), { allocation })).toBe(422);
  expect(await write(await userWith(own, ['patch', group, 'resourceclaims/binding']), { allocation })).toBe(200);
  const driver = (verb: string, name: string) => userWith(own, [verb, group, 'resourceclaims/driver', name]);
  expect(await write(await driver('arbitrary-node:patch', 'example.org'), { devices: [device] })).toBe(422);
  expect(await write(await driver('associated-node:patch', 'example.com'), { devices: [device] })).toBe(422);
  expect(await write(await driver('arbitrary-node:patch', 'example.com'), { devices: [device] })).toBe(200);
  expect(await write(await userWith(own), { devices: null })).toBe(422);
});

test('a GET to exec without the verb create does not tell whether the pod exists', async () => {
  const path = '/api/v1/namespaces/default/pods/absent/exec?command=true&stdout=true';
  expect(await codeOf('GET', path, undefined, await userWith(['get', '', 'pods/exec']))).toBe(403);
  expect(await codeOf('GET', path)).toBe(404);
});

test('AlwaysAllow admits only users who have logged in, even if anonymous requests are asked for', async () => {
  const options = { controllers: [], tokenFile: TOKEN_FILE, authorization: 'AlwaysAllow', anonymous: true } as const;
  const open = await Plane.start('embedded', options);
  try {
    const client = clientOf(open);
    expect((await client.call('GET', '/api/v1/secrets')).code).toBe(200);
    expect((await client.call('GET', '/api/v1/secrets', undefined, { authorization: '' })).code).toBe(401);
  } finally {
    await open.stop();
  }
});

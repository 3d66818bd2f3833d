// @module-tag extended
/** Users with rights in one namespace, or on one object, who try to get beyond. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '../../../support/time/until.js';
import { ApiClient } from '../../support/api-client.js';
import { Plane } from '../../support/plane.js';

const RBAC = 'rbac.authorization.k8s.io';
const SECRETS = '/api/v1/namespaces/other/secrets';

let plane: Plane;
let api: ApiClient;

/** Asks as somebody, in the groups that everybody has. */
const as = (user: string, line: string, body?: object, headers: Record<string, string> = {}) =>
  api.call(line, { headers: { 'impersonate-user': user, ...headers }, ...(body && { body }) });

async function make(path: string, body: object): Promise<any> {
  const answer = await api.call(`POST ${path}`, { body });
  expect(answer.status, answer.text).toBe(201);
  return answer.json;
}

/** Binds a user in a namespace. */
const bind = (namespace: string, user: string, kind: string, name: string) =>
  make(`/apis/${RBAC}/v1/namespaces/${namespace}/rolebindings`, {
    metadata: { name: `${user}-${name}` },
    roleRef: { apiGroup: RBAC, kind, name },
    subjects: [{ apiGroup: RBAC, kind: 'User', name: user }],
  });

/** Roles and bindings count when the server has heard of them. */
const soon = (user: string, line: string) =>
  until(async () => (await as(user, line)).status === 200, `${user} may ${line}`);

beforeAll(async () => {
  plane = await Plane.start('embedded', { tokenFile: 'token-alice,alice,1\ntoken-adam,adam,2\n' });
  api = new ApiClient(plane);
  for (const name of ['dev', 'other']) await make('/api/v1/namespaces', { metadata: { name } });
  for (const name of ['s', 's2']) await make(SECRETS, { metadata: { name }, stringData: { pw: name } });
  await make(`/apis/${RBAC}/v1/namespaces/other/roles`, {
    metadata: { name: 'one' },
    rules: [
      {
        apiGroups: [''],
        resources: ['secrets'],
        resourceNames: ['s'],
        verbs: ['get', 'list', 'watch', 'deletecollection'],
      },
    ],
  });
  await bind('other', 'bob', 'Role', 'one');
  await bind('dev', 'alice', 'ClusterRole', 'edit');
  await bind('dev', 'adam', 'ClusterRole', 'admin');
  await soon('adam', `GET /apis/${RBAC}/v1/namespaces/dev/roles`);
  await soon('bob', `GET ${SECRETS}/s`);
  await soon('alice', 'GET /api/v1/namespaces/dev/secrets');
});
afterAll(async () => {
  api?.close();
  await plane?.stop();
});

test('access to one named Secret exposes no other through a selector', async () => {
  expect((await as('bob', `GET ${SECRETS}?fieldSelector=metadata.name%3Ds`)).json.items).toHaveLength(1);
  expect((await as('bob', `GET ${SECRETS}?fieldSelector=metadata.name%3Ds2`)).status).toBe(403);
  const watch = '/api/v1/watch/namespaces/other/secrets/s?timeoutSeconds=1';
  expect((await as('bob', `GET ${watch}`)).text).toMatch(/"name":"s"/);
  for (const selector of ['metadata.name%3Ds2', 'metadata.name!%3Ds', 'type%3DOpaque']) {
    expect((await as('bob', `GET ${watch}&fieldSelector=${selector}`)).json).toMatchObject({
      code: 400,
      message: "fieldSelector metadata.name doesn't match requested name",
    });
  }
});

const account = 'system:serviceaccount:dev:default';
const role = (name: string, verbs: string[]) => ({
  metadata: { name },
  rules: [{ apiGroups: ['*'], resources: ['*'], verbs }],
});
const roleRef = { apiGroup: RBAC, kind: 'ClusterRole', name: 'cluster-admin' };
interface Attempt {
  readonly user: string;
  readonly line: string;
  readonly body?: object;
  readonly headers?: Record<string, string>;
}

const ROLES = `/apis/${RBAC}/v1/namespaces/dev/roles`;
const BINDINGS = `/apis/${RBAC}/v1/namespaces/dev/rolebindings`;
const asked = (headers: Record<string, string>): Attempt => ({ user: 'alice', line: `GET ${SECRETS}`, headers });
const alice = (line: string, body?: object): Attempt => ({ user: 'alice', line, ...(body && { body }) });
const adam = (line: string, body: object): Attempt => ({ user: 'adam', line, body });
const TRIES: Readonly<Record<string, Attempt>> = {
  'acts as an account elsewhere': asked({ 'impersonate-user': 'system:serviceaccount:other:default' }),
  'adds a group to an account': asked({ 'impersonate-user': account, 'impersonate-group': 'system:masters' }),
  'acts as what only looks like an account': asked({ 'impersonate-user': `${account}/x` }),
  'says who he is like a proxy': asked({ 'x-remote-user': 'admin', 'x-remote-group': 'system:masters' }),
  'asks for a token elsewhere': alice('POST /api/v1/namespaces/kube-system/serviceaccounts/default/token', {}),
  'leads a path elsewhere': alice('GET /api/v1/namespaces/dev%2F..%2Fother/secrets/s'),
  'puts a pod on a node': alice('POST /api/v1/namespaces/dev/bindings', { metadata: { name: 'p' } }),
  'writes a status': alice('PUT /api/v1/namespaces/dev/pods/p/status', {}),
  'loosens the namespace': adam('PUT /api/v1/namespaces/dev', { metadata: { name: 'dev' } }),
  'ends the namespace early': adam('PUT /api/v1/namespaces/dev/finalize', { metadata: { name: 'dev' } }),
  'makes a role of everything': adam(`POST ${ROLES}`, role('all', ['*'])),
  'makes a role that may escalate': adam(`POST ${ROLES}`, role('up', ['bind', 'escalate'])),
  'binds himself to the greatest role': adam(`POST ${BINDINGS}`, { metadata: { name: 'b' }, roleRef }),
  'does so by a PUT': adam(`PUT ${BINDINGS}/b`, { metadata: { name: 'b' }, roleRef }),
};

test.each(Object.entries(TRIES))(
  'an editor or admin of one namespace gains no access when the user %s',
  async (_, { user, line, body, headers }) => {
    const { status, text } = await api.call(line, {
      as: 'nobody',
      headers: { authorization: `Bearer token-${user}`, ...headers },
      ...(body && { body }),
    });
    expect(status, text).toBe(403);
  },
);

test('deletecollection needs permission for the whole collection, and honours selectors', async () => {
  expect((await as('bob', `DELETE ${SECRETS}?fieldSelector=metadata.name%3Ds`)).status).toBe(403);
  expect((await api.call(`GET ${SECRETS}`)).json.items).toHaveLength(2);
  const path = '/api/v1/namespaces/dev/configmaps';
  for (const name of ['a', 'b']) await make(path, { metadata: { name } });
  expect((await as('alice', `DELETE ${path}?fieldSelector=metadata.name%3Da`)).json.items).toHaveLength(1);
  expect((await as('alice', `GET ${path}/b`)).status).toBe(200);
});

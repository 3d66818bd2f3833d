// @module-tag extended
/** What webhooks, policies and watches see of a whole server. `npm run suite -- kube-differential --sequences` tries more. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { encodeProtobuf } from '../../../src/kube/api/encoding/protobuf-writer.js';
import { sourceTexts } from '../../../src/kube/api/json-value.js';
import { ApiClient } from '../support/api-client.js';
import { Plane } from '../support/plane.js';
import { patching, WebhookServer } from '../support/webhook-server.js';

const CORE = '/api/v1/namespaces/default';
const ADMISSION = '/apis/admissionregistration.k8s.io/v1';
const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const PROTOBUF = 'application/vnd.kubernetes.protobuf';
const MERGE = { 'content-type': 'application/merge-patch+json' };
const STRATEGIC = { 'content-type': 'application/strategic-merge-patch+json' };

let plane: Plane;
let api: ApiClient;
let hook: WebhookServer;
beforeAll(async () => {
  const options = { controllers: [], disableAdmission: ['ServiceAccount'], loopbackServices: true };
  plane = await Plane.start('embedded', options);
  api = new ApiClient(plane);
  hook = await WebhookServer.start(['hook.default.svc']);
  // All webhooks of this file are behind this Service, which lists no port.
  await create(`${CORE}/services`, 'hook', { spec: { type: 'ExternalName', externalName: 'localhost' } });
});
afterEach(() => api.call(`DELETE ${ADMISSION}/mutatingwebhookconfigurations`));
afterAll(async () => {
  api.close();
  await Promise.all([plane.stop(), hook.stop()]);
});

async function create(path: string, name: string, body: object = {}) {
  const answer = await api.call(`POST ${path}`, { body: { metadata: { name }, ...body } });
  expect(answer.status, answer.text).toBe(201);
  return answer.json;
}

const pod = (name: string, spec: object = {}) =>
  create(`${CORE}/pods`, name, { spec: { containers: [{ name: 'c', image: 'c' }], ...spec } });
const reviews = () =>
  hook.requests.map(({ operation, resource, subResource = '' }) => `${operation} ${resource.resource}/${subResource}`);

/** Sends all further writes of these resources to the webhook. */
async function intercept(resources: string[], answer: WebhookServer['answer'] = () => ({ allowed: true })) {
  const path = `/${resources.join().replace(/\W/g, '')}${hook.paths.length}`;
  const service = { namespace: 'default', name: 'hook', port: hook.port, path };
  const rules = [{ operations: ['*'], apiGroups: ['*'], apiVersions: ['*'], resources: [...resources, 'secrets'] }];
  const common = { name: 'hook.example.com', admissionReviewVersions: ['v1'], sideEffects: 'None', rules };
  await create(`${ADMISSION}/mutatingwebhookconfigurations`, 'hook', {
    webhooks: [{ ...common, clientConfig: { service, caBundle: hook.caBundle } }],
  });
  const probe = () => api.call(`POST ${CORE}/secrets?dryRun=All`, { body: { metadata: { name: 'probe' } } });
  await expect.poll(() => probe().then(() => hook.paths.at(-1))).toContain(path);
  hook.requests.length = 0;
  hook.answer = answer;
}

/** Installs a CRD of the group example.com. @returns the path of its objects */
async function define(kind: string, ...schemas: object[]): Promise<string> {
  const plural = `${kind.toLowerCase()}s`;
  const versions = schemas.map((properties, i) => ({
    ...{ name: `v${i + 1}`, served: true, storage: i === 0 },
    schema: { openAPIV3Schema: { type: 'object', properties } },
  }));
  const spec = { group: 'example.com', scope: 'Namespaced', names: { kind, plural }, versions };
  await create(DEFINITIONS, `${plural}.example.com`, { spec });
  const path = `/apis/example.com/v1/namespaces/default/${plural}`;
  await expect.poll(async () => (await api.call(`GET ${path}`)).status).toBe(200);
  return path;
}

async function undefine(plural: string): Promise<void> {
  await api.call(`DELETE ${DEFINITIONS}/${plural}.example.com`);
  await expect.poll(async () => (await api.call(`GET /apis/example.com/v1/${plural}`)).status).toBe(404);
}

const INTEGER = { type: 'integer' };

describe('admission', () => {
  test('sees an eviction once, and neither its condition nor its deletion', async () => {
    await pod('evicted', { nodeName: 'somewhere' });
    await intercept(['pods/*']);
    await create(`${CORE}/pods/evicted/eviction`, 'evicted');
    expect(reviews()).toEqual(['CREATE pods/eviction']);
    const { metadata, status } = (await api.call(`GET ${CORE}/pods/evicted`)).json;
    expect([metadata.deletionGracePeriodSeconds, status.conditions[0].type]).toEqual([30, 'DisruptionTarget']);
  });

  test('sees a binding as the resource by which it came', async () => {
    await Promise.all([pod('one'), pod('two')]);
    await intercept(['pods/*', 'bindings']);
    await create(`${CORE}/pods/one/binding`, 'one', { target: { name: 'n' } });
    await create(`${CORE}/bindings`, 'two', { target: { name: 'n' } });
    expect(reviews()).toEqual(['CREATE pods/binding', 'CREATE bindings/']);
  });

  test('is not asked about the objects that go with their CRD', async () => {
    await create(await define('Guarded', {}), 'g', { apiVersion: 'example.com/v1', kind: 'Guarded' });
    await intercept(['guardeds'], () => ({ allowed: false }));
    await undefine('guardeds');
    hook.answer = () => ({ allowed: true });
    expect(reviews()).toEqual([]);
  });

  test('is asked once about a write that it refuses', async () => {
    const watch = await api.watch(`${CORE}/configmaps?watch=true`);
    await create(`${CORE}/configmaps`, 'guarded');
    await watch.count(1);
    await intercept(['configmaps'], () => ({ allowed: false }));
    await api.call(`DELETE ${CORE}/configmaps/guarded`);
    hook.answer = () => ({ allowed: true });
    expect(reviews()).toEqual(['DELETE configmaps/']);
  });

  test('sees the grace period of a pod, and is not asked again while it runs', async () => {
    await pod('graceful', { nodeName: 'somewhere' });
    await intercept(['pods']);
    for (const _ of [1, 2]) await api.call(`DELETE ${CORE}/pods/graceful`);
    expect(hook.requests.map(({ options }) => options.gracePeriodSeconds)).toEqual([30]);
  });

  test('mutates a new object before it has a uid or a generated name', async () => {
    await intercept(['configmaps']);
    await create(`${CORE}/configmaps`, '', { metadata: { generateName: 'drawn-' } });
    expect(hook.requests[0]).not.toHaveProperty('name');
    expect(Object.keys(hook.requests[0]!.object.metadata)).not.toContain('uid');
    expect(Object.keys(hook.requests[0]!.object.metadata)).not.toContain('name');
  });

  test('cannot change the status in a write of the object itself', async () => {
    await pod('kept');
    await intercept(['pods'], () => patching({ op: 'add', path: '/status/phase', value: 'Running' }));
    const body = { metadata: { labels: { a: 'b' } } };
    const { json } = await api.call(`PATCH ${CORE}/pods/kept`, { headers: MERGE, body });
    hook.answer = () => ({ allowed: true });
    expect([json.metadata.labels.a, json.status.phase]).toEqual(['b', 'Pending']);
  });

  test("reads a policy's parameters in their version, also after their CRD is installed again", async () => {
    const install = async (max: number) =>
      create(await define('Limit', { max: INTEGER }, {}), 'l', { apiVersion: 'example.com/v1', kind: 'Limit', max });
    const resourceRules = [{ apiGroups: [''], apiVersions: ['v1'], operations: ['*'], resources: ['serviceaccounts'] }];
    await install(1);
    await create(`${ADMISSION}/validatingadmissionpolicies`, 'p', {
      spec: {
        paramKind: { apiVersion: 'example.com/v1', kind: 'Limit' },
        matchConstraints: { resourceRules },
        validations: [{ expression: 'false', messageExpression: '"at most " + string(params.max)' }],
      },
    });
    await create(`${ADMISSION}/validatingadmissionpolicybindings`, 'p', {
      spec: { policyName: 'p', validationActions: ['Deny'], paramRef: { name: 'l', parameterNotFoundAction: 'Deny' } },
    });
    const refusal = async () =>
      (await api.call(`POST ${CORE}/serviceaccounts?dryRun=All`, { body: { metadata: { name: 'a' } } })).text;
    await expect.poll(refusal).toContain('at most 1');
    await undefine('limits');
    await install(3);
    await expect.poll(refusal).toContain('at most 3');
  });
});

test('a watch of custom resources ends when their schema changes, so that it misses no new field', async () => {
  const watch = await api.watch(`${await define('Growing', {})}?watch=true`);
  const body = [{ op: 'add', path: '/spec/versions/0/schema/openAPIV3Schema/properties', value: { size: INTEGER } }];
  const headers = { 'content-type': 'application/json-patch+json' };
  await api.call(`PATCH ${DEFINITIONS}/growings.example.com`, { headers, body });
  await watch.until(({ ended }) => ended === 'clean');
});

test('a watch of custom resources shows their deletion before it ends with their CRD', async () => {
  const path = await define('Passing', {});
  const watch = await api.watch(`${path}?watch=true`);
  await create(path, 'p', { apiVersion: 'example.com/v1', kind: 'Passing' });
  await undefine('passings');
  await watch.until(({ ended }) => ended !== null);
  expect(watch.events.map(({ type }) => type)).toEqual(['ADDED', 'DELETED']);
});

test('a second deletion may choose another propagation policy', async () => {
  await create(`${CORE}/configmaps`, '', { metadata: { name: 'held', finalizers: ['example.com/hold'] } });
  const remove = async (policy: string) =>
    (await api.call(`DELETE ${CORE}/configmaps/held?propagationPolicy=${policy}`)).json.metadata.finalizers;
  expect(await remove('Orphan')).toEqual(['example.com/hold', 'orphan']);
  expect(await remove('Foreground')).toEqual(['example.com/hold', 'foregroundDeletion']);
  expect(await remove('Background')).toEqual(['example.com/hold']);
});

test('a subresource that a CRD lacks is reported as an object that is not found', async () => {
  const { json } = await api.call(`GET ${await define('Plain', {})}/p/status`);
  expect(json.message).toBe('plains.example.com "p" not found');
});

describe('a resize', () => {
  const resize = (name: string, container: string, cpu: string) =>
    api.call(`PATCH ${CORE}/pods/${name}/resize`, {
      headers: STRATEGIC,
      body: { spec: { containers: [{ name: container, ...(cpu && { resources: { requests: { cpu } } }) }] } },
    });

  test('that names an unknown container is invalid', async () => {
    await pod('whole', { resources: { limits: { cpu: '2' } } });
    expect((await resize('whole', 'other', '1')).status).toBe(422);
    expect((await resize('whole', 'other', '')).status).toBe(422);
  });

  test('beyond all that the node has is forbidden', async () => {
    await create('/api/v1/nodes', 'small', { status: { capacity: { cpu: '4' } } });
    const containers = [{ name: 'c', image: 'c', resources: { requests: { cpu: '1' } } }];
    await pod('growing', { nodeName: 'small', containers });
    expect((await resize('growing', 'c', '4')).status).toBe(200);
    expect((await resize('growing', 'c', '5')).json).toMatchObject({
      code: 403,
      message: expect.stringContaining('cpu, requested: 5000, allocatable: 4000'),
    });
  });
});

describe('JSON that Kubernetes stores unread', () => {
  const SENT = '{ "run": "a && b > c\u2028", "10": 1.0, "9": [1e3, "\\u00e9 \\" }"], "data": {} }';
  const RETURNED = '{"run":"a \\u0026\\u0026 b \\u003e c\\u2028","10":1.0,"9":[1e3,"\\u00e9 \\" }"],"data":{}}';
  const REVISIONS = '/apis/apps/v1/namespaces/default/controllerrevisions';
  const expectReturned = async (path: string) => {
    for (const accept of ['application/json', PROTOBUF]) {
      expect((await api.call(`GET ${path}`, { headers: { accept } })).text, accept).toContain(RETURNED);
    }
  };

  test.each([
    [REVISIONS, `"data":${SENT}`],
    ['/apis/resource.k8s.io/v1/deviceclasses', `"spec":{"config":[{"opaque":{"driver":"a.b","parameters":${SENT}}}]}`],
  ])('comes back in the spelling of kube-apiserver: %s', async (path, fields) => {
    const headers = { 'content-type': 'application/json' };
    const created = await api.call(`POST ${path}`, { headers, body: `{"metadata":{"name":"raw"},${fields}}` });
    expect(created.text).toContain(RETURNED);
    await expectReturned(`${path}/raw`);
    await expectReturned(path);
  });

  test('keeps its spelling when it comes as protobuf, and when its revision is patched', async () => {
    const data = JSON.parse(SENT);
    sourceTexts.set(data, SENT);
    const body = encodeProtobuf({ apiVersion: 'apps/v1', kind: 'ControllerRevision', metadata: { name: 'pb' }, data });
    await api.call(`POST ${REVISIONS}`, { headers: { 'content-type': PROTOBUF }, body });
    await api.call(`PATCH ${REVISIONS}/pb`, { headers: MERGE, body: { revision: 2, data: { 10: 1 } } });
    await expectReturned(`${REVISIONS}/pb`);
  });
});

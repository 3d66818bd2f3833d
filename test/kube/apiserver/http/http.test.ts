// @module-tag extended
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { decodeProtobuf } from '../../../../src/kube/api/encoding/protobuf.js';
import { ApiClient } from '../../support/api-client.js';
import { Plane } from '../../support/plane.js';
import { WebhookServer } from '../../support/webhook-server.js';

let plane: Plane;
let api: ApiClient;
beforeAll(async () => {
  plane = await Plane.start();
  api = new ApiClient(plane);
});
afterAll(async () => {
  api?.close();
  await plane?.stop();
});

const MAPS = '/api/v1/namespaces/default/configmaps';
const REVIEWS = '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews';
const TABLE = 'application/json;as=Table;v=v1;g=meta.k8s.io,application/json';
const map = (name: string, data: object = {}) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data });

describe('non-resource endpoints', () => {
  test.each(['/healthz', '/livez', '/readyz', '/readyz/etcd', '/readyz?exclude=etcd'])('%s is ok', async (path) => {
    expect(await api.call(`GET ${path}`)).toMatchObject({ status: 200, text: 'ok' });
  });

  test('readyz?verbose names its checks; an unknown check is 404', async () => {
    const { text } = await api.call('GET /readyz?verbose');
    expect(text).toMatch(/^\[\+\]ping ok\n\[\+\]etcd ok\n[\s\S]*readyz check passed\n$/);
    expect((await api.call('GET /readyz/nope')).status).toBe(404);
  });

  test('a timeout that is no duration is refused', async () => {
    expect((await api.call('GET /version?timeout=soon')).status).toBe(400);
    expect((await api.call('GET /version?timeout=32s')).status).toBe(200);
  });

  test('/version, / and /metrics are served', async () => {
    expect((await api.call('GET /version')).json).toMatchObject({
      major: '1',
      gitVersion: expect.stringMatching(/^v1\.\d+\.\d/),
    });
    expect((await api.call('GET /')).json.paths).toContain('/apis/apps/v1');
    const { text, headers } = await api.call('GET /metrics');
    expect(headers['content-type']).toMatch(/^text\/plain/);
    expect(text).toMatch(/^apiserver_request_total\{.*verb="GET".*code="200"\} \d+$/m);
    expect(text).toMatch(/^etcd_request_duration_seconds_count\{operation="txn"\} [1-9]/m);
    expect(text).toMatch(/^apiserver_storage_objects\{resource="namespaces"\} 4$/m);
  });

  test('issuer discovery points to the keys under the host name of the request', async () => {
    const issuer = 'https://kubernetes.default.svc';
    for (const [url, headers] of [
      [plane.kube.url, {}],
      [issuer, { host: 'kubernetes.default.svc' }],
    ] as const) {
      const { json } = await api.call('GET /.well-known/openid-configuration', { headers });
      expect(json).toMatchObject({ issuer, jwks_uri: `${url}/openid/v1/jwks` });
    }
    expect((await api.call('GET /openid/v1/jwks')).json.keys).toHaveLength(1);
  });

  test('metrics get no labels from arbitrary paths', async () => {
    const path = `${MAPS}/a/thought-of`;
    expect((await api.call(`GET ${path}`, { as: 'nobody' })).status).toBe(403);
    const { text } = await api.call('GET /metrics');
    expect(text).not.toContain('thought-of');
  });

  test('discovery documents have an ETag, and are not sent again if it matches', async () => {
    for (const path of ['/api', '/apis', '/apis/apps', '/apis/apps/v1', '/api/v1']) {
      const first = await api.call(`GET ${path}`);
      expect(first.status, path).toBe(200);
      const { etag = '' } = first.headers;
      expect(etag).toMatch(/^".+"$/);
      expect(await api.call(`GET ${path}`, { headers: { 'if-none-match': etag } })).toMatchObject({
        status: 304,
        text: '',
      });
    }
  });

  test('aggregated discovery answers in its own media type', async () => {
    const accept = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json';
    const { json, headers } = await api.call('GET /api', { headers: { accept } });
    expect(headers['content-type']).toBe('application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList');
    expect(json).toMatchObject({
      kind: 'APIGroupDiscoveryList',
      items: [{ metadata: {}, versions: [{ version: 'v1', freshness: 'Current' }] }],
    });
    const maps = json.items[0].versions[0].resources.find((one: any) => one.resource === 'configmaps');
    expect(maps).toMatchObject({ scope: 'Namespaced', singularResource: 'configmap', shortNames: ['cm'] });
  });

  test.each([
    '/nope',
    '/api/v2',
    '/apis/nope.example.com',
    '/apis/apps/v9',
    '/api/v1/nopes',
    '/openapi/v3/apis/nope/v1',
  ])('%s is 404', async (path) => {
    const { status, json } = await api.call(`GET ${path}`);
    expect([status, json.kind, json.reason]).toEqual([404, 'Status', 'NotFound']);
    expect(json.message).toBe('the server could not find the requested resource');
  });
});

describe('responses', () => {
  test('every response has an Audit-Id and forbids caching', async () => {
    const { headers } = await api.call(`GET ${MAPS}`);
    expect(headers['audit-id']).toMatch(/^[\w-]{36}$/);
    expect(headers['cache-control']).toBe('no-cache, private');
  });

  test('YAML, indented JSON and HEAD are served', async () => {
    await api.call(`POST ${MAPS}`, { body: map('shown', { a: '1' }) });
    const yaml = await api.call(`GET ${MAPS}/shown`, { headers: { accept: 'application/yaml' } });
    expect(yaml.headers['content-type']).toBe('application/yaml');
    expect(yaml.text).toContain('data:\n  a: "1"\n');
    // A bare time is none in YAML 1.1.
    expect(yaml.text).toMatch(/^ {2}creationTimestamp: ".+"\n {2}managedFields:\n {2}- apiVersion: v1$/m);
    expect((await api.call(`GET ${MAPS}/shown?pretty=true`)).text).toContain('\n  "kind": "ConfigMap"');
    const head = await api.call(`HEAD ${MAPS}/shown`);
    expect([head.status, head.text, Number(head.headers['content-length']) > 100]).toEqual([200, '', true]);
    expect((await api.call(`HEAD ${MAPS}/nope`)).status).toBe(404);
  });

  test('a Table has metadata, headings and rows; includeObject chooses what is in them', async () => {
    await api.call(`POST ${MAPS}`, { body: map('row') });
    const get = (query: string) => api.call(`GET ${MAPS}/row${query}`, { headers: { accept: TABLE } });
    const { json } = await get('');
    expect(json).toMatchObject({ kind: 'Table', apiVersion: 'meta.k8s.io/v1' });
    expect(json.columnDefinitions[0]).toMatchObject({ name: 'Name', format: 'name', priority: 0 });
    expect(json.rows[0].object).toMatchObject({ kind: 'PartialObjectMetadata', metadata: { name: 'row' } });
    expect(json.metadata.resourceVersion).toBe(json.rows[0].object.metadata.resourceVersion);
    expect((await get('?includeObject=None')).json.rows[0].object).toBeUndefined();
    expect((await get('?includeObject=Object')).json.rows[0].object.kind).toBe('ConfigMap');
    expect((await get('?includeObject=Nope')).status).toBe(400);
  });

  test('metadata-only views are served', async () => {
    await api.call(`POST ${MAPS}`, { body: map('bare', { a: '1' }) });
    const accept = 'application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1';
    const one = await api.call(`GET ${MAPS}/bare`, { headers: { accept } });
    expect(one.json).toMatchObject({ kind: 'PartialObjectMetadata', metadata: { name: 'bare' } });
    expect(one.json.data).toBeUndefined();
    const list = await api.call(`GET ${MAPS}`, { headers: { accept: accept.replace('Metadata;', 'MetadataList;') } });
    expect(list.json).toMatchObject({ kind: 'PartialObjectMetadataList', apiVersion: 'meta.k8s.io/v1' });
    expect(list.json.items[0].data).toBeUndefined();
  });

  test('items of a list do not repeat its type', async () => {
    await api.call(`POST ${MAPS}`, { body: map('item') });
    const { json } = await api.call(`GET ${MAPS}`);
    expect(json).toMatchObject({
      kind: 'ConfigMapList',
      apiVersion: 'v1',
      metadata: { resourceVersion: expect.stringMatching(/^\d+$/) },
    });
    expect(json.items[0].kind).toBeUndefined();
    expect((await api.call('GET /api/v1/namespaces/nowhere/configmaps')).json.items).toEqual([]);
  });

  test('long responses are gzipped for clients that accept it', async () => {
    const headers = { 'accept-encoding': 'deflate, gzip' };
    const names = ['long-a', 'long-b', 'long-c'];
    for (const name of names) await api.call(`POST ${MAPS}`, { body: map(name, { a: 'é'.repeat(100_000) }) });
    for (const path of [`GET ${MAPS}/long-a`, `GET ${MAPS}`]) {
      const [plain, packed] = [await api.call(path), await api.call(path, { headers })];
      expect([plain, packed].map((answer) => answer.headers['content-encoding'])).toEqual([undefined, 'gzip']);
      // A list has the store's revision, which the server's own writes may have raised in between.
      expect(packed.json.items ?? packed.json).toEqual(plain.json.items ?? plain.json);
    }
    for (const name of names) await api.call(`DELETE ${MAPS}/${name}`);
  });

  test('an unsupported Accept type is refused', async () => {
    const accept = 'application/cbor';
    const refused = await api.call(`GET ${MAPS}`, { headers: { accept } });
    expect(refused.json).toMatchObject({
      code: 406,
      reason: 'NotAcceptable',
      message: expect.stringContaining('application/json'),
    });
    const review = { body: { spec: { nonResourceAttributes: { path: '/', verb: 'get' } } } };
    const headers = { accept: TABLE.split(',')[0]! };
    const asked = await api.call(`POST ${REVIEWS}`, { ...review, headers });
    expect([asked.status, (await api.call(`POST ${REVIEWS}`, review)).status]).toEqual([406, 201]);
    const both = await api.call(`GET ${MAPS}`, { headers: { accept: `${accept},application/json` } });
    expect([both.status, both.headers['content-type']]).toEqual([200, 'application/json']);
  });
});

test('Go clients get objects, lists and events in protobuf', async () => {
  const type = 'application/vnd.kubernetes.protobuf';
  const get = (path: string, accept = `${type}, */*`) =>
    new Promise<[type: string | undefined, body: Buffer]>((resolve, reject) => {
      const request = api.open(`GET ${path}`, { headers: { accept } });
      request.on('error', reject).on('response', async (response) => {
        const chunks = await response.toArray();
        resolve([response.headers['content-type'], Buffer.concat(chunks)]);
      });
    });
  await api.call('POST /api/v1/namespaces', { body: { metadata: { name: 'binary' } } });
  const maps = '/api/v1/namespaces/binary/configmaps';
  const { json } = await api.call(`POST ${maps}`, { body: map('a', { text: 'é'.repeat(300) }) });
  const { resourceVersion } = json.metadata;
  const [one, object] = await get(`${maps}/a`);
  expect([one, decodeProtobuf(object)]).toEqual([type, json]);
  const [, list] = await get(`${maps}?fieldSelector=metadata.name=a`);
  const { apiVersion: _, kind: __, ...item } = json;
  expect(decodeProtobuf(list)).toMatchObject({ kind: 'ConfigMapList', items: [item] });
  const watched = `watch=true&timeoutSeconds=1&resourceVersion=${Number(resourceVersion) - 1}&fieldSelector=metadata.name=a`;
  const [stream, events] = await get(`${maps}?${watched}`);
  expect([stream, events.readUInt32BE()]).toEqual([`${type};stream=watch`, events.length - 4]);
  expect(decodeProtobuf(events.subarray(events.indexOf('k8s\0')))).toEqual(json);
  expect((await get('/apis/apiextensions.k8s.io/v1/customresourcedefinitions'))[0]).toBe('application/json');
});

describe('request bodies', () => {
  test('patches with duplicate fields are refused by strict validation', async () => {
    await api.call(`POST ${MAPS}`, { body: map('twice') });
    const patch = (type: string, body: string) =>
      api.call(`PATCH ${MAPS}/twice?fieldValidation=Strict`, {
        body,
        headers: { 'content-type': `application/${type}` },
      });
    const merged = await patch('merge-patch+json', '{"data":{"a":"1","a":"2"}}');
    expect(merged.json).toMatchObject({ code: 422, message: expect.stringContaining('duplicate field "data.a"') });
    const steps = await patch('json-patch+json', '[{"op":"test","op":"add","path":"/data","value":{}}]');
    expect(steps.json.message).toContain('json patch duplicate field "[0].op"');
  });

  test('may be gzipped, chunked or without a Content-Type', async () => {
    const body = gzipSync(JSON.stringify(map('packed')));
    const headers = { 'content-type': 'application/json', 'content-encoding': 'gzip' };
    expect((await api.call(`POST ${MAPS}`, { body, headers })).status).toBe(201);
    const plain = await api.call(`POST ${MAPS}`, { body: JSON.stringify(map('plain')) });
    expect([plain.status, plain.json.kind]).toEqual([201, 'ConfigMap']);
    const yaml = 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: yaml}\n';
    expect(
      (await api.call(`POST ${MAPS}`, { body: yaml, headers: { 'content-type': 'application/yaml' } })).status,
    ).toBe(201);
  });

  test.each([
    ['POST', '{"kind":', 'application/json', 400, 'BadRequest'],
    ['POST', '[]', 'application/json', 400, 'BadRequest'],
    ['POST', '', 'application/json', 400, 'BadRequest'],
    ['POST', '{}', 'text/plain', 415, 'UnsupportedMediaType'],
    ['POST', '{}', 'application/cbor', 415, 'UnsupportedMediaType'],
    ['POST', 'k8s', 'application/vnd.kubernetes.protobuf', 400, 'BadRequest'],
    ['POST', '{"kind":"Secret","apiVersion":"v1","metadata":{"name":"x"}}', 'application/json', 400, 'BadRequest'],
    ['POST', '{"kind":"ConfigMap","apiVersion":"v9","metadata":{"name":"x"}}', 'application/json', 400, 'BadRequest'],
    ['PATCH', '{}', 'application/json', 415, 'UnsupportedMediaType'],
    ['PATCH', '{', 'application/merge-patch+json', 400, 'BadRequest'],
    ['PATCH', '{}', 'application/json-patch+json', 400, 'BadRequest'],
    ['PATCH', '{}', 'application/apply-patch+yaml', 422, 'Invalid'],
  ])('%s of %j as %s: %i', async (method, body, type, code, reason) => {
    await api.call(`POST ${MAPS}`, { body: map('there') });
    const path = method === 'POST' ? MAPS : `${MAPS}/there`;
    const { status, json } = await api.call(`${method} ${path}`, { body, headers: { 'content-type': type } });
    expect([status, json.kind, json.code, json.reason]).toEqual([code, 'Status', code, reason]);
    expect(json.message).not.toBe('');
  });

  test.each(['null', '{}', ''])('a deletion with the body %j has no options', async (body) => {
    await api.call(`POST ${MAPS}`, { body: map('goes') });
    const headers = { 'content-type': 'application/json' };
    expect((await api.call(`DELETE ${MAPS}/goes`, { body, headers })).status).toBe(200);
  });

  test('more than 3 MiB, gzipped or not, is too large', async () => {
    const body = Buffer.from(JSON.stringify(map('big', { a: 'x'.repeat(3_200_000) })));
    const headers = { 'content-type': 'application/json' };
    const plain = await api.call(`POST ${MAPS}`, { body, headers });
    expect(plain.json).toMatchObject({ code: 413, message: 'Request entity too large: limit is 3145728' });
    const packed = { ...headers, 'content-encoding': 'gzip' };
    expect((await api.call(`POST ${MAPS}`, { body: gzipSync(body), headers: packed })).status).toBe(413);
    expect((await api.call(`POST ${MAPS}`, { body: 'no gzip', headers: packed })).status).toBe(400);
    expect((await api.call(`POST ${MAPS}`, { body: '{}', headers: { 'content-encoding': 'br' } })).status).toBe(415);
  });
});

describe('paths and methods', () => {
  test.each([
    ['POST /api/v1/configmaps', 405],
    [`POST ${MAPS}/x`, 405],
    [`PUT ${MAPS}`, 405],
    ['DELETE /api/v1/namespaces', 405],
    ['POST /version', 405],
    ['GET /api/v1/configmaps/x', 404],
    ['GET /api/v1/namespaces/default/namespaces', 404],
    [`GET ${MAPS}/x/nope`, 404],
    [`GET ${MAPS}/x/status`, 404],
    ['GET /api/v1/namespaces/%zz/configmaps', 400],
  ])('%s: %i', async (line, code) => {
    const { status, json } = await api.call(line, line.startsWith('GET') ? {} : { body: map('x') });
    expect([status, json.code]).toEqual([code, code]);
  });

  test.each([
    ['?dryRun=maybe', 'dryRun: Unsupported value: "maybe": supported values: "All"'],
    ['?fieldValidation=Loose', 'fieldValidation: Unsupported value: "Loose"'],
    [`?fieldManager=${'x'.repeat(129)}`, 'fieldManager: Too long: may not be more than 128 bytes'],
  ])('POST with %s: 422', async (query, text) => {
    const { status, json } = await api.call(`POST ${MAPS}${query}`, { body: map('x') });
    expect([status, json.reason]).toEqual([422, 'Invalid']);
    expect(json.message).toContain(text);
  });

  test.each([
    ['?labelSelector=a%20b', 400],
    ['?fieldSelector=data%3Dx', 400],
    ['?limit=x', 400],
    ['?continue=nonsense', 400],
    ['?resourceVersion=x', 400],
    ['?resourceVersionMatch=Exact', 422],
    ['?resourceVersionMatch=Exact&resourceVersion=0', 422],
    ['?sendInitialEvents=true', 422],
    ['?watch=true&sendInitialEvents=true', 422],
    ['?watch=true&resourceVersionMatch=NotOlderThan', 422],
    ['?resourceVersion=99999999', 504],
  ])('a list with %s: %i', async (query, code) => {
    const { status, json } = await api.call(`GET ${MAPS}${query}`);
    expect([status, json.kind, json.code]).toEqual([code, 'Status', code]);
  });
});

describe('bindings', () => {
  test('posted to /bindings name the pod in the body', async () => {
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'bound' },
      spec: { containers: [{ name: 'c', image: 'i' }] },
    };
    expect((await api.call('POST /api/v1/namespaces/default/pods', { body: pod })).status).toBe(201);
    const binding = {
      apiVersion: 'v1',
      kind: 'Binding',
      metadata: { name: 'bound' },
      target: { kind: 'Node', name: 'n' },
    };
    const bind = (query = '') => api.call(`POST /api/v1/namespaces/default/bindings${query}`, { body: binding });
    expect((await bind('?dryRun=All')).status).toBe(201);
    expect(await bind()).toMatchObject({ status: 201, json: { kind: 'Status', status: 'Success' } });
    expect((await api.call('GET /api/v1/namespaces/default/pods/bound')).json.spec.nodeName).toBe('n');
    expect((await bind()).json).toMatchObject({ code: 409, reason: 'Conflict' });
  });

  test('are not counted as new pods by quotas', async () => {
    const namespace = '/api/v1/namespaces/bindings';
    await api.call('POST /api/v1/namespaces', { body: { metadata: { name: 'bindings' } } });
    await api.call(`POST ${namespace}/resourcequotas`, {
      body: { metadata: { name: 'one' }, spec: { hard: { pods: '1' } } },
    });
    const pod = { metadata: { name: 'only' }, spec: { containers: [{ name: 'c', image: 'i' }] } };
    expect((await api.call(`POST ${namespace}/pods`, { body: pod })).status).toBe(201);
    const body = { metadata: { name: 'only' }, target: { name: 'n' } };
    expect(await api.call(`POST ${namespace}/bindings`, { body })).toMatchObject({ status: 201 });
    expect(await api.call(`POST ${namespace}/pods/other/binding`, { body })).toMatchObject({ status: 400 });
  });
});

describe('server-side apply', () => {
  const DEPLOYMENT = '/apis/apps/v1/namespaces/default/deployments/applied';
  const apply = (path: string, manager: string, config: object) =>
    api.call(`PATCH ${path}?fieldManager=${manager}`, {
      body: config,
      headers: { 'content-type': 'application/apply-patch+yaml' },
    });
  const deployment = (spec: object) => ({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'applied' },
    spec,
  });
  const whole = {
    replicas: 3,
    selector: { matchLabels: { a: 'b' } },
    template: { metadata: { labels: { a: 'b' } }, spec: { containers: [{ name: 'c', image: 'i' }] } },
  };

  test('refuses unknown fields, since dropping them would remove fields applied earlier', async () => {
    expect((await apply(DEPLOYMENT, 'one', deployment(whole))).status).toBe(201);
    const { json } = await apply(DEPLOYMENT, 'one', deployment({ ...whole, replica: 4 }));
    expect([json.code, json.message]).toEqual([
      400,
      'failed to create typed patch object (default/applied; apps/v1, Kind=Deployment): .spec.replica: field not declared in schema',
    ]);
  });

  test('to /scale tracks its own managers, and conflicts with the owners of replicas', async () => {
    const scale = { apiVersion: 'autoscaling/v1', kind: 'Scale', metadata: { name: 'applied' }, spec: { replicas: 5 } };
    expect((await apply(`${DEPLOYMENT}/scale`, 'two', scale)).json.message).toBe(
      'Apply failed with 1 conflict: conflict with "one": .spec.replicas',
    );
    const body = { spec: { replicas: 5 } };
    const headers = { 'content-type': 'application/merge-patch+json' };
    await api.call(`PATCH ${DEPLOYMENT}/scale?fieldManager=kubectl`, { body, headers });
    expect((await apply(DEPLOYMENT, 'one', deployment(whole))).json.message).toBe(
      'Apply failed with 1 conflict: conflict with "kubectl" with subresource "scale" using apps/v1: .spec.replicas',
    );
  });
});

test('a pod is resized through pods/resize, within its quota', async () => {
  const namespace = '/api/v1/namespaces/sized';
  await api.call('POST /api/v1/namespaces', { body: { metadata: { name: 'sized' } } });
  const quota = { metadata: { name: 'q' }, spec: { hard: { 'requests.cpu': '2' } } };
  await api.call(`POST ${namespace}/resourcequotas`, { body: quota });
  const sized = (cpu: string) => ({ containers: [{ name: 'c', image: 'i', resources: { requests: { cpu } } }] });
  await api.call(`POST ${namespace}/pods`, { body: { metadata: { name: 'p' }, spec: sized('1') } });
  const patch = (path: string, cpu: string) =>
    api.call(`PATCH ${namespace}/pods/p${path}`, {
      body: { spec: sized(cpu) },
      headers: { 'content-type': 'application/strategic-merge-patch+json' },
    });
  expect((await patch('', '2')).status).toBe(422);
  expect((await patch('/resize', '2')).json).toMatchObject({ metadata: { generation: 2 }, spec: sized('2') });
  expect((await patch('/resize', '3')).status).toBe(403);
});

describe('logs', () => {
  const PODS = '/api/v1/namespaces/default/pods';

  test('of a pod that has no node yet are empty', async () => {
    const pod = { metadata: { name: 'waits' }, spec: { containers: [{ name: 'c', image: 'i' }] } };
    await api.call(`POST ${PODS}`, { body: pod });
    expect(await api.call(`GET ${PODS}/waits/log`)).toMatchObject({ status: 200, text: '' });
  });

  test.each([
    [
      'tailLines=-1',
      422,
      'PodLogOptions "waits" is invalid: tailLines: Invalid value: -1: must be greater than or equal to 0',
    ],
    ['limitBytes=0', 422, 'PodLogOptions "waits" is invalid: limitBytes: Invalid value: 0: must be greater than 0'],
    ['tailLines=all', 400, 'strconv.ParseInt: parsing "all": invalid syntax'],
  ])('with %s: %i', async (query, code, message) => {
    const { json } = await api.call(`GET ${PODS}/waits/log?${query}`);
    expect(json).toMatchObject({ code, message });
  });
});

describe('authentication', () => {
  test('without credentials objects are 403, and health endpoints answer', async () => {
    const { status } = await api.call('GET /healthz', { as: 'nobody' });
    expect(status).toBe(200);
    expect((await api.call(`GET ${MAPS}`, { as: 'nobody' })).json).toMatchObject({
      code: 403,
      message:
        'configmaps is forbidden: User "system:anonymous" cannot list resource "configmaps" in API group "" in the namespace "default"',
    });
    expect((await api.call('GET /metrics', { as: 'nobody' })).json).toMatchObject({
      code: 403,
      message: 'forbidden: User "system:anonymous" cannot get path "/metrics"',
    });
  });

  test('a certificate of another authority: 401, and no broken connection', async () => {
    expect((await api.call(`GET ${MAPS}`, { as: 'stranger' })).json).toMatchObject({
      code: 401,
      reason: 'Unauthorized',
    });
  });

  test('an invalid token: 401', async () => {
    const { json } = await api.call(`GET ${MAPS}`, { as: 'nobody', headers: { authorization: 'Bearer nonsense' } });
    expect(json).toMatchObject({ code: 401, reason: 'Unauthorized', message: 'Unauthorized' });
  });
});

test("a webhook's denial with an invalid HTTP status is reported, and the server keeps running", async () => {
  const hook = await WebhookServer.start();
  const clientConfig = { url: hook.url(), caBundle: hook.caBundle };
  const rules = [{ operations: ['CREATE'], apiGroups: [''], apiVersions: ['v1'], resources: ['configmaps'] }];
  const webhooks = [{ name: 'w.x.io', clientConfig, rules, sideEffects: 'None', admissionReviewVersions: ['v1'] }];
  const path = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations';
  try {
    await api.call(`POST ${path}`, { body: { metadata: { name: 'w' }, webhooks } });
    for (const status of [{ code: 1000 }, { code: 429, details: { retryAfterSeconds: 'a\nwhile' } }]) {
      hook.answer = () => ({ allowed: false, status: { message: 'not today', ...status } });
      const { json } = await api.call(`POST ${MAPS}`, { body: map('refused') });
      expect(json).toMatchObject({ code: 500, message: expect.stringContaining('denied the request: not today') });
    }
  } finally {
    await api.call(`DELETE ${path}/w`);
    await hook.stop();
  }
});

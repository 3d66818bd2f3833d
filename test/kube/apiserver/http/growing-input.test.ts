// @module-tag extended
/** Requests that are small, but would make much: memory, time, depth or text. Each gets a short answer. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '../../../support/time/until.js';
import { bytesField } from '../../api/encoding/protobuf-encoder.js';
import { ApiClient } from '../../support/api-client.js';
import { Plane } from '../../support/plane.js';

let plane: Plane;
let api: ApiClient;
const DEFAULT = '/api/v1/namespaces/default';
const MAPS = `${DEFAULT}/configmaps`;
const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const FREE = '/apis/example.com/v1/frees';
const HEAD = 'apiVersion: example.com/v1\nkind: Kfrees\nmetadata: {generateName: a}\n';
const send = (line: string, type: string, body: string | Buffer | object) =>
  api.call(line, { body, headers: { 'content-type': `application/${type}` } });
const many = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));

/** @returns a function that creates an object with this spec */
async function define(plural: string, spec: object, more = {}) {
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec } } };
  const versions = [{ name: 'v1', served: true, storage: true, schema, ...more }];
  const definition = { group: 'example.com', scope: 'Cluster', names: { plural, kind: `K${plural}` }, versions };
  const made = await send(`POST ${DEFINITIONS}`, 'json', {
    metadata: { name: `${plural}.example.com` },
    spec: definition,
  });
  expect(made.status, made.text.slice(0, 500)).toBe(201);
  const path = `/apis/example.com/v1/${plural}`;
  await until(async () => (await api.call(`GET ${path}`)).status === 200, 'the definition is served');
  const type = { apiVersion: 'example.com/v1', kind: `K${plural}` };
  return (name: string, value: unknown) => send(`POST ${path}`, 'json', { ...type, metadata: { name }, spec: value });
}

beforeAll(async () => {
  plane = await Plane.start();
  api = new ApiClient(plane);
  await (await define('frees', { 'x-kubernetes-preserve-unknown-fields': true }))('a', { x: {} });
});
afterAll(async () => {
  api?.close();
  await plane?.stop();
});

test('many controller owner references cause a single error', async () => {
  const ownerReferences = many(200, (i) => ({ apiVersion: 'v1', kind: 'A', name: 'a', uid: `${i}`, controller: true }));
  const { json } = await send(`POST ${MAPS}`, 'json', { metadata: { name: 'a', ownerReferences } });
  expect(json.details.causes.length).toBe(1);
});

test.each([
  ['finalizers', { metadata: { name: 'a', finalizers: many(5000, () => '!') } }],
  ['containers', { spec: { containers: many(5000, () => ({})) } }],
  [
    'values',
    {
      spec: {
        topologySpreadConstraints: [{ labelSelector: { matchExpressions: [{ values: many(200_000, () => '!') }] } }],
      },
    },
  ],
])('an object with thousands of invalid %s gets the first thousand errors', async (_, pod) => {
  const { json } = await send(`POST ${DEFAULT}/pods`, 'json', { metadata: { name: 'a' }, ...pod });
  expect([json.code, json.details.causes.length]).toEqual([422, 1000]);
});

test('warnings are cut to the size that kube-apiserver sends', async () => {
  const unknown = Object.fromEntries(many(50, (i) => [`${i}${'x'.repeat(9000)}`, 1]));
  const { status, headers } = await send(`POST ${MAPS}?dryRun=All`, 'json', { metadata: { name: 'a' }, ...unknown });
  expect(status).toBe(201);
  expect(headers.warning!.length).toBeLessThan(5000);
});

test('errors for fields below a long name do not each repeat the whole name', async () => {
  const body = `{"${'x'.repeat(200_000)}":{${many(50, (i) => `"${i}":1,"${i}":1`)}}}`;
  const { status, text } = await send(`POST ${MAPS}?fieldValidation=Strict`, 'json', body);
  expect([status, text.length < 200_000]).toEqual([400, true]);
});

test.each([
  ['json', '{"apiVersion":"example.com/v1","kind":"Kfrees","metadata":{"name":"b"},"spec":[-1e999]}'],
  ['yaml', `${HEAD}spec: .inf`],
])('a number beyond all doubles is refused in %s, not stored as null', async (type, body) => {
  expect((await send(`POST ${FREE}`, type, body)).status).toBe(400);
});

test('an object with a field toString in place of a string is a bad request', async () => {
  const odd = { toString: 1 };
  expect((await send(`POST ${FREE}`, 'json', { apiVersion: odd, kind: 'Kfrees' })).status).toBe(400);
  expect((await send(`PATCH ${FREE}/a`, 'merge-patch+json', { kind: odd })).status).toBe(400);
  const config = { apiVersion: 'example.com/v1', kind: 'Kfrees', metadata: { name: odd } };
  expect((await send(`PATCH ${FREE}/a?fieldManager=a`, 'apply-patch+yaml', config)).status).toBe(400);
});

test('YAML aliases are copied, merges keep explicit fields, and binary values are decoded', async () => {
  const { json } = await send(
    `POST ${FREE}`,
    'yaml',
    `${HEAD}spec:\n  a: &a {b: 1, c: 2}\n  d: {b: 3, <<: [*a]}\n  e: !!binary YQ==`,
  );
  expect(json.spec).toEqual({ a: { b: 1, c: 2 }, d: { b: 3, c: 2 }, e: 'a' });
});

test.each([
  [
    'large',
    `spec:\n  a: &a ${'x'.repeat(9000)}\n  b: &b [${'*a, '.repeat(20)}]\n  c: [${'*b, '.repeat(20)}]`,
    'excessive aliasing',
  ],
  [
    'deep',
    `spec:\n- &a0 a\n${many(4, (i) => `- &a${i + 1} ${'['.repeat(200)}*a${i}${']'.repeat(200)}\n`).join('')}`,
    'max depth',
  ],
])('aliases cannot make a YAML body too %s', async (_, text, why) => {
  const { json } = await send(`POST ${FREE}?dryRun=All`, 'yaml', HEAD + text);
  expect(json.message).toContain(why);
});

test.each([
  ['open brackets', `spec: ${'['.repeat(2_900_000)}`, 'exceeded max depth'],
  ['wrong tokens', `spec: ${']'.repeat(2_900_000)}`, 'more than 1000000 tokens of YAML'],
])('a YAML body of three megabytes of %s is refused before it takes gigabytes', async (_, text, why) => {
  const { json } = await send(`POST ${FREE}?dryRun=All`, 'yaml', HEAD + text);
  expect(json.message).toContain(why);
});

test('a protobuf body has no more messages than one in JSON has objects', async () => {
  const type = bytesField(1, Buffer.concat([bytesField(1, 'v1'), bytesField(2, 'Pod')]));
  const body = Buffer.concat([Buffer.from('k8s\0'), type, bytesField(2, bytesField(2, '\x12\0'.repeat(200_001)))]);
  expect((await send(`POST ${DEFAULT}/pods`, 'vnd.kubernetes.protobuf', body)).status).toBe(413);
});

test.each([600, 3300])('a JSON patch cannot nest a value %i levels deep', async (depth) => {
  const round = [
    { op: 'add', path: '/spec/y', value: {} },
    { op: 'move', from: '/spec/x', path: '/spec/y/x' },
    { op: 'move', from: '/spec/y', path: '/spec/x' },
  ];
  const { json } = await send(`PATCH ${FREE}/a?dryRun=All`, 'json-patch+json', many(depth, () => round).flat());
  expect(json.message).toBe('exceeded max depth');
});

test('a JSON patch cannot name the field __proto__', async () => {
  const patch = [{ op: 'add', path: '/spec/__proto__', value: { a: 1 } }];
  expect((await send(`PATCH ${FREE}/a`, 'json-patch+json', patch)).status).toBe(400);
});

test('a strategic patch cannot merge into one item again and again', async () => {
  const patch = { secrets: many(20, () => ({ name: 'a' })) };
  await send(`POST ${DEFAULT}/serviceaccounts`, 'json', { metadata: { name: 'a' }, secrets: [{ name: 'a' }] });
  const { json } = await send(`PATCH ${DEFAULT}/serviceaccounts/a`, 'strategic-merge-patch+json', patch);
  expect(json.message).toBe('the patch has more than 16 items with the name a in one list');
});

test.each([`{"data":${'{"a":'.repeat(20_000)}1${'}'.repeat(20_001)}`, '{"metadata":{"ownerReferences":[1]}}'])(
  'an odd annotation of the last client-side apply does not stop a server-side one: %#',
  async (text) => {
    const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': text };
    const { name } = (await send(`POST ${MAPS}`, 'json', { metadata: { generateName: 'a', annotations } })).json
      .metadata;
    const config = { apiVersion: 'v1', kind: 'ConfigMap', data: { a: 'b' } };
    expect((await send(`PATCH ${MAPS}/${name}?fieldManager=kubectl`, 'apply-patch+yaml', config)).status).toBe(200);
  },
);

test('defaults that double at each level are refused', async () => {
  let schema: object = { type: 'object' };
  for (let i = 0; i < 20; i++)
    schema = { type: 'object', properties: { a: { type: 'array', items: schema, default: [{}, {}] } } };
  const { json } = await (await define('trees', schema))('a', {});
  expect([json.code, json.message]).toEqual([413, 'Request entity too large: limit is 3145728']);
});

test('columns of a custom resource read long lists, and compare no objects', async () => {
  const paths = ['.spec.a[*]', '.spec.a[1:]', '.spec.b[?(@.c<{})]'];
  const additionalPrinterColumns = paths.map((jsonPath, i) => ({ name: `c${i}`, type: 'integer', jsonPath }));
  const create = await define('rows', { 'x-kubernetes-preserve-unknown-fields': true }, { additionalPrinterColumns });
  await create('a', { a: many(200_000, (i) => i % 9), b: [{ c: { toString: 1 } }] });
  const headers = { accept: 'application/json;as=Table;g=meta.k8s.io;v=v1' };
  expect((await api.call('GET /apis/example.com/v1/rows', { headers })).json.rows[0].cells).toEqual(['a', 0, 1, null]);
});

test('a format may be named constructor, and a duration may be megabytes long', async () => {
  const odd = { type: 'string', format: 'constructor', 'x-kubernetes-validations': [{ rule: 'self == "a"' }] };
  const create = await define('spans', {
    type: 'object',
    properties: { odd, span: { type: 'string', format: 'duration' } },
  });
  expect((await create('a', { odd: 'a', span: '1h 30m' })).status).toBe(201);
  expect((await create('b', { span: `${'1h'.repeat(1_400_000)}x` })).status).toBe(422);
});

test('the variables of a policy are compiled one by one, each seeing those before it', async () => {
  const variables = many(10_000, (i) => ({ name: `v${i}`, expression: `variables.v${i === 0 ? 1 : i - 1}` }));
  const line = 'POST /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies';
  const { json } = await send(line, 'json', { metadata: { name: 'a' }, spec: { variables } });
  const fields: string[] = json.details.causes.map((cause: any) => cause.field);
  expect(fields.filter((field) => field.startsWith('spec.variables'))).toEqual(['spec.variables[0].expression']);
});

test('a schedule whose interval is beyond int64 is invalid', async () => {
  const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'c', image: 'i' }] } };
  const spec = { schedule: '@every 99999999999h', jobTemplate: { spec: { template } } };
  const { status } = await send('POST /apis/batch/v1/namespaces/default/cronjobs', 'json', {
    metadata: { name: 'a' },
    spec,
  });
  expect(status).toBe(422);
});

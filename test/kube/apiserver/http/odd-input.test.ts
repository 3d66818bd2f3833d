// @module-tag extended
/** Input that is valid HTTP and JSON, but unusual: it gets its answer, and never an internal error. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { EncodedEvents } from '../../../../src/kube/apiserver/http/encoded-events.js';
import { until } from '../../../support/time/until.js';
import { ApiClient } from '../../support/api-client.js';
import { Plane } from '../../support/plane.js';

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

const DEFAULT = '/api/v1/namespaces/default';
const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const MERGE = { 'content-type': 'application/merge-patch+json' };
const status = async (line: string, body: object, headers = {}) => (await api.call(line, { body, headers })).status;

function definition(plural: string, versions?: object[]) {
  const spec = { group: 'example.com', scope: 'Cluster', names: { plural, kind: `K${plural}` }, versions };
  return { metadata: { name: `${plural}.example.com` }, spec };
}

test.each([
  ['a spec', { metadata: { name: 'notes.example.com' } }],
  ['versions', definition('notes')],
  ['a version in its list', definition('notes', [])],
])('a definition without %s is invalid', async (_, body) => {
  expect(await status(`POST ${DEFINITIONS}`, body)).toBe(422);
});

test('an object of any kind with nothing but a name is created or refused', async () => {
  const groups: any[] = (await api.call('GET /apis')).json.groups;
  for (const base of ['/api/v1', ...groups.flatMap((one) => one.versions.map((v: any) => `/apis/${v.groupVersion}`))]) {
    for (const { name, namespaced, verbs } of (await api.call(`GET ${base}`)).json.resources) {
      if (name.includes('/') || !verbs.includes('create')) continue;
      const line = `POST ${base}${namespaced ? '/namespaces/default' : ''}/${name}?dryRun=All`;
      for (const more of [{}, { spec: {} }, { spec: null, status: {} }]) {
        expect(await status(line, { metadata: { name: 'a' }, ...more }), line).toBeLessThan(500);
      }
    }
  }
});

test.each(['constructor', 'toString', 'valueOf'])('%s is an ordinary key in maps of objects', async (name) => {
  const metadata = { generateName: 'a', labels: { [name]: 'a' }, annotations: { [name]: 'a' } };
  const data = { [name]: 'a' };
  const made = await api.call(`POST ${DEFAULT}/configmaps`, { body: { metadata, data, binaryData: { b: '' } } });
  expect(made.json).toMatchObject({ metadata, data });
  const amount = { [name]: '1' };
  for (const resources of [{ requests: amount }, { limits: amount }]) {
    const spec = { containers: [{ name: 'c', image: 'i', resources }] };
    expect(await status(`POST ${DEFAULT}/pods`, { metadata, spec })).toBe(422);
  }
  const limits = [{ type: 'Container', max: amount, min: { cpu: '1' }, maxLimitRequestRatio: amount }];
  expect(await status(`POST ${DEFAULT}/limitranges`, { metadata, spec: { limits } })).toBe(422);
  const spec = { boundObjectRef: { apiVersion: 'v1', kind: name, name: 'a' } };
  expect(await status(`POST ${DEFAULT}/serviceaccounts/default/token`, { spec })).toBe(400);
});

test.each(['constructor', '__proto__'])('%s is an ordinary header name', async (name) => {
  const headers = { 'impersonate-user': 'jane', [`impersonate-extra-${name}`]: 'a' };
  const { json } = await api.call('POST /apis/authentication.k8s.io/v1/selfsubjectreviews', { body: {}, headers });
  expect(Object.entries(json.status.userInfo.extra)).toEqual([[name, ['a']]]);
  expect(await status(`PATCH ${DEFAULT}/serviceaccounts/default`, {}, { 'content-type': name })).toBe(415);
});

test('a scale path cannot reach Object.prototype', async () => {
  const scale = { specReplicasPath: '.spec.constructor.prototype.replicas', statusReplicasPath: '.status.replicas' };
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  const version = { name: 'v1', served: true, storage: true, schema, subresources: { scale } };
  expect(await status(`POST ${DEFINITIONS}`, definition('herds', [version]))).toBe(201);
  const herds = '/apis/example.com/v1/herds';
  const body = { apiVersion: 'example.com/v1', kind: 'Kherds', metadata: { name: 'a' }, spec: {} };
  await until(async () => (await status(`POST ${herds}`, body)) === 201, 'the definition is served');
  expect(await status(`PATCH ${herds}/a/scale`, { spec: { replicas: 3 } }, MERGE)).toBe(200);
  expect('replicas' in {}).toBe(false);
  expect((await api.call(`GET ${herds}/a`)).text).toContain('"spec":{"constructor":{"prototype":{"replicas":3}}}');
});

test('an exception while one watch is served ends that watch alone, and is logged and counted', async () => {
  const exceptions = async () => /^apiserver_exceptions_total (\d+)$/m.exec((await api.call('GET /metrics')).text)?.[1];
  expect(await exceptions()).toBe('0');
  const path = `${DEFAULT}/podtemplates?watch=1`;
  const [first, second] = [await api.watch(path), await api.watch(path)];
  const line = vi.spyOn(EncodedEvents.prototype, 'line').mockImplementationOnce(() => {
    throw new TypeError('a fault');
  });
  const template = { spec: { containers: [{ name: 'c', image: 'i' }] } };
  expect(await status(`POST ${DEFAULT}/podtemplates`, { metadata: { name: 'a' }, template })).toBe(201);
  await Promise.all([first.count(1), second.count(1)]);
  line.mockRestore();
  expect(first.events).toMatchObject([{ type: 'ERROR', object: { code: 500 } }]);
  expect(second.events).toMatchObject([{ type: 'ADDED' }]);
  second.stop();
  expect(await exceptions()).toBe('1');
  expect(JSON.stringify(plane.log)).toContain('a fault');
});

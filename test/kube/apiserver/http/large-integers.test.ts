// @module-tag extended
/** Integers beyond 2^53 on all ways through the server. Bodies are texts, since JSON.stringify would round them. */

import { once } from 'node:events';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { jsonText } from '../../../../src/kube/api/encoding/whole-json.js';
import { until } from '../../../support/time/until.js';
import { ApiClient } from '../../support/api-client.js';
import { Plane } from '../../support/plane.js';
import { WebhookServer } from '../../support/webhook-server.js';

const BIG = 1234567890123456789n;
const MAX = 9223372036854775807n;
const COUNTERS = '/apis/example.com/v1/counters';
const PODS = '/api/v1/namespaces/default/pods';

let plane: Plane;
let api: ApiClient;
const send = (line: string, body: object | string, type = 'application/json') =>
  api.call(line, { body: typeof body === 'string' ? body : jsonText(body), headers: { 'content-type': type } });
const read = async (path: string, accept = 'application/json') =>
  (await api.call(`GET ${path}`, { headers: { accept } })).text;
const counter = (name: string, spec: object) => ({
  apiVersion: 'example.com/v1',
  kind: 'Counter',
  metadata: { name },
  spec,
});
const podSpec = (tolerationSeconds: bigint) => ({
  containers: [{ name: 'c', image: 'i' }],
  tolerations: [{ key: 'a', operator: 'Exists', effect: 'NoExecute', tolerationSeconds }],
  terminationGracePeriodSeconds: tolerationSeconds,
});

beforeAll(async () => {
  plane = await Plane.start('embedded', { controllers: ['deployment', 'replicaset'] });
  api = new ApiClient(plane);
  const properties = {
    count: { type: 'integer', 'x-kubernetes-validations': [{ rule: `self != ${BIG - 1n}` }] },
    bounded: { type: 'integer', maximum: BIG, multipleOf: 3 },
    preset: { type: 'integer', default: MAX },
    set: { type: 'array', items: { type: 'integer' }, 'x-kubernetes-list-type': 'set' },
  };
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec: { type: 'object', properties } } } };
  const additionalPrinterColumns = [{ name: 'Count', type: 'integer', jsonPath: '.spec.count' }];
  const versions = [{ name: 'v1', served: true, storage: true, schema, additionalPrinterColumns }];
  const spec = { group: 'example.com', scope: 'Cluster', names: { plural: 'counters', kind: 'Counter' }, versions };
  await send('POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: 'counters.example.com' },
    spec,
  });
  await until(async () => (await api.call(`GET ${COUNTERS}`)).status === 200, 'the definition is served');
});
afterAll(async () => {
  api?.close();
  await plane?.stop();
});

test('a large integer stays exact in an object, a list, a watch, YAML, a table and OpenAPI', async () => {
  const whole = `"count":${BIG},"preset":${MAX}`;
  expect((await send(`POST ${COUNTERS}`, counter('read', { count: BIG }))).text).toContain(whole);
  for (const rest of ['/read', '', '?watch=1&timeoutSeconds=1']) expect(await read(COUNTERS + rest)).toContain(whole);
  for (const path of [COUNTERS, `${COUNTERS}/read`]) {
    expect(await read(`${path}?pretty=true`)).toContain(`"count": ${BIG}`);
    expect(await read(path, 'application/yaml')).toContain(`count: ${BIG}\n`);
    expect(await read(path, 'application/json;as=Table;v=v1;g=meta.k8s.io')).toContain(`["read",${BIG}]`);
  }
  for (const path of ['/openapi/v2', '/openapi/v3/apis/example.com/v1'])
    expect(await read(path)).toContain(`"default":${MAX}`);
});

test('all patch types keep large integers exact, and distinguish adjacent ones', async () => {
  const line = `PATCH ${COUNTERS}/patched?fieldManager=a`;
  const yaml = `apiVersion: example.com/v1\nkind: Counter\nmetadata: {name: patched}\nspec: {count: ${BIG}, set: [${BIG}, ${BIG + 1n}]}`;
  expect((await send(line, yaml, 'application/apply-patch+yaml')).text).toContain(`"set":[${BIG},${BIG + 1n}]`);
  const merged = await send(line, { spec: { count: BIG + 1n } }, 'application/merge-patch+json');
  expect([merged.text, merged.json.metadata.generation]).toEqual([expect.stringContaining(`"count":${BIG + 1n}`), 2]);
  const path = '/spec/count';
  const swap = (value: bigint) =>
    send(
      line,
      [
        { op: 'test', path, value },
        { op: 'replace', path, value: -MAX },
      ],
      'application/json-patch+json',
    );
  expect((await swap(BIG)).status).toBe(422);
  expect((await swap(BIG + 1n)).text).toContain(`"count":${-MAX}`);
});

test.each([
  [{ count: BIG - 1n }, `failed rule: self != ${BIG - 1n}`],
  [{ count: MAX + 1n }, 'must be of type integer'],
  [{ bounded: BIG + 3n }, `less than or equal to ${BIG}`],
  [{ bounded: BIG - 1n }, 'a multiple of 3'],
  [{ set: [BIG, BIG] }, `Duplicate value: ${BIG}`],
])('schema validation of a large integer is exact: %o', async (spec, message) => {
  expect((await send(`POST ${COUNTERS}`, counter('wrong', spec))).json.message).toContain(message);
});

test('a pod keeps the largest integer in protobuf, a strategic patch and its deletion, and refuses the next', async () => {
  const pod = (seconds: bigint) => ({ metadata: { name: 'a' }, spec: { ...podSpec(seconds), nodeName: 'n' } });
  expect((await send(`POST ${PODS}`, pod(MAX + 1n))).status).toBe(400);
  await send(`POST ${PODS}`, pod(MAX));
  const type = 'application/vnd.kubernetes.protobuf';
  const [answer] = await once(api.open(`GET ${PODS}/a`, { headers: { accept: type } }), 'response');
  const body = await buffer(answer);
  expect(body.toString('hex')).toContain('ffffffffffffffff7f');
  const whole = `"tolerationSeconds":${MAX}`;
  expect((await api.call(`PUT ${PODS}/a`, { body, headers: { 'content-type': type } })).text).toContain(whole);
  const labels = { metadata: { labels: { a: 'b' } } };
  expect((await send(`PATCH ${PODS}/a`, labels, 'application/strategic-merge-patch+json')).text).toContain(whole);
  expect((await api.call(`DELETE ${PODS}/a`)).text).toContain(`"deletionGracePeriodSeconds":${MAX}`);
  expect((await api.call(`DELETE ${PODS}/a?gracePeriodSeconds=${BIG}`)).text).toContain(
    `"deletionGracePeriodSeconds":${BIG}`,
  );
});

test('controllers copy large integers from a Deployment to its pods', async () => {
  const labels = { app: 'web' };
  const spec = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: podSpec(BIG) } };
  await send('POST /apis/apps/v1/namespaces/default/deployments', { metadata: { name: 'web' }, spec });
  await expect.poll(() => read(`${PODS}?labelSelector=app`)).toContain(`"tolerationSeconds":${BIG}`);
});

test('a webhook receives and patches large integers exactly', async () => {
  const hook = await WebhookServer.start();
  try {
    const patch = jsonText([{ op: 'add', path: '/spec/set', value: [MAX - 1n] }]);
    hook.answer = () => ({ allowed: true, patchType: 'JSONPatch', patch: Buffer.from(patch).toString('base64') });
    const rules = [{ apiGroups: ['example.com'], apiVersions: ['*'], resources: ['*'], operations: ['*'] }];
    const clientConfig = { url: hook.url(), caBundle: hook.caBundle };
    const webhooks = [
      { name: 'a.example.com', admissionReviewVersions: ['v1'], sideEffects: 'None', clientConfig, rules },
    ];
    await send('POST /apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations', {
      metadata: { name: 'a' },
      webhooks,
    });
    const create = async () => (await send(`POST ${COUNTERS}?dryRun=All`, counter('hooked', { count: BIG }))).text;
    await expect.poll(create).toContain(`"set":[${MAX - 1n}]`);
    expect(hook.bodies.at(-1)).toContain(`"count":${BIG}`);
  } finally {
    await hook.stop();
  }
});

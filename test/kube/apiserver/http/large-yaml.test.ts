// @module-tag extended
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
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

const MAPS = '/api/v1/namespaces/default/configmaps';
const YAML = { 'content-type': 'application/yaml' };
const data = Object.fromEntries(Array.from({ length: 1500 }, (_, i) => [`k${i}`, `value ${i}`]));
const fields = Object.entries(data).map(([name, value]) => `  ${name}: ${value}\n`);
const body = (name: string, rest = '') =>
  `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}}\ndata:\n${fields.join('')}${rest}`;

test('large YAML is parsed and printed without blocking other requests', async () => {
  const order: string[] = [];
  const create = api.call(`POST ${MAPS}`, { headers: YAML, body: body('large') }).then((answer) => {
    order.push('large');
    return answer;
  });
  await api.call('GET /api/v1/namespaces/default').then(() => order.push('small'));
  const made = await create;
  expect(order).toEqual(['small', 'large']);
  expect(made.json.data).toEqual(data);
  const { headers, text } = await api.call(`GET ${MAPS}/large`, { headers: { accept: 'application/yaml' } });
  expect(headers['content-type']).toBe('application/yaml');
  expect(parse(text).data).toEqual(data);
});

test('large YAML is refused with the same messages as small YAML', async () => {
  const twice = await api.call(`POST ${MAPS}?fieldValidation=Strict`, { headers: YAML, body: body('b', '  k1: x\n') });
  expect(twice.json).toMatchObject({ code: 400, message: expect.stringContaining('key "k1" already set in map') });
  // The YAML library throws on a bad merge instead of listing an error. Others who wait for the thread are still served.
  const [merge, other] = await Promise.all([
    api.call(`POST ${MAPS}`, { headers: YAML, body: body('d', '  <<: 1\n') }),
    api.call(`POST ${MAPS}`, { headers: YAML, body: body('e') }),
  ]);
  expect(merge.json).toMatchObject({ code: 400, message: expect.stringContaining('yaml: Merge sources must be maps') });
  expect(other.status).toBe(201);
  const broken = await api.call(`POST ${MAPS}`, { headers: YAML, body: body('c', '  "\n') });
  expect(broken.json).toMatchObject({ code: 400, message: expect.stringContaining('json parse error: yaml: ') });
});

// @module-tag extended
/** The ways into the Kubernetes API: every path of every kind, with the right that guards it. */
import { once } from 'node:events';
import { connect } from 'node:http2';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { builtinKindList } from '../../../../src/kube/apiserver/kinds/index.js';
import type { Kind } from '../../../../src/kube/apiserver/kinds/kind.js';
import { ApiClient } from '../../support/api-client.js';
import { Plane } from '../../support/plane.js';

/** As a user without a role. */
const WALTER = { 'impersonate-user': 'walter' };
const AT_ONCE = 32;

let plane: Plane;
let api: ApiClient;
beforeAll(async () => {
  plane = await Plane.start('embedded', { controllers: [] });
  api = new ApiClient(plane);
});
afterAll(async () => {
  api?.close();
  await plane?.stop();
});

const OF_COLLECTION = { GET: 'list', POST: 'create', DELETE: 'deletecollection' };
const OF_OBJECT = { GET: 'get', POST: 'create', PUT: 'update', PATCH: 'patch', DELETE: 'delete' };

interface Route {
  readonly line: string;
  /** `list pods`, `get pods/log`, with the group behind a comma. */
  readonly right: string;
}

function waysTo({ group, version, plural, namespaced, subresources = [], hasStatus }: Kind): Route[] {
  const root = group === '' ? `/api/${version}` : `/apis/${group}/${version}`;
  const where = namespaced ? '/namespaces/default' : '';
  const below = new Set(['', ...(hasStatus ? ['status'] : []), ...subresources.map(({ name }) => name)]);
  const way = (line: string, verb: string, what = plural) => ({ line, right: `${verb} ${what}, ${group}` });
  return [
    ...Object.entries(OF_COLLECTION).map(([method, verb]) => way(`${method} ${root}${where}/${plural}`, verb)),
    way(`GET ${root}${where}/${plural}?watch=true`, 'watch'),
    way(`GET ${root}/watch${where}/${plural}`, 'watch'),
    way(`GET ${root}/watch${where}/${plural}/x`, 'watch'),
    ...[...below].flatMap((sub) =>
      Object.entries(OF_OBJECT).map(([method, verb]) => {
        const path = [root + where, plural, 'x', sub].filter((part) => part !== '').join('/');
        return way(`${method} ${path}`, verb, sub === '' ? plural : `${plural}/${sub}`);
      }),
    ),
  ];
}

/** Everybody may ask what he may do. */
const OPEN = new Set([
  'create selfsubjectaccessreviews, authorization.k8s.io',
  'create selfsubjectrulesreviews, authorization.k8s.io',
  'create selfsubjectreviews, authentication.k8s.io',
]);

test('every verb on every resource and subresource requires authorization', async () => {
  const ways = builtinKindList().flatMap(waysTo);
  expect(ways.length).toBeGreaterThan(500);
  const wrong: string[] = [];
  const ask = async ({ line, right }: Route): Promise<void> => {
    const { status, text } = await api.call(line, { headers: WALTER });
    const [, verb, what, group] = /cannot (\w+) resource \\"([^"\\]+)\\" in API group \\"([^"\\]*)\\"/.exec(text) ?? [];
    const guard = status === 403 ? `${verb} ${what}, ${group}` : '';
    if (guard !== right && !OPEN.has(right)) wrong.push(`${line}: ${status} ${guard}`);
  };
  for (let i = 0; i < ways.length; i += AT_ONCE) await Promise.all(ways.slice(i, i + AT_ONCE).map(ask));
  expect(wrong).toEqual([]);
});

/** Paths that are no objects: who gets an answer. */
const PAGES: Readonly<Record<string, 'anybody' | 'any user' | 'who may'>> = {
  '/healthz': 'anybody',
  '/livez': 'anybody',
  '/readyz': 'anybody',
  '/version': 'anybody',
  '/api': 'any user',
  '/apis': 'any user',
  '/openapi/v3': 'any user',
  '/': 'who may',
  '/metrics': 'who may',
  '/.well-known/openid-configuration': 'who may',
  '/openid/v1/jwks': 'who may',
};

test('every non-resource path has an authorization rule', async () => {
  const { paths } = (await api.call('GET /')).json as { paths: string[] };
  const isGroup = (path: string) => /^\/apis?\/./.test(path);
  expect(['/', ...paths.filter((path) => !isGroup(path))].sort()).toEqual(Object.keys(PAGES).sort());
  for (const path of ['/', ...paths]) {
    const answers = [
      await api.call(`GET ${path}`, { as: 'nobody' }),
      await api.call(`GET ${path}`, { headers: WALTER }),
    ];
    const [nobody, user] = answers.map(({ status }) => status !== 403);
    const who = nobody ? 'anybody' : user ? 'any user' : 'who may';
    expect(who, path).toBe(isGroup(path) ? 'any user' : PAGES[path]);
  }
});

test('over HTTP/2, a rejection waits for a short body that is late, since curl would otherwise lose it', async () => {
  const session = connect(plane.kube.url, { ca: api.ca.toString() });
  onTestFinished(() => session.destroy());
  const post = () => session.request({ ':method': 'POST', ':path': '/api/v1/namespaces', 'content-length': 2 });
  const [late, never] = [post(), post()];
  const responses = [late, never].map((stream) => once(stream.resume(), 'response'));
  const first = Promise.race([
    ...responses,
    post()
      .end('{}')
      .resume()
      .toArray()
      .then(() => 'the complete request'),
  ]);
  expect(await first).toBe('the complete request');
  late.end('{}');
  expect((await Promise.all(responses)).map(([headers]) => headers[':status'])).toEqual([403, 403]);
});

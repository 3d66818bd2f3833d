import { describe, expect, test } from 'vitest';
import type { Ingress } from '../../../../src/kube/api/api-types.js';
import { hostOf, pathOf, RouteTable } from '../../../../src/kube/node/network/ingress/route-table.js';

interface Spec {
  readonly fallback?: string;
  /** `host path -> service`; `=/path` is Exact, `~/path` ImplementationSpecific; `host` alone has no paths. */
  readonly rules?: readonly string[];
}

let made = 0;

function ingress(name: string, { fallback, rules = [] }: Spec): Ingress {
  const backend = (service: string) => ({ service: { name: service, port: { number: 80 } } });
  const TYPES: Record<string, string> = { '=': 'Exact', '~': 'ImplementationSpecific' };
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    metadata: { name, namespace: 'default', creationTimestamp: `2026-01-01T00:00:${String(10 + made++)}Z` },
    spec: {
      ...(fallback === undefined ? {} : { defaultBackend: backend(fallback) }),
      rules: rules.map((rule) => {
        const [where = '', service] = rule.split(' -> ');
        const [host = '', path = ''] = where.split(' ');
        const type = TYPES[path[0] ?? ''];
        const one = { path: type ? path.slice(1) : path, pathType: type ?? 'Prefix', backend: backend(service ?? '') };
        return { ...(host === '*' ? {} : { host }), ...(service === undefined ? {} : { http: { paths: [one] } }) };
      }),
    },
    status: { loadBalancer: {} },
  };
}

const table = new RouteTable([
  ingress('shop', {
    fallback: 'shop-rest',
    rules: [
      'shop.test / -> front',
      'shop.test /api -> api',
      'shop.test /api/v2/ -> api2',
      'shop.test =/api/v2 -> exactly',
      'shop.test =/api/ -> slash',
      'shop.test ~/img -> images',
      'only.test /a -> a',
      'bare.test',
    ],
  }),
  ingress('wild', { rules: ['*.wild.test / -> wild', 'own.wild.test /x -> own'] }),
  ingress('any', { fallback: 'later-rest', rules: ['* /status -> status', '* ~ -> all'] }),
  ingress('late', { rules: ['shop.test /api -> stolen', 'shop.test /new -> new'] }),
]);

test.each([
  // Elements count, not characters.
  ['shop.test /', 'front'],
  ['shop.test /x', 'front'],
  ['shop.test /api', 'api'],
  ['shop.test /api/', 'slash'],
  ['shop.test /api/x/y', 'api'],
  ['shop.test /apis', 'front'],
  ['shop.test /API', 'front'],
  ['shop.test /api/v2', 'exactly'],
  ['shop.test /api/v2/', 'api2'],
  ['shop.test /api/v2/x', 'api2'],
  ['shop.test /api/v22', 'api'],
  ['shop.test /img/a.png', 'images'],
  ['shop.test /img', 'images'],
  ['shop.test /image', 'front'],
  ['shop.test /new', 'new'],
  // What the backend will understand, however it is written.
  ['shop.test /api?x=/img', 'api'],
  ['shop.test /%61pi', 'api'],
  ['shop.test /x/../api', 'api'],
  ['shop.test /x/%2e%2E/api', 'api'],
  ['shop.test /../../api/.', 'slash'],
  ['shop.test /api%2Fv2', 'front'],
  ['shop.test /%zz', 'front'],
  ['shop.test //api', 'front'],
  // Hosts, in any case and with a port.
  ['SHOP.test:8080 /api', 'api'],
  ['shop.test. /api', 'api'],
  ['only.test /a/b', 'a'],
  ['only.test /b', 'shop-rest'],
  ['bare.test /anything', 'shop-rest'],
  ['a.wild.test /', 'wild'],
  ['b.a.wild.test /', 'all'],
  ['wild.test /', 'all'],
  ['own.wild.test /x', 'own'],
  // The host has decided: rules of the star are not asked.
  ['own.wild.test /y', 'shop-rest'],
  ['www.a.test /', 'all'],
  ['other.test /', 'all'],
  ['other.test /status/x', 'status'],
  ['127.0.0.1:80 /status', 'status'],
  ['[::1]:80 /status', 'status'],
  [' /status', 'status'],
  [': /', 'all'],
])('the Ingress route table sends %s to %s', (request, service) => {
  const [host = '', path = ''] = request.split(' ');
  expect(table.find(hostOf(host), pathOf(path))?.service).toBe(service);
});

test('a rule that an older Ingress has is ignored and reported', () => {
  expect(table.clashes.map((one) => `${one.ingress.metadata.name}: ${one.message}`)).toEqual([
    'late: shop.test/api: an older rule has it',
  ]);
});

describe('without rules for all hosts', () => {
  const small = new RouteTable([
    ingress('first', { rules: ['a.test /x -> x'] }),
    ingress('second', { fallback: 'rest', rules: ['b.test /x -> y'] }),
    ingress('third', { fallback: 'late-rest', rules: ['c.test /x -> z'] }),
  ]);
  test.each([
    ['a.test', '/y', 'rest'],
    ['b.test', '/y', 'rest'],
    ['c.test', '/y', 'late-rest'],
    ['d.test', '/x', 'rest'],
  ])('%s%s -> %s', (host, path, service) => {
    expect(small.find(host, path)?.service).toBe(service);
  });

  test('no backend without a default one', () => {
    const none = new RouteTable([ingress('one', { rules: ['a.test /x -> x'] })]);
    expect([none.find('a.test', '/'), none.find('b.test', '/x')]).toEqual([undefined, undefined]);
    expect(new RouteTable([]).find('a.test', '/')).toBeUndefined();
    expect([none.hasHost('a.test'), none.hasHost('b.test')]).toEqual([true, false]);
  });
});

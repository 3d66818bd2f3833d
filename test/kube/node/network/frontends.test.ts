import { describe, expect, test } from 'vitest';
import type { Service } from '../../../../src/kube/api/api-types.js';
import type { Frontend } from '../../../../src/kube/node/network/proxy/frontends.js';
import { frontendsOf } from '../../../../src/kube/node/network/proxy/frontends.js';
import { Listener } from '../../../../src/kube/node/network/proxy/listener.js';
import { balancerStatus } from '../../../../src/kube/node/network/proxy/load-balancers.js';
import { ServicePort } from '../../../../src/kube/node/network/proxy/service-port.js';
import type { Endpoint } from '../../../../src/kube/node/network/service-table.js';

const NODES = [
  { name: 'n1', address: '127.0.1.1' },
  { name: 'n2', address: '127.0.1.2' },
];

const service = (spec: object, status: object = {}): Service =>
  ({ apiVersion: 'v1', kind: 'Service', metadata: { namespace: 'default', name: 's' }, spec, status }) as never;

/** `TCP 127.96.0.9:80 web cluster` */
const line = ({ protocol, ip, port, portName, scope }: Frontend): string =>
  `${protocol} ${ip}:${port} ${portName} ${scope}`.replace('  ', ' ');

const NODE_PORT = { clusterIP: '127.96.0.9', type: 'NodePort', ports: [{ port: 80, nodePort: 30080 }] };
const BALANCED = { ...NODE_PORT, type: 'LoadBalancer', externalIPs: ['10.0.0.1'] };
const INGRESS = { loadBalancer: { ingress: [{ ip: '10.0.0.2' }, { hostname: 'elsewhere' }] } };

describe('addresses of a Service', () => {
  test.each<[string, Service, string[]]>([
    ['headless', service({ clusterIP: 'None', ports: [{ port: 80 }] }), []],
    ['ExternalName', service({ type: 'ExternalName', externalName: 'example.com', ports: [{ port: 80 }] }), []],
    [
      'each port, with its name and protocol',
      service({
        clusterIP: '127.96.0.9',
        ports: [
          { name: 'dns', port: 53, protocol: 'UDP' },
          { name: 'dns-tcp', port: 53 },
        ],
      }),
      ['UDP 127.96.0.9:53 dns cluster', 'TCP 127.96.0.9:53 dns-tcp cluster'],
    ],
    [
      'kept to the node of the client',
      service({ clusterIP: '127.96.0.9', internalTrafficPolicy: 'Local', ports: [{ port: 80 }] }),
      ['TCP 127.96.0.9:80 client'],
    ],
    [
      'node ports: at the machine and at each of its nodes',
      service(NODE_PORT),
      [
        'TCP 127.96.0.9:80 cluster',
        'TCP 127.0.0.1:30080 cluster',
        'TCP 127.0.1.1:30080 cluster',
        'TCP 127.0.1.2:30080 cluster',
      ],
    ],
    [
      'node ports, kept to the node that is called',
      service({ ...NODE_PORT, externalTrafficPolicy: 'Local' }),
      ['TCP 127.96.0.9:80 cluster', 'TCP 127.0.0.1:30080 n1,n2', 'TCP 127.0.1.1:30080 n1', 'TCP 127.0.1.2:30080 n2'],
    ],
    [
      'external addresses and those of a balancer',
      service({ ...BALANCED, ports: [{ port: 80 }] }, INGRESS),
      ['TCP 127.96.0.9:80 cluster', 'TCP 10.0.0.1:80 cluster', 'TCP 10.0.0.2:80 cluster'],
    ],
  ])('%s', (_, object, expected) => {
    expect(frontendsOf(object, NODES).map(line)).toEqual(expected);
  });
});

describe('the external address of a Service', () => {
  const balanced = { type: 'LoadBalancer', clusterIP: '127.96.0.9' };
  const has = (ip: string) => ({ loadBalancer: { ingress: [{ ip }] } });
  test.each<[string, object, object, ReturnType<typeof balancerStatus>]>([
    ['is its cluster IP', balanced, {}, [{ ip: '127.96.0.9' }]],
    ['is given once', balanced, has('127.96.0.9'), undefined],
    ['is kept if another controller set it', balanced, has('10.0.0.1'), undefined],
    ['is left to the class that it names', { ...balanced, loadBalancerClass: 'x.y/z' }, {}, undefined],
    ['is given on simulated nodes, too', { ...balanced, clusterIP: '10.96.0.9' }, {}, [{ ip: '10.96.0.9' }]],
    ['waits for the cluster IP', { type: 'LoadBalancer' }, {}, undefined],
    ['goes with the type', { ...balanced, type: 'ClusterIP' }, has('127.96.0.9'), null],
  ])('%s', (_, spec, status, expected) => {
    expect(balancerStatus(service(spec, status))).toEqual(expected);
  });
});

describe('the backends of a client', () => {
  const endpoint = (ip: string, node: string, more: Partial<Endpoint> = {}): Endpoint => ({
    ip,
    node,
    ready: true,
    serving: true,
    hostname: '',
    pod: '',
    ports: new Map([['', 80]]),
    ...more,
  });
  const open = (endpoints: Endpoint[], spec: object = {}) => {
    let now = 0;
    const port = new ServicePort('', {
      now: () => now,
      random: Math.random,
      nodeOf: (client) => ({ '127.244.0.5': 'n1', '127.244.9.5': 'n9' })[client],
      isLocal: (node) => node === 'n1' || node === 'n2',
    });
    port.update(service(spec), endpoints);
    return { port, pass: (ms: number) => void (now += ms) };
  };
  const at = (scope: Frontend['scope']): Frontend => ({
    ip: '127.96.0.9',
    port: 80,
    protocol: 'TCP',
    portName: '',
    isOwn: true,
    scope,
  });
  const three = [endpoint('a', 'n1'), endpoint('b', 'n2'), endpoint('c', 'n3')];

  test.each<[string, Endpoint[], Frontend['scope'], string, string]>([
    ['everybody', three, 'cluster', '127.0.0.1', 'a b c'],
    ['those on the node of the pod that calls', three, 'client', '127.244.0.5', 'a'],
    ['none, if the calling pod has none on its node', three, 'client', '127.244.9.5', ''],
    ['those on this machine, for the machine', three, 'client', '127.0.0.1', 'a b'],
    ['those on the node that is called', three, ['n2'], '127.0.0.1', 'b'],
    [
      'a terminating one, if the node has no other',
      [endpoint('a', 'n1', { ready: false }), endpoint('b', 'n2')],
      ['n1'],
      '127.0.0.1',
      'a',
    ],
    ['not the address itself', [endpoint('127.96.0.9', 'n1'), endpoint('b', 'n1')], 'cluster', '127.0.0.1', 'b'],
  ])('%s', (_, endpoints, scope, client, expected) => {
    const found = open(endpoints).port.backends(at(scope), client);
    expect(
      found
        .map(({ ip }) => ip)
        .sort()
        .join(' '),
    ).toBe(expected);
  });

  test('a client is remembered for timeoutSeconds after its last connection', () => {
    const sessionAffinityConfig = { clientIP: { timeoutSeconds: 10 } };
    const { port, pass } = open(three, { sessionAffinity: 'ClientIP', sessionAffinityConfig });
    const next = () => port.backends(at('cluster'), 'me')[0]!;
    const first = next();
    port.chose('me', first);
    for (let i = 0; i < 30; i++) {
      pass(9000);
      expect(next().ip).toBe(first.ip);
      port.chose('me', next());
    }
    pass(10_000);
    const seen = new Set(Array.from({ length: 100 }, () => next().ip));
    expect(seen.size).toBe(3);
  });
});

describe('a port that needs root', () => {
  const frontend: Frontend = {
    ip: '127.96.0.9',
    port: 80,
    protocol: 'TCP',
    portName: '',
    isOwn: true,
    scope: 'cluster',
  };
  const attempt = (isTaken: boolean) =>
    new Promise<string>((resolve) => {
      new Listener(frontend, {
        lowestPort: 1024,
        clock: { now: () => 0, elapsed: () => 0, setTimeout: () => 0, clearTimeout: () => {} },
        async open(_, port) {
          if (port < 1024) throw Object.assign(new Error(), { code: 'EACCES' });
          return { close() {} };
        },
        isTaken: (port) => isTaken && port === 8080,
        report: (code, port) => resolve(code || `open ${port}`),
      });
    });

  test('is moved by 8000 if the Service has no such port', async () => {
    expect(await attempt(false)).toBe('open 8080');
    expect(await attempt(true)).toBe('EACCES');
  });
});

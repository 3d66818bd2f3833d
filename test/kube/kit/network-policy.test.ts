import { describe, expect, test } from 'vitest';
import type { KubeObject } from '../../../src/kube/api/object.js';
import { judgeConnection, policyWorld } from '../../../src/kube/kit/index.js';

const namespace = (name: string, labels: Record<string, string> = {}): KubeObject => ({
  apiVersion: 'v1',
  kind: 'Namespace',
  metadata: { name, labels },
});

/** `shop/web`, labelled `app: web`, on a node of its own choice. */
function pod(key: string, ip: string, { labels = {}, node = 'n1', hostNetwork = false, ports = [] as object[] } = {}) {
  const [where, name] = key.split('/') as [string, string];
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace: where, name, labels: { app: name, ...labels } },
    spec: { nodeName: node, hostNetwork, containers: [{ name: 'c', ports }] },
    status: { podIP: ip, podIPs: [{ ip }], hostIP: node === 'n1' ? '192.168.0.1' : '192.168.0.2' },
  } as KubeObject;
}

const PODS = {
  web: pod('shop/web', '10.244.0.2', { labels: { tier: 'front' } }),
  api: pod('shop/api', '10.244.0.3', {
    labels: { tier: 'back' },
    ports: [
      { name: 'http', containerPort: 8080 },
      { name: 'talk', containerPort: 9000, protocol: 'UDP' },
    ],
  }),
  db: pod('shop/db', '10.244.1.4', {
    node: 'n2',
    labels: { tier: 'back' },
    ports: [{ name: 'sql', containerPort: 5432 }],
  }),
  // The same labels in another namespace.
  otherWeb: pod('office/web', '10.244.0.5', { labels: { tier: 'front' } }),
  monitor: pod('watch/monitor', '10.244.1.6', { node: 'n2' }),
  dns: pod('kube-system/dns', '10.244.0.7', { ports: [{ name: 'dns', containerPort: 53, protocol: 'UDP' }] }),
  // On the network of n1, and of n2.
  host1: pod('watch/host1', '192.168.0.1', { hostNetwork: true }),
  host2: pod('watch/host2', '192.168.0.2', { hostNetwork: true, node: 'n2' }),
  node1: '192.168.0.1',
  node2: '192.168.0.2',
  internet: '93.184.216.34',
  internet6: '2001:db8::7',
} satisfies Record<string, KubeObject | string>;

const NAMESPACES = [
  namespace('shop', { team: 'sales' }),
  namespace('office', { team: 'sales' }),
  namespace('watch', { team: 'ops' }),
  namespace('kube-system'),
];

/** `name: spec`, all in `shop` unless the name says otherwise. */
type Specs = Record<string, object>;

const labels = (matchLabels: Record<string, string>) => ({ matchLabels });
const DENY_IN = { podSelector: {}, policyTypes: ['Ingress'] };
const DENY_OUT = { podSelector: {}, policyTypes: ['Egress'] };
const from = (peers: object[], ports?: object[]): object => ({
  podSelector: {},
  ingress: [{ from: peers, ...(ports && { ports }) }],
});
const to = (peers: object[], ports?: object[]): object => ({
  podSelector: {},
  policyTypes: ['Egress'],
  egress: [{ to: peers, ...(ports && { ports }) }],
});
const onPorts = (...ports: object[]): object => ({ podSelector: {}, ingress: [{ ports }] });

type Name = keyof typeof PODS;
/** What is tried, `web > api:8080` or `web > dns:53/UDP`, and what comes of it: `yes`, or `no` with direction and policies. */
type Case = [rule: string, specs: Specs, tried: string, outcome: string];

const CASES: Case[] = [
  ['no policy: open', {}, 'web > api:8080', 'yes'],
  ['no policy: open from outside', {}, 'internet > api:8080', 'yes'],
  ['default deny of Ingress', { deny: DENY_IN }, 'web > db:5432', 'no: Ingress shop/deny'],
  ['default deny holds for addresses', { deny: DENY_IN }, 'internet > db:5432', 'no: Ingress shop/deny'],
  ['default deny of Ingress leaves Egress open', { deny: DENY_IN }, 'web > internet:443', 'yes'],
  ['default deny of Ingress does not reach other namespaces', { deny: DENY_IN }, 'web > monitor:80', 'yes'],
  ['default deny of Egress', { deny: DENY_OUT }, 'web > monitor:80', 'no: Egress shop/deny'],
  ['default deny of Egress leaves Ingress open', { deny: DENY_OUT }, 'monitor > api:80', 'yes'],
  ['a pod reaches itself', { a: DENY_IN, b: DENY_OUT }, 'web > web:80', 'yes'],
  ['a pod that is not selected is open', { one: { podSelector: labels({ app: 'db' }) } }, 'web > api:80', 'yes'],
  [
    'a selected pod is isolated',
    { one: { podSelector: labels({ app: 'db' }) } },
    'web > db:80',
    'no: Ingress shop/one',
  ],
  [
    'expressions select pods',
    { one: { podSelector: { matchExpressions: [{ key: 'tier', operator: 'In', values: ['back'] }] } } },
    'web > db:80',
    'no: Ingress shop/one',
  ],
  [
    'expressions leave other pods open',
    { one: { podSelector: { matchExpressions: [{ key: 'tier', operator: 'NotIn', values: ['back'] }] } } },
    'monitor > db:80',
    'yes',
  ],

  ['no policyTypes, no rules: Ingress', { p: { podSelector: {} } }, 'web > db:80', 'no: Ingress shop/p'],
  ['no policyTypes, no rules: not Egress', { p: { podSelector: {} } }, 'web > monitor:80', 'yes'],
  [
    'no policyTypes, rules of egress: Egress',
    { p: { podSelector: {}, egress: [{ to: [{ podSelector: {} }] }] } },
    'web > monitor:80',
    'no: Egress shop/p',
  ],
  [
    'no policyTypes, rules of egress: Ingress as well',
    { p: { podSelector: {}, egress: [{}] } },
    'monitor > web:80',
    'no: Ingress shop/p',
  ],
  [
    'no policyTypes, an empty list of egress: not Egress',
    { p: { podSelector: {}, egress: [] } },
    'web > monitor:80',
    'yes',
  ],
  [
    'policyTypes Egress: rules for ingress do not count',
    { p: { podSelector: {}, policyTypes: ['Egress'], ingress: [] } },
    'monitor > web:80',
    'yes',
  ],

  [
    'an empty rule allows all',
    { deny: DENY_IN, all: { podSelector: {}, ingress: [{}] } },
    'internet > db:1',
    'yes: shop/all',
  ],
  ['an empty list of peers is anybody', { p: from([]) }, 'internet > db:1', 'yes: shop/p'],
  ['an empty list of ports is any', { p: from([{ podSelector: {} }], []) }, 'web > db:1', 'yes: shop/p'],
  [
    'egress to anybody',
    { p: { podSelector: {}, policyTypes: ['Egress'], egress: [{}] } },
    'web > internet:80',
    'yes: shop/p',
  ],

  [
    'podSelector: pods of the same namespace',
    { p: from([{ podSelector: labels({ app: 'web' }) }]) },
    'web > db:80',
    'yes: shop/p',
  ],
  [
    'podSelector: not those of others',
    { p: from([{ podSelector: labels({ app: 'web' }) }]) },
    'otherWeb > db:80',
    'no: Ingress shop/p',
  ],
  ['an empty podSelector: all of the namespace', { p: from([{ podSelector: {} }]) }, 'api > db:80', 'yes: shop/p'],
  [
    'an empty podSelector: no other namespace',
    { p: from([{ podSelector: {} }]) },
    'monitor > db:80',
    'no: Ingress shop/p',
  ],
  ['an empty podSelector: no addresses', { p: from([{ podSelector: {} }]) }, 'internet > db:80', 'no: Ingress shop/p'],
  [
    'namespaceSelector: all pods there',
    { p: from([{ namespaceSelector: labels({ team: 'ops' }) }]) },
    'monitor > db:80',
    'yes: shop/p',
  ],
  [
    'namespaceSelector: not the own one by itself',
    { p: from([{ namespaceSelector: labels({ team: 'ops' }) }]) },
    'web > db:80',
    'no: Ingress shop/p',
  ],
  ['an empty namespaceSelector: all pods', { p: from([{ namespaceSelector: {} }]) }, 'otherWeb > db:80', 'yes: shop/p'],
  [
    'an empty namespaceSelector: no addresses',
    { p: from([{ namespaceSelector: {} }]) },
    'internet > db:80',
    'no: Ingress shop/p',
  ],
  [
    'namespaces by their name',
    { p: from([{ namespaceSelector: labels({ 'kubernetes.io/metadata.name': 'office' }) }]) },
    'otherWeb > db:80',
    'yes: shop/p',
  ],

  [
    'both selectors in one element: AND',
    { p: from([{ namespaceSelector: labels({ team: 'sales' }), podSelector: labels({ app: 'web' }) }]) },
    'otherWeb > db:80',
    'yes: shop/p',
  ],
  [
    'AND: the pod does not match',
    { p: from([{ namespaceSelector: labels({ team: 'sales' }), podSelector: labels({ app: 'web' }) }]) },
    'api > db:80',
    'no: Ingress shop/p',
  ],
  [
    'AND: the namespace does not match',
    { p: from([{ namespaceSelector: labels({ team: 'ops' }), podSelector: labels({ app: 'web' }) }]) },
    'otherWeb > db:80',
    'no: Ingress shop/p',
  ],
  [
    'two elements: OR, by the first',
    { p: from([{ namespaceSelector: labels({ team: 'ops' }) }, { podSelector: labels({ app: 'web' }) }]) },
    'monitor > db:80',
    'yes: shop/p',
  ],
  [
    'two elements: OR, by the second',
    { p: from([{ namespaceSelector: labels({ team: 'ops' }) }, { podSelector: labels({ app: 'web' }) }]) },
    'web > db:80',
    'yes: shop/p',
  ],
  [
    'two elements: OR, by neither',
    { p: from([{ namespaceSelector: labels({ team: 'ops' }) }, { podSelector: labels({ app: 'web' }) }]) },
    'otherWeb > db:80',
    'no: Ingress shop/p',
  ],

  [
    'ipBlock: an address in the range',
    { p: from([{ ipBlock: { cidr: '93.184.0.0/16' } }]) },
    'internet > db:80',
    'yes: shop/p',
  ],
  [
    'ipBlock: an address outside the range',
    { p: from([{ ipBlock: { cidr: '93.185.0.0/16' } }]) },
    'internet > db:80',
    'no: Ingress shop/p',
  ],
  [
    'ipBlock: except',
    { p: from([{ ipBlock: { cidr: '0.0.0.0/0', except: ['10.0.0.0/8', '93.184.216.0/24'] } }]) },
    'internet > db:80',
    'no: Ingress shop/p',
  ],
  [
    'ipBlock: outside the exception',
    { p: from([{ ipBlock: { cidr: '0.0.0.0/0', except: ['10.0.0.0/8'] } }]) },
    'internet > db:80',
    'yes: shop/p',
  ],
  [
    'ipBlock: except is of this element alone',
    {
      p: from([
        { ipBlock: { cidr: '0.0.0.0/0', except: ['93.184.0.0/16'] } },
        { ipBlock: { cidr: '93.184.216.34/32' } },
      ]),
    },
    'internet > db:80',
    'yes: shop/p',
  ],
  [
    'ipBlock: pods have addresses, too',
    { p: from([{ ipBlock: { cidr: '10.244.0.2/32' } }]) },
    'web > db:80',
    'yes: shop/p',
  ],
  [
    'ipBlock: pods that are excepted',
    { p: from([{ ipBlock: { cidr: '0.0.0.0/0', except: ['10.244.0.0/16'] } }]) },
    'web > db:80',
    'no: Ingress shop/p',
  ],
  ['ipBlock: IPv6', { p: from([{ ipBlock: { cidr: '2001:db8::/32' } }]) }, 'internet6 > db:80', 'yes: shop/p'],
  [
    'ipBlock: all of IPv6 is not IPv4',
    { p: from([{ ipBlock: { cidr: '::/0' } }]) },
    'internet > db:80',
    'no: Ingress shop/p',
  ],
  [
    'ipBlock: all of IPv4 is not IPv6',
    { p: from([{ ipBlock: { cidr: '0.0.0.0/0' } }]) },
    'internet6 > db:80',
    'no: Ingress shop/p',
  ],
  ['ipBlock in egress', { p: to([{ ipBlock: { cidr: '93.184.216.34/32' } }]) }, 'web > internet:443', 'yes: shop/p'],

  ['a port', { p: onPorts({ port: 5432 }) }, 'web > db:5432', 'yes: shop/p'],
  ['another port', { p: onPorts({ port: 5432 }) }, 'web > db:5433', 'no: Ingress shop/p'],
  ['several ports: OR', { p: onPorts({ port: 80 }, { port: 5432 }) }, 'web > db:5432', 'yes: shop/p'],
  ['no protocol is TCP', { p: onPorts({ port: 53 }) }, 'web > db:53/UDP', 'no: Ingress shop/p'],
  ['a protocol without a port: all of its ports', { p: onPorts({ protocol: 'UDP' }) }, 'web > db:7/UDP', 'yes: shop/p'],
  [
    'a protocol without a port: no other protocol',
    { p: onPorts({ protocol: 'UDP' }) },
    'web > db:7',
    'no: Ingress shop/p',
  ],
  ['endPort: the first', { p: onPorts({ port: 8000, endPort: 8010 }) }, 'web > db:8000', 'yes: shop/p'],
  ['endPort: the last', { p: onPorts({ port: 8000, endPort: 8010 }) }, 'web > db:8010', 'yes: shop/p'],
  ['endPort: past the range', { p: onPorts({ port: 8000, endPort: 8010 }) }, 'web > db:8011', 'no: Ingress shop/p'],
  ['a named port', { p: onPorts({ port: 'sql' }) }, 'web > db:5432', 'yes: shop/p'],
  ['a named port: another number', { p: onPorts({ port: 'sql' }) }, 'web > db:80', 'no: Ingress shop/p'],
  ['a named port that the pod does not have', { p: onPorts({ port: 'http' }) }, 'web > db:5432', 'no: Ingress shop/p'],
  ['a named port of another protocol', { p: onPorts({ port: 'talk' }) }, 'web > api:9000', 'no: Ingress shop/p'],
  [
    'a named port with its protocol',
    { p: onPorts({ port: 'talk', protocol: 'UDP' }) },
    'web > api:9000/UDP',
    'yes: shop/p',
  ],
  [
    'egress: a name of the pod that is called',
    { p: to([{ podSelector: {} }], [{ port: 'sql' }]) },
    'web > db:5432',
    'yes: shop/p',
  ],
  [
    'egress: addresses have no named ports',
    { p: to([{ ipBlock: { cidr: '0.0.0.0/0' } }], [{ port: 'http' }]) },
    'web > internet:80',
    'no: Egress shop/p',
  ],
  [
    'peers and ports of one rule: AND',
    { p: from([{ podSelector: {} }], [{ port: 80 }]) },
    'web > db:5432',
    'no: Ingress shop/p',
  ],
  [
    'peers and ports of two rules do not mix',
    {
      p: {
        podSelector: {},
        ingress: [
          { from: [{ podSelector: {} }], ports: [{ port: 80 }] },
          { from: [{ namespaceSelector: labels({ team: 'ops' }) }], ports: [{ port: 5432 }] },
        ],
      },
    },
    'web > db:5432',
    'no: Ingress shop/p',
  ],

  [
    'both sides must allow: only egress does',
    { out: to([{ podSelector: {} }]), deny: DENY_IN },
    'web > db:80',
    'no: Ingress shop/deny',
  ],
  [
    'both sides must allow: only ingress does',
    { in: from([{ podSelector: {} }]), deny: DENY_OUT },
    'web > db:80',
    'no: Egress shop/deny',
  ],
  [
    'both sides must allow: both do',
    { in: from([{ podSelector: {} }]), out: to([{ podSelector: {} }]) },
    'web > db:80',
    'yes: shop/out shop/in',
  ],
  [
    'both sides must allow: in two namespaces',
    { 'watch/deny': DENY_IN, out: to([{ namespaceSelector: {} }]) },
    'web > monitor:80',
    'no: Ingress watch/deny',
  ],
  [
    'several policies: their union',
    {
      deny: DENY_IN,
      a: from([{ podSelector: labels({ app: 'api' }) }]),
      b: from([{ podSelector: labels({ app: 'web' }) }]),
    },
    'web > db:80',
    'yes: shop/b',
  ],
  [
    'several policies: all are named that lack a rule',
    { deny: DENY_IN, a: from([{ podSelector: labels({ app: 'api' }) }]) },
    'web > db:80',
    'no: Ingress shop/deny shop/a',
  ],
  [
    'policies of other namespaces do not apply',
    { 'office/all': { podSelector: {}, ingress: [{}] }, deny: DENY_IN },
    'web > db:80',
    'no: Ingress shop/deny',
  ],

  ['a node reaches its pods: probes', { deny: DENY_IN }, 'node1 > web:80', 'yes'],
  ['a node does not reach pods of other nodes', { deny: DENY_IN }, 'node2 > web:80', 'no: Ingress shop/deny'],
  ['a pod reaches its node', { deny: DENY_OUT }, 'web > node1:10250', 'yes'],
  ['a pod on the network of the same node is the node', { deny: DENY_IN }, 'host1 > web:80', 'yes'],
  [
    'a hostNetwork pod on another node counts as its address',
    { p: from([{ ipBlock: { cidr: '192.168.0.2/32' } }]) },
    'host2 > web:80',
    'yes: shop/p',
  ],
  [
    'a hostNetwork pod matches no podSelector',
    { p: from([{ namespaceSelector: {} }]) },
    'host2 > web:80',
    'no: Ingress shop/p',
  ],
  [
    'policies do not hold for pods on the network of a node',
    { 'watch/a': DENY_IN, 'watch/b': DENY_OUT },
    'web > host2:80',
    'yes',
  ],
  [
    'egress policies do not apply to hostNetwork pods',
    { 'watch/a': DENY_IN, 'watch/b': DENY_OUT },
    'host2 > web:80',
    'yes',
  ],

  ['DNS is egress like any other', { deny: DENY_OUT }, 'web > dns:53/UDP', 'no: Egress shop/deny'],
  [
    'DNS that is allowed',
    {
      deny: DENY_OUT,
      dns: to(
        [{ namespaceSelector: labels({ 'kubernetes.io/metadata.name': 'kube-system' }) }],
        [{ port: 53, protocol: 'UDP' }, { port: 53 }],
      ),
    },
    'web > dns:53/UDP',
    'yes: shop/dns',
  ],
  [
    'allowing DNS allows nothing else',
    { deny: DENY_OUT, dns: to([{ namespaceSelector: {} }], [{ port: 53, protocol: 'UDP' }]) },
    'web > dns:53',
    'no: Egress shop/deny shop/dns',
  ],
  ['an empty peer matches nothing', { p: from([{}]) }, 'web > db:80', 'no: Ingress shop/p'],
];

function objectsOf(specs: Specs): KubeObject[] {
  const policies = Object.entries(specs).map(([key, spec]) => {
    const [where, name] = key.includes('/') ? key.split('/') : ['shop', key];
    return { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { namespace: where, name }, spec };
  });
  return [...NAMESPACES, ...policies] as KubeObject[];
}

describe('NetworkPolicy', () => {
  test.each(CASES)('%s', (_, specs, tried, outcome) => {
    const [, source, target, port, protocol = 'TCP'] = /^(\w+) > (\w+):(\d+)(?:\/(\w+))?$/.exec(tried)!;
    const connection = { from: PODS[source as Name], to: PODS[target as Name], port: Number(port), protocol };
    const { allowed, egress, ingress } = judgeConnection(connection, policyWorld(objectsOf(specs)));
    expect(allowed).toBe(egress.allowed && ingress.allowed);
    const by = [...egress.by, ...ingress.by].join(' ');
    const refused = egress.allowed ? `no: Ingress ${ingress.by.join(' ')}` : `no: Egress ${egress.by.join(' ')}`;
    expect(allowed ? `yes${by === '' ? '' : `: ${by}`}` : refused).toBe(outcome);
  });
});

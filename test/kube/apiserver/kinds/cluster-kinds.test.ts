/** What a kube-apiserver 1.33 makes of Services, storage, nodes and the like: what it adds, refuses and warns of. */
import { describe, expect, test } from 'vitest';
import {
  CLAIM,
  created,
  FLOW,
  INGRESS,
  kindOf,
  LEVEL,
  make,
  REQUEST,
  refusals,
  SERVICE,
  stored,
  texts,
  updateRefusals,
  VOLUME,
  WEBHOOKS,
  withPaths,
} from './samples.js';

type Fields = Record<string, unknown>;

const HEADLESS = { spec: { clusterIP: 'None' } };
const ALIAS = { spec: { type: 'ExternalName', externalName: 'example.com' } };
const EVENT = {
  regarding: { kind: 'Pod', name: 'p', namespace: 'default' },
  eventTime: '2026-01-01T00:00:00.000000Z',
  reportingController: 'example.com/a',
  reportingInstance: 'a-1',
  action: 'Run',
  reason: 'Ran',
  type: 'Normal',
};
const DRIVERS = { spec: { drivers: [{ name: 'a.b', nodeID: 'x' }] } };

describe('defaults of cluster kinds', () => {
  test.each<[kind: string, body: Fields, added: object]>([
    ['Service', HEADLESS, { spec: { ipFamilies: ['IPv4', 'IPv6'], ipFamilyPolicy: 'RequireDualStack' } }],
    ['Service', withPaths(SERVICE, { 'spec.clusterIP': 'None' }), { spec: { ipFamilies: ['IPv4'] } }],
    [
      'Service',
      withPaths(SERVICE, { 'spec.externalIPs': ['1.2.3.4'] }),
      { spec: { externalTrafficPolicy: 'Cluster' } },
    ],
    ['Node', { spec: { podCIDR: '10.1.0.0/24' } }, { spec: { podCIDRs: ['10.1.0.0/24'] } }],
    ['Node', { status: { capacity: { cpu: '4' } } }, { status: { allocatable: { cpu: '4' } } }],
    [
      'PersistentVolumeClaim',
      withPaths(CLAIM, { 'spec.dataSource': { kind: 'PersistentVolumeClaim', name: 'a' } }),
      { spec: { dataSourceRef: { kind: 'PersistentVolumeClaim', name: 'a' } } },
    ],
    ['FlowSchema', FLOW, { spec: { matchingPrecedence: 1000 } }],
    [
      'PriorityLevelConfiguration',
      LEVEL,
      {
        spec: { limited: { nominalConcurrencyShares: 30, limitResponse: { queuing: { queues: 64, handSize: 8 } } } },
        status: { conditions: [{ type: 'Enforced', status: 'False', reason: 'NotSupported' }] },
      },
    ],
  ])('are added to a %s %j', (kind, body, added) => {
    expect(created(kind, body)).toMatchObject(added);
  });

  test("are added to a load balancer's address", () => {
    const status = { loadBalancer: { ingress: [{ ip: '1.2.3.4' }] } };
    expect(stored('Service', { ...SERVICE, status }).status.loadBalancer.ingress).toEqual([
      { ip: '1.2.3.4', ipMode: 'VIP' },
    ]);
  });

  test('include timestamps when a status changes', () => {
    const now = '2026-03-01T10:00:00Z';
    const prepare = (name: string, old: Fields, status: object) => {
      const object = stored(name, { ...old, status });
      kindOf(name).prepareForStatusUpdate?.(object, stored(name, old), now);
      return object.status;
    };
    expect(prepare('PersistentVolume', VOLUME, { phase: 'Bound' })).toEqual({
      phase: 'Bound',
      lastPhaseTransitionTime: now,
    });
    const approved = { type: 'Approved', status: 'True' };
    expect(prepare('CertificateSigningRequest', REQUEST, { conditions: [approved] }).conditions).toEqual([
      { ...approved, lastUpdateTime: now, lastTransitionTime: now },
    ]);
  });

  test('omit fields that an ExternalName Service does not use', () => {
    const alias = created('Service', withPaths(ALIAS, { 'spec.internalTrafficPolicy': 'Cluster' }));
    expect(alias.spec).toEqual({ ...ALIAS.spec, sessionAffinity: 'None' });
  });

  test('drop a dataSource that only dataSourceRef may name', () => {
    const claim = created('PersistentVolumeClaim', withPaths(CLAIM, { 'spec.dataSource': { kind: 'X', name: 'a' } }));
    expect(claim.spec).not.toHaveProperty('dataSource');
  });
});

describe('validation of cluster kinds', () => {
  test.each<[kind: string, sample: Fields, fields: Fields, ...refused: string[]]>([
    ['Service', SERVICE, { 'spec.clusterIPs': ['10.96.0.9'] }, 'spec.clusterIPs'],
    ['Service', SERVICE, { 'spec.ipFamilyPolicy': 'RequireDualStack' }, 'spec.ipFamilyPolicy'],
    ['Service', SERVICE, { 'spec.ipFamilies': ['IPv6'] }, 'spec.ipFamilies[0]'],
    ['Service', SERVICE, { 'spec.ipFamilies': ['IPv4', 'IPv4'] }, 'spec.ipFamilies[1]'],
    ['Service', SERVICE, { 'spec.externalIPs': ['169.254.1.1'] }, 'spec.externalIPs[0]'],
    ['Service', SERVICE, { 'spec.trafficDistribution': 'Near' }, 'spec.trafficDistribution'],
    ['Service', ALIAS, { 'spec.ipFamilies': ['IPv4'] }, 'spec.ipFamilies'],
    ['Node', {}, { 'status.capacity': { pods: '1500m' } }, 'status.capacity.pods', 'status.allocatable.pods'],
    ['Node', {}, { 'spec.podCIDRs': ['10.1.0.0/24', '10.2.0.0/24'] }, 'spec.podCIDRs'],
    ['Namespace', {}, { 'spec.finalizers': ['x'] }, 'spec.finalizers'],
    [
      'VolumeAttachment',
      { spec: { attacher: 'a.b', nodeName: 'a', source: { persistentVolumeName: 'a' } } },
      { 'spec.source.persistentVolumeName': '' },
      'spec.source.persistentVolumeName',
      'spec.source.persistentVolumeName',
    ],
    ['PersistentVolume', VOLUME, { 'spec.nodeAffinity': {} }, 'spec.nodeAffinity.required'],
    [
      'PersistentVolume',
      VOLUME,
      { 'spec.hostPath': undefined, 'spec.csi': { driver: 'a.b' } },
      'spec.csi.volumeHandle',
    ],
    [
      'PersistentVolumeClaim',
      CLAIM,
      { 'spec.dataSourceRef': { kind: 'X', name: 'a' } },
      'spec.dataSource',
      'spec.dataSourceRef',
    ],
    [
      'StorageClass',
      { provisioner: 'a/b' },
      { allowedTopologies: [{ matchLabelExpressions: [{ key: 'a' }] }] },
      'allowedTopologies[0].matchLabelExpressions[0].values',
    ],
    ['CSIStorageCapacity', { storageClassName: 'a' }, { capacity: '-1Gi' }, 'capacity'],
    [
      'CSIDriver',
      {},
      { 'spec.tokenRequests': [{ audience: 'a' }, { audience: 'a' }] },
      'spec.tokenRequests[1].audience',
    ],
    ['Ingress', INGRESS, { 'spec.ingressClassName': '' }, 'spec.ingressClassName'],
    ['Ingress', INGRESS, { 'spec.rules.0.http.paths.0.backend': {} }, 'spec.rules[0].http.paths[0].backend'],
    ['IngressClass', { spec: { controller: 'a.b/c' } }, { 'spec.controller': 'a' }, 'spec.controller'],
    [
      'NetworkPolicy',
      { spec: { ingress: [{ from: [{ ipBlock: { cidr: '10.0.0.0/8' } }] }] } },
      { 'spec.ingress.0.from.0.ipBlock.except': ['11.0.0.0/16'] },
      'spec.ingress[0].from[0].ipBlock.except[0]',
    ],
    [
      'ValidatingWebhookConfiguration',
      WEBHOOKS,
      { 'webhooks.0.rules.0.resources': ['*', 'pods'] },
      'webhooks[0].rules[0].resources',
    ],
    [
      'ValidatingWebhookConfiguration',
      WEBHOOKS,
      { 'webhooks.0.rules.0.resources': ['pods/*', 'pods/log'] },
      'webhooks[0].rules[0].resources[1]',
    ],
    ['RuntimeClass', { handler: 'a' }, { 'overhead.podFixed': { cpu: '-1' } }, 'overhead.limits[cpu]'],
    ['CertificateSigningRequest', REQUEST, { 'spec.signerName': 'kubernetes.io/legacy-unknown' }, 'spec.signerName'],
    ['events.k8s.io/v1 Event', EVENT, { eventTime: undefined }, 'eventTime'],
    ['events.k8s.io/v1 Event', EVENT, { reportingController: 'a b' }, 'reportingController'],
    ['events.k8s.io/v1 Event', EVENT, { series: { count: 1, lastObservedTime: EVENT.eventTime } }, 'series.count'],
    ['FlowSchema', FLOW, { 'spec.matchingPrecedence': 1 }, 'spec.matchingPrecedence'],
    [
      'FlowSchema',
      FLOW,
      { 'spec.rules.0.subjects.0.kind': 'Group' },
      'spec.rules[0].subjects[0].user',
      'spec.rules[0].subjects[0].group',
    ],
    ['FlowSchema', FLOW, { 'spec.rules.0.nonResourceRules': undefined }, 'spec.rules[0]'],
    ['PriorityLevelConfiguration', LEVEL, { 'spec.type': 'Exempt' }, 'spec.type', 'spec.limited'],
    [
      'PriorityLevelConfiguration',
      LEVEL,
      { 'spec.limited.limitResponse.type': 'Reject' },
      'spec.limited.limitResponse.queuing',
    ],
  ])('refuses a %s %j with %j', (kind, sample, fields, ...refused) => {
    expect(refusals(kind, sample)).toEqual([]);
    expect(refusals(kind, withPaths(sample, fields)).map((text) => text.split(': ')[0])).toEqual(refused);
  });

  const balanced = withPaths(SERVICE, { 'spec.type': 'LoadBalancer', 'spec.loadBalancerClass': 'a/b' });
  test.each<[kind: string, old: Fields, fields: Fields, refused: string]>([
    ['Service', balanced, { 'spec.loadBalancerClass': undefined }, 'spec.loadBalancerClass'],
    ['CSINode', DRIVERS, { 'spec.drivers.0.nodeID': 'y' }, 'spec.drivers'],
    ['events.k8s.io/v1 Event', EVENT, { reason: 'Other' }, 'reason'],
    ['StorageClass', { provisioner: 'a/b' }, { volumeBindingMode: 'WaitForFirstConsumer' }, 'volumeBindingMode'],
  ])('refuses to update a %s %j with %j', (kind, old, fields, refused) => {
    expect(updateRefusals(kind, old, old)).toEqual([]);
    expect(updateRefusals(kind, old, withPaths(old, fields)).map((text) => text.split(': ')[0])).toEqual([refused]);
  });

  test.each<[kind: string, sample: Fields, status: object, refused: string]>([
    ['Service', SERVICE, { loadBalancer: { ingress: [{ ip: '1.2.3.4' }] } }, 'status.loadBalancer.ingress'],
    [
      'Ingress',
      INGRESS,
      { loadBalancer: { ingress: [{ hostname: '1.2.3.4' }] } },
      'status.loadBalancer.ingress[0].hostname',
    ],
    ['Namespace', {}, { phase: 'Terminating' }, 'status.Phase'],
    ['CertificateSigningRequest', REQUEST, { conditions: [{ type: 'Approved', status: 'True' }] }, 'status.conditions'],
  ])('refuses for a %s %j the status %j', (kind, sample, status, refused) => {
    const errors =
      kindOf(kind).validateStatusUpdate?.(stored(kind, { ...sample, status }), created(kind, sample)) ?? [];
    expect(texts(errors).map((text) => text.split(': ')[0])).toEqual([refused]);
  });
});

test.each<[kind: string, body: Fields, warning: string]>([
  ['Service', withPaths(SERVICE, { 'spec.externalName': 'a.b' }), 'spec.externalName is ignored'],
  [
    'Ingress',
    withPaths(INGRESS, { metadata: { annotations: { 'kubernetes.io/ingress.class': 'a' } } }),
    'annotation "kubernetes.io/ingress.class" is deprecated',
  ],
  [
    'PersistentVolumeClaim',
    withPaths(CLAIM, { 'spec.resources.requests.storage': '1500m' }),
    'spec.resources.requests[storage]: fractional byte value "1500m"',
  ],
  [
    'PersistentVolume',
    withPaths(VOLUME, { 'spec.persistentVolumeReclaimPolicy': 'Recycle' }),
    'spec.persistentVolumeReclaimPolicy: The Recycle',
  ],
])('a %s %j gets a warning', (kind, body, warning) => {
  const { warnings } = kindOf(kind);
  expect(warnings?.(make(kindOf(kind), body), null)).toEqual([expect.stringContaining(warning)]);
});

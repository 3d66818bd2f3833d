import { beforeEach, describe, expect, it } from 'vitest';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import { listOf } from '../../../../src/kube/api/resource-amounts.js';
import { inScope, kindCountedBy, usageOf } from '../../../../src/kube/apiserver/admission/quota-usage.js';
import { ResourceQuotaPlugin } from '../../../../src/kube/apiserver/admission/resource-quota.js';
import type { AdmissionRequest } from '../../../../src/kube/apiserver/rest/admission.js';
import { admissionRequest, FakeCluster, refused } from '../../support/fake-cluster.js';

let cluster: FakeCluster;
let plugin: ResourceQuotaPlugin;
beforeEach(() => {
  cluster = new FakeCluster();
  plugin = new ResourceQuotaPlugin({
    kinds: cluster,
    resources: cluster,
    cached: cluster,
    live: cluster,
    now: () => 0,
  });
});

const kindOf = (object: KubeObject) => cluster.all().find((kind) => kind.kind === object.kind)!;
function pod(name: string, spec: Record<string, unknown> = {}, phase = 'Pending'): KubeObject {
  const containers = [{ name: 'c' }];
  const metadata = { name, namespace: 'default' };
  return { apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers, ...spec }, status: { phase } };
}
const asking = (requests: Record<string, string>, limits: Record<string, string> = {}) => ({
  containers: [{ name: 'c', resources: { requests, limits } }],
});
function quota(name: string, hard: Record<string, string>, more: Record<string, unknown> = {}): void {
  const { used, ...spec } = more;
  cluster.seed({
    apiVersion: 'v1',
    kind: 'ResourceQuota',
    metadata: { name, namespace: 'default' },
    spec: { hard, ...spec },
    ...(used === undefined ? {} : { status: { hard, used } }),
  });
}
const usedOf = (name: string) => cluster.resource('', 'resourcequotas').find('default', name)!.status?.used;
const create = (object: KubeObject, more: Partial<AdmissionRequest> = {}) =>
  admissionRequest({ object, ...more, kind: object.kind });

describe('quota usage', () => {
  const claim = (className?: string): KubeObject => ({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'c' },
    spec: { resources: { requests: { storage: '3Gi' } }, ...(className && { storageClassName: className }) },
  });
  const service = (spec: object): KubeObject => ({ apiVersion: 'v1', kind: 'Service', metadata: { name: 's' }, spec });

  it.each<[string, () => KubeObject, Record<string, string>]>([
    [
      'a pod',
      () => pod('p', asking({ cpu: '500m', memory: '1Gi', 'x.io/gpu': '2' }, { cpu: '1' })),
      {
        'count/pods': '1',
        pods: '1',
        cpu: '500m',
        'requests.cpu': '500m',
        memory: '1Gi',
        'requests.memory': '1Gi',
        'requests.x.io/gpu': '2',
        'limits.cpu': '1',
      },
    ],
    ['a pod that is done', () => pod('p', asking({ cpu: '1' }), 'Succeeded'), { 'count/pods': '1' }],
    ['a service', () => service({ type: 'ClusterIP', ports: [{}] }), { 'count/services': '1', services: '1' }],
    [
      'a service with node ports',
      () => service({ type: 'NodePort', ports: [{}, {}] }),
      { 'count/services': '1', services: '1', 'services.nodeports': '2' },
    ],
    [
      'a balanced service',
      () => service({ type: 'LoadBalancer', ports: [{}] }),
      { 'count/services': '1', services: '1', 'services.loadbalancers': '1', 'services.nodeports': '1' },
    ],
    [
      'a balanced service without node ports of its own',
      () => service({ type: 'LoadBalancer', allocateLoadBalancerNodePorts: false, ports: [{ nodePort: 30001 }, {}] }),
      { 'count/services': '1', services: '1', 'services.loadbalancers': '1', 'services.nodeports': '1' },
    ],
    [
      'a claim',
      () => claim('fast'),
      {
        'count/persistentvolumeclaims': '1',
        persistentvolumeclaims: '1',
        'requests.storage': '3Gi',
        'fast.storageclass.storage.k8s.io/persistentvolumeclaims': '1',
        'fast.storageclass.storage.k8s.io/requests.storage': '3Gi',
      },
    ],
    [
      'a deployment',
      () => ({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'd' } }),
      { 'count/deployments.apps': '1' },
    ],
  ])('of %s', (_name, object, usage) => {
    expect(listOf(usageOf(kindOf(object()), object(), 0))).toEqual(usage);
  });

  const cpu = (amount: string) => ({ requests: { cpu: amount }, limits: { cpu: amount } });
  const INFEASIBLE = [{ type: 'PodResizePending', status: 'True', reason: 'Infeasible' }];
  it.each<[string, string, object, object[], string[]]>([
    ['a shrink that is only requested', '1', { resources: cpu('2') }, [], ['2', '2']],
    ['a shrink that is done', '1', { resources: cpu('1'), allocatedResources: { cpu: '1' } }, [], ['1', '1']],
    ['a growth that is only requested', '3', { resources: cpu('2') }, [], ['3', '3']],
    ['a growth that was taken back', '1', { resources: cpu('1'), allocatedResources: { cpu: '2' } }, [], ['2', '1']],
    ['a growth that can never fit', '3', { resources: cpu('2') }, INFEASIBLE, ['2', '2']],
  ])('of a pod counts what it asks for or still holds, after %s', (_, wanted, status, conditions, expected) => {
    const resized = pod('p', { containers: [{ name: 'c', resources: cpu(wanted) }] });
    resized.status = { phase: 'Running', conditions, containerStatuses: [{ name: 'c', ...status }] };
    const usage = listOf(usageOf(kindOf(resized), resized, 0));
    expect([usage['requests.cpu'], usage['limits.cpu']]).toEqual(expected);
  });

  it('of a claim is the larger of its request and what was allocated for it, and is charged with the status', async () => {
    const allocated = (storage: string) => ({ ...claim(), status: { allocatedResources: { storage } } });
    expect(listOf(usageOf(kindOf(claim()), allocated('1Gi'), 0))['requests.storage']).toBe('3Gi');
    quota('q', { 'requests.storage': '5Gi' }, { used: { 'requests.storage': '3Gi' } });
    const allocate = (storage: string) =>
      plugin.validate(create(allocated(storage), { operation: 'UPDATE', subresource: 'status', oldObject: claim() }));
    expect((await refused(allocate('6Gi'))).code).toBe(403);
    await allocate('5Gi');
    expect(usedOf('q')).toEqual({ 'requests.storage': '5Gi' });
  });

  it.each([
    ['count/deployments.apps', 'apps/deployments'],
    ['count/pods', '/pods'],
    ['requests.cpu', '/pods'],
    ['services.nodeports', '/services'],
    ['fast.storageclass.storage.k8s.io/requests.storage', '/persistentvolumeclaims'],
    ['secrets', '/secrets'],
  ])('%s counts %s', (resource, kind) => {
    expect(Object.values(kindCountedBy(resource)).join('/')).toBe(kind);
  });

  const selector = (scopeName: string, operator: string, values?: string[]) => ({
    scopeSelector: { matchExpressions: [{ scopeName, operator, ...(values && { values }) }] },
  });
  const apart = (namespaces: string[]) => ({
    affinity: { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ namespaces }] } },
  });
  it.each<[object, Record<string, unknown>, boolean]>([
    [{}, {}, true],
    [{ scopes: ['Terminating'] }, { activeDeadlineSeconds: 5 }, true],
    [{ scopes: ['Terminating'] }, {}, false],
    [{ scopes: ['NotTerminating'] }, {}, true],
    [{ scopes: ['BestEffort'] }, {}, true],
    [{ scopes: ['BestEffort'] }, asking({ cpu: '1' }), false],
    [{ scopes: ['NotBestEffort'] }, asking({ cpu: '1' }), true],
    [{ scopes: ['NotBestEffort', 'Terminating'] }, asking({ cpu: '1' }), false],
    [selector('PriorityClass', 'In', ['high']), { priorityClassName: 'high' }, true],
    [selector('PriorityClass', 'In', ['high']), { priorityClassName: 'low' }, false],
    [selector('PriorityClass', 'NotIn', ['high']), { priorityClassName: 'low' }, true],
    [selector('PriorityClass', 'Exists'), { priorityClassName: 'low' }, true],
    [selector('PriorityClass', 'Exists'), {}, false],
    [selector('PriorityClass', 'DoesNotExist'), {}, true],
    [{ scopes: ['CrossNamespacePodAffinity'] }, apart(['other']), true],
    [{ scopes: ['CrossNamespacePodAffinity'] }, apart([]), false],
  ])('scope %j of %j', (spec, of, inside) => {
    const object = pod('p', of);
    const limited = { apiVersion: 'v1', kind: 'ResourceQuota', metadata: {}, spec };
    expect(inScope(limited, kindOf(object), object)).toBe(inside);
  });
});

describe('ResourceQuota', () => {
  it('charges creates, and refuses those that exceed the quota', async () => {
    quota('q', { pods: '2', 'requests.cpu': '1' }, { used: { pods: '1', 'requests.cpu': '400m' } });
    await plugin.validate(create(pod('a', asking({ cpu: '500m' }))));
    expect(usedOf('q')).toEqual({ pods: '2', 'requests.cpu': '900m' });
    const error = await refused(plugin.validate(create(pod('x', asking({ cpu: '500m' })))));
    expect(error).toMatchObject({
      code: 403,
      reason: 'Forbidden',
      message:
        'pods "x" is forbidden: exceeded quota: q, requested: pods=1,requests.cpu=500m, used: pods=2,requests.cpu=900m, limited: pods=2,requests.cpu=1',
    });
    expect(usedOf('q')).toEqual({ pods: '2', 'requests.cpu': '900m' });
  });

  it('names only the exceeded resources in its error', async () => {
    quota('q', { pods: '10', memory: '1Gi' }, { used: { pods: '10', memory: '0' } });
    const error = await refused(plugin.validate(create(pod('x', asking({ memory: '1Mi' })))));
    expect(error.message).toBe(
      'pods "x" is forbidden: exceeded quota: q, requested: pods=1, used: pods=10, limited: pods=10',
    );
  });

  it('computes the usage if the status has none yet', async () => {
    quota('q', { pods: '2' });
    cluster.seed(pod('a'), pod('b', {}, 'Failed'));
    await plugin.validate(create(pod('c')));
    expect(usedOf('q')).toEqual({ pods: '2' });
    expect((await refused(plugin.validate(create(pod('d'))))).message).toMatch(/exceeded quota: q/);
  });

  it('requires pods to specify the resources that it limits', async () => {
    quota(
      'q',
      { 'limits.cpu': '2', 'requests.memory': '2Gi' },
      { used: { 'limits.cpu': '0', 'requests.memory': '0' } },
    );
    expect((await refused(plugin.validate(create(pod('x'))))).message).toBe(
      'pods "x" is forbidden: failed quota: q: must specify limits.cpu for: c; requests.memory for: c',
    );
    await plugin.validate(create(pod('x', asking({ memory: '1Gi' }, { cpu: '1' }))));
  });

  it('charges an update that grows, and refunds nothing for one that shrinks', async () => {
    quota('q', { 'services.nodeports': '3' }, { used: { 'services.nodeports': '1' } });
    const service = (ports: number): KubeObject => ({
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 's', namespace: 'default' },
      spec: { type: 'NodePort', ports: Array.from({ length: ports }, () => ({})) },
    });
    const update = (from: number, to: number) =>
      plugin.validate(create(service(to), { operation: 'UPDATE', oldObject: service(from) }));
    await update(1, 3);
    expect(usedOf('q')).toEqual({ 'services.nodeports': '3' });
    expect((await refused(update(3, 4))).message).toMatch(
      /requested: services.nodeports=1, used: services.nodeports=3/,
    );
    await update(3, 1);
    expect(usedOf('q')).toEqual({ 'services.nodeports': '3' });
  });

  it('refunds the charge when the write fails', async () => {
    quota('q', { pods: '2' }, { used: { pods: '0' } });
    const request = create(pod('a'));
    await plugin.validate(request);
    expect(usedOf('q')).toEqual({ pods: '1' });
    for (const undo of request.undos) await undo();
    expect(usedOf('q')).toEqual({ pods: '0' });
  });

  it('charges all quotas or none', async () => {
    quota('a', { pods: '5' }, { used: { pods: '0' } });
    quota('b', { 'count/pods': '1' }, { used: { 'count/pods': '1' } });
    expect((await refused(plugin.validate(create(pod('x'))))).message).toMatch(/exceeded quota: b/);
    expect(usedOf('a')).toEqual({ pods: '0' });
  });

  it('charges nothing for dry runs, subresources, other namespaces and objects out of scope', async () => {
    quota('q', { pods: '1' }, { used: { pods: '0' }, scopes: ['BestEffort'] });
    await plugin.validate(create(pod('a'), { dryRun: true }));
    await plugin.validate(create(pod('a'), { subresource: 'status', operation: 'UPDATE' }));
    await plugin.validate(create(pod('a'), { namespace: 'other' }));
    await plugin.validate(create(pod('a', asking({ cpu: '1' }))));
    expect(usedOf('q')).toEqual({ pods: '0' });
    await plugin.validate(create(pod('a')));
    expect((await refused(plugin.validate(create(pod('b'), { dryRun: true })))).code).toBe(403);
  });

  it('admits exactly as many concurrent creates as fit, across two servers', async () => {
    quota('q', { pods: '7' }, { used: { pods: '0' } });
    const stale = new FakeCluster();
    stale.seed(...cluster.resource('', 'resourcequotas').all());
    const other = new ResourceQuotaPlugin({
      kinds: cluster,
      resources: cluster,
      cached: stale,
      live: cluster,
      now: () => 0,
    });
    const results = await Promise.allSettled(
      Array.from({ length: 30 }, (_, i) => (i % 2 === 0 ? plugin : other).validate(create(pod(`p${i}`)))),
    );
    expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(7);
    expect(usedOf('q')).toEqual({ pods: '7' });
  });
});

describe('quotas for devices and classes of volume attributes', () => {
  it('a claim for devices counts with its largest alternative of each class', () => {
    const wish = (deviceClassName: string, count?: number) => ({ deviceClassName, ...(count && { count }) });
    const requests = [{ exactly: wish('a', 2) }, { firstAvailable: [wish('a', 3), wish('a', 1), wish('b')] }];
    const claim = { apiVersion: '', kind: '', metadata: {}, spec: { devices: { requests } } };
    expect(listOf(usageOf(kindCountedBy('a.deviceclass.resource.k8s.io/devices'), claim, 0))).toEqual({
      'count/resourceclaims.resource.k8s.io': '1',
      'a.deviceclass.resource.k8s.io/devices': '5',
      'b.deviceclass.resource.k8s.io/devices': '32',
    });
  });

  it('a claim that changes to a class of attributes is charged to the quota of that class', async () => {
    const matchExpressions = [{ scopeName: 'VolumeAttributesClass', operator: 'In', values: ['gold'] }];
    const none = { persistentvolumeclaims: '0' };
    quota('gold', { persistentvolumeclaims: '1' }, { scopeSelector: { matchExpressions }, used: none });
    const claim = (volumeAttributesClassName: string): KubeObject => ({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: 'c', namespace: 'default' },
      spec: { volumeAttributesClassName },
    });
    await plugin.validate(create(claim('silver')));
    expect(usedOf('gold')).toEqual(none);
    await plugin.validate(create(claim('gold'), { operation: 'UPDATE', oldObject: claim('silver') }));
    expect(usedOf('gold')).toEqual({ persistentvolumeclaims: '1' });
  });
});

describe('the usage of a pod', () => {
  const PODS = kindCountedBy('pods');

  it('includes huge pages under both of their names', () => {
    const usage = listOf(usageOf(PODS, pod('p', asking({ 'hugepages-2Mi': '4Mi' })), 0));
    expect(usage).toMatchObject({ 'hugepages-2Mi': '4Mi', 'requests.hugepages-2Mi': '4Mi' });
  });

  it('ends a grace period after its deletion time, although no kubelet has confirmed that', () => {
    const lost = pod('p', asking({ cpu: '1' }), 'Running');
    Object.assign(lost.metadata, { deletionTimestamp: '1970-01-01T00:01:00Z', deletionGracePeriodSeconds: 30 });
    expect(listOf(usageOf(PODS, lost, 90_000))).toMatchObject({ pods: '1', cpu: '1' });
    expect(listOf(usageOf(PODS, lost, 90_001))).toEqual({ 'count/pods': '1' });
  });
});

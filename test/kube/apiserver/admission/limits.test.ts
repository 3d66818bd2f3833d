import { beforeEach, describe, expect, it } from 'vitest';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import { podLimits, podRequests } from '../../../../src/kube/api/pod-resources.js';
import { listOf } from '../../../../src/kube/api/resource-amounts.js';
import { limitRanger } from '../../../../src/kube/apiserver/admission/limit-ranger.js';
import { admissionRequest, FakeCluster, refused } from '../../support/fake-cluster.js';

let cluster: FakeCluster;
let ranger: ReturnType<typeof limitRanger>;
beforeEach(() => {
  cluster = new FakeCluster();
  ranger = limitRanger(cluster, cluster);
});

type Lists = { requests?: Record<string, string>; limits?: Record<string, string>; restartPolicy?: string };
function pod(containers: Record<string, Lists>, init: Record<string, Lists> = {}): KubeObject {
  const list = (of: Record<string, Lists>) =>
    Object.entries(of).map(([name, { restartPolicy, ...resources }]) => ({
      name,
      resources,
      ...(restartPolicy && { restartPolicy }),
    }));
  const initContainers = Object.keys(init).length > 0 ? { initContainers: list(init) } : {};
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'p' },
    spec: { containers: list(containers), ...initContainers },
  };
}
function range(...limits: object[]): void {
  cluster.seed({
    apiVersion: 'v1',
    kind: 'LimitRange',
    metadata: { name: `l${limits.length}`, namespace: 'default' },
    spec: { limits },
  });
}
const create = (object: KubeObject) => admissionRequest({ kind: object.kind, object });

describe('LimitRange defaults', () => {
  it('fill in missing requests and limits, and record them in an annotation', async () => {
    range({
      type: 'Container',
      default: { cpu: '500m', memory: '256Mi' },
      defaultRequest: { cpu: '100m', memory: '128Mi' },
    });
    const object = pod({ a: {}, b: { requests: { cpu: '200m' }, limits: { memory: '1Gi' } } }, { i: {} });
    await ranger.admit(create(object));
    expect(object.spec).toEqual(
      pod(
        {
          a: { requests: { cpu: '100m', memory: '128Mi' }, limits: { cpu: '500m', memory: '256Mi' } },
          b: { requests: { cpu: '200m', memory: '128Mi' }, limits: { memory: '1Gi', cpu: '500m' } },
        },
        { i: { requests: { cpu: '100m', memory: '128Mi' }, limits: { cpu: '500m', memory: '256Mi' } } },
      ).spec,
    );
    expect(object.metadata.annotations).toEqual({
      'kubernetes.io/limit-ranger':
        'LimitRanger plugin set: cpu, memory request for container a; cpu, memory limit for container a; ' +
        'memory request for container b; cpu limit for container b; ' +
        'cpu, memory request for init container i; cpu, memory limit for init container i',
    });
  });

  it('leave complete pods and updates unchanged', async () => {
    range({ type: 'Container', default: { cpu: '1' } });
    const full = pod({ a: { limits: { cpu: '2' } } });
    await ranger.admit(create(full));
    expect(full).toEqual(pod({ a: { limits: { cpu: '2' } } }));
    const update = pod({ a: {} });
    await ranger.admit({ ...create(update), operation: 'UPDATE' });
    expect(update).toEqual(pod({ a: {} }));
  });
});

describe('LimitRange bounds', () => {
  it.each<[string, object, Lists, string]>([
    [
      'a limit above',
      { max: { cpu: '1' } },
      { requests: { cpu: '1' }, limits: { cpu: '2' } },
      'maximum cpu usage per Container is 1, but limit is 2',
    ],
    ['no limit', { max: { cpu: '1' } }, {}, 'maximum cpu usage per Container is 1.  No limit is specified'],
    [
      'a request above',
      { max: { cpu: '1' } },
      { requests: { cpu: '1500m' }, limits: { cpu: '1' } },
      'maximum cpu usage per Container is 1, but request is 1500m',
    ],
    [
      'a request below',
      { min: { memory: '1Gi' } },
      { requests: { memory: '512Mi' } },
      'minimum memory usage per Container is 1Gi, but request is 512Mi',
    ],
    ['no request', { min: { cpu: '100m' } }, {}, 'minimum cpu usage per Container is 100m.  No request is specified'],
    [
      'a limit below',
      { min: { cpu: '1' } },
      { requests: { cpu: '1' }, limits: { cpu: '500m' } },
      'minimum cpu usage per Container is 1, but limit is 500m',
    ],
    [
      'a ratio',
      { maxLimitRequestRatio: { cpu: '2' } },
      { requests: { cpu: '100m' }, limits: { cpu: '250m' } },
      'cpu max limit to request ratio per Container is 2, but provided ratio is 2.500000',
    ],
    [
      'a ratio without a request',
      { maxLimitRequestRatio: { cpu: '2' } },
      { limits: { cpu: '1' } },
      'cpu max limit to request ratio per Container is 2, but no request is specified or request is 0',
    ],
    [
      'a ratio without a limit',
      { maxLimitRequestRatio: { cpu: '2' } },
      { requests: { cpu: '1' } },
      'cpu max limit to request ratio per Container is 2, but no limit is specified or limit is 0',
    ],
    [
      'several at once',
      { max: { cpu: '1', memory: '1Gi' } },
      { limits: { cpu: '2', memory: '2Gi' } },
      '[maximum cpu usage per Container is 1, but limit is 2, maximum memory usage per Container is 1Gi, but limit is 2Gi]',
    ],
  ])('%s', async (_name, bounds, lists, why) => {
    range({ type: 'Container', ...bounds });
    expect(await refused(ranger.validate(create(pod({ c: lists }))))).toMatchObject({
      code: 403,
      reason: 'Forbidden',
      message: `pods "p" is forbidden: ${why}`,
    });
  });

  it('admit pods within the bounds', async () => {
    range(
      { type: 'Container', min: { cpu: '100m' }, max: { cpu: '1' }, maxLimitRequestRatio: { cpu: '2' } },
      { type: 'Pod', max: { cpu: '2' } },
    );
    const lists = { requests: { cpu: '500m' }, limits: { cpu: '1' } };
    await ranger.validate(create(pod({ a: lists, b: lists }, { i: lists })));
    expect((await refused(ranger.validate(create(pod({ a: lists, b: lists, c: lists }))))).message).toBe(
      'pods "p" is forbidden: maximum cpu usage per Pod is 2, but limit is 3',
    );
    await ranger.validate({ ...create(pod({})), operation: 'UPDATE' });
  });

  it('apply to PersistentVolumeClaims', async () => {
    range({ type: 'PersistentVolumeClaim', min: { storage: '1Gi' }, max: { storage: '5Gi' } });
    const claim = (storage: string): KubeObject => ({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: 'c' },
      spec: { resources: { requests: { storage } } },
    });
    const message = async (storage: string, operation: 'CREATE' | 'UPDATE') =>
      (await refused(ranger.validate({ ...create(claim(storage)), operation }))).message;
    const forbidden = 'persistentvolumeclaims "c" is forbidden: ';
    await ranger.validate(create(claim('2Gi')));
    expect(await message('6Gi', 'UPDATE')).toBe(
      `${forbidden}maximum storage usage per PersistentVolumeClaim is 5Gi, but request is 6Gi`,
    );
    expect(await message('1Mi', 'CREATE')).toBe(
      `${forbidden}minimum storage usage per PersistentVolumeClaim is 1Gi, but request is 1Mi`,
    );
  });
});

describe("a pod's total requests and limits", () => {
  const cpu = (text: string): Lists => ({ requests: { cpu: text }, limits: { cpu: text } });

  it.each<[string, KubeObject, string]>([
    ['the sum of its containers', pod({ a: cpu('1'), b: cpu('500m') }), '1500m'],
    ['an init container that needs more', pod({ a: cpu('1') }, { i: cpu('3'), j: cpu('2') }), '3'],
    ['a sidecar beside its containers', pod({ a: cpu('1') }, { s: { ...cpu('1'), restartPolicy: 'Always' } }), '2'],
    [
      'an init container beside the sidecars before it',
      pod({ a: cpu('1') }, { s: { ...cpu('1'), restartPolicy: 'Always' }, i: cpu('3') }),
      '4',
    ],
    [
      'an init container before the sidecars',
      pod({ a: cpu('1') }, { i: cpu('3'), s: { ...cpu('1'), restartPolicy: 'Always' } }),
      '3',
    ],
  ])('%s', (_name, object, total) => {
    expect(listOf(podRequests(object))).toEqual({ cpu: total });
    expect(listOf(podLimits(object))).toEqual({ cpu: total });
  });

  it('include the overhead, in limits only where a limit is set', () => {
    const object = pod({ a: { requests: { cpu: '1', memory: '1Gi' }, limits: { cpu: '1' } } });
    object.spec.overhead = { cpu: '250m', memory: '64Mi' };
    expect(listOf(podRequests(object))).toEqual({ cpu: '1250m', memory: '1088Mi' });
    expect(listOf(podLimits(object))).toEqual({ cpu: '1250m' });
  });
});

it('a claim that is older than its LimitRange can lose its finalizer once it is deleted', async () => {
  range({ type: 'PersistentVolumeClaim', max: { storage: '10Gi' } });
  const update = (metadata: object) => {
    const spec = { resources: { requests: { storage: '50Gi' } } };
    const object = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'c', ...metadata }, spec };
    return ranger.validate({ ...create(object), operation: 'UPDATE', oldObject: object });
  };
  expect((await refused(update({}))).code).toBe(403);
  await update({ deletionTimestamp: '2026-01-01T00:00:00Z' });
});

import { beforeEach, describe, expect, it } from 'vitest';
import { forbidden } from '../../../../src/kube/api/api-error.js';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { CachedReader } from '../../../../src/kube/apiserver/admission/cached-reader.js';
import { AdmissionChain } from '../../../../src/kube/apiserver/admission/chain.js';
import { claimResize } from '../../../../src/kube/apiserver/admission/claim-resize.js';
import { defaultIngressClass, defaultStorageClass } from '../../../../src/kube/apiserver/admission/default-class.js';
import { defaultTolerationSeconds } from '../../../../src/kube/apiserver/admission/default-toleration-seconds.js';
import { NamespaceLifecycle } from '../../../../src/kube/apiserver/admission/namespace-lifecycle.js';
import { priority } from '../../../../src/kube/apiserver/admission/priority.js';
import { readThrough } from '../../../../src/kube/apiserver/admission/read-through.js';
import { runtimeClass } from '../../../../src/kube/apiserver/admission/runtime-class.js';
import { ServiceAccountPlugin } from '../../../../src/kube/apiserver/admission/service-account.js';
import { storageProtection } from '../../../../src/kube/apiserver/admission/storage-protection.js';
import { taintNodes } from '../../../../src/kube/apiserver/admission/taint-nodes.js';
import { topologyLabels } from '../../../../src/kube/apiserver/admission/topology-labels.js';
import type { AdmissionPlugin } from '../../../../src/kube/apiserver/rest/admission.js';
import { admissionRequest, FakeCluster, refused } from '../../support/fake-cluster.js';

let cluster: FakeCluster;
beforeEach(() => {
  cluster = new FakeCluster();
});

function pod(spec: Record<string, unknown> = {}, metadata: KubeObject['metadata'] = {}): KubeObject {
  const containers = [{ name: 'c', image: 'x' }];
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'p', ...metadata }, spec: { containers, ...spec } };
}
const create = (object: KubeObject, namespace = 'default') =>
  admissionRequest({ kind: object.kind, object, namespace: object.kind === 'Node' ? '' : namespace });

describe('the admission chain', () => {
  const trace: string[] = [];
  const plugin = (name: string, refuse = false): AdmissionPlugin => ({
    name,
    admit: async (request) => {
      trace.push(name);
      request.warn(`${name} warns`);
      request.onFailure?.(async () => void trace.push(`${name} undone`));
      if (refuse) throw forbidden(request.kind, request.name, name);
    },
  });
  beforeEach(() => {
    trace.length = 0;
  });

  it('runs plug-ins in order and returns their undo steps', async () => {
    const request = create(pod());
    const chain = new AdmissionChain([plugin('a'), { name: 'none' }, plugin('b')]);
    await chain.admit(request);
    await chain.validate(request);
    expect(trace).toEqual(['a', 'b']);
    expect(request.warnings).toEqual(['a warns', 'b warns']);
    expect(request.undos).toHaveLength(2);
  });

  it('undoes in reverse order and stops when a plug-in refuses', async () => {
    const request = create(pod());
    const chain = new AdmissionChain([plugin('a'), plugin('b', true), plugin('c')]);
    expect((await refused(chain.admit(request))).message).toBe('pods "p" is forbidden: b');
    expect(trace).toEqual(['a', 'b', 'b undone', 'a undone']);
    expect(request.undos).toEqual([]);
  });

  it('refuses all requests until its plug-ins are set', async () => {
    const chain = new AdmissionChain();
    expect((await refused(chain.admit(create(pod())))).code).toBe(503);
    chain.use([]);
    await chain.admit(create(pod()));
  });
});

describe('NamespaceLifecycle', () => {
  let cached: FakeCluster;
  let lifecycle: NamespaceLifecycle;
  let now = 0;
  const namespace = (name: string, phase = 'Active') => ({
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name },
    status: { phase },
  });
  beforeEach(() => {
    now = 0;
    cached = new FakeCluster();
    lifecycle = new NamespaceLifecycle(readThrough(cached, cluster), cluster, () => now);
  });

  it('requires the namespace, and reads it from the store on a cache miss', async () => {
    expect(await refused(lifecycle.admit(create(pod(), 'x')))).toMatchObject({
      code: 404,
      message: 'namespaces "x" not found',
      details: { kind: 'namespaces', name: 'x' },
    });
    cluster.seed(namespace('x'));
    await lifecycle.admit(create(pod(), 'x'));
    cached.seed(namespace('y'));
    cluster.reads.length = 0;
    await lifecycle.admit(create(pod(), 'y'));
    expect(cluster.reads).toEqual([]);
  });

  it('refuses creates in a terminating namespace, but allows updates and deletes', async () => {
    cached.seed(namespace('tq', 'Terminating'));
    const configMap: KubeObject = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'q' } };
    expect((await refused(lifecycle.admit(create(configMap, 'tq')))).toStatus()).toMatchObject({
      code: 403,
      reason: 'Forbidden',
      message:
        'configmaps "q" is forbidden: unable to create new content in namespace tq because it is being terminated',
      details: {
        name: 'q',
        kind: 'configmaps',
        causes: [
          {
            reason: 'NamespaceTerminating',
            message: 'namespace tq is being terminated',
            field: 'metadata.namespace',
          },
        ],
      },
    });
    for (const operation of ['UPDATE', 'DELETE'] as const) {
      await lifecycle.admit({ ...create(configMap, 'tq'), operation });
    }
  });

  it('bypasses the cache after a namespace was deleted', async () => {
    cached.seed(namespace('x'));
    cluster.seed(namespace('x', 'Terminating'));
    await lifecycle.admit(admissionRequest({ kind: 'Namespace', operation: 'DELETE', name: 'x' }));
    expect((await refused(lifecycle.admit(create(pod(), 'x')))).code).toBe(403);
    now = 30_001;
    await lifecycle.admit(create(pod(), 'x'));
  });

  it.each(['default', 'kube-system', 'kube-public'])('refuses to delete the namespace %s', async (name) => {
    const request = admissionRequest({ kind: 'Namespace', operation: 'DELETE', name });
    expect(await refused(lifecycle.admit(request))).toMatchObject({
      code: 403,
      message: `namespaces "${name}" is forbidden: this namespace may not be deleted`,
    });
  });

  it('ignores cluster-scoped objects', async () => {
    await lifecycle.admit(create({ apiVersion: 'v1', kind: 'Node', metadata: { name: 'n' } }));
    await lifecycle.admit(admissionRequest({ kind: 'Namespace', operation: 'DELETE', name: 'other' }));
  });
});

describe('ServiceAccount admission', () => {
  const plugin = () =>
    new ServiceAccountPlugin({
      cached: cluster,
      live: cluster,
      suffix: () => 'abcde',
      sleep: async () => slept(),
    });
  let slept: () => void;
  const account = (name: string, more: Record<string, unknown> = {}) =>
    cluster.seed({ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name, namespace: 'default' }, ...more });
  beforeEach(() => {
    slept = () => {};
  });
  const admitted = async (object: KubeObject) => {
    await plugin().admit(create(object));
    return object.spec;
  };
  const mount = {
    name: 'kube-api-access-abcde',
    readOnly: true,
    mountPath: '/var/run/secrets/kubernetes.io/serviceaccount',
  };

  it('gives pods the default account and its token', async () => {
    account('default', { imagePullSecrets: [{ name: 'reg' }] });
    expect(await admitted(pod({ initContainers: [{ name: 'i' }] }))).toEqual({
      serviceAccountName: 'default',
      serviceAccount: 'default',
      imagePullSecrets: [{ name: 'reg' }],
      containers: [{ name: 'c', image: 'x', volumeMounts: [mount] }],
      initContainers: [{ name: 'i', volumeMounts: [mount] }],
      volumes: [
        {
          name: 'kube-api-access-abcde',
          projected: {
            defaultMode: 420,
            sources: [
              { serviceAccountToken: { expirationSeconds: 3607, path: 'token' } },
              { configMap: { name: 'kube-root-ca.crt', items: [{ key: 'ca.crt', path: 'ca.crt' }] } },
              {
                downwardAPI: {
                  items: [{ path: 'namespace', fieldRef: { apiVersion: 'v1', fieldPath: 'metadata.namespace' } }],
                },
              },
            ],
          },
        },
      ],
    });
  });

  it("mounts the token once, also on a second run or with the pod's own mount", async () => {
    account('default');
    const twice = pod();
    await admitted(twice);
    const before = structuredClone(twice.spec);
    expect(await admitted(twice)).toEqual(before);
    const own = pod({ containers: [{ name: 'c', volumeMounts: [{ ...mount, name: 'mine' }] }] });
    expect(await admitted(own)).not.toHaveProperty('volumes');
    // One that came later (a sidecar of a webhook) gets the same volume.
    twice.spec.containers.push({ name: 'side' });
    expect((await admitted(twice)).containers[1].volumeMounts).toEqual([mount]);
    expect(twice.spec.volumes).toHaveLength(1);
  });

  it.each([
    ['the account', { automountServiceAccountToken: false }, {}, false],
    ['the pod', {}, { automountServiceAccountToken: false }, false],
    [
      'the account, but the pod wants one',
      { automountServiceAccountToken: false },
      { automountServiceAccountToken: true },
      true,
    ],
  ])('mounts no token if %s opts out', async (_name, ofAccount, ofPod, mounted) => {
    account('robot', ofAccount);
    const spec = await admitted(pod({ serviceAccountName: 'robot', ...ofPod }));
    expect('volumes' in spec).toBe(mounted);
    expect(spec.serviceAccount).toBe('robot');
  });

  it('requires the account, and waits for the default one', async () => {
    expect(await refused(admitted(pod({ serviceAccountName: 'x' })))).toMatchObject({
      code: 403,
      message: 'pods "p" is forbidden: error looking up service account default/x: serviceaccount "x" not found',
    });
    let naps = 0;
    slept = () => {
      if (++naps === 3) account('default');
    };
    expect((await admitted(pod())).serviceAccountName).toBe('default');
    expect(naps).toBe(3);
  });

  it('leaves mirror pods unchanged', async () => {
    const mirror = pod({}, { annotations: { 'kubernetes.io/config.mirror': 'x' } });
    expect(await admitted(mirror)).toEqual(pod().spec);
  });

  const chain = () => new AdmissionChain([plugin()]);
  const limit = (value: string) => {
    const annotations = { 'kubernetes.io/enforce-mountable-secrets': value };
    const metadata = { name: 'default', namespace: 'default', annotations };
    account('default', { metadata, secrets: [{ name: 'listed' }], imagePullSecrets: [{ name: 'registry' }] });
  };
  const containersUsing = (name: string) => [
    { name: 'c', env: [{ name: 'A', valueFrom: { secretKeyRef: { name, key: 'a' } } }] },
    { name: 'c', envFrom: [{ secretRef: { name } }] },
  ];
  const specsUsing = (name: string, pull: string) => [
    { volumes: [{ name: 'v', secret: { secretName: name } }] },
    { imagePullSecrets: [{ name: pull }] },
    ...containersUsing(name).flatMap((one) => [{ containers: [one] }, { initContainers: [one] }]),
  ];

  it('limits a pod to the Secrets that its account lists, if the account asks for that', async () => {
    const validate = (spec: object) => chain().validate(create(pod({ serviceAccountName: 'default', ...spec })));
    for (const value of ['true', 'True', '1']) {
      limit(value);
      for (const spec of specsUsing('listed', 'registry')) await validate(spec);
      for (const spec of specsUsing('registry', 'listed')) expect((await refused(validate(spec))).code).toBe(403);
    }
    limit('false');
    for (const spec of specsUsing('other', 'other')) await validate(spec);
  });

  it('limits the Secrets of ephemeral containers, but lets a pod that predates the list change', async () => {
    limit('true');
    const old = pod({ serviceAccountName: 'default', ...specsUsing('other', '')[0] });
    const update = (subresource: string, ephemeralContainers: object[]) => {
      const request = create(pod({ ...old.spec, ephemeralContainers }));
      return chain().validate({ ...request, operation: 'UPDATE', oldObject: old, subresource });
    };
    await update('', []);
    await update('ephemeralcontainers', containersUsing('listed'));
    for (const one of containersUsing('other')) {
      expect((await refused(update('ephemeralcontainers', [one]))).code).toBe(403);
    }
  });

  it('rejects a pod whose account a webhook has removed or changed to a missing one', async () => {
    account('default');
    for (const spec of [{}, { serviceAccountName: 'x' }]) {
      expect((await refused(chain().validate(create(pod(spec))))).code).toBe(403);
    }
  });

  it('rejects a mirror pod that names an account, a token or a Secret', async () => {
    const validate = (spec: Record<string, unknown>) =>
      chain().validate(create(pod(spec, { annotations: { 'kubernetes.io/config.mirror': 'x' } })));
    const projecting = (source: object) => ({ volumes: [{ name: 'v', projected: { sources: [source] } }] });
    await validate(projecting({ configMap: { name: 'c' } }));
    for (const spec of [
      { serviceAccountName: 'default' },
      projecting({ serviceAccountToken: { path: 't' } }),
      projecting({ secret: { name: 's' } }),
      ...specsUsing('s', 's'),
    ]) {
      expect((await refused(validate(spec))).code).toBe(403);
    }
  });
});

describe('RuntimeClass admission', () => {
  const overhead = { cpu: '1' };
  beforeEach(() => {
    const kind = { apiVersion: 'node.k8s.io/v1', kind: 'RuntimeClass' };
    cluster.seed({ ...kind, metadata: { name: 'light' } });
    cluster.seed({ ...kind, metadata: { name: 'heavy' }, overhead: { podFixed: overhead } });
  });

  it('gives a pod the overhead of its class, and rejects another one', async () => {
    const request = create(pod({ runtimeClassName: 'heavy' }));
    await runtimeClass(cluster).admit(request);
    await runtimeClass(cluster).validate(request);
    expect(request.object?.spec.overhead).toEqual(overhead);
    const other = create(pod({ runtimeClassName: 'heavy', overhead: { cpu: '2' } }));
    expect((await refused(runtimeClass(cluster).admit(other))).message).toContain("doesn't match");
  });

  it.each([{}, { runtimeClassName: 'light' }])(
    'rejects the overhead of a pod with %j only after the pod has been validated',
    async (spec) => {
      const request = create(pod({ ...spec, overhead }));
      await runtimeClass(cluster).admit(request);
      const error = await refused(runtimeClass(cluster).validate(request));
      expect(error).toMatchObject({
        code: 403,
        message: expect.stringContaining('without corresponding RuntimeClass'),
      });
    },
  );
});

describe('Priority admission', () => {
  const plugin = () => priority(cluster, cluster);
  const priorityClass = (name: string, value: number, more: Record<string, unknown> = {}) =>
    cluster.seed({ apiVersion: 'scheduling.k8s.io/v1', kind: 'PriorityClass', metadata: { name }, value, ...more });
  const admitted = async (object: KubeObject) => {
    await plugin().admit(create(object));
    const { priority, preemptionPolicy, priorityClassName } = object.spec;
    return [priority, preemptionPolicy, priorityClassName];
  };

  it('takes the priority from the class, else from the default class, else 0', async () => {
    expect(await admitted(pod())).toEqual([0, 'PreemptLowerPriority', undefined]);
    priorityClass('high', 1000, { preemptionPolicy: 'Never' });
    expect(await admitted(pod({ priorityClassName: 'high' }))).toEqual([1000, 'Never', 'high']);
    priorityClass('usual', 10, { globalDefault: true });
    expect(await admitted(pod())).toEqual([10, 'PreemptLowerPriority', 'usual']);
    expect(await admitted(pod({ priorityClassName: 'high', priority: 1000 }))).toEqual([1000, 'Never', 'high']);
  });

  it.each([
    [{ priorityClassName: 'x' }, 'no PriorityClass with name x was found'],
    [
      { priority: 7 },
      'the integer value of priority (7) must not be provided in pod spec; priority admission controller computed 0 from the given PriorityClass name',
    ],
    [
      { preemptionPolicy: 'Never' },
      'the string value of PreemptionPolicy (Never) must not be provided in pod spec; priority admission controller computed PreemptLowerPriority from the given PriorityClass name',
    ],
  ])('%j is refused', async (spec, why) => {
    expect(await refused(admitted(pod(spec)))).toMatchObject({ code: 403, message: `pods "p" is forbidden: ${why}` });
  });

  it('keeps the priority when an update omits it', async () => {
    const object = pod();
    const oldObject = pod({ priority: 5, preemptionPolicy: 'Never' });
    await plugin().admit(admissionRequest({ kind: 'Pod', operation: 'UPDATE', object, oldObject }));
    expect(object.spec).toMatchObject({ priority: 5, preemptionPolicy: 'Never' });
  });

  it('allows only one default class', async () => {
    priorityClass('a', 1, { globalDefault: true });
    const object = {
      apiVersion: 'scheduling.k8s.io/v1',
      kind: 'PriorityClass',
      metadata: { name: 'b' },
      value: 2,
      globalDefault: true,
    };
    expect(await refused(plugin().validate(create(object)))).toMatchObject({
      code: 403,
      message:
        'priorityclasses.scheduling.k8s.io "b" is forbidden: PriorityClass a is already marked as default. Only one default can exist',
    });
    await plugin().validate(create({ ...object, globalDefault: false }));
  });
});

describe('DefaultTolerationSeconds', () => {
  const auto = (key: string) => ({ key, operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 300 });
  const [notReady, unreachable] = [auto('node.kubernetes.io/not-ready'), auto('node.kubernetes.io/unreachable')];

  it.each([
    [[], [notReady, unreachable]],
    [[{ key: notReady!.key, effect: 'NoExecute', tolerationSeconds: 5 }], [unreachable]],
    [[{ key: notReady!.key, effect: 'NoSchedule' }], [notReady, unreachable]],
    [[{ operator: 'Exists' }], []],
    [[notReady, unreachable], []],
  ])('keeps the tolerations %j and adds the missing defaults', async (given, added) => {
    const object = pod(given.length === 0 ? {} : { tolerations: given });
    await defaultTolerationSeconds.admit(create(object));
    expect(object.spec.tolerations).toEqual([...given, ...added]);
  });
});

describe('TaintNodesByCondition', () => {
  it('taints new nodes once', async () => {
    const node: KubeObject = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n' } };
    const plugin = taintNodes;
    await plugin.admit(create(node));
    await plugin.admit(create(node));
    expect(node.spec).toEqual({ taints: [{ key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' }] });
  });
});

describe('default class admission', () => {
  const storageClass = (name: string, mark: string, creationTimestamp: string) => {
    const annotations = { 'storageclass.kubernetes.io/is-default-class': mark };
    cluster.seed({
      apiVersion: 'storage.k8s.io/v1',
      kind: 'StorageClass',
      metadata: { name, annotations, creationTimestamp },
    });
  };
  const claim = (spec: Record<string, unknown> = {}, annotations: Record<string, string> = {}): KubeObject => ({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'c', annotations },
    spec,
  });
  const classOf = async (object: KubeObject) => {
    await defaultStorageClass(cluster).admit!(create(object));
    return object.spec.storageClassName;
  };

  it('gives claims without a class the newest default StorageClass', async () => {
    expect(await classOf(claim())).toBeUndefined();
    storageClass('old', 'true', '2026-01-01T00:00:00Z');
    storageClass('new', 'true', '2026-02-01T00:00:00Z');
    storageClass('other', 'false', '2026-03-01T00:00:00Z');
    expect(await classOf(claim())).toBe('new');
    expect(await classOf(claim({ storageClassName: '' }))).toBe('');
    expect(await classOf(claim({ storageClassName: 'x' }))).toBe('x');
    expect(await classOf(claim({}, { 'volume.beta.kubernetes.io/storage-class': 'y' }))).toBeUndefined();
  });

  it('gives Ingresses the default IngressClass', async () => {
    const annotations = { 'ingressclass.kubernetes.io/is-default-class': 'true' };
    cluster.seed({ apiVersion: 'networking.k8s.io/v1', kind: 'IngressClass', metadata: { name: 'web', annotations } });
    const ingress: KubeObject = { apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', metadata: { name: 'i' } };
    await defaultIngressClass(cluster).admit!(create(ingress));
    expect(ingress.spec).toEqual({ ingressClassName: 'web' });
  });

  it('lets a claim grow only if its class allows expansion', async () => {
    const grow = async (to: string, phase = 'Bound', name = 'fixed') => {
      const of = (storage: string): KubeObject => ({
        ...claim({ storageClassName: name, resources: { requests: { storage } } }),
        status: { phase },
      });
      const request = {
        operation: 'UPDATE',
        kind: 'PersistentVolumeClaim',
        object: of(to),
        oldObject: of('1Gi'),
      } as const;
      await claimResize(cluster).validate(admissionRequest(request));
    };
    const meta = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass' };
    cluster.seed({ ...meta, metadata: { name: 'fixed' } });
    cluster.seed({ ...meta, metadata: { name: 'growing' }, allowVolumeExpansion: true });
    await grow('1024Mi');
    await grow('2Gi', 'Bound', 'growing');
    const why =
      'only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize';
    await expect(grow('2Gi')).rejects.toThrow(why);
    await expect(grow('2Gi', 'Bound', 'gone')).rejects.toThrow(why);
    await expect(grow('2Gi', 'Pending', 'growing')).rejects.toThrow(
      'Only bound persistent volume claims can be expanded',
    );
  });

  it('claims and volumes get their finalizers', async () => {
    const object = claim();
    object.metadata.finalizers = ['mine'];
    const plugin = storageProtection;
    await plugin.admit(create(object));
    await plugin.admit(create(object));
    expect(object.metadata.finalizers).toEqual(['mine', 'kubernetes.io/pvc-protection']);
    const volume: KubeObject = { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: 'v' } };
    await plugin.admit(create(volume, ''));
    expect(volume.metadata.finalizers).toEqual(['kubernetes.io/pv-protection']);
  });
});

it('gives a pod, or its binding, the zone of its node and no other label', async () => {
  const zone = { 'topology.kubernetes.io/zone': 'a' };
  const nodes = { get: async () => ({ metadata: { labels: { ...zone, disk: 'ssd' } } }) } as unknown as CachedReader;
  const [placed, waiting] = [pod({ nodeName: 'n' }), pod()];
  const binding = { apiVersion: 'v1', kind: 'Binding', metadata: { name: 'p' }, target: { name: 'n' } } as KubeObject;
  const bind = admissionRequest({ kind: 'Pod', object: binding, subresource: 'binding' });
  for (const request of [create(placed), create(waiting), bind]) await topologyLabels(nodes).admit(request);
  expect([placed, waiting, binding].map(({ metadata }) => metadata.labels)).toEqual([zone, undefined, zone]);
});

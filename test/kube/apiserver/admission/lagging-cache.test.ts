/** The whole chain of admission, on a cache that has not yet heard of the objects that were just created. */
import { beforeEach, describe, expect, it } from 'vitest';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import { AdmissionChain, CachedReader, plugAdmission } from '../../../../src/kube/apiserver/admission/index.js';
import type { AdmissionRequest } from '../../../../src/kube/apiserver/rest/admission.js';
import { admissionRequest, FakeCluster, refused } from '../../support/fake-cluster.js';

let store: FakeCluster;
let seen: FakeCluster;
let chain: AdmissionChain;
let now: number;
beforeEach(() => {
  [store, seen, chain, now] = [new FakeCluster(), new FakeCluster(), new AdmissionChain(), 0];
  const cached = new CachedReader(seen, seen, store);
  const authorizer = { authorize: async () => ({ allowed: false, reason: '' }) };
  const options = { kinds: store, resources: store, cached, live: store, authorizer };
  const unplug = plugAdmission(chain, { ...options, notesPolicyTypes: false, now: () => now });
  store.seed(core('Namespace', { name: 'default', labels: { env: 'prod' } }), core('ServiceAccount', at('default')));
  return () => {
    unplug();
    cached.stop();
  };
});

const at = (name: string) => ({ name, namespace: 'default' });
const core = (kind: string, metadata: object, more = {}): KubeObject => ({ apiVersion: 'v1', kind, metadata, ...more });
const pod = (spec = {}) => core('Pod', at('p'), { spec: { containers: [{ name: 'c', image: 'c' }], ...spec } });

async function write(object: KubeObject, more: Partial<Omit<AdmissionRequest, 'kind'>> = {}): Promise<KubeObject> {
  const request = admissionRequest({ kind: object.kind, object, ...more });
  await chain.admit(request);
  await chain.validate(request);
  return object;
}

const apiVersion = 'admissionregistration.k8s.io/v1';
const rules = [{ apiGroups: [''], apiVersions: ['v1'], operations: ['*'], resources: ['pods'] }];

/** Installs a policy that the cache already has. */
function policy(expression: string, spec: object = {}, binding: object = {}): void {
  const common = { apiVersion, metadata: { name: 'p' } };
  const validations = [{ expression, message: 'the policy says no' }];
  const policySpec = { matchConstraints: { resourceRules: rules }, failurePolicy: 'Fail', validations, ...spec };
  const bindingSpec = { policyName: 'p', validationActions: ['Deny'], ...binding };
  seen.seed(
    { ...common, kind: 'ValidatingAdmissionPolicy', spec: policySpec },
    { ...common, kind: 'ValidatingAdmissionPolicyBinding', spec: bindingSpec },
  );
}

describe('admission with a cache that lags', () => {
  it.each(['Mutating', 'Validating'])('passes a %sWebhookConfiguration that selects other namespaces', async (sort) => {
    const webhooks = [{ name: 'hook.example.com', rules, namespaceSelector: { matchLabels: { env: 'test' } } }];
    seen.seed({ apiVersion, kind: `${sort}WebhookConfiguration`, metadata: { name: 'hook' }, webhooks });
    await write(pod());
  });

  it('applies a policy that selects the new namespace', async () => {
    policy('false', {}, { matchResources: { namespaceSelector: { matchLabels: { env: 'prod' } } } });
    expect((await refused(write(pod()))).message).toContain('the policy says no');
  });

  it('shows the new namespace to expressions', async () => {
    policy("namespaceObject.metadata.labels.env == 'prod'");
    await write(pod());
  });

  it('finds the new parameter that a binding names', async () => {
    const paramRef = { name: 'limits', parameterNotFoundAction: 'Deny' };
    policy("params.data.pods == 'yes'", { paramKind: { apiVersion: 'v1', kind: 'ConfigMap' } }, { paramRef });
    store.seed(core('ConfigMap', at('limits'), { data: { pods: 'yes' } }));
    await write(pod());
  });

  it("enforces the new namespace's level of pod security", async () => {
    store.seed(core('Namespace', { name: 'default', labels: { 'pod-security.kubernetes.io/enforce': 'baseline' } }));
    expect((await refused(write(pod({ hostPID: true })))).message).toContain('violates PodSecurity');
  });

  it('gives a pod what its new classes and its new node say', async () => {
    const zone = { 'topology.kubernetes.io/zone': 'a' };
    store.seed(
      core('Node', { name: 'n', labels: zone }),
      { apiVersion: 'scheduling.k8s.io/v1', kind: 'PriorityClass', metadata: { name: 'high' }, value: 7 },
      {
        apiVersion: 'node.k8s.io/v1',
        kind: 'RuntimeClass',
        metadata: { name: 'r' },
        scheduling: { nodeSelector: zone },
      },
    );
    expect(await write(pod({ nodeName: 'n', priorityClassName: 'high', runtimeClassName: 'r' }))).toMatchObject({
      metadata: { labels: zone },
      spec: { priority: 7, nodeSelector: zone },
    });
  });

  it('lets a claim of a new StorageClass grow', async () => {
    const storageClass = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', metadata: { name: 's' } };
    store.seed({ ...storageClass, allowVolumeExpansion: true });
    const claim = (storage: string) =>
      core('PersistentVolumeClaim', at('c'), {
        spec: { storageClassName: 's', resources: { requests: { storage } } },
        status: { phase: 'Bound' },
      });
    await write(claim('2Gi'), { operation: 'UPDATE', oldObject: claim('1Gi') });
  });

  it('applies a new LimitRange', async () => {
    const limits = [{ type: 'Container', default: { cpu: '1' }, max: { cpu: '2' } }];
    store.seed(core('LimitRange', at('l'), { spec: { limits } }));
    expect((await write(pod())).spec.containers[0].resources.limits).toEqual({ cpu: '1' });
    const containers = [{ name: 'c', image: 'c', resources: { limits: { cpu: '3' } } }];
    expect((await refused(write(pod({ containers })))).message).toContain('maximum cpu usage');
  });

  it('reads the store once in 30 s when the cache has caught up', async () => {
    seen.seed(core('Namespace', { name: 'default' }), core('ServiceAccount', at('default')));
    for (now of [0, 1, 29_999]) await write(pod());
    expect(store.reads).toEqual(['limitranges/default/']);
    now = 30_000;
    await write(pod());
    expect(store.reads).toHaveLength(2);
  });
});

/** Objects that an earlier release stored, and that today's rules would not create. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import { builtinKinds } from '../../../../src/kube/apiserver/kinds/index.js';
import { storeSpecOf } from '../../../../src/kube/apiserver/rest/object-view.js';
import { openResources } from '../../../../src/kube/apiserver/rest/open-resources.js';
import type { WriteContext } from '../../../../src/kube/apiserver/rest/resource.js';
import { ALICE } from '../../support/fake-cluster.js';
import type { TestStore } from '../../support/store.js';
import { startStore, TestRegistry } from '../../support/store.js';
import { CLAIM, CONTAINER, HPA, JOB, kindOf, POD, STATEFUL, stored, WORKLOAD, withPaths } from '../kinds/samples.js';

const context: WriteContext = {
  user: ALICE,
  dryRun: false,
  fieldManager: 'test',
  fieldValidation: 'Strict',
  warn() {},
};
let backend: TestStore;
let registry: TestRegistry;

beforeAll(async () => {
  backend = await startStore('keel');
  registry = new TestRegistry(backend.endpoint);
});
afterAll(async () => {
  await registry.stop();
  await backend.stop();
});

/** Writes an object past all validation. */
async function plant(kindName: string, name: string, body: Record<string, any>, apiVersion?: string) {
  const kind = kindOf(kindName);
  const admission = { admit: async () => {}, validate: async () => {} };
  const resource = openResources({ registry: registry.registry, kinds: builtinKinds(), admission }).of(kind);
  const object = stored(kindName, withPaths(body, { 'metadata.name': name }));
  if (apiVersion) object.apiVersion = apiVersion;
  const namespace = object.metadata.namespace ?? '';
  await registry.registry.store(storeSpecOf(kind)).create(namespace, name, object, {});
  return {
    async update(fields: Record<string, unknown>, subresource = '') {
      const sent = withPaths(await resource.get(namespace, name), fields) as KubeObject;
      return (await resource.update(context, namespace, name, sent, subresource)).object;
    },
    get: () => resource.get(namespace, name),
    delete: () => resource.delete(context, namespace, name, { propagationPolicy: 'Background' }),
  };
}

const CONTAINERS = 'spec.template.spec.containers';
const WRONG = { ...CONTAINER, imagePullPolicy: 'Sometimes' };

test('an update may keep a fault of the stored object, also in another place of its list', async () => {
  const deployment = await plant('Deployment', 'kept', withPaths(WORKLOAD, { [CONTAINERS]: [WRONG] }));
  const changed = await deployment.update({ [CONTAINERS]: [{ ...CONTAINER, name: 'first' }, WRONG] });
  expect(changed.spec.template.spec.containers).toHaveLength(2);
});

test('an update is refused for its new faults alone, also for a second one of the same sort', async () => {
  const deployment = await plant('Deployment', 'added', withPaths(WORKLOAD, { [CONTAINERS]: [WRONG] }));
  await expect(deployment.update({ 'spec.replicas': -1 })).rejects.toMatchObject({
    details: { causes: [{ field: 'spec.replicas' }] },
  });
  await expect(deployment.update({ [CONTAINERS]: [WRONG, { ...WRONG, name: 'd' }] })).rejects.toMatchObject({
    details: { causes: [{ field: `${CONTAINERS}[1].imagePullPolicy` }] },
  });
});

test('an object with faults in its metadata can lose its finalizer and go', async () => {
  const metadata = { labels: { 'no key': 'a' }, finalizers: ['example.com/hold'] };
  const map = await plant('ConfigMap', 'held', { metadata });
  await map.delete();
  await map.update({ 'metadata.finalizers': undefined });
  await expect(map.get()).rejects.toMatchObject({ code: 404 });
});

test.each([
  ['Pod', POD, { 'spec.resourceClaims': [{ name: 'No Name' }], 'status.podIP': 'nowhere' }],
  ['Job', JOB, { 'spec.selector.matchLabels.app': 'a', 'status.conditions': [{ type: 'Complete', status: 'True' }] }],
  ['StatefulSet', STATEFUL, { 'spec.volumeClaimTemplates': [{ metadata: { name: 'd' } }], 'status.readyReplicas': 2 }],
  ['PersistentVolumeClaim', CLAIM, { 'spec.volumeAttributesClassName': 'No Name', 'status.capacity.storage': '-1' }],
  ['HorizontalPodAutoscaler', HPA, { 'spec.scaleTargetRef.apiVersion': undefined, 'status.desiredReplicas': -1 }],
])('a %s with faults in its spec and status can be changed on both paths, and deleted', async (kind, body, faults) => {
  const object = await plant(kind, 'older', withPaths(body, faults));
  await object.update({ 'metadata.labels.team': 'a' });
  const changed = await object.update({ 'metadata.annotations.seen': 'yes' }, 'status');
  expect(changed.metadata).toMatchObject({ labels: { team: 'a' }, annotations: { seen: 'yes' } });
  expect(await object.delete()).toMatchObject({ done: true });
});

test('the deletion of a pod without a node answers with the marked pod', async () => {
  const { object, done } = await (await plant('Pod', 'unbound', POD)).delete();
  expect(done).toBe(true);
  expect(object.metadata).toMatchObject({ deletionGracePeriodSeconds: 0, deletionTimestamp: expect.any(String) });
});

test('a stored field behind a feature gate stays, and another one is dropped', async () => {
  const path = 'spec.template.spec';
  const deployment = await plant(
    'Deployment',
    'gated',
    withPaths(WORKLOAD, { [`${path}.schedulingGroup.podGroupName`]: 'a' }),
  );
  const { spec } = await deployment.update({ [`${CONTAINERS}.0.lifecycle.stopSignal`]: 'SIGINT' });
  expect(spec.template.spec.schedulingGroup.podGroupName).toBe('a');
  expect(spec.template.spec.containers[0]).not.toHaveProperty('lifecycle');
});

test('an address with leading zeros, which Kubernetes 1.34 took, may stay and may not be added', async () => {
  const policy = await plant('NetworkPolicy', 'zeros', {
    spec: { egress: [{ to: [{ ipBlock: { cidr: '010.0.0.1/8' } }] }] },
  });
  await policy.update({ 'metadata.labels.team': 'a' });
  await expect(policy.update({ 'spec.egress.0.to.1': { ipBlock: { cidr: '011.0.0.0/8' } } })).rejects.toMatchObject({
    details: { causes: [{ field: 'spec.egress[0].to[1].ipBlock.cidr' }] },
  });
});

test('a policy binding that was stored as v1beta1 is read and updated as v1', async () => {
  const group = 'admissionregistration.k8s.io';
  const binding = await plant(
    'MutatingAdmissionPolicyBinding',
    'beta',
    { spec: { policyName: 'a' } },
    `${group}/v1beta1`,
  );
  expect((await binding.get()).apiVersion).toBe(`${group}/v1`);
  expect((await binding.update({ 'spec.policyName': 'b' })).spec.policyName).toBe('b');
});

// @module-tag extended
/** An object is replaced or changed between a controller's look and its write. The fault tests draw more of such races. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { HorizontalPodAutoscaler, Pod, StatefulSet } from '../../../src/kube/api/api-types.js';
import { startEndpoints } from '../../../src/kube/controllers/endpoints/index.js';
import { History } from '../../../src/kube/controllers/horizontal-pod-autoscaler/pace.js';
import { syncAutoscaler } from '../../../src/kube/controllers/horizontal-pod-autoscaler/sync.js';
import { startNamespaces } from '../../../src/kube/controllers/namespace.js';
import { NumberedPods } from '../../../src/kube/controllers/stateful-set/numbered-pods.js';
import type { ApiClient, Gvr } from '../../../src/kube/kit/index.js';
import {
  CONFIG_MAPS,
  controllerRef,
  DEPLOYMENTS,
  ENDPOINTS,
  NAMESPACES,
  PERSISTENT_VOLUME_CLAIMS,
  SERVICES,
  STATEFUL_SETS,
} from '../../../src/kube/kit/index.js';
import { HandWorld } from '../support/hand-world.js';
import { KubeWorld } from '../support/kube-world.js';

let world: KubeWorld;
beforeAll(async () => {
  world = await KubeWorld.start([], { plane: { controllers: ['serviceaccount'] } });
});
afterAll(() => world?.stop());

const labels = { app: 'a' };
const PODS_OF_A = {
  selector: { matchLabels: labels },
  template: { metadata: { labels }, spec: { containers: [{ name: 'c', image: 'x' }] } },
};
const events = { event() {} };

/** Returns a client that lets `meanwhile` happen before its first call of one method for one resource. */
function overtaken(of: Gvr, method: 'list' | 'update', meanwhile: () => Promise<unknown>): ApiClient {
  let happening: Promise<unknown> | undefined;
  const resource = (gvr: Gvr) => {
    const client = world.client.resource(gvr);
    const call: (...args: never[]) => Promise<unknown> = client[method].bind(client);
    const late = (...args: never[]) => (happening ??= meanwhile()).then(() => call(...args));
    return gvr.plural === of.plural ? Object.assign(client, { [method]: late }) : client;
  };
  return { resource, raw: world.client.raw.bind(world.client), close() {} } as ApiClient;
}

test('the namespace controller leaves the objects of a new namespace that has the name of a deleted one', async () => {
  const namespaces = world.client.resource(NAMESPACES);
  const manifest = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'again' } };
  await namespaces.create('', manifest);
  const deleted = await namespaces.delete('', 'again');
  let isReplaced = false;
  const client = overtaken(CONFIG_MAPS, 'list', async () => {
    await namespaces.update('', { ...deleted, spec: { finalizers: [] } }, 'finalize');
    await namespaces.create('', manifest);
    await world.create(CONFIG_MAPS, {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'new', namespace: 'again' },
    });
    isReplaced = true;
  });
  const controller = startNamespaces({ ...world.context, client });
  await world.until('the new namespace', () => isReplaced);
  await controller.stop();
  expect(await world.get(CONFIG_MAPS, 'again', 'new')).toBeDefined();
});

test('a StatefulSet that is gone does not take the claim of its successor, which would then be collected', async () => {
  const claimSpec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const spec = {
    ...PODS_OF_A,
    persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete' },
    volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claimSpec }],
  };
  const manifest = { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'db', namespace: 'default' }, spec };
  const gone = await world.create(STATEFUL_SETS, manifest);
  await world.client.resource(STATEFUL_SETS).delete('default', 'db');
  const ownerReferences = [controllerRef(await world.create(STATEFUL_SETS, manifest))];
  const metadata = { name: 'data-db-0', namespace: 'default', ownerReferences };
  const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec: claimSpec };
  await world.heard(PERSISTENT_VOLUME_CLAIMS, await world.create(PERSISTENT_VOLUME_CLAIMS, claim));
  const pod = { metadata: { name: 'db-0', namespace: 'default' }, status: {} } as Pod;
  await new NumberedPods(world.context, events).mend(gone as StatefulSet, pod, true).catch(() => {});
  expect(await world.get(PERSISTENT_VOLUME_CLAIMS, 'default', 'data-db-0')).toMatchObject({ metadata });
});

test('hand-made Endpoints stay if their Service was created again, although the informer shows only its deletion', async () => {
  const hand = new HandWorld();
  const metadata = { name: 'db', namespace: 'a' };
  const service = { apiVersion: 'v1', kind: 'Service', metadata, spec: {} };
  const unheard = { ...SERVICES, plural: 'services that the informer has not shown' };
  const resource = (gvr: Gvr) => hand.context.client.resource(gvr.plural === SERVICES.plural ? unheard : gvr);
  const controller = startEndpoints({ ...hand.context, client: { ...hand.context.client, resource } as ApiClient });
  await hand.apply(SERVICES, service);
  await hand.apply(ENDPOINTS, { apiVersion: 'v1', kind: 'Endpoints', metadata });
  hand.put(unheard, service);
  await hand.remove(SERVICES, 'a/db');
  expect(hand.writes).toEqual([]);
  await hand.remove(unheard, 'a/db');
  await hand.clock.pass(60_000);
  expect(hand.writes).toEqual(['delete endpoints a/db']);
  await controller.stop();
});

test.each([
  ['scales at once after a conflict with the status of its target', 'status', 2],
  ['leaves a target that somebody has just scaled to zero', 'size', 0],
  ['leaves a target that was just replaced', 'uid', 5],
] as const)('an autoscaler %s', async (_, name, replicas) => {
  const deployments = world.client.resource(DEPLOYMENTS);
  const metadata = { name, namespace: 'default' };
  const manifest = { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: { ...PODS_OF_A, replicas: 5 } };
  await world.create(DEPLOYMENTS, manifest);
  const changes = {
    status: () => world.setStatus(DEPLOYMENTS, 'default', name, { replicas: 1 }),
    size: () => deployments.patch('default', name, 'merge', { spec: { replicas: 0 } }),
    uid: () => deployments.delete('default', name).then(() => world.create(DEPLOYMENTS, manifest)),
  };
  const spec = { maxReplicas: 2, scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name } };
  const client = overtaken(DEPLOYMENTS, 'update', changes[name]);
  const parts = { client, events, now: 0, history: new History(), pods: [], claim: () => [] };
  await syncAutoscaler({ metadata, spec } as HorizontalPodAutoscaler, parts);
  expect((await deployments.get('default', name)).spec.replicas).toBe(replicas);
});

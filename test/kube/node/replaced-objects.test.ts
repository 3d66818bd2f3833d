// @module-tag extended
/** The scheduler, the nodes and the binder of volumes write only to the object that they have seen. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { KubeObject, Loose } from '../../../src/kube/api/object.js';
import { startPersistentVolumes } from '../../../src/kube/controllers/persistent-volume/index.js';
import type { ControllerContext, Gvr, StartController } from '../../../src/kube/kit/index.js';
import {
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  INGRESSES,
  NODES,
  orNull,
  PODS,
  STORAGE_CLASSES,
  PERSISTENT_VOLUMES as VOLUMES,
} from '../../../src/kube/kit/index.js';
import { startReports } from '../../../src/kube/node/network/ingress/reports.js';
import { startScheduler } from '../../../src/kube/scheduler/index.js';
import { KubeWorld } from '../support/kube-world.js';
import { simNodes } from '../support/sim-nodes.js';
import { readyNodes } from './ready-nodes.js';

let world: KubeWorld;
beforeAll(async () => {
  world = await KubeWorld.start([]);
});
afterEach(() => world.stopControllers());
afterAll(() => world?.stop());

/**
 * Starts a controller, and replaces the object by one of the same name just before the controller's first patch of it.
 * @returns whether that patch was applied
 */
function patchesReplacement(start: StartController, gvr: Gvr, name: string): Promise<boolean> {
  const objects = world.client.resource(gvr);
  const replace = async (namespace: string): Promise<void> => {
    const { apiVersion, kind, spec } = await objects.get(namespace, name);
    await objects.delete(namespace, name);
    await orNull(objects.patch(namespace, name, 'merge', { metadata: { finalizers: null } }));
    await objects.create(namespace, { apiVersion, kind, metadata: { name }, spec });
  };
  return new Promise((resolve) => {
    let isReplaced = false;
    const resource = (of: Gvr) => {
      const real: Loose = world.client.resource(of);
      const { patch } = real;
      if (of.plural !== gvr.plural) return real;
      const replacing = async (namespace: string, patched: string, ...rest: unknown[]) => {
        if (isReplaced || patched !== name) return patch.call(real, namespace, patched, ...rest);
        isReplaced = true;
        await replace(namespace);
        const written: Promise<KubeObject> = patch.call(real, namespace, name, ...rest);
        resolve(written.then(Boolean, () => false));
        return written;
      };
      return new Proxy(real, { get: (_, key) => (key === 'patch' ? replacing : real[key].bind(real)) });
    };
    world.startControllers([(context) => start({ ...context, client: { resource } } as ControllerContext)]);
  });
}

const own = { provisioner: 'keel.dev/host-path', allowVolumeExpansion: true };
const size = (storage: string) => ({ resources: { requests: { storage } } });

/** Creates a claim, and a class of the same name for it. */
async function claim(name: string, ofClass: object): Promise<KubeObject> {
  const head = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', metadata: { name } };
  await world.create(STORAGE_CLASSES, { ...head, ...ofClass });
  const spec = { accessModes: ['ReadWriteOnce'], storageClassName: name, ...size('1Gi') };
  const metadata = { name, namespace: 'default' };
  return world.create(CLAIMS, { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec });
}

test('a claim is not given to the provisioner of the claim that it has replaced', async () => {
  await claim('given', { provisioner: 'example.com/disks' });
  expect(await patchesReplacement(startPersistentVolumes, CLAIMS, 'given')).toBe(false);
});

test('a volume does not grow in place of the volume that it has replaced', async () => {
  const name = `pvc-${(await claim('grown', own)).metadata.uid}`;
  const isPatched = patchesReplacement(startPersistentVolumes, VOLUMES, name);
  await world.until('the binding', async () => (await world.get(CLAIMS, 'default', 'grown'))?.status.phase === 'Bound');
  await world.client.resource(CLAIMS).patch('default', 'grown', 'merge', { spec: size('2Gi') });
  expect(await isPatched).toBe(false);
});

test('the scheduler selects no node for a claim that has replaced the one that it planned for', async () => {
  world.startControllers([readyNodes, simNodes({ count: 1 })]);
  await claim('late', { ...own, volumeBindingMode: 'WaitForFirstConsumer' });
  const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'late' } }];
  const spec = { containers: [{ name: 'c', image: 'x' }], volumes, tolerations: [{ operator: 'Exists' }] };
  await world.create(PODS, { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'p', namespace: 'default' }, spec });
  expect(await patchesReplacement(startScheduler, CLAIMS, 'late')).toBe(false);
});

test('a node does not write its status into a Node that has replaced the one that it read', async () => {
  expect(await patchesReplacement(simNodes({ count: 1, prefix: 'other' }), NODES, 'other-1')).toBe(false);
});

test('an Ingress does not get the address of the Ingress that it has replaced', async () => {
  const ingress = await world.create(INGRESSES, {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    metadata: { name: 'web', namespace: 'default' },
    spec: { defaultBackend: { service: { name: 'web', port: { number: 80 } } } },
  });
  const rules: Loose = {
    ingresses: { get: () => ingress },
    isOurs: () => true,
    problemsOf: () => [],
    onChange(tell: (changed: KubeObject) => void) {
      tell(ingress);
      return () => {};
    },
  };
  const reports: StartController = (context) => ({ name: 'r', ...startReports(context, rules, { ip: '127.0.0.1' }) });
  expect(await patchesReplacement(reports, INGRESSES, 'web')).toBe(false);
});

import { beforeEach, expect, test } from 'vitest';
import { startClaimProtection, startVolumeProtection } from '../../../src/kube/controllers/storage-protection.js';
import { PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS } from '../../../src/kube/kit/index.js';
import { HandWorld } from '../support/hand-world.js';

const FINALIZER = 'kubernetes.io/pvc-protection';
const deletionTimestamp = '2026-01-01T00:00:00Z';
const EPHEMERAL = { name: 'v', ephemeral: {} };
const NAMED = { name: 'v', persistentVolumeClaim: { claimName: 'p-v' } };

let world: HandWorld;
beforeEach(() => {
  world = new HandWorld();
  const controllers = [startClaimProtection(world.context), startVolumeProtection(world.context)];
  return () => Promise.all(controllers.map((controller) => controller.stop()));
});

test.each([
  { volume: EPHEMERAL, owner: 'own', grace: 0, left: [], what: 'gives up its ephemeral claim once it has shut down' },
  { volume: EPHEMERAL, owner: 'own', grace: 5, left: [FINALIZER], what: 'keeps its ephemeral claim while it stops' },
  { volume: EPHEMERAL, owner: 'other', grace: 5, left: [], what: "does not keep another pod's ephemeral claim" },
  { volume: NAMED, owner: 'own', grace: 0, left: [FINALIZER], what: 'keeps a claim that it names until it is gone' },
])('a deleted pod $what', async ({ volume, owner, grace, left }) => {
  const pod = (deletionGracePeriodSeconds: number) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'p', namespace: 'default', uid: 'own', deletionTimestamp, deletionGracePeriodSeconds },
    spec: { nodeName: 'n', volumes: [volume] },
  });
  await world.apply(PODS, pod(30));
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Pod', name: 'p', uid: owner, controller: true }];
  const metadata = { name: 'p-v', namespace: 'default', deletionTimestamp, finalizers: [FINALIZER], ownerReferences };
  await world.apply(PERSISTENT_VOLUME_CLAIMS, { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata });
  await world.apply(PODS, pod(grace));
  expect(world.there(PERSISTENT_VOLUME_CLAIMS, 'default/p-v')?.metadata.finalizers).toEqual(left);
});

test.each([
  ['PersistentVolumeClaim', PERSISTENT_VOLUME_CLAIMS, FINALIZER],
  ['PersistentVolume', PERSISTENT_VOLUMES, 'kubernetes.io/pv-protection'],
])('a %s that was replaced without its finalizer gets it back', async (kind, gvr, finalizer) => {
  await world.apply(gvr, { apiVersion: 'v1', kind, metadata: { name: 'x', finalizers: ['example.com/hold'] } });
  expect(world.there(gvr, '/x')?.metadata.finalizers).toEqual(['example.com/hold', finalizer]);
});

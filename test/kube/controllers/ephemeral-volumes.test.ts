import { expect, test } from 'vitest';
import { startEphemeralVolumes } from '../../../src/kube/controllers/ephemeral-volumes.js';
import { PERSISTENT_VOLUME_CLAIMS, PODS } from '../../../src/kube/kit/index.js';
import { HandWorld } from '../support/hand-world.js';

const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
const template = { metadata: { labels: { kind: 'scratch' } }, spec };
const pod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'p', namespace: 'default', uid: 'u' },
  spec: {
    volumes: [
      { name: 'tmp', emptyDir: {} },
      { name: 'work', ephemeral: { volumeClaimTemplate: template } },
    ],
  },
};

test('an ephemeral volume gets a claim that its pod owns', async () => {
  const world = new HandWorld();
  world.tell(PODS, pod);
  const controller = startEphemeralVolumes(world.context);
  await world.clock.pass(1000);
  expect(world.writes).toEqual(['create persistentvolumeclaims default/p-work']);
  const owner = { apiVersion: 'v1', kind: 'Pod', name: 'p', uid: 'u', controller: true, blockOwnerDeletion: true };
  expect(world.there(PERSISTENT_VOLUME_CLAIMS, 'default/p-work')).toEqual({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'p-work', namespace: 'default', labels: { kind: 'scratch' }, ownerReferences: [owner] },
    spec,
  });
  await controller.stop();
});

test("an ephemeral volume leaves another owner's claim of the same name alone", async () => {
  const world = new HandWorld();
  const metadata = { name: 'p-work', namespace: 'default' };
  world.tell(PERSISTENT_VOLUME_CLAIMS, { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec });
  world.tell(PODS, pod);
  const controller = startEphemeralVolumes(world.context);
  await world.clock.pass(1000);
  expect(world.writes).toEqual([]);
  await controller.stop();
});

test('an ephemeral volume gets its claim as soon as another claim has freed the name', async () => {
  const world = new HandWorld();
  const metadata = { name: 'p-work', namespace: 'default' };
  await world.apply(PERSISTENT_VOLUME_CLAIMS, { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec });
  world.tell(PODS, pod);
  const controller = startEphemeralVolumes(world.context);
  await world.clock.pass(3_600_000);
  await world.remove(PERSISTENT_VOLUME_CLAIMS, 'default/p-work');
  expect(world.writes).toEqual(['create persistentvolumeclaims default/p-work']);
  await controller.stop();
});

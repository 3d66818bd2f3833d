/** Users replace, correct and force-delete volumes. Only a second passes after each change, so no resync can help. */
import { beforeEach, expect, test } from 'vitest';
import type { KubeObject } from '../../../src/kube/api/object.js';
import { startPersistentVolumes } from '../../../src/kube/controllers/persistent-volume/index.js';
import {
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  STORAGE_CLASSES,
  PERSISTENT_VOLUMES as VOLUMES,
} from '../../../src/kube/kit/index.js';
import { HandWorld } from '../support/hand-world.js';

let world: HandWorld;
beforeEach(() => {
  world = new HandWorld();
  const controller = startPersistentVolumes(world.context);
  return () => controller.stop();
});

const common = { storageClassName: 'disks', accessModes: ['ReadWriteOnce'] };
const volume = (spec: object = {}, phase = 'Pending', metadata: object = {}): KubeObject => ({
  apiVersion: 'v1',
  kind: 'PersistentVolume',
  metadata: { name: 'disk', labels: { speed: 'fast' }, ...metadata },
  spec: { ...common, capacity: { storage: '1Gi' }, ...spec },
  status: { phase },
});
const claim = (name: string, spec: object = {}): KubeObject => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name, namespace: 'default', uid: name },
  spec: { ...common, resources: { requests: { storage: '1Gi' } }, ...spec },
  status: { phase: 'Pending' },
});
const phaseOf = (name: string) => world.there(CLAIMS, `default/${name}`)?.status.phase;
const disk = () => world.there(VOLUMES, '/disk');

test.each([
  ['any volume', {}],
  ['this volume', { volumeName: 'disk' }],
])('a volume that is replaced or created again stays with its claim, while another waits for %s', async (_, spec) => {
  await world.apply(VOLUMES, volume());
  await world.apply(CLAIMS, claim('first'));
  await world.apply(CLAIMS, claim('second', spec));
  const state = () => [disk()?.spec.claimRef?.name, disk()?.status.phase, phaseOf('first'), phaseOf('second')];
  await world.apply(VOLUMES, volume({}, 'Bound'));
  expect(state()).toEqual(['first', 'Bound', 'Bound', 'Pending']);
  await world.remove(VOLUMES, '/disk');
  expect(phaseOf('first')).toBe('Lost');
  await world.apply(VOLUMES, volume());
  expect(state()).toEqual(['first', 'Bound', 'Bound', 'Pending']);
});

test.each([
  ['class', volume({ storageClassName: 'typo' })],
  ['size', volume({ capacity: { storage: '1Mi' } })],
  ['access mode', volume({ accessModes: ['ReadOnlyMany'] })],
  ['label', volume({}, 'Pending', { labels: {} })],
  ['reservation', volume({ claimRef: { namespace: 'default', name: 'other' } })],
])('a volume is bound once its %s is corrected', async (_, wrong) => {
  await world.apply(VOLUMES, wrong);
  await world.apply(CLAIMS, claim('data', { selector: { matchLabels: { speed: 'fast' } } }));
  expect(phaseOf('data')).toBe('Pending');
  await world.apply(VOLUMES, volume({}, 'Available'));
  expect(phaseOf('data')).toBe('Bound');
});

test('a volume is freed when the claim that it names is bound to another volume', async () => {
  await world.apply(CLAIMS, claim('data', { resources: { requests: { storage: '5Gi' } } }));
  await world.apply(VOLUMES, volume({ claimRef: { namespace: 'default', name: 'data', uid: 'data' } }));
  await world.apply(VOLUMES, volume({ capacity: { storage: '5Gi' } }, 'Pending', { name: 'large' }));
  expect([phaseOf('data'), disk()?.status.phase]).toEqual(['Bound', 'Available']);
});

test('a claim no longer waits for its first consumer once its class is deleted', async () => {
  const head = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', metadata: { name: 'disks' } };
  await world.apply(STORAGE_CLASSES, { ...head, volumeBindingMode: 'WaitForFirstConsumer' });
  await world.apply(VOLUMES, volume());
  await world.apply(CLAIMS, claim('data'));
  expect(phaseOf('data')).toBe('Pending');
  await world.remove(STORAGE_CLASSES, '/disks');
  expect(phaseOf('data')).toBe('Bound');
});

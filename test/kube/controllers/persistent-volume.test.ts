import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Node, PersistentVolume, PersistentVolumeClaim } from '../../../src/kube/api/api-types.js';
import type { KubeObject } from '../../../src/kube/api/object.js';
import { startPersistentVolumes } from '../../../src/kube/controllers/persistent-volume/index.js';
import { bestMatch, mismatchReason } from '../../../src/kube/controllers/persistent-volume/match.js';
import { EVENTS, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, STORAGE_CLASSES } from '../../../src/kube/kit/index.js';
import { HandWorld } from '../../support/hand-world.js';
import { KubeWorld } from '../../support/kube-world.js';

function volume(
  name: string,
  storage: string,
  spec: object = {},
  labels: Record<string, string> = {},
): PersistentVolume {
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name, labels },
    spec: { capacity: { storage }, accessModes: ['ReadWriteOnce'], hostPath: { path: '/x' }, ...spec },
    status: { phase: 'Available' },
  } as PersistentVolume;
}

function claim(name: string, storage: string, spec: object = {}): PersistentVolumeClaim {
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name, namespace: 'default', uid: `u-${name}` },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage } }, ...spec },
    status: {},
  } as PersistentVolumeClaim;
}

describe('volume matching', () => {
  const affinity = (zone: string) => ({
    nodeAffinity: {
      required: { nodeSelectorTerms: [{ matchExpressions: [{ key: 'z', operator: 'In', values: [zone] }] }] },
    },
  });
  const ref = (name: string, uid?: string) => ({ claimRef: { namespace: 'default', name, ...(uid ? { uid } : {}) } });
  const node = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n', labels: { z: 'a' } } } as unknown as Node;
  test.each<[string, PersistentVolume[], PersistentVolumeClaim, string | undefined]>([
    [
      'the smallest that is large enough',
      [volume('l', '9Gi'), volume('m', '1024Mi'), volume('s', '1M')],
      claim('c', '1Gi'),
      'm',
    ],
    ['no volume is large enough', [volume('s', '1M')], claim('c', '1Gi'), undefined],
    ['by storage class', [volume('v', '1Gi', { storageClassName: 'x' })], claim('c', '1Gi'), undefined],
    ['by access modes', [volume('v', '1Gi')], claim('c', '1Gi', { accessModes: ['ReadWriteMany'] }), undefined],
    ['by volume mode', [volume('v', '1Gi', { volumeMode: 'Block' })], claim('c', '1Gi'), undefined],
    ['taken', [volume('v', '1Gi', ref('other', 'u'))], claim('c', '1Gi'), undefined],
    ['a volume reserved for the claim', [volume('v', '1Gi'), volume('w', '2Gi', ref('c'))], claim('c', '1Gi'), 'w'],
    [
      'a volume reserved for an earlier claim of that name',
      [volume('w', '2Gi', ref('c', 'u-before'))],
      claim('c', '1Gi'),
      undefined,
    ],
    [
      'by labels',
      [volume('v', '1Gi'), volume('w', '2Gi', {}, { a: 'b' })],
      claim('c', '1Gi', { selector: { matchLabels: { a: 'b' } } }),
      'w',
    ],
    [
      'by node affinity',
      [volume('v', '1Gi', affinity('b')), volume('w', '2Gi', affinity('a'))],
      claim('c', '1Gi'),
      'w',
    ],
  ])('%s', (_, volumes, wanted, expected) => {
    expect(bestMatch(wanted, volumes, node)?.metadata.name).toBe(expected);
  });

  test('explains why a requested volume does not fit', () => {
    expect(mismatchReason(volume('v', '1M'), claim('c', '1Gi'))).toBe('requested PV is too small');
    expect(mismatchReason(volume('v', '1Gi'), claim('c', '1Gi'))).toBeUndefined();
  });
});

describe('volume binding with a stale cache', () => {
  const provisioner = 'keel.dev/host-path';
  const asked = claim('c', '1Gi', { storageClassName: 'fast' });
  asked.metadata.annotations = { 'volume.kubernetes.io/storage-provisioner': provisioner };
  asked.metadata.resourceVersion = '1';
  const bound = structuredClone(asked);
  bound.metadata.annotations!['pv.kubernetes.io/bind-completed'] = 'yes';
  bound.metadata.resourceVersion = '2';
  bound.spec.volumeName = 'pvc-u-c';

  test('gives no empty volume to a bound claim that lost its volume', async () => {
    const world = new HandWorld();
    const metadata = { name: 'fast' };
    world.tell(STORAGE_CLASSES, { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', metadata, provisioner });
    world.put(PERSISTENT_VOLUME_CLAIMS, bound);
    world.tell(PERSISTENT_VOLUME_CLAIMS, asked);
    const controller = startPersistentVolumes(world.context);
    await world.clock.pass(1000);
    expect(world.writes).toEqual([]);
    world.tell(PERSISTENT_VOLUME_CLAIMS, bound);
    await world.clock.pass(1000);
    expect(world.there(PERSISTENT_VOLUME_CLAIMS, 'default/c')?.status).toEqual({ phase: 'Lost' });
    await controller.stop();
  });

  test('does not mark a claim as lost if its volume exists', async () => {
    const world = new HandWorld();
    const ref = { claimRef: { namespace: 'default', name: 'c', uid: 'u-c' } };
    world.put(PERSISTENT_VOLUMES, volume('pvc-u-c', '1Gi', ref));
    world.put(PERSISTENT_VOLUME_CLAIMS, bound);
    world.tell(PERSISTENT_VOLUME_CLAIMS, bound);
    const controller = startPersistentVolumes(world.context);
    await world.clock.pass(1000);
    expect(world.there(PERSISTENT_VOLUME_CLAIMS, 'default/c')?.status.phase).toBe('Bound');
    await controller.stop();
  });
});

describe('the PersistentVolume controller', () => {
  let world: KubeWorld;
  beforeAll(async () => {
    world = await KubeWorld.start([startPersistentVolumes]);
    for (const [name, more] of [
      ['fast', { allowVolumeExpansion: true }],
      ['later', { volumeBindingMode: 'WaitForFirstConsumer' }],
      ['foreign', { provisioner: 'example.com/nfs' }],
    ] as const) {
      const provisioner = 'keel.dev/host-path';
      const head = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', metadata: { name } };
      await world.create(STORAGE_CLASSES, { ...head, provisioner, ...more });
    }
  });
  afterAll(() => world?.stop());

  const make = (object: KubeObject) => {
    const { uid: _, ...metadata } = object.metadata;
    const { status: __, ...rest } = { ...object, metadata };
    return world.create(object.kind === 'PersistentVolume' ? PERSISTENT_VOLUMES : PERSISTENT_VOLUME_CLAIMS, rest);
  };
  const claimOf = (name: string) => world.get(PERSISTENT_VOLUME_CLAIMS, 'default', name);
  const volumeOf = (name: string) => world.get(PERSISTENT_VOLUMES, '', name);
  const claimIs = (name: string, phase: string) =>
    world.until(`${name} ${phase}`, async () => (await claimOf(name))?.status?.phase === phase);
  const volumeIs = (name: string, phase: string) =>
    world.until(`${name} ${phase}`, async () => (await volumeOf(name))?.status?.phase === phase);
  const remove = (name: string) => world.client.resource(PERSISTENT_VOLUME_CLAIMS).delete('default', name);
  const said = (name: string, reason: string) =>
    world.until(reason, async () =>
      (await world.list(EVENTS, 'default')).find((e) => e.involvedObject.name === name && e.reason === reason),
    );

  test('binds a static volume and retains it; a claim that is too large stays pending', async () => {
    await make(volume('hand', '2Gi', { persistentVolumeReclaimPolicy: 'Retain' }));
    await volumeIs('hand', 'Available');
    await make(claim('big', '3Gi', { storageClassName: '' }));
    await make(claim('c', '1Gi', { storageClassName: '' }));
    await claimIs('c', 'Bound');
    const bound = (await claimOf('c'))!;
    expect(bound.spec.volumeName).toBe('hand');
    expect(bound.status).toMatchObject({ capacity: { storage: '2Gi' }, accessModes: ['ReadWriteOnce'] });
    expect(bound.metadata.annotations).toMatchObject({ 'pv.kubernetes.io/bind-completed': 'yes' });
    await volumeIs('hand', 'Bound');
    expect((await volumeOf('hand'))?.spec.claimRef).toMatchObject({ name: 'c', uid: bound.metadata.uid });
    await said('big', 'FailedBinding');
    await remove('c');
    await volumeIs('hand', 'Released');
    await claimIs('big', 'Pending');
    await make(volume('large', '5Gi', { persistentVolumeReclaimPolicy: 'Recycle' }));
    await claimIs('big', 'Bound');
    await remove('big');
    await volumeIs('large', 'Available');
    expect((await volumeOf('large'))?.spec.claimRef).toBeUndefined();
  });

  test('provisions, expands and deletes a volume with its claim', async () => {
    const made = await make(claim('dyn', '1Gi', { storageClassName: 'fast' }));
    await claimIs('dyn', 'Bound');
    const name = `pvc-${made.metadata.uid}`;
    expect((await volumeOf(name))?.metadata.annotations?.['pv.kubernetes.io/provisioned-by']).toBe(
      'keel.dev/host-path',
    );
    expect((await said('dyn', 'ProvisioningSucceeded')).message).toBe(`Successfully provisioned volume ${name}`);
    const spec = { resources: { requests: { storage: '4Gi' } } };
    await world.client.resource(PERSISTENT_VOLUME_CLAIMS).patch('default', 'dyn', 'merge', { spec });
    await world.until('growth', async () => (await claimOf('dyn'))?.status.capacity.storage === '4Gi');
    await remove('dyn');
    await world.until('no volume', async () => (await volumeOf(name)) === undefined);
  });

  test('gives a new default class to claims without a class, but not to those with an empty one', async () => {
    await make(claim('early', '50Gi'));
    await make(claim('none', '50Gi', { storageClassName: '' }));
    await said('early', 'FailedBinding');
    const metadata = { annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } };
    await world.client.resource(STORAGE_CLASSES).patch('', 'fast', 'merge', { metadata });
    await claimIs('early', 'Bound');
    expect((await claimOf('early'))?.spec.storageClassName).toBe('fast');
    expect((await claimOf('none'))?.status.phase).toBe('Pending');
    await remove('none');
  });

  test('waits for a first consumer or an external provisioner, and marks a claim lost with its volume', async () => {
    await make(claim('late', '1Gi', { storageClassName: 'later' }));
    await make(claim('nfs', '1Gi', { storageClassName: 'foreign' }));
    await said('late', 'WaitForFirstConsumer');
    await said('nfs', 'ExternalProvisioning');
    expect((await claimOf('late'))?.status.phase).toBe('Pending');
    const metadata = { annotations: { 'volume.kubernetes.io/selected-node': 'n1' } };
    await world.client.resource(PERSISTENT_VOLUME_CLAIMS).patch('default', 'late', 'merge', { metadata });
    await claimIs('late', 'Bound');
    const bound = (await claimOf('late'))!;
    const name: string = bound.spec.volumeName;
    await world.client.resource(PERSISTENT_VOLUMES).delete('', name);
    await world.client
      .resource(PERSISTENT_VOLUMES)
      .patch('', name, 'merge', { metadata: { finalizers: null } } as never);
    await claimIs('late', 'Lost');
    await said('late', 'ClaimLost');
  });
});

// @module-tag extended
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Node, PersistentVolume, PersistentVolumeClaim } from '../../../src/kube/api/api-types.js';
import type { KubeObject } from '../../../src/kube/api/object.js';
import { startPersistentVolumes } from '../../../src/kube/controllers/persistent-volume/index.js';
import { placeFor } from '../../../src/kube/controllers/persistent-volume/provision.js';
import {
  EVENTS,
  NODES,
  PERSISTENT_VOLUME_CLAIMS,
  PERSISTENT_VOLUMES,
  STORAGE_CLASSES,
} from '../../../src/kube/kit/index.js';
import { bestMatch, mismatchReason } from '../../../src/kube/kit/volume-match.js';
import { HandWorld } from '../support/hand-world.js';
import { KubeWorld } from '../support/kube-world.js';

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

/** @param runtime that of one of Keel's own nodes; undefined for a machine with a kubelet */
function nodeOf(name: string, runtime?: string, server = 'https://one'): Node {
  const labels = { 'kubernetes.io/hostname': name, ...(runtime && { 'node.keel/runtime': runtime }) };
  const metadata = { name, labels, annotations: { 'node.keel/server': server } };
  return { apiVersion: 'v1', kind: 'Node', metadata } as unknown as Node;
}

describe('Keel provisions a volume', () => {
  const [OWN, OTHER] = ['keel.dev/host-path', 'rancher.io/local-path'];
  const [sim, real] = [nodeOf('sim', 'sim'), nodeOf('real')];
  const machine = [nodeOf('a', 'process'), nodeOf('b', 'process')];
  test.each<[string, string, Node[], string | undefined, string | undefined]>([
    ['for its own nodes, when others have joined', OWN, [sim, real], undefined, 'node.keel/runtime'],
    ['for its own nodes, before there are any', OWN, [], undefined, 'node.keel/runtime'],
    ['never in a cluster of real nodes', OWN, [real], undefined, undefined],
    ['never for a selected real node', OWN, [sim, real], 'real', undefined],
    ['for the selected node alone', OWN, machine, 'b', 'b'],
    ['for all process nodes of one server', OWN, machine, undefined, 'a,b'],
    ['for one machine of several', OWN, [...machine, nodeOf('c', 'process', 'https://two')], undefined, 'a,b'],
    ['in place of another provisioner if all nodes are its own', OTHER, [sim], undefined, 'node.keel/runtime'],
    ['in place of another provisioner for a selected node of its own', OTHER, [sim, real], 'sim', 'sim'],
    ['never in place of another provisioner that a real node may need', OTHER, [sim, real], undefined, undefined],
    ['never in place of another provisioner before nodes have joined', OTHER, [], undefined, undefined],
    ['never for a provisioner that it does not know', 'example.com/nfs', [sim], 'sim', undefined],
  ])('%s', (_, provisioner, nodes, selected, expected) => {
    const asked = claim('c', '1Gi');
    if (selected) asked.metadata.annotations = { 'volume.kubernetes.io/selected-node': selected };
    const place = placeFor(asked, provisioner, nodes)?.[0]?.matchExpressions?.[0];
    expect(place?.values?.join() ?? place?.key).toBe(expected);
  });
});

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
    await world.create(NODES, nodeOf('n1', 'sim'));
    for (const [name, more] of [
      ['local-path', { provisioner: 'rancher.io/local-path', allowVolumeExpansion: true }],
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
    // Nobody has erased it, so it must not go to the next claim.
    await volumeIs('large', 'Failed');
    await said('large', 'VolumeFailedRecycle');
  });

  test('grows and deletes a volume of an earlier release, but none that the real provisioner made', async () => {
    const by = { 'pv.kubernetes.io/provisioned-by': 'rancher.io/local-path' };
    const spec = { storageClassName: 'local-path', persistentVolumeReclaimPolicy: 'Delete' };
    for (const [name, path, annotations] of [
      ['theirs', '/mnt/local-path/theirs_default_theirs', by],
      ['ours', '/var/lib/keel/volumes/ours', { ...by, 'pv.kubernetes.io/bound-by-controller': 'yes' }],
    ] as const) {
      const made = volume(name, '1Gi', { ...spec, hostPath: { path }, claimRef: { namespace: 'default', name } });
      await make({ ...made, metadata: { name, annotations } });
      await make(claim(name, '1Gi', { storageClassName: 'local-path', volumeName: name }));
      await claimIs(name, 'Bound');
      const larger = { spec: { resources: { requests: { storage: '2Gi' } } } };
      await world.client.resource(PERSISTENT_VOLUME_CLAIMS).patch('default', name, 'merge', larger);
    }
    await world.until('growth', async () => (await claimOf('ours'))?.status.capacity?.storage === '2Gi');
    expect((await volumeOf('ours'))?.spec.nodeAffinity).toBeUndefined();
    await remove('theirs');
    await volumeIs('theirs', 'Released');
    await remove('ours');
    await world.until('no volume', async () => (await volumeOf('ours')) === undefined);
    expect((await volumeOf('theirs'))?.spec.capacity).toEqual({ storage: '1Gi' });
  });

  test('gives no empty volume to a claim that asks for a copy', async () => {
    const dataSource = { kind: 'PersistentVolumeClaim', name: 'other' };
    await make(claim('copy', '1Gi', { storageClassName: 'fast', dataSource }));
    expect((await said('copy', 'ProvisioningFailed')).message).toContain('dataSource');
    expect((await claimOf('copy'))?.status.phase).toBe('Pending');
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
    await world.until('growth', async () => (await claimOf('dyn'))?.status.capacity?.storage === '4Gi');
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

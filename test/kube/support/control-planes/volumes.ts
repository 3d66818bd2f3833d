import type { Loose } from '../../../../src/kube/api/object.js';
import { addPod, HOSTNAME, inPhase, isPlaced, isRefused, onNode, prefers, readyNodes, ZONE } from './props.js';
import type { Scenario, Stage } from './stage.js';

const LATE = { volumeBindingMode: 'WaitForFirstConsumer' };
const RWO = ['ReadWriteOnce'];

function addClass(stage: Stage, provisioner: string, more: Loose = {}): Promise<void> {
  stage.compare('PersistentVolume', 'PersistentVolumeClaim', 'Pod');
  return stage.create('StorageClass', { metadata: { name: stage.name }, provisioner, ...more });
}

async function addVolume(stage: Stage, name: string, storage: string, more: Loose = {}, metadata: Loose = {}) {
  const source = more.csi ? {} : { hostPath: { path: `/mnt/${name}` } };
  await stage.create('PersistentVolume', {
    metadata: { name: stage.own(name), ...metadata },
    spec: { storageClassName: stage.name, capacity: { storage }, accessModes: RWO, ...source, ...more },
  });
  await stage.waitFor('PersistentVolume', stage.own(name), ({ status }) => status.phase !== 'Pending');
}

function addClaim(stage: Stage, name: string, storage: string, more: Loose = {}): Promise<void> {
  const spec = { storageClassName: stage.name, accessModes: RWO, resources: { requests: { storage } }, ...more };
  return stage.create('PersistentVolumeClaim', { metadata: { name }, spec });
}

async function addBoundClaim(stage: Stage, name: string, storage: string, more: Loose = {}): Promise<void> {
  await addClaim(stage, name, storage, more);
  await stage.waitFor('PersistentVolumeClaim', name, inPhase('Bound'));
}

const uses = (...claims: string[]) => ({
  volumes: claims.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } })),
});
const tiedTo = (stage: Stage, node: string) => ({
  nodeAffinity: { required: { nodeSelectorTerms: [onNode(stage, node)] } },
});
const reservedFor = (stage: Stage, name: string) => ({ claimRef: { namespace: stage.name, name } });
const disk = (volumeHandle: string) => ({ csi: { driver: 'disks.example.com', volumeHandle } });

export const VOLUMES: Readonly<Record<string, Scenario>> = {
  async binding(stage) {
    await addClass(stage, 'disks.example.com');
    await addVolume(stage, 'shared', '1Gi', { accessModes: [...RWO, 'ReadWriteMany'] });
    await addVolume(stage, 'gold', '1Gi', { ...disk('gold'), volumeAttributesClassName: 'gold' });
    await addVolume(stage, 'block', '1Gi', { ...disk('block'), volumeMode: 'Block' });
    await addVolume(stage, 'plain', '2Gi');
    await addVolume(stage, 'labelled', '3Gi', {}, { labels: { tier: 'a' } });
    await addVolume(stage, 'reserved', '9Gi', { ...reservedFor(stage, 'reserved'), storageClassName: 'other' });
    await addVolume(stage, 'restored', '1Gi', reservedFor(stage, 'restored'));
    await addBoundClaim(stage, 'plain', '1Gi');
    await addBoundClaim(stage, 'labelled', '1Gi', { selector: { matchLabels: { tier: 'a' } } });
    await addBoundClaim(stage, 'gold', '1Gi', { volumeAttributesClassName: 'gold' });
    await addBoundClaim(stage, 'reserved', '1Gi');
    await addBoundClaim(stage, 'restored', '5Gi', { volumeName: stage.own('restored') });
    await addClaim(stage, 'too-large', '5Gi', { volumeName: stage.own('shared') });
    await addClaim(stage, 'unmatched', '50Gi');
    await stage.waitFor('PersistentVolumeClaim', 'unmatched', ({ metadata }) => metadata.annotations);
  },

  async reclaiming(stage) {
    await addClass(stage, 'disks.example.com');
    const annotations = { 'pv.kubernetes.io/provisioned-by': 'rancher.io/local-path' };
    const local = { hostPath: undefined, local: { path: '/mnt/a' }, ...tiedTo(stage, 'one') };
    for (const [name, policy, phase, spec, metadata] of [
      ['kept', 'Retain', 'Released', {}, {}],
      ['of-a-driver', 'Delete', 'Released', disk('a'), {}],
      ['of-a-provisioner', 'Delete', 'Released', {}, { annotations }],
      ['of-nobody', 'Delete', 'Failed', local, {}],
      ['not-erased', 'Recycle', 'Failed', local, {}],
    ] as const) {
      await addVolume(stage, name, '1Gi', { persistentVolumeReclaimPolicy: policy, ...spec }, metadata);
      await addBoundClaim(stage, name, '1Gi', { volumeName: stage.own(name) });
      await stage.delete('PersistentVolumeClaim', name);
      await stage.waitFor('PersistentVolume', stage.own(name), inPhase(phase));
    }
    // A volume that is deleted before its claim goes with the claim.
    await addVolume(stage, 'first', '1Gi');
    await addBoundClaim(stage, 'first', '1Gi');
    await stage.delete('PersistentVolume', stage.own('first'));
    await stage.agree();
    await stage.delete('PersistentVolumeClaim', 'first');
    await stage.wait('PersistentVolume', (volumes) => volumes.length === 5);
  },

  async growing(stage) {
    await addClass(stage, 'disks.example.com', { allowVolumeExpansion: true });
    for (const name of ['disk-grown', 'all-grown']) {
      await addVolume(stage, name, '1Gi', { ...disk(name), ...reservedFor(stage, name) });
      await addBoundClaim(stage, name, '1Gi');
      await stage.patch('PersistentVolumeClaim', name, { spec: { resources: { requests: { storage: '5Gi' } } } });
    }
    await stage.patch('PersistentVolume', stage.own('disk-grown'), { spec: { capacity: { storage: '5Gi' } } });
    await stage.patch('PersistentVolumeClaim', 'all-grown/status', { status: { capacity: { storage: '5Gi' } } });
    const annotations = { 'volume.alpha.kubernetes.io/pre-resize-capacity': '1Gi' };
    await addVolume(stage, 'halfway', '5Gi', disk('halfway'), { annotations });
    await addBoundClaim(stage, 'halfway', '5Gi');
  },

  async 'local-volumes'(stage) {
    await readyNodes(stage, 'one', 'two', 'three');
    await addClass(stage, 'kubernetes.io/no-provisioner', LATE);
    await addVolume(stage, 'single', '5Gi', tiedTo(stage, 'two'));
    await addVolume(stage, 'small', '1Gi', tiedTo(stage, 'three'));
    await addVolume(stage, 'large', '5Gi', tiedTo(stage, 'three'));
    for (const name of ['a', 'c', 'd']) await addClaim(stage, name, '2Gi');
    await addClaim(stage, 'b', '1Gi');
    for (const [name, claims] of Object.entries({ pair: ['a', 'b'], alone: ['c'], guest: ['c'] })) {
      await addPod(stage, name, { ...uses(...claims), ...prefers(stage, 'one') });
      await stage.waitFor('Pod', name, isPlaced);
    }
    await addPod(stage, 'late', uses('d'));
    await stage.waitFor('Pod', 'late', isRefused);
    await stage.agree();
    await addVolume(stage, 'added', '2Gi', tiedTo(stage, 'one'));
    await stage.waitFor('Pod', 'late', isPlaced);
  },

  async provisioner(stage) {
    await readyNodes(stage, 'one', 'two');
    const allowedTopologies = [{ matchLabelExpressions: [{ key: HOSTNAME, values: [stage.own('two')] }] }];
    await addClass(stage, 'rancher.io/local-path', { ...LATE, allowedTopologies });
    await addClaim(stage, 'data', '1Gi');
    await addPod(stage, 'user', { ...uses('data'), ...prefers(stage, 'one') });
    const isAsked = ({ metadata }: Loose) => metadata.annotations?.['volume.kubernetes.io/storage-provisioner'];
    await stage.waitFor('PersistentVolumeClaim', 'data', isAsked);
    const spec = { storageClassName: stage.name, capacity: { storage: '1Gi' }, accessModes: RWO };
    await stage.create('PersistentVolume', {
      metadata: { name: stage.own('made') },
      spec: { ...spec, hostPath: { path: '/mnt/data' }, ...tiedTo(stage, 'two'), ...reservedFor(stage, 'data') },
    });
    await stage.waitFor('Pod', 'user', isPlaced);
  },

  async 'bound-volumes'(stage) {
    await readyNodes(stage, 'one', 'two');
    await addClass(stage, 'disks.example.com');
    const accessModes = ['ReadWriteOncePod'];
    await addVolume(stage, 'zonal', '1Gi', { ...disk('a'), accessModes }, { labels: { [ZONE]: stage.own('two') } });
    await addBoundClaim(stage, 'zonal', '1Gi', { accessModes });
    await addPod(stage, 'first', { ...uses('zonal'), ...prefers(stage, 'one') });
    await stage.waitFor('Pod', 'first', isPlaced);
    await addPod(stage, 'second', uses('zonal'));
    await stage.waitFor('Pod', 'second', isRefused);
  },
};

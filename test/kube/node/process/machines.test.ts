// @module-tag extended
/** Two machines, each with a data directory of its own, and simulated nodes beside them. */
import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import { startPersistentVolumes } from '../../../../src/kube/controllers/persistent-volume/index.js';
import {
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  EVENTS,
  NODES,
  PODS,
  STORAGE_CLASSES,
  PERSISTENT_VOLUMES as VOLUMES,
} from '../../../../src/kube/kit/index.js';
import { startProcessNode } from '../../../../src/kube/node/index.js';
import { startScheduler } from '../../../../src/kube/scheduler/index.js';
import { KubeWorld } from '../../support/kube-world.js';
import { simNodes } from '../../support/sim-nodes.js';
import { readyNodes } from '../ready-nodes.js';

let world: KubeWorld;
const running = new Map<string, ReturnType<typeof startProcessNode>>();
const namespace = 'default';

async function start(name: string, machine = name): Promise<void> {
  const options = { name, dataDir: join(world.plane.dir, machine), kubeletVersion: 'v1.37.0', namespaces: false };
  running.set(name, startProcessNode(world.context, options));
  await world.heard(NODES, await world.until(name, () => world.get(NODES, '', name)));
}

async function stop(name: string): Promise<void> {
  await running.get(name)?.stop();
  running.delete(name);
}

function claim(name: string, more: object = {}): Promise<KubeObject> {
  const spec = { accessModes: ['ReadWriteMany'], resources: { requests: { storage: '1Gi' } }, ...more };
  return world.create(CLAIMS, { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name, namespace }, spec });
}

/** Makes a volume and its claim as 0.12.0 did while the cluster had one machine. @returns its directory */
async function untiedVolume(name: string, more: object = {}): Promise<string> {
  const path = join(world.plane.dir, name);
  const annotations = {
    'pv.kubernetes.io/provisioned-by': 'keel.dev/host-path',
    'pv.kubernetes.io/bound-by-controller': 'yes',
  };
  const nodeSelectorTerms = [{ matchExpressions: [{ key: 'node.keel/runtime', operator: 'Exists' }] }];
  const spec = {
    ...{ accessModes: ['ReadWriteMany'], capacity: { storage: '1Gi' }, claimRef: { namespace, name } },
    ...{ hostPath: { path, type: 'DirectoryOrCreate' }, nodeAffinity: { required: { nodeSelectorTerms } } },
    ...more,
  };
  await world.create(VOLUMES, { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name, annotations }, spec });
  await claim(name, { storageClassName: '', volumeName: name });
  return path;
}

let pods = 0;
async function pod(more: object, claimName?: string): Promise<string> {
  const name = `p${pods++}`;
  const volumes = claimName ? [{ name: 'v', persistentVolumeClaim: { claimName } }] : [];
  const volumeMounts = volumes.map(() => ({ name: 'v', mountPath: '/v' }));
  const containers = [{ name: 'c', image: 'busybox', command: ['true'], volumeMounts }];
  // The pods need no addresses of their own, so the nodes have no ranges.
  const tolerations = [{ key: 'node.kubernetes.io/network-unavailable', operator: 'Exists' }];
  const spec = { containers, volumes, tolerations, hostNetwork: true, restartPolicy: 'Never', ...more };
  await world.create(PODS, { apiVersion: 'v1', kind: 'Pod', metadata: { name, namespace }, spec });
  return name;
}

/** Waits until the pod has succeeded, or has an event that says why it waits. */
function fate(name: string): Promise<string> {
  return world.until(`the fate of ${name}`, async () => {
    const { spec, status } = (await world.get(PODS, namespace, name))!;
    if (status.phase === 'Succeeded') return `ran on ${spec.nodeName}`;
    const events = (await world.list(EVENTS, namespace)).filter((one) => one.involvedObject.name === name);
    const reasons = ['FailedScheduling', 'FailedMount', 'NotSimulated'];
    return reasons.find((reason) => events.some((one) => one.reason === reason));
  });
}

const on = (name: string) => ({ nodeSelector: { 'kubernetes.io/hostname': name } });
const succeeded = (name: string) =>
  world.until(name, async () => (await world.get(PODS, namespace, name))?.status.phase === 'Succeeded');
const bound = (name: string) =>
  world.until(name, async () => {
    const found = await world.get(CLAIMS, namespace, name);
    return found?.status.phase === 'Bound' && world.heard(CLAIMS, found);
  });

beforeAll(async () => {
  world = await KubeWorld.start([readyNodes, startScheduler, startPersistentVolumes, simNodes({ count: 1 })]);
  await start('first');
  await world.until('the class', () => world.context.informers.of(STORAGE_CLASSES).get('', 'standard'));
  await claim('new', { storageClassName: 'standard' });
  await untiedVolume('old');
  for (const name of ['new', 'old']) await bound(name);
  await succeeded(await pod(on('first'), 'old'));
  await start('second');
});
afterAll(async () => {
  for (const name of [...running.keys()]) await stop(name);
  await world?.stop();
});

test.each(['new', 'old'])('the %s volume from the time with one machine is not given to a second one', async (name) => {
  expect(await fate(await pod(on('second'), name))).toBe('FailedScheduling');
  expect(await fate(await pod({ nodeName: 'second' }, name))).toBe('FailedMount');
  expect(await fate(await pod(on('first'), name))).toBe('ran on first');
  expect(await fate(await pod(on('node-1'), name))).toBe('ran on node-1');
});

test('a volume stays with its data directory when the machine gets another name', async () => {
  await start('renamed', 'first');
  expect(await fate(await pod({ nodeName: 'renamed' }, 'new'))).toBe('ran on renamed');
  await stop('renamed');
  await world.client.resource(NODES).delete('', 'renamed');
});

test('a data directory that is copied or moved uses its own volumes, unless pods have written to both places', async () => {
  const dirOf = (name: string) => join(world.plane.dir, name);
  const { volumeName } = (await world.get(CLAIMS, namespace, 'new'))!.spec;
  const volumeIn = (name: string) => join(dirOf(name), 'volumes', volumeName);
  const writeFrom = async (name: string, file: string): Promise<string> => {
    await start('first', name);
    const volumeMounts = [{ name: 'v', mountPath: '/v' }];
    const containers = [{ name: 'c', image: 'busybox', command: ['touch', `/v/${file}`], volumeMounts }];
    const result = await fate(await pod({ nodeName: 'first', containers }, 'new'));
    await stop('first');
    return result;
  };
  await stop('first');
  cpSync(dirOf('first'), dirOf('copy'), { recursive: true });
  await writeFrom('copy', 'a');
  expect([readdirSync(volumeIn('first')), readdirSync(volumeIn('copy'))]).toEqual([[], ['a']]);
  renameSync(dirOf('first'), dirOf('moved'));
  await writeFrom('moved', 'b');
  expect([existsSync(dirOf('first')), readdirSync(volumeIn('moved'))]).toEqual([false, ['b']]);
  cpSync(volumeIn('copy'), volumeIn('first'), { recursive: true });
  expect(await writeFrom('moved', 'c')).toBe('FailedMount');
  rmSync(dirOf('first'), { recursive: true });
  renameSync(dirOf('moved'), dirOf('first'));
  await start('first');
});

test('with several machines, an untied volume waits for the machine that has its files', async () => {
  await stop('first');
  const path = await untiedVolume('unknown');
  await bound('unknown');
  const name = await pod({ nodeName: 'second' }, 'unknown');
  expect([await fate(name), existsSync(path)]).toEqual(['FailedMount', false]);
  mkdirSync(path);
  writeFileSync(join(path, 'row'), '1');
  await succeeded(name);
  rmSync(path, { recursive: true });
  await start('first');
  expect(await fate(await pod({ nodeName: 'first' }, 'unknown'))).toBe('FailedMount');
});

test('a volume with the mount option ro is not given to a pod that could write to it', async () => {
  const local = { path: join(world.plane.dir, 'sealed') };
  mkdirSync(local.path);
  await untiedVolume('sealed', { hostPath: undefined, local, mountOptions: ['ro'] });
  await bound('sealed');
  expect(await fate(await pod({ nodeName: 'second' }, 'sealed'))).toBe('FailedMount');
  const { items } = await world.client.resource(EVENTS).list(namespace);
  expect(items.map(({ message }) => message).join()).toContain('set readOnly');
});

test('beside a node that runs programs, a pod is simulated only if it asks for that', async () => {
  await world.client.resource(NODES).patch('', 'node-1', 'merge', { metadata: { labels: { disk: 'ssd' } } });
  expect(await fate(await pod({ nodeSelector: { disk: 'ssd' } }))).toBe('FailedScheduling');
  expect(await fate(await pod({ nodeSelector: { 'node.keel/runtime': 'sim' } }))).toBe('ran on node-1');
  expect(await fate(await pod({ nodeName: 'node-1' }))).toBe('ran on node-1');
});

test('a pod that another scheduler binds to a simulated node waits until no node runs programs', async () => {
  const name = await pod({ schedulerName: 'other' });
  const binding = { apiVersion: 'v1', kind: 'Binding', metadata: { name }, target: { name: 'node-1' } };
  await world.client.resource(PODS).post(namespace, name, 'binding', binding);
  expect(await fate(name)).toBe('NotSimulated');
  for (const node of [...running.keys()]) {
    await stop(node);
    await world.client.resource(NODES).delete('', node);
  }
  await succeeded(name);
});

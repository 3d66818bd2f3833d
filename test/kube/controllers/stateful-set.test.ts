// @module-tag extended
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { Pod, StatefulSet } from '../../../src/kube/api/api-types.js';
import type { KubeObject } from '../../../src/kube/api/object.js';
import { claimOwners } from '../../../src/kube/controllers/stateful-set/identity.js';
import { startStatefulSets } from '../../../src/kube/controllers/stateful-set/index.js';
import { NumberedPods } from '../../../src/kube/controllers/stateful-set/numbered-pods.js';
import { plan, setStatus } from '../../../src/kube/controllers/stateful-set/plan.js';
import type { ControllerContext } from '../../../src/kube/kit/index.js';
import {
  ApiStatusError,
  CONTROLLER_REVISIONS,
  EVENTS,
  PERSISTENT_VOLUME_CLAIMS,
  PODS,
  STATEFUL_SETS,
} from '../../../src/kube/kit/index.js';
import { KubeWorld } from '../support/kube-world.js';
import { TestKubelet } from '../support/test-kubelet.js';
import { ToldApi } from '../support/told-api.js';

const NOW = Date.parse('2026-01-01T00:00:00Z');

describe('StatefulSet planning', () => {
  const set = (spec: object) =>
    ({
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata: { name: 'db', namespace: 'default', uid: 'u' },
      spec: { replicas: 3, updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: 0 } }, ...spec },
    }) as StatefulSet;
  /** `1` well, `1!` not ready, `1-` terminating, `1x` failed; a trailing `b` is of the new revision. */
  const pods = (text: string): Pod[] =>
    text.split(' ').flatMap((word) => {
      const match = /^(\d+)([!x-]?)(b?)$/.exec(word);
      if (match === null) return [];
      const [, ordinal, state, revision] = match;
      const ready = state === '' ? 'True' : 'False';
      return [
        {
          apiVersion: 'v1',
          kind: 'Pod',
          metadata: {
            name: `db-${ordinal}`,
            labels: { 'controller-revision-hash': revision === 'b' ? 'b' : 'a' },
            ...(state === '-' ? { deletionTimestamp: '2026-01-01T00:00:00Z' } : {}),
          },
          status: {
            phase: state === 'x' ? 'Failed' : 'Running',
            conditions: [{ type: 'Ready', status: ready, lastTransitionTime: '2025-01-01T00:00:00Z' }],
          },
        } as unknown as Pod,
      ];
    });
  const steps = (spec: object, text: string, update = 'a') =>
    plan({ set: set(spec), pods: pods(text), current: 'a', update, now: NOW })
      .filter((step) => step.do !== 'mend')
      .map((step) =>
        step.do === 'create'
          ? `+${step.ordinal}${step.revision[0]}`
          : `${step.do === 'delete' ? '-' : 'x'}${step.pod.metadata.name!.slice(3)}`,
      )
      .join(' ');
  const parallel = { podManagementPolicy: 'Parallel' };
  const partition = (n: number) => ({ updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: n } } });

  test.each([
    ['no pods yet', {}, '', 'a', '+0u'],
    ['two billion are wanted', { replicas: 2 ** 31 - 1 }, '0', 'a', '+1u'],
    ['the first is not ready', {}, '0!', 'a', ''],
    ['the first pod is healthy', {}, '0', 'a', '+1u'],
    ['the first pod is terminating', {}, '0- 1 2', 'a', ''],
    ['one in the middle is missing', {}, '0 2', 'a', '+1u'],
    ['one ended', {}, '0 1x 2', 'a', 'x1'],
    ['all are there', {}, '0 1 2', 'a', ''],
    ['too many', {}, '0 1 2 3 4', 'a', '-4'],
    ['too many, one is terminating', {}, '0 1 2 3 4-', 'a', ''],
    ['too many, a kept pod is unhealthy', {}, '0 1! 2 3', 'a', ''],
    ['too many, the last pod is unhealthy', {}, '0 1 2 3!', 'a', '-3'],
    ['too many, two are unhealthy: the higher waits only for the lower', {}, '0 1 2 3! 4!', 'a', ''],
    ['parallel', parallel, '', 'a', '+0u +1u +2u'],
    ['parallel, too many', parallel, '0! 1 2 3 4!', 'a', '-4 -3'],
    ['parallel, one ended and is old', parallel, '0 1 2x', 'b', 'x2'],
    ['ordinals from 2', { ordinals: { start: 2 } }, '2 3', 'a', '+4u'],
    ['ordinals from 1: lower pods are deleted', { ordinals: { start: 1 } }, '0 1 2 3', 'a', '-0'],
    ['a new revision begins at the end', {}, '0 1 2', 'b', '-2'],
    ['an update waits until the last pod is healthy', {}, '0 1 2!b', 'b', ''],
    ['an update continues with the next pod', {}, '0 1 2b', 'b', '-1'],
    ['an unhealthy old pod is still replaced', parallel, '0 1 2!', 'b', '-2'],
    ['a parallel update waits while a lower pod is unavailable', parallel, '0!b 1 2', 'b', ''],
    ['a parallel update waits while a lower pod is missing', parallel, '1 2', 'b', '+0u'],
    ['a parallel update replaces all unavailable old pods first', parallel, '0! 1! 2', 'b', '-1 -0'],
    ['a parallel update waits for a pod below the partition', { ...parallel, ...partition(1) }, '0! 1 2', 'b', ''],
    [
      'a parallel update without a partition recreates no old pod',
      { ...parallel, updateStrategy: {} },
      '1 2',
      'b',
      '+0u',
    ],
    ['a surplus pod need not become available first', { replicas: 0, minReadySeconds: 10 ** 9 }, '0', 'a', '-0'],
    ['above the partition', partition(2), '0 1 2b', 'b', ''],
    ['missing below the partition', partition(2), '1 2b', 'b', '+0c'],
    ['missing above the partition', partition(1), '0', 'b', '+1u'],
    ['OnDelete', { updateStrategy: { type: 'OnDelete' } }, '0 1 2', 'b', ''],
    ['OnDelete, one was deleted', { updateStrategy: { type: 'OnDelete' } }, '0 1', 'b', '+2u'],
    ['after minReadySeconds', { minReadySeconds: 10 ** 9 }, '0', 'a', ''],
  ])('%s', (_, spec, text, update, expected) => {
    expect(steps(spec, text, update)).toBe(expected);
  });

  test('OnDelete advances currentRevision once all pods are replaced', () => {
    const input = { set: set({ updateStrategy: { type: 'OnDelete' } }), current: 'a', update: 'b', now: NOW };
    expect(setStatus({ ...input, pods: pods('0 1b 2b') }, 0).currentRevision).toBe('a');
    expect(setStatus({ ...input, pods: pods('0b 1b 2b') }, 0).currentRevision).toBe('b');
  });

  test('creates no pod on a claim that is about to be collected with the previous pod', async () => {
    const claim = { metadata: { name: 'data-db-0', ownerReferences: [{ kind: 'Pod', name: 'db-0', uid: 'gone' }] } };
    const api = new ToldApi({});
    const context = { client: api.client, informers: { of: () => ({ get: () => claim }) } };
    const numbered = new NumberedPods(context as unknown as ControllerContext, { event() {} });
    const owner = set({ volumeClaimTemplates: [{ metadata: { name: 'data' } }] });
    await expect(numbered.create(owner, pods('0')[0]!)).rejects.toThrow('pvc data-db-0 is being deleted');
    expect(api.writes).toEqual([]);
  });

  test('sets the owners of a claim', () => {
    const claim = {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: 'data-db-0' },
      spec: { resources: {} },
    };
    const [pod] = pods('0');
    pod!.metadata.uid = 'p';
    const kinds = (whenDeleted: string, whenScaled: string, scaled: boolean) =>
      claimOwners(set({ persistentVolumeClaimRetentionPolicy: { whenDeleted, whenScaled } }), claim, pod, scaled)?.map(
        (ref) => ref.kind,
      );
    expect(kinds('Retain', 'Retain', true)).toBeUndefined();
    expect(kinds('Delete', 'Retain', true)).toEqual(['StatefulSet']);
    expect(kinds('Retain', 'Delete', false)).toBeUndefined();
    expect(kinds('Retain', 'Delete', true)).toEqual(['Pod']);
    expect(kinds('Delete', 'Delete', false)).toEqual(['StatefulSet']);
    expect(kinds('Delete', 'Delete', true)).toEqual(['Pod']);
    const owner = set({ persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete' } });
    const wanted = claimOwners(owner, claim, pod, false) ?? [];
    Object.assign(claim.metadata, { ownerReferences: wanted.map((ref) => ({ ...ref, controller: false })) });
    expect(claimOwners(owner, claim, pod, false)).toEqual(wanted);
  });

  test('reads a claim from the server if the cache lacks it', async () => {
    const claim: KubeObject = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'data-db-0' } };
    const written: KubeObject[] = [];
    const client = {
      create: async () => Promise.reject(new ApiStatusError(409, 'AlreadyExists', 'there')),
      get: async (_: string, name: string) => (name === 'db' ? owner : claim),
      update: async (_: string, object: KubeObject) => void written.push(object),
    };
    const context = { client: { resource: () => client }, informers: { of: () => ({ get: () => undefined }) } };
    const numbered = new NumberedPods(context as unknown as ControllerContext, { event() {} });
    const persistentVolumeClaimRetentionPolicy = { whenScaled: 'Delete' };
    const owner = set({ persistentVolumeClaimRetentionPolicy, volumeClaimTemplates: [{ metadata: { name: 'data' } }] });
    const [pod] = pods('0') as [Pod];
    await numbered.mend(owner, pod, true);
    expect(written[0]?.metadata.ownerReferences).toMatchObject([{ kind: 'Pod', name: 'db-0' }]);
    claim.metadata.deletionTimestamp = '2026-01-01T00:00:00Z';
    await expect(numbered.create(owner, pod)).rejects.toThrow('pvc data-db-0 is being deleted');
  });
});

describe('StatefulSets', () => {
  let world: KubeWorld;
  let kubelet: TestKubelet;
  beforeAll(async () => {
    world = await KubeWorld.start([startStatefulSets]);
    kubelet = new TestKubelet(world.context);
  });
  afterAll(async () => {
    await kubelet?.stop();
    await world?.stop();
  });
  afterEach(async () => {
    await world.clear(STATEFUL_SETS, PODS);
    kubelet.started.length = 0;
    kubelet.ended.length = 0;
  });

  const set = (name: string, replicas: number, more: object = {}, image = 'db:1'): KubeObject => ({
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { name, namespace: 'default' },
    spec: {
      replicas,
      serviceName: 'nginx',
      selector: { matchLabels: { app: name } },
      template: { metadata: { labels: { app: name } }, spec: { containers: [{ name: 'c', image }] } },
      ...more,
    },
  });
  const claims = (...names: string[]) => ({
    volumeClaimTemplates: names.map((name) => ({
      metadata: { name },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
    })),
  });
  const patch = (name: string, spec: object) =>
    world.client.resource(STATEFUL_SETS).patch('default', name, 'strategic', { spec } as never);
  const image = (name: string, to: string) =>
    patch(name, { template: { spec: { containers: [{ name: 'c', image: to }] } } });
  const settled = (name: string, replicas: number, updated = replicas) =>
    world.until(`${name} to have ${replicas}, ${updated} updated`, async () => {
      const found = await world.get(STATEFUL_SETS, 'default', name);
      const { observedGeneration, readyReplicas = 0, updatedReplicas = 0 } = found?.status ?? {};
      const seen = observedGeneration === found?.metadata.generation;
      return seen && found!.status.replicas === replicas && readyReplicas === replicas && updatedReplicas === updated
        ? found!
        : false;
    });
  const images = async (name: string) =>
    (await world.list(PODS, 'default', `app=${name}`))
      .sort((a, b) => (a.metadata.name! < b.metadata.name! ? -1 : 1))
      .map((pod) => pod.spec.containers[0].image);

  test('start in order with a claim each, scale down from the end, and reuse claims', async () => {
    await world.create(STATEFUL_SETS, set('web', 3, claims('www')));
    const { status } = await settled('web', 3);
    expect(status.currentRevision).toBe(status.updateRevision);
    expect(status.currentRevision).toMatch(/^web-[a-z0-9]+$/);
    expect(status).toMatchObject({ currentReplicas: 3, updatedReplicas: 3, availableReplicas: 3, collisionCount: 0 });
    expect(kubelet.started).toEqual(['web-0', 'web-1', 'web-2']);
    const pod = (await world.get(PODS, 'default', 'web-1'))!;
    expect(pod.metadata.generateName).toBe('web-');
    expect(pod.metadata.labels).toEqual({
      app: 'web',
      'statefulset.kubernetes.io/pod-name': 'web-1',
      'apps.kubernetes.io/pod-index': '1',
      'controller-revision-hash': status.currentRevision,
    });
    expect(pod.spec).toMatchObject({ hostname: 'web-1', subdomain: 'nginx' });
    expect(pod.spec.volumes[0]).toEqual({ name: 'www', persistentVolumeClaim: { claimName: 'www-web-1' } });
    const claim = (await world.get(PERSISTENT_VOLUME_CLAIMS, 'default', 'www-web-1'))!;
    expect(claim.metadata.labels).toEqual({ app: 'web' });
    expect(claim.metadata.ownerReferences).toBeUndefined();

    await world.client.resource(PODS).delete('default', 'web-1');
    await world.until('another web-1', async () => {
      const now = await world.get(PODS, 'default', 'web-1');
      return now !== undefined && now.metadata.uid !== pod.metadata.uid;
    });
    await settled('web', 3);
    const again = (await world.get(PODS, 'default', 'web-1'))!;
    expect(again.spec.volumes[0].persistentVolumeClaim.claimName).toBe('www-web-1');
    expect((await world.get(PERSISTENT_VOLUME_CLAIMS, 'default', 'www-web-1'))!.metadata.uid).toBe(claim.metadata.uid);

    kubelet.ended.length = 0;
    await patch('web', { replicas: 0 });
    await settled('web', 0);
    await world.until('the last one is gone', () => kubelet.ended.length === 3);
    expect(kubelet.ended).toEqual(['web-2', 'web-1', 'web-0']);
    expect(await world.list(PERSISTENT_VOLUME_CLAIMS, 'default')).toHaveLength(3);
    const messages = (await world.list(EVENTS, 'default')).map((event) => `${event.reason}: ${event.message}`);
    expect(messages).toEqual(
      expect.arrayContaining([
        'SuccessfulCreate: create Claim www-web-0 Pod web-0 in StatefulSet web success',
        'SuccessfulCreate: create Pod web-0 in StatefulSet web successful',
        'SuccessfulDelete: delete Pod web-2 in StatefulSet web successful',
      ]),
    );
  });

  test('update from the last pod to the partition, then the rest, and roll back', async () => {
    await world.create(STATEFUL_SETS, set('roll', 3));
    const first = (await settled('roll', 3)).status.currentRevision;
    await patch('roll', { updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: 2 } } });
    kubelet.ended.length = 0;
    await image('roll', 'db:2');
    const part = await settled('roll', 3, 1);
    expect(await images('roll')).toEqual(['db:1', 'db:1', 'db:2']);
    expect(part.status).toMatchObject({ currentRevision: first, currentReplicas: 2, updatedReplicas: 1 });
    expect(part.status.updateRevision).not.toBe(first);
    // One below the partition that dies comes back as it was.
    const { uid } = await world.client
      .resource(PODS)
      .delete('default', 'roll-0')
      .then((pod) => pod.metadata);
    await world.until('another one', async () => {
      const now = await world.get(PODS, 'default', 'roll-0');
      return now !== undefined && now.metadata.uid !== uid;
    });
    await settled('roll', 3, 1);
    expect(await images('roll')).toEqual(['db:1', 'db:1', 'db:2']);
    await patch('roll', { updateStrategy: { rollingUpdate: { partition: 0 } } });
    const done = await world.until('the end', async () => {
      const found = await settled('roll', 3);
      return found.status.currentRevision === part.status.updateRevision && found;
    });
    expect(done.status.currentReplicas).toBe(3);
    expect(kubelet.ended).toEqual(['roll-2', 'roll-0', 'roll-1', 'roll-0']);
    const revisions = async () =>
      (await world.list(CONTROLLER_REVISIONS, 'default', 'app=roll'))
        .sort((a, b) => a.revision - b.revision)
        .map((revision) => [revision.metadata.name, revision.revision]);
    expect(await revisions()).toEqual([
      [first, 1],
      [part.status.updateRevision, 2],
    ]);
    // Back: the old revision is used again, with a new number.
    await image('roll', 'db:1');
    await world.until('back', async () => (await settled('roll', 3)).status.currentRevision === first);
    expect(await revisions()).toEqual([
      [part.status.updateRevision, 2],
      [first, 3],
    ]);
    const stored = (await world.get(CONTROLLER_REVISIONS, 'default', first))!;
    // kubectl and Go programs compare this text with their own.
    expect(JSON.stringify(stored.data)).toMatch(
      /^{"spec":{"template":{"\$patch":"replace","metadata":{"labels":{"app":"roll"}},"spec":{"containers":\[{"image":/,
    );
  });

  test('with OnDelete update a pod only after it is deleted', async () => {
    await world.create(STATEFUL_SETS, set('on', 2, { updateStrategy: { type: 'OnDelete' } }));
    await settled('on', 2);
    await image('on', 'db:2');
    await settled('on', 2, 0);
    expect(await images('on')).toEqual(['db:1', 'db:1']);
    await world.client.resource(PODS).delete('default', 'on-0');
    await settled('on', 2, 1);
    expect(await images('on')).toEqual(['db:2', 'db:1']);
  });

  test('with Parallel do not wait for pods, and apply the claim retention policy', async () => {
    const more = {
      podManagementPolicy: 'Parallel',
      persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete', whenScaled: 'Delete' },
      ...claims('data'),
    };
    await world.create(STATEFUL_SETS, set('par', 3, more, 'stuck:1'));
    await world.until('three that are not ready', async () => (await images('par')).length === 3);
    const owner = async (name: string) =>
      (await world.get(PERSISTENT_VOLUME_CLAIMS, 'default', name))?.metadata.ownerReferences?.map((ref) => ref.kind);
    await world.until('the set owns them', async () => (await owner('data-par-2'))?.join() === 'StatefulSet');
    await patch('par', { replicas: 2 });
    await world.until('the pod owns it', async () => (await owner('data-par-2'))?.join() === 'Pod');
    expect(await owner('data-par-1')).toEqual(['StatefulSet']);
  });

  test('wait for a claim that is being deleted', async () => {
    const claim = {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: 'www-wait-0', namespace: 'default', finalizers: ['example.com/wait'] },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
    };
    await world.create(PERSISTENT_VOLUME_CLAIMS, claim);
    await world.client.resource(PERSISTENT_VOLUME_CLAIMS).delete('default', 'www-wait-0');
    await world.create(STATEFUL_SETS, set('wait', 1, claims('www')));
    await world.until('the event', async () =>
      (await world.list(EVENTS, 'default')).some(
        (e) => e.message === 'create Pod wait-0 in StatefulSet wait failed error: pvc www-wait-0 is being deleted',
      ),
    );
    expect(await world.list(PODS, 'default')).toEqual([]);
    const body = { metadata: { finalizers: null } };
    await world.client.resource(PERSISTENT_VOLUME_CLAIMS).patch('default', 'www-wait-0', 'merge', body);
    await settled('wait', 1);
  });

  test('adopt the pods and revision of a deleted set', async () => {
    await world.create(STATEFUL_SETS, set('left', 2));
    await settled('left', 2);
    const uids = async () => (await world.list(PODS, 'default', 'app=left')).map((pod) => pod.metadata.uid).sort();
    const before = await uids();
    const sets = world.client.resource(STATEFUL_SETS);
    await sets.delete('default', 'left', { propagationPolicy: 'Orphan' });
    // As the garbage collector does, which does not run here.
    const orphan = { metadata: { ownerReferences: null } };
    for (const kind of [PODS, CONTROLLER_REVISIONS]) {
      for (const { metadata } of await world.list(kind, 'default', 'app=left')) {
        await world.client.resource(kind).patch('default', metadata.name!, 'merge', orphan);
      }
    }
    const { metadata } = await sets.patch('default', 'left', 'merge', { metadata: { annotations: { a: 'b' } } });
    await new Promise((done) => setTimeout(done, 300));
    expect(metadata.finalizers).toEqual(['orphan']);
    expect(await world.list(CONTROLLER_REVISIONS, 'default', 'app=left')).toHaveLength(1);
    await sets.patch('default', 'left', 'merge', { metadata: { finalizers: null } });
    await world.create(STATEFUL_SETS, set('left', 2));
    await settled('left', 2);
    expect(await uids()).toEqual(before);
  });

  test('recreate a failed pod', async () => {
    await world.create(STATEFUL_SETS, set('fail', 1));
    await settled('fail', 1);
    const before = (await world.get(PODS, 'default', 'fail-0'))!;
    await world.setStatus(PODS, 'default', 'fail-0', { phase: 'Failed' });
    await world.until('another', async () => {
      const now = await world.get(PODS, 'default', 'fail-0');
      return now !== undefined && now.metadata.uid !== before.metadata.uid;
    });
    await settled('fail', 1);
    await world.until('the event', async () =>
      (await world.list(EVENTS, 'default')).some(
        (e) => e.message === 'StatefulSet default/fail is recreating failed Pod fail-0',
      ),
    );
  });
});

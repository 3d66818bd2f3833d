// @module-tag extended
import { spawn } from 'node:child_process';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  fromKubeconfig,
  HttpApiClient,
  NAMESPACES,
  orNull,
  PERSISTENT_VOLUME_CLAIMS,
  PODS,
  STATEFUL_SETS,
} from '../../../src/kube/kit/index.js';
import { startTestKube } from '../../../src/testing/index.js';
import { findProgram } from '../../support/programs/binaries.js';
import { ApiServer } from '../../support/servers/kube-apiserver.js';
import { until } from '../../support/time/until.js';
import { needs } from '../../support/vitest/tiers.js';
import { statefulSet } from './support/stateful-set.js';
import { Store } from './support/store.js';

const PATH = '/api/v1/namespaces/kube-system/configmaps';
const KEY = '/registry/configmaps/kube-system/routes';

describe('under a real kube-apiserver', needs('kube-apiserver', 'kubectl'), () => {
  const store = new Store({ kind: 'keel' });

  test('a deleted ConfigMap comes back from the history and from a snapshot, and kubectl get -w sees it', {
    timeout: 400_000,
  }, async () => {
    const server = await ApiServer.start(store.cluster.endpoints, ['--etcd-compaction-interval=0']);
    onTestFinished(() => server.stop());
    const data = { upstream: 'blue' };
    await until(async () => (await server.call('POST', PATH, { metadata: { name: 'routes' }, data })).status === 201);
    const { uid } = (await server.call('GET', `${PATH}/routes`)).body.metadata;
    const args = 'get configmaps -n kube-system -w --output-watch-events'.split(' ');
    const kubectl = spawn(findProgram('kubectl')!, args, {
      env: { KUBECONFIG: server.kubeconfig(), HOME: store.cluster.dir },
    });
    onTestFinished(() => void kubectl.kill('SIGKILL'));
    let watched = '';
    kubectl.stdout.on('data', (chunk) => (watched += chunk));
    const added = (times: number) => until(() => watched.match(/^ADDED +routes /gm)?.length === times);
    await added(1);

    await server.call('DELETE', `${PATH}/routes`);
    const [{ revision }] = (await store.json(`history ${KEY}`)).revisions;
    expect((await store.ctl(`diff ${KEY} --from ${revision - 1}`)).out).toContain('-    "upstream": "blue"');
    expect((await store.ctl(`undo ${revision} --yes`)).code).toBe(0);
    await added(2);

    const snapshot = await store.snapshot();
    await server.call('DELETE', `${PATH}/routes`);
    await store.compact();
    expect((await store.ctl(`undo ${KEY} --snapshot ${snapshot} --yes`)).code).toBe(0);
    await added(3);
    expect((await server.call('GET', `${PATH}/routes`)).body).toMatchObject({ metadata: { uid }, data });
  });
});

describe('under a real kube-apiserver and its controllers', needs('kube-apiserver', 'kube-controller-manager'), () => {
  const store = new Store({ kind: 'keel' });
  const secret = (password: string) => ({ metadata: { name: 'web' }, stringData: { password } });
  const labels = { app: 'web' };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'web' }] } };
  const OBJECTS = {
    '/apis/apps/v1/namespaces/shop/deployments': { spec: { replicas: 2, selector: { matchLabels: labels }, template } },
    '/api/v1/namespaces/shop/secrets': secret('of the shop'),
    '/apis/keel.test/v1/namespaces/shop/widgets': { apiVersion: 'keel.test/v1', kind: 'Widget', spec: { size: 3 } },
  };
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  const CRD = {
    metadata: { name: 'widgets.keel.test' },
    spec: {
      group: 'keel.test',
      scope: 'Namespaced',
      names: { plural: 'widgets', kind: 'Widget' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  };

  test("a deleted namespace comes back by the manual's steps, and Secrets that were rotated elsewhere stay", {
    timeout: 600_000,
  }, async () => {
    const server = await ApiServer.start(store.cluster.endpoints, ['--etcd-compaction-interval=0']);
    onTestFinished(() => server.stop());
    const create = (path: string, body: object) =>
      until(async () => (await server.call('POST', path, body)).status === 201);
    const read = async (path: string) => (await server.call('GET', path)).body;
    const rotate = (namespace: string, password: string) =>
      server.call('PUT', `/api/v1/namespaces/${namespace}/secrets/web`, secret(password));
    const hasPods = (count: number) =>
      until(async () => (await read('/api/v1/namespaces/shop/pods')).items.length === count);
    const objects = async () => {
      const found = await Promise.all(Object.keys(OBJECTS).map((path) => read(`${path}/web`)));
      return found.map(({ metadata: { uid, deletionTimestamp }, spec, data }) => ({
        uid,
        deletionTimestamp,
        spec,
        data,
      }));
    };
    await create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', CRD);
    for (const name of ['shop', 'during', 'after']) await create('/api/v1/namespaces', { metadata: { name } });
    for (const name of ['during', 'after']) await create(`/api/v1/namespaces/${name}/secrets`, secret('old'));
    for (const [path, body] of Object.entries(OBJECTS)) await create(path, { metadata: { name: 'web' }, ...body });
    server.startControllers();
    await hasPods(2);
    const before = await objects();

    // The ConfigMap's finalizer holds the namespace, so that the rotation falls into its deletion.
    const held = '/api/v1/namespaces/shop/configmaps';
    await create(held, { metadata: { name: 'held', finalizers: ['keel.test/hold'] } });
    await server.call('DELETE', '/api/v1/namespaces/shop');
    await rotate('during', 'rotated');
    await until(
      async () =>
        (
          await server.call('PUT', `${held}/held`, {
            metadata: { ...(await read(`${held}/held`)).metadata, finalizers: [] },
          })
        ).status === 200,
    );
    await until(async () => (await server.call('GET', '/api/v1/namespaces/shop')).status === 404);
    await rotate('after', 'rotated');

    await store.snapshot();
    const key = '/registry/namespaces/shop';
    const { revisions } = await store.json(`history ${key}`);
    const [a, b] = [revisions.at(-2).revision - 1, revisions[0].revision];
    expect((await store.ctl(`diff ${key} --from ${a}`)).out).not.toContain('deletionTimestamp');
    expect((await store.ctl(`diff ${key} --from ${a + 1}`)).out).toContain('deletionTimestamp');
    expect(await store.json(`undo ${a}..${b} --only-deleted --yes`)).toMatchObject({ code: 0 });

    expect((await read('/api/v1/namespaces/shop')).status.phase).toBe('Active');
    expect(await objects()).toEqual(before);
    for (const name of ['during', 'after'])
      expect(atob((await read(`/api/v1/namespaces/${name}/secrets/web`)).data.password)).toBe('rotated');

    // The controllers work with the objects again: they scale the Deployment, and collect none of them.
    const scale = '/apis/apps/v1/namespaces/shop/deployments/web/scale';
    await until(
      async () => (await server.call('PUT', scale, { ...(await read(scale)), spec: { replicas: 3 } })).status === 200,
    );
    await hasPods(3);
    expect((await objects()).map(({ uid }) => uid)).toEqual(before.map(({ uid }) => uid));
  });
});

/** Deletes a StatefulSet and then its namespace, and undoes each while its controller would create the claims and pods anew. */
async function undoStatefulSet(store: Store, client: HttpApiClient): Promise<void> {
  const replicas = 45;
  const uids = async () => {
    const lists = [STATEFUL_SETS, PERSISTENT_VOLUME_CLAIMS, PODS].map((gvr) => client.resource<any>(gvr).list('db'));
    return (await Promise.all(lists)).flatMap(({ items }) => items.map(({ metadata }) => metadata.uid));
  };
  const namespaces = client.resource(NAMESPACES);
  await namespaces.create('', { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'db' } });
  await client.resource(STATEFUL_SETS).create('db', statefulSet(replicas));
  await until(async () => {
    const { items } = await client.resource(PERSISTENT_VOLUME_CLAIMS).list('db');
    const isOwned = items.every(({ metadata }) => metadata.ownerReferences?.length === 1);
    return isOwned && (await uids()).length === 1 + 2 * replicas;
  });
  const before = await uids();
  const deletions = [
    async () => {
      await client.resource(STATEFUL_SETS).delete('db', 'web');
      await until(async () => (await uids()).length === 0);
    },
    async () => {
      await namespaces.delete('', 'db');
      await until(async () => (await orNull(namespaces.get('', 'db'))) === null);
    },
  ];
  for (const remove of deletions) {
    const revision = await store.put('mark', '');
    await remove();
    const { code, err } = await store.ctl(`undo --all --only-deleted --to ${revision} --yes --max-txn-ops 50`);
    expect({ code, err }).toMatchObject({ code: 0 });
    // The controllers have worked with the restored objects once they have scaled them.
    for (const count of [replicas + 1, replicas]) {
      await client.resource(STATEFUL_SETS).patch('db', 'web', 'merge', { spec: { replicas: count } });
      await until(async () => (await uids()).length === 1 + 2 * count);
    }
    expect(await uids()).toEqual(before);
  }
}

describe('a StatefulSet comes back with its claims and pods', { timeout: 600_000 }, () => {
  const store = new Store({ kind: 'keel' });

  test('beside all controllers of keel kube', async () => {
    const flags = { 'etcd-servers': `http://${store.cluster.endpoints[0]}`, 'etcd-prefix': '/keel' };
    await using kube = await startTestKube({ nodes: 1, flags });
    await undoStatefulSet(store, kube.client);
  });

  test('beside kube-controller-manager', needs('kube-apiserver', 'kube-controller-manager'), async () => {
    const server = await ApiServer.start(store.cluster.endpoints, ['--etcd-compaction-interval=0']);
    onTestFinished(() => server.stop());
    server.startControllers();
    const client = new HttpApiClient(fromKubeconfig(server.kubeconfig()));
    onTestFinished(() => client.close());
    await undoStatefulSet(store, client);
  });
});

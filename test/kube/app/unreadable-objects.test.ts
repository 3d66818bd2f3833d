/** A control plane whose store has values that it cannot decrypt or decode. */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import { KeelClient } from '../../../src/client/index.js';
import type { KubeObject } from '../../../src/kube/api/object.js';
import type { RunningKube } from '../../../src/kube/app/index.js';
import { startKube } from '../../../src/kube/app/index.js';
import type { Gvr, ListQuery } from '../../../src/kube/kit/index.js';
import * as kit from '../../../src/kube/kit/index.js';
import { until, untilPasses } from '../../support/time/until.js';
import { Plane } from '../support/plane.js';

const { CONFIG_MAPS, ENDPOINTS, NAMESPACES, RESOURCE_QUOTAS, SECRETS, SERVICES, orNull } = kit;
const FAILURE = { code: 500, reason: 'StorageReadError' };
const RBAC = 'rbac.authorization.k8s.io';
const REGISTRATION = 'admissionregistration.k8s.io';

let plane: Plane;
let store: KeelClient;
let api: kit.HttpApiClient;

beforeAll(async () => {
  plane = await Plane.start('embedded', { controllers: [] });
  store = new KeelClient({ endpoints: plane.store.endpoints });
  api = new kit.HttpApiClient(kit.fromKubeconfig(plane.kube.kubeconfig));
});
afterAll(async () => {
  api?.close();
  await store?.close();
  await plane?.stop();
});

/** Makes a key unreadable until the test ends. @returns a function that puts back what the key had */
async function damage(path: string): Promise<() => Promise<void>> {
  const key = `/registry/${path}`;
  const [before] = (await store.get(key)).kvs;
  await store.put(key, 'k8s:enc:aesgcm:v1:lost:0123456789012345678901234567890123456789');
  let isMended = false;
  const mend = async (): Promise<void> => {
    if (!isMended) await (before === undefined ? store.delete(key) : store.put(key, before.value));
    isMended = true;
  };
  onTestFinished(mend);
  return mend;
}

function create(gvr: Gvr, path: string, content: object = {}, more: object = {}): Promise<KubeObject> {
  const [name = '', namespace = ''] = path.split('/').reverse();
  return api.resource(gvr).create(namespace, { metadata: { name, ...more }, ...content } as KubeObject);
}

/** Starts a watch. @returns its events so far, as `ADDED a` or `ERROR 500` */
function watch(gvr: Gvr, namespace: string, query: ListQuery & { sendInitialEvents?: boolean } = {}): string[] {
  const seen: string[] = [];
  const ending = new AbortController();
  onTestFinished(() => ending.abort());
  const note = ({ type, object }: kit.WatchEventFromServer) =>
    seen.push(`${type} ${object.code ?? object.metadata.name}`);
  api
    .resource(gvr)
    .watch(namespace, query, note, ending.signal)
    .catch((err) => seen.push(`ERROR ${err.code}`));
  return seen;
}

async function startSecond(controllers: string[] = []): Promise<RunningKube> {
  const files = { dataDir: join(plane.dir, 'data'), kubeconfig: join(plane.dir, 'second.kubeconfig') };
  const { endpoints } = plane.store;
  const kube = await startKube({ ...files, endpoints, controllers, port: 0, compactionIntervalMs: 0, log: nullLogger });
  onTestFinished(() => kube.stop());
  return kube;
}

describe('an unreadable object', () => {
  test.each([
    ['the store', 'few', 0],
    ['the cache', 'many', 100],
  ])('is an error in exactly the lists that may contain it, from %s', async (_, namespace, others) => {
    const secrets = api.resource(SECRETS);
    await create(NAMESPACES, namespace);
    await Promise.all(Array.from({ length: others }, (_, i) => create(SECRETS, `kube-public/other${i}`)));
    for (const name of ['a', 'b', 'c']) await create(SECRETS, `${namespace}/${name}`);
    await secrets.list('', { resourceVersion: '0' });
    const mend = await damage(`secrets/${namespace}/b`);
    // The cache has then seen the damage.
    const { resourceVersion: now = '' } = (await create(SECRETS, `default/${namespace}`)).metadata;
    for (const resourceVersion of ['', '0', now]) {
      const list = (where: string, query: ListQuery = {}) => secrets.list(where, { resourceVersion, ...query });
      const message = expect.stringContaining(`/registry/secrets/${namespace}/b`);
      await expect(list(namespace)).rejects.toMatchObject({ ...FAILURE, message });
      for (const query of [
        {},
        { labelSelector: 'a=b' },
        { fieldSelector: 'type=x' },
        { fieldSelector: 'metadata.name=b' },
      ])
        await expect(list('', query)).rejects.toMatchObject(FAILURE);
      for (const fieldSelector of ['metadata.name=a', 'metadata.name!=b', 'metadata.namespace=default'])
        expect((await list('', { fieldSelector })).items).not.toEqual([]);
      expect((await list('default')).items).not.toEqual([]);
      const path = `/api/v1/namespaces/${namespace}/secrets/b?resourceVersion=${resourceVersion}`;
      expect((await api.raw('GET', path)).body).toMatchObject(FAILURE);
    }
    const first = await secrets.list(namespace, { limit: 1 });
    await expect(secrets.list(namespace, { limit: 1, continue: first.metadata.continue! })).rejects.toMatchObject(
      FAILURE,
    );
    await mend();
    expect((await secrets.list(namespace)).items).toHaveLength(3);
  });

  test('ends the watches that may contain it with an error, and no others', async () => {
    const { resourceVersion = '' } = (await create(CONFIG_MAPS, 'default/watched', {}, { labels: { a: 'b' } }))
      .metadata;
    const failing = [{}, { labelSelector: 'a=b' }].map((query) =>
      watch(CONFIG_MAPS, 'default', { resourceVersion, ...query }),
    );
    const others = [
      watch(CONFIG_MAPS, 'kube-public', { resourceVersion }),
      watch(CONFIG_MAPS, '', { resourceVersion, fieldSelector: 'metadata.name!=watched' }),
    ];
    const mend = await damage('configmaps/default/watched');
    await create(CONFIG_MAPS, 'kube-public/later');
    const watchList = { sendInitialEvents: true, resourceVersionMatch: 'NotOlderThan', allowWatchBookmarks: true };
    failing.push(...[{}, watchList, { resourceVersion }].map((query) => watch(CONFIG_MAPS, 'default', query)));
    await until(() => [...failing, ...others].every((seen) => seen.length > 0));
    expect(failing).toEqual(failing.map(() => ['ERROR 500']));
    expect(others).toEqual(others.map(() => ['ADDED later']));

    await mend();
    await create(CONFIG_MAPS, 'kube-public/last');
    await until(() => others[0]!.length === 2);
    const resumed = watch(CONFIG_MAPS, 'default', { resourceVersion });
    await until(() => resumed.length > 0);
    expect(resumed).toEqual(['ERROR 410']);
  });

  test('stays in an informer as it was last seen, while the informer follows the other objects', async () => {
    await create(NAMESPACES, 'informed');
    const follow = async () => {
      const parts = { clock: kit.REAL_CLOCK, log: nullLogger, random: Math.random, namespace: 'informed' };
      const informer = new kit.ListWatchInformer({ client: api.resource(SECRETS), ...parts });
      const seen: string[] = [];
      informer.onChange({
        add: ({ metadata }) => void seen.push(`add ${metadata.name}`),
        delete: ({ metadata }) => void seen.push(`delete ${metadata.name} ${metadata.uid}`),
      });
      informer.start();
      onTestFinished(() => informer.stop());
      await until(() => informer.synced, 'the first list');
      return { informer, seen };
    };
    const early = await follow();
    const [, removed] = [await create(SECRETS, 'informed/mended'), await create(SECRETS, 'informed/removed')];
    await until(() => early.seen.length === 2);
    const mend = await damage('secrets/informed/mended');
    await damage('secrets/informed/removed');
    const late = await follow();
    await create(SECRETS, 'informed/other');
    await until(() => [early, late].every(({ seen }) => seen.includes('add other')));
    expect(kit.lookUp(early.informer, 'informed/mended')).toBeDefined();
    expect(() => kit.lookUp(late.informer, 'informed/mended')).toThrow('cannot be read');

    await mend();
    await store.delete('/registry/secrets/informed/removed');
    await until(() => [early, late].every(({ informer }) => informer.unreadable().length === 0));
    expect(early.seen).toEqual(['add mended', 'add removed', 'add other', `delete removed ${removed.metadata.uid}`]);
    expect(late.seen).toEqual(['add other', 'add mended']);
  });

  test('keeps no other object of a collection from being deleted', async () => {
    await create(NAMESPACES, 'emptied');
    await create(SECRETS, 'emptied/z');
    await damage('secrets/emptied/a');
    await expect(api.resource(SECRETS).deleteCollection('emptied')).rejects.toMatchObject(FAILURE);
    expect(await orNull(api.resource(SECRETS).get('emptied', 'z'))).toBeNull();
  });
});

describe('authorization and admission', () => {
  test.each(['roles', 'rolebindings'])('take no rights from unreadable %s, but from the others', async (plural) => {
    const may = async (user: string): Promise<boolean> => {
      const spec = { user, resourceAttributes: { verb: 'get', resource: 'pods', namespace: 'default' } };
      const { body } = await api.raw('POST', '/apis/authorization.k8s.io/v1/subjectaccessreviews', { spec });
      return (body as KubeObject).status.allowed;
    };
    const grant = async (name: string): Promise<void> => {
      const rules = [{ verbs: ['get'], apiGroups: [''], resources: ['pods'] }];
      await create({ group: RBAC, version: 'v1', plural: 'roles' }, `default/${name}`, { rules });
      const binding = { roleRef: { apiGroup: RBAC, kind: 'Role', name }, subjects: [{ kind: 'User', name }] };
      await create({ group: RBAC, version: 'v1', plural: 'rolebindings' }, `default/${name}`, binding);
      await until(() => may(name));
    };
    await grant(plural);
    const mend = await damage(`${plural}/default/${plural}`);
    await grant(`other-${plural}`);
    expect(await may(plural)).toBe(false);
    await mend();
    await until(() => may(plural));
  });

  test.each([
    'validatingadmissionpolicybindings/x',
    'validatingwebhookconfigurations/x',
    'mutatingwebhookconfigurations/x',
    'resourcequotas/default/x',
  ])('reject writes while %s is unreadable', async (path) => {
    const write = () =>
      api.resource(SECRETS).create('default', { metadata: { name: 'x' } } as KubeObject, { dryRun: true });
    await write();
    const mend = await damage(path);
    await untilPasses(() => expect(write()).rejects.toMatchObject(FAILURE));
    await mend();
    await untilPasses(write);
  });

  test('reject what an unreadable policy has rejected', async () => {
    const gvr = (plural: string) => ({ group: REGISTRATION, version: 'v1', plural: `validatingadmission${plural}` });
    const resourceRules = [{ operations: ['CREATE'], apiGroups: [''], apiVersions: ['v1'], resources: ['secrets'] }];
    const spec = { matchConstraints: { resourceRules }, validations: [{ expression: 'false' }] };
    await create(gvr('policies'), 'none', { spec });
    await create(gvr('policybindings'), 'none', { spec: { policyName: 'none', validationActions: ['Deny'] } });
    onTestFinished(async () => {
      await api.resource(gvr('policybindings')).delete('', 'none');
      await untilPasses(() => create(SECRETS, 'default/allowed'));
    });
    await damage('validatingadmissionpolicies/none');
    const write = () =>
      api.resource(SECRETS).create('default', { metadata: { name: 'x' } } as KubeObject, { dryRun: true });
    await untilPasses(() => expect(write()).rejects.toMatchObject(FAILURE));
  });
});

describe('a server that starts beside unreadable objects', () => {
  test('serves, and keeps the APIService of an unreadable definition', async () => {
    const versions = [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }];
    const spec = { group: 'example.com', scope: 'Cluster', names: { kind: 'Thing', plural: 'things' }, versions };
    const definitions = { group: 'apiextensions.k8s.io', version: 'v1', plural: 'customresourcedefinitions' };
    await create(definitions, 'things.example.com', { spec });
    const service = () => api.raw('GET', '/apis/apiregistration.k8s.io/v1/apiservices/v1.example.com');
    await until(async () => ((await service()).body as KubeObject).status.conditions);
    const before = await service();
    await damage('apiextensions.k8s.io/customresourcedefinitions/things.example.com');
    for (const path of ['clusterroles/view', 'namespaces/kube-public', 'services/specs/default/kubernetes'])
      await damage(path);
    const second = new kit.HttpApiClient(kit.fromKubeconfig((await startSecond()).kubeconfig));
    onTestFinished(() => second.close());
    expect((await second.raw('GET', '/readyz')).status).toBe(200);
    expect((await second.raw('GET', '/apis/example.com/v1/things')).body).toMatchObject(FAILURE);
    expect((await api.raw('GET', '/apis/example.com/v1/things')).status).toBe(200);
    expect(await service()).toEqual(before);
  });

  test('exits if it can read none of the built-in namespaces, as with the wrong keys', async () => {
    for (const name of ['default', 'kube-system', 'kube-public', 'kube-node-lease']) await damage(`namespaces/${name}`);
    await expect(startSecond()).rejects.toThrow('--encryption-provider-config lacks it');
  });

  test('has controllers that go on with the other objects, and take none of them for deleted', async () => {
    const exists = async (gvr: Gvr, path: string) =>
      (await orNull(api.resource(gvr).get(...(path.split('/') as [string, string])))) !== null;
    const ownedBy = ({ apiVersion, kind, metadata: { name, uid } }: KubeObject) => ({
      ownerReferences: [{ apiVersion, kind, name, uid }],
    });
    for (const name of ['kept', 'sound', 'ending']) await create(NAMESPACES, name);
    await create(CONFIG_MAPS, 'kept/dependent', {}, ownedBy(await create(SECRETS, 'kept/owner')));
    await create(SECRETS, 'kept/orphan', {}, ownedBy(await create(CONFIG_MAPS, 'kept/leaving')));
    await create(SERVICES, 'kept/web', { spec: { selector: { a: 'b' }, ports: [{ port: 80 }] } });
    const annotations = { 'endpoints.kubernetes.io/last-change-trigger-time': '2020-01-01T00:00:00Z' };
    await create(ENDPOINTS, 'kept/web', {}, { annotations });
    const quotas = api.resource(RESOURCE_QUOTAS);
    const hard = { secrets: '5', configmaps: '5' };
    const quota = await create(RESOURCE_QUOTAS, 'kept/quota', { spec: { hard } });
    await quotas.update('kept', { ...quota, status: { hard, used: { secrets: '2', configmaps: '4' } } }, 'status');
    await create(SECRETS, 'ending/readable');
    const damaged = ['secrets/kept/owner', 'secrets/kept/orphan', 'services/specs/kept/web', 'secrets/ending/x'];
    const mends = await Promise.all(damaged.map(damage));
    await api.resource(CONFIG_MAPS).delete('kept', 'leaving', { propagationPolicy: 'Orphan' });
    await api.resource(NAMESPACES).delete('', 'ending');

    await startSecond(['garbage-collector', 'namespace', 'resourcequota', 'endpoints']);
    await create(SECRETS, 'sound/dependent', {}, ownedBy(await create(SECRETS, 'sound/owner')));
    await api.resource(SECRETS).delete('sound', 'owner');
    await until(async () => !(await exists(SECRETS, 'sound/dependent')), 'the garbage collector');
    await until(async () => !(await exists(SECRETS, 'ending/readable')), 'the namespace controller');
    await until(async () => (await quotas.get('kept', 'quota')).status.used?.configmaps === '2', 'the quota');
    expect((await quotas.get('kept', 'quota')).status.used?.secrets).toBe('2');
    expect(await exists(CONFIG_MAPS, 'kept/dependent')).toBe(true);
    expect(await exists(CONFIG_MAPS, 'kept/leaving')).toBe(true);
    expect(await exists(ENDPOINTS, 'kept/web')).toBe(true);
    expect(await exists(NAMESPACES, '/ending')).toBe(true);

    for (const mend of mends) await mend();
    await until(async () => !(await exists(NAMESPACES, '/ending')) && !(await exists(CONFIG_MAPS, 'kept/leaving')));
    expect((await api.resource(SECRETS).get('kept', 'orphan')).metadata.ownerReferences).toBeUndefined();
  });

  test('deletes no namespace while a definition is unreadable, since it may have objects there', async () => {
    await create(NAMESPACES, 'waiting');
    const mend = await damage('apiextensions.k8s.io/customresourcedefinitions/others.example.com');
    await api.resource(NAMESPACES).delete('', 'waiting');
    await startSecond(['namespace']);
    const read = () => api.resource(NAMESPACES).get('', 'waiting');
    await until(async () => JSON.stringify((await read()).status).includes('others.example.com'));
    await mend();
    await until(async () => (await orNull(read())) === null);
  });
});

// @module-tag extended
/** The controllers that keep namespaces, roles and quotas in order, beside a server as `keel kube` starts them. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { KubeObject, ObjectMeta } from '../../../src/kube/api/object.js';
import type { Gvr } from '../../../src/kube/kit/index.js';
import {
  ApiStatusError,
  CLUSTER_ROLES,
  CONFIG_MAPS,
  NAMESPACES,
  PERSISTENT_VOLUME_CLAIMS,
  PERSISTENT_VOLUMES,
  PODS,
  RESOURCE_QUOTAS,
  SECRETS,
  SERVICE_ACCOUNTS,
} from '../../../src/kube/kit/index.js';
import { KubeWorld } from '../support/kube-world.js';
import { planeStores } from '../support/plane.js';

const BINDINGS: Gvr = { group: 'rbac.authorization.k8s.io', version: 'v1', plural: 'rolebindings' };
const STORAGE = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };

describe.each(planeStores())('housekeeping controllers (%s)', (store) => {
  let world: KubeWorld;
  beforeAll(async () => {
    world = await KubeWorld.start([], { store });
  });
  afterAll(async () => {
    const failures = world?.plane.log.filter(({ msg }) => msg === 'will try again');
    await world?.stop();
    expect(failures).toEqual([]);
  });

  const make = (gvr: Gvr, kind: string, metadata: ObjectMeta, more: Partial<KubeObject> = {}) =>
    world.create(gvr, { apiVersion: gvr.group === '' ? 'v1' : `${gvr.group}/v1`, kind, metadata, ...more });
  const namespace = (name: string) => make(NAMESPACES, 'Namespace', { name });
  const pod = (within: string, name: string, spec = {}) =>
    make(PODS, 'Pod', { name, namespace: within }, { spec: { containers: [{ name: 'c', image: 'x' }], ...spec } });
  const gone = (gvr: Gvr, within: string, name: string) =>
    world.until(`${name} to go`, async () => (await world.get(gvr, within, name)) === undefined);
  const remove = (gvr: Gvr, within: string, name: string) => world.client.resource(gvr).delete(within, name);

  it('a new namespace accepts pods at once, and its default objects are restored', async () => {
    await namespace('fresh');
    const { spec } = await pod('fresh', 'p');
    expect(spec).toMatchObject({ serviceAccountName: 'default', priority: 0 });
    expect(spec.containers[0].volumeMounts[0].name).toBe(spec.volumes[0].name);
    const authority = () => world.get(CONFIG_MAPS, 'fresh', 'kube-root-ca.crt');
    const { data } = await world.until('the authority', authority);
    expect(data['ca.crt']).toMatch(/^-----BEGIN CERTIFICATE-----/);
    await world.client.resource(CONFIG_MAPS).patch('fresh', 'kube-root-ca.crt', 'merge', { data: { 'ca.crt': 'x' } });
    await world.until('its data', async () => (await authority())?.data['ca.crt'] === data['ca.crt']);
    await remove(SERVICE_ACCOUNTS, 'fresh', 'default');
    await world.until('a new account', () => world.get(SERVICE_ACCOUNTS, 'fresh', 'default'));
  });

  it('a quota holds under concurrent creates, and is refunded for deleted and finished pods', async () => {
    await namespace('tight');
    await make(RESOURCE_QUOTAS, 'ResourceQuota', { name: 'q', namespace: 'tight' }, { spec: { hard: { pods: '5' } } });
    const used = async () => (await world.get(RESOURCE_QUOTAS, 'tight', 'q'))?.status.used?.pods;
    await world.until('a count', async () => (await used()) === '0');
    const results = await Promise.allSettled(Array.from({ length: 20 }, (_, i) => pod('tight', `p${i}`)));
    const refusals = results.flatMap((r) => (r.status === 'rejected' ? [(r.reason as Error).message] : []));
    expect(refusals).toHaveLength(15);
    for (const message of refusals) {
      expect(message).toMatch(
        /^pods "p\d+" is forbidden: exceeded quota: q, requested: pods=1, used: pods=5, limited: pods=5$/,
      );
    }
    const [first = '', second = '', third = ''] = (await world.list(PODS, 'tight')).map(
      ({ metadata }) => metadata.name,
    );
    await remove(PODS, 'tight', first);
    await world.until('4 to count', async () => (await used()) === '4');
    // It fits, but the name is taken.
    await expect(pod('tight', second)).rejects.toMatchObject({ reason: 'AlreadyExists' });
    expect(await used()).toBe('4');
    await world.setStatus(PODS, 'tight', third, { phase: 'Succeeded' });
    await world.until('3 to count', async () => (await used()) === '3');
    await world.client.resource(RESOURCE_QUOTAS).patch('tight', 'q', 'merge', { spec: { hard: { secrets: '1' } } });
    await world.until('another resource', async () => {
      return (await world.get(RESOURCE_QUOTAS, 'tight', 'q'))?.status.used?.secrets === '0';
    });
  });

  it('a token Secret is populated, is valid while it exists, and is deleted with its account', async () => {
    const secret = (name: string, account: string) => {
      const metadata = { name, namespace: 'default', annotations: { 'kubernetes.io/service-account.name': account } };
      return make(SECRETS, 'Secret', metadata, { type: 'kubernetes.io/service-account-token' });
    };
    await make(SERVICE_ACCOUNTS, 'ServiceAccount', { name: 'robot', namespace: 'default' });
    for (const [name, account] of [
      ['one', 'robot'],
      ['two', 'robot'],
      ['lost', 'nobody'],
    ] as const)
      await secret(name, account);
    const filled = await world.until('a token', async () => {
      const secret = await world.get(SECRETS, 'default', 'one');
      return secret?.data?.token !== undefined && secret;
    });
    const text = (field: string) => Buffer.from(filled.data[field], 'base64').toString();
    expect(text('namespace')).toBe('default');
    expect(text('ca.crt')).toMatch(/^-----BEGIN CERTIFICATE-----/);
    const { uid } = (await world.get(SERVICE_ACCOUNTS, 'default', 'robot'))!.metadata;
    expect(filled.metadata.annotations?.['kubernetes.io/service-account.uid']).toBe(uid);
    const review = () =>
      world.client.raw('POST', '/apis/authentication.k8s.io/v1/tokenreviews', {
        apiVersion: 'authentication.k8s.io/v1',
        kind: 'TokenReview',
        spec: { token: text('token') },
      }) as Promise<{ body: KubeObject }>;
    const user = { username: 'system:serviceaccount:default:robot', uid };
    expect((await review()).body.status).toMatchObject({ authenticated: true, user });
    await gone(SECRETS, 'default', 'lost');
    await remove(SERVICE_ACCOUNTS, 'default', 'robot');
    await gone(SECRETS, 'default', 'one');
    await gone(SECRETS, 'default', 'two');
    await world.until('the token to be refused', async () => (await review()).body.status.authenticated !== true);
  });

  it('a claim stays as long as a pod uses it, and a volume as long as it is bound', async () => {
    await make(
      PERSISTENT_VOLUME_CLAIMS,
      'PersistentVolumeClaim',
      { name: 'data', namespace: 'default' },
      { spec: STORAGE },
    );
    const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }];
    await pod('default', 'user', { volumes, nodeName: 'n1', terminationGracePeriodSeconds: 0 });
    await remove(PERSISTENT_VOLUME_CLAIMS, 'default', 'data');
    const spec = { capacity: { storage: '1Gi' }, accessModes: ['ReadWriteOnce'], hostPath: { path: '/x' } };
    await make(PERSISTENT_VOLUMES, 'PersistentVolume', { name: 'v' }, { spec });
    await world.setStatus(PERSISTENT_VOLUMES, '', 'v', { phase: 'Bound' });
    await remove(PERSISTENT_VOLUMES, '', 'v');
    await new Promise((resolve) => setTimeout(resolve, 300));
    const claim = await world.get(PERSISTENT_VOLUME_CLAIMS, 'default', 'data');
    expect(claim?.metadata.finalizers).toEqual(['kubernetes.io/pvc-protection']);
    expect((await world.get(PERSISTENT_VOLUMES, '', 'v'))?.metadata.finalizers).toEqual([
      'kubernetes.io/pv-protection',
    ]);
    await remove(PODS, 'default', 'user');
    await gone(PERSISTENT_VOLUME_CLAIMS, 'default', 'data');
    await world.setStatus(PERSISTENT_VOLUMES, '', 'v', { phase: 'Released' });
    await gone(PERSISTENT_VOLUMES, '', 'v');
  });

  it('admin, edit and view have exactly their aggregated rules, transitively', async () => {
    const resources = async (name: string): Promise<string[]> =>
      ((await world.get(CLUSTER_ROLES, '', name))?.rules ?? []).flatMap((rule: any) => rule.resources ?? []);
    await world.until('admin to be filled', async () => (await resources('admin')).length > 50);
    expect(await resources('view')).not.toContain('secrets');
    const labels = { 'rbac.authorization.k8s.io/aggregate-to-view': 'true' };
    const rules = [{ apiGroups: ['x.io'], resources: ['ys'], verbs: ['get'] }];
    await make(CLUSTER_ROLES, 'ClusterRole', { name: 'more-view', labels }, { rules });
    await world.until('a new rule in admin', async () => (await resources('admin')).includes('ys'));
    await world.client.resource(CLUSTER_ROLES).patch('', 'edit', 'merge', { rules });
    await world.until('edit to be restored', async () => (await resources('edit')).includes('pods'));
    await remove(CLUSTER_ROLES, '', 'more-view');
    await world.until('the rule to leave admin', async () => !(await resources('admin')).includes('ys'));
    const roleRef = { apiGroup: BINDINGS.group, kind: 'ClusterRole', name: 'edit' };
    const subjects = [{ apiGroup: BINDINGS.group, kind: 'User', name: 'bob' }];
    await make(BINDINGS, 'RoleBinding', { name: 'bob', namespace: 'default' }, { roleRef, subjects });
    const may = async (verb: string, resource: string, within: string): Promise<boolean> => {
      const resourceAttributes = { verb, resource, namespace: within };
      const review = { apiVersion: 'authorization.k8s.io/v1', kind: 'SubjectAccessReview' };
      const answer = await world.client.raw('POST', '/apis/authorization.k8s.io/v1/subjectaccessreviews', {
        ...review,
        spec: { user: 'bob', resourceAttributes },
      });
      return (answer.body as KubeObject).status.allowed;
    };
    await world.until('bob to be allowed', () => may('create', 'secrets', 'default'));
    expect(await may('create', 'secrets', 'fresh')).toBe(false);
    expect(await may('list', 'nodes', 'default')).toBe(false);
  });
});

it('a server without controllers neither populates nor finalizes namespaces', async () => {
  const world = await KubeWorld.start([], { plane: { controllers: [] } });
  try {
    await world.create(NAMESPACES, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'a' } });
    await world.client.resource(NAMESPACES).delete('', 'a');
    await new Promise((resolve) => setTimeout(resolve, 500));
    expect(await world.get(NAMESPACES, '', 'a')).toMatchObject({
      spec: { finalizers: ['kubernetes'] },
      status: { phase: 'Terminating' },
    });
    expect(await world.list(SERVICE_ACCOUNTS)).toEqual([]);
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'p', namespace: 'default' } };
    const creation = world.create(PODS, { ...pod, spec: { containers: [{ name: 'c', image: 'x' }] } });
    await expect(creation).rejects.toBeInstanceOf(ApiStatusError);
  } finally {
    await world.stop();
  }
});

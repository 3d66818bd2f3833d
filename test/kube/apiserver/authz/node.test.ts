// @module-tag extended
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '../../../support/time/until.js';
import { ApiClient } from '../../support/api-client.js';
import { Plane } from '../../support/plane.js';

const CORE = '/api/v1';
const HERE = `${CORE}/namespaces/default`;
const LEASES = '/apis/coordination.k8s.io/v1/namespaces';
const CSI_NODES = '/apis/storage.k8s.io/v1/csinodes';

let plane: Plane;
let api: ApiClient;
const uids: Record<string, string> = {};

/** As the kubelet of a node, with the name and group of its certificate. */
const as = (node: string, line: string, body?: object, type = 'application/json') => {
  const headers = { 'impersonate-user': `system:node:${node}`, 'impersonate-group': 'system:nodes' };
  return api.call(line, { headers: { ...headers, 'content-type': type }, ...(body && { body: JSON.stringify(body) }) });
};

async function make(path: string, body: any): Promise<void> {
  const answer = await api.call(`POST ${path}`, { body });
  expect(answer.status, answer.text).toBe(201);
  uids[body.metadata.name] = answer.json.metadata.uid;
}

const node = (name: string, labels = {}) => ({
  metadata: { name, labels: { 'kubernetes.io/hostname': name, ...labels } },
});
const container = { name: 'c', image: 'i' };
const mirror = (name: string, more: object = {}) => ({
  metadata: {
    name,
    annotations: { 'kubernetes.io/config.mirror': 'x' },
    ownerReferences: [{ apiVersion: 'v1', kind: 'Node', name: 'a', uid: uids.a, controller: true }],
  },
  spec: { nodeName: 'a', containers: [container], ...more },
});
const token = (pod: string, ...audiences: string[]) => ({
  spec: { audiences, boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name: pod, uid: uids[pod] } },
});

beforeAll(async () => {
  plane = await Plane.start();
  api = new ApiClient(plane);
  for (const name of ['a', 'b']) {
    const made = await as(name, `POST ${CORE}/nodes`, node(name));
    expect(made.status, made.text).toBe(201);
    uids[name] = made.json.metadata.uid;
  }
  for (const name of ['mounted', 'in-env', 'projected', 'pull', 'of-volume', 'foreign']) {
    await make(`${HERE}/secrets`, { metadata: { name }, stringData: { k: 'v' } });
  }
  for (const name of ['settings', 'others']) await make(`${HERE}/configmaps`, { metadata: { name } });
  const csi = { driver: 'd', volumeHandle: 'h', nodePublishSecretRef: { name: 'of-volume', namespace: 'default' } };
  for (const [name, claim] of [
    ['disk', 'data'],
    ['another', 'nobody'],
  ]) {
    const size = { storage: '1Gi' };
    const claimRef = { namespace: 'default', name: claim };
    await make(`${CORE}/persistentvolumes`, {
      metadata: { name },
      spec: { capacity: size, accessModes: ['ReadWriteOnce'], claimRef, csi },
    });
    await make(`${HERE}/persistentvolumeclaims`, {
      metadata: { name: claim },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: size }, storageClassName: '', volumeName: name },
    });
  }
  await make(`${HERE}/serviceaccounts`, { metadata: { name: 'till' } });
  await until(async () => (await api.call(`GET ${HERE}/serviceaccounts/default`)).status === 200, 'the account');
  const pods = {
    one: {
      nodeName: 'a',
      serviceAccountName: 'till',
      imagePullSecrets: [{ name: 'pull' }],
      volumes: [
        { name: 's', secret: { secretName: 'mounted' } },
        { name: 'p', projected: { sources: [{ secret: { name: 'projected' } }, { configMap: { name: 'settings' } }] } },
        { name: 'd', persistentVolumeClaim: { claimName: 'data' } },
      ],
      containers: [{ ...container, envFrom: [{ secretRef: { name: 'in-env' } }] }],
    },
    two: { nodeName: 'b', containers: [{ ...container, envFrom: [{ configMapRef: { name: 'others' } }] }] },
  };
  for (const [name, spec] of Object.entries(pods)) await make(`${HERE}/pods`, { metadata: { name }, spec });
  await until(async () => (await as('a', `GET ${HERE}/secrets/mounted`)).status === 200, 'the pod is known');
});
afterAll(async () => {
  api?.close();
  await plane?.stop();
});

test('a node can read only the objects that its pods need', async () => {
  const own = ['mounted', 'in-env', 'projected', 'pull', 'of-volume'].map((name) => `${HERE}/secrets/${name}`);
  const one = '?fieldSelector=metadata.name%3D';
  for (const path of [
    ...own,
    `${HERE}/secrets${one}mounted`,
    `${HERE}/configmaps/settings`,
    `${HERE}/persistentvolumeclaims/data`,
    `${CORE}/persistentvolumes/disk`,
    `${HERE}/pods/one`,
    `${CORE}/pods?fieldSelector=spec.nodeName%3Da`,
    `${CORE}/nodes/a`,
    `${CORE}/nodes${one}a`,
    `${CORE}/services`,
    '/apis/storage.k8s.io/v1/csidrivers',
    '/apis/node.k8s.io/v1/runtimeclasses',
  ]) {
    const { status, text } = await as('a', `GET ${path}`);
    expect(status, text).toBe(200);
  }
  const unrelated = /: no relationship found between node 'a' and this object$/;
  for (const [path, why] of [
    [`${HERE}/secrets/foreign`, unrelated],
    [`${HERE}/configmaps/others`, unrelated],
    [`${HERE}/persistentvolumeclaims/nobody`, unrelated],
    [`${CORE}/persistentvolumes/another`, unrelated],
    [`${HERE}/pods/two`, unrelated],
    [`${HERE}/secrets`, /: No Object name found$/],
    [`${CORE}/secrets`, /: can only read namespaced object of this type$/],
    [`${CORE}/pods`, /: can only list\/watch pods with spec.nodeName field selector$/],
    [`${CORE}/pods?fieldSelector=spec.nodeName%3Db`, /: can only list\/watch pods with spec.nodeName field selector$/],
    [`${CORE}/nodes/b`, /: node 'a' cannot read 'b', only its own Node object$/],
    [`${CORE}/nodes`, /: node 'a' cannot read all nodes, only its own Node object$/],
    [`${LEASES}/kube-system/leases/a`, /: can only access leases in the "kube-node-lease" system namespace$/],
    [`${HERE}/pods/one/log`, /cannot get resource "pods\/log"/],
  ] as const) {
    const { status, json } = await as('a', `GET ${path}`);
    expect(status, path).toBe(403);
    expect(json.message).toMatch(why);
  }
});

test('a node loses a Secret with the last of its pods that needs it', async () => {
  await make(`${HERE}/secrets`, { metadata: { name: 'shared' } });
  const spec = { nodeName: 'b', containers: [{ ...container, envFrom: [{ secretRef: { name: 'shared' } }] }] };
  const status = async (path: string) => (await as('b', `GET ${HERE}/${path}`)).status;
  for (const name of ['first', 'second']) await make(`${HERE}/pods`, { metadata: { name }, spec });
  await until(async () => (await status('pods/second')) === 200, 'both pods are known');
  for (const [name, expected] of [
    ['first', 200],
    ['second', 403],
  ] as const) {
    await api.call(`DELETE ${HERE}/pods/${name}?gracePeriodSeconds=0`);
    await until(async () => (await status(`pods/${name}`)) === 403, 'the deletion is known');
    expect(await status('secrets/shared')).toBe(expected);
  }
});

test('a node can write its own Node and pods, as a kubelet does', async () => {
  const lease = (name: string) => ({ metadata: { name }, spec: { holderIdentity: name, leaseDurationSeconds: 40 } });
  const labels = { metadata: { labels: { 'node.kubernetes.io/instance-type': 'm', 'example.com/a': 'b' } } };
  const merge = 'application/strategic-merge-patch+json';
  for (const [line, body, type] of [
    [`PATCH ${CORE}/nodes/a`, labels, merge],
    [`PATCH ${CORE}/nodes/a/status`, { status: { phase: 'Running' } }, merge],
    [`POST ${LEASES}/kube-node-lease/leases`, lease('a')],
    [`PATCH ${LEASES}/kube-node-lease/leases/a`, { spec: { leaseDurationSeconds: 41 } }, merge],
    [`POST ${CSI_NODES}`, { metadata: { name: 'a' }, spec: { drivers: [] } }],
    [`PATCH ${HERE}/pods/one/status`, { status: { phase: 'Running' } }, merge],
    [`POST ${HERE}/serviceaccounts/till/token`, token('one')],
    [`POST ${HERE}/pods`, mirror('static-a')],
    [`DELETE ${HERE}/pods/static-a?gracePeriodSeconds=0`],
    ['POST /apis/authorization.k8s.io/v1/subjectaccessreviews', { spec: { user: 'x', resourceAttributes: {} } }],
  ] as const) {
    const { status, text } = await as('a', line, body, type);
    expect([200, 201], `${line}: ${text}`).toContain(status);
  }
});

test("a node cannot write other nodes' objects, or redirect traffic to itself", async () => {
  const merge = 'application/strategic-merge-patch+json';
  const lease = { metadata: { name: 'b' }, spec: {} };
  const role = { metadata: { labels: { 'node-role.kubernetes.io/control-plane': '' } } };
  const foreignLabels = { metadata: { labels: { 'node-restriction.kubernetes.io/x': 'y', 'kubernetes.io/x': 'y' } } };
  const secret = { volumes: [{ name: 's', secret: { secretName: 'foreign' } }] };
  for (const [line, why, body, type] of [
    [`PATCH ${CORE}/nodes/b/status`, 'node "a" is not allowed to modify node "b"', { status: {} }, merge],
    [`POST ${CORE}/nodes`, 'node "a" is not allowed to modify node "c"', node('c')],
    [
      `PATCH ${CORE}/nodes/a`,
      'node "a" is not allowed to modify taints',
      { spec: { taints: [{ key: 'k', effect: 'NoSchedule' }] } },
      merge,
    ],
    [`PATCH ${CORE}/nodes/a`, 'is not allowed to modify labels: node-role.kubernetes.io/control-plane', role, merge],
    [
      `PATCH ${CORE}/nodes/a`,
      'is not allowed to modify labels: kubernetes.io/x, node-restriction.kubernetes.io/x',
      foreignLabels,
      merge,
    ],
    [`DELETE ${CORE}/nodes/a`, 'cannot delete resource "nodes"'],
    [
      `POST ${LEASES}/kube-node-lease/leases`,
      'can only access node lease with the same name as the requesting node',
      lease,
    ],
    [
      `POST ${CSI_NODES}`,
      'can only access CSINode with the same name as the requesting node',
      { metadata: { name: 'b' }, spec: { drivers: [] } },
    ],
    [
      `PATCH ${HERE}/pods/two/status`,
      'node "a" can only update pod status for pods with spec.nodeName set to itself',
      { status: {} },
      merge,
    ],
    [
      `PATCH ${HERE}/pods/one/status`,
      'node "a" cannot update labels through pod status',
      { metadata: { labels: { a: 'b' } } },
      merge,
    ],
    [`DELETE ${HERE}/pods/two`, 'node "a" can only delete pods with spec.nodeName set to itself'],
    [
      `POST ${HERE}/pods/two/eviction`,
      'node a can only evict pods with spec.nodeName set to itself',
      { metadata: { name: 'two' } },
    ],
    [
      `POST ${HERE}/pods`,
      'node "a" can only create mirror pods',
      { metadata: { name: 'x' }, spec: { nodeName: 'a', containers: [container] } },
    ],
    [`POST ${HERE}/pods`, 'node "a" can not create pods that reference secrets', mirror('x', secret)],
    [
      `POST ${HERE}/serviceaccounts/default/token`,
      "no relationship found between node 'a' and this object",
      token('two'),
    ],
    [
      `POST ${HERE}/serviceaccounts/till/token`,
      'node requested token bound to a pod scheduled on a different node',
      token('two'),
    ],
    [
      `POST ${HERE}/serviceaccounts/till/token`,
      'error validating audience "vault": csidrivers "d" not found',
      token('one', 'vault'),
    ],
    [`POST ${HERE}/serviceaccounts/till/token`, 'node may only request 0 or 1 audiences', token('one', 'a', 'b')],
    [
      `POST ${HERE}/pods`,
      'node "a" can not create pods that reference csidrivers (via CSI volumes)',
      mirror('x', { volumes: [{ name: 'v', csi: { driver: 'd' } }] }),
    ],
    [`POST ${HERE}/serviceaccounts/till/token`, 'node requested token not bound to a pod', { spec: {} }],
    [`PATCH ${HERE}/secrets/mounted`, 'can only read resources of this type', { data: {} }, merge],
  ] as const) {
    const { status, json } = await as('a', line, body, type);
    expect(json.message, line).toContain(why);
    expect(status, line).toBe(403);
  }
});

test('a node user without a node name has no permissions', async () => {
  const { json } = await as('', `GET ${CORE}/nodes`);
  expect(json.message).toMatch(/: unknown node for user "system:node:"$/);
  expect((await as('', `POST ${CORE}/nodes`, node('c'))).status).toBe(403);
});

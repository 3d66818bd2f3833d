/** Requests made as a node: all questions to the Node authorizer, and writes that NodeRestriction judges. */
import { join } from 'node:path';
import type { Loose } from '../../../../src/kube/api/object.js';
import { base64Of, COMMON_NAME, certificateRequest } from '../certificate-request.js';
import type { Answers } from './play.js';
import type { Client } from './servers.js';
import { waitFor } from './servers.js';
import { readObjects } from './subjects.js';
import { FOLDER } from './variants.js';

const HERE = '/api/v1/namespaces/nodes';
const PARALLEL_REQUESTS = 4;
/** A role lets `root` do everything, so only admission refuses it. One lets `granted` have one audience and one signer. */
const NODES = ['a', 'b', 'granted', 'root'];
const VERBS = ['get', 'list', 'watch', 'create', 'update', 'patch', 'delete', 'deletecollection'];
/** `group/resource`, and the subresources to ask for. Each is asked for with the names of all its objects. */
const RESOURCES =
  `/secrets /configmaps:status /persistentvolumeclaims:status /persistentvolumes:status /serviceaccounts:token
  /pods:status:eviction:exec:log:binding /nodes:status:proxy /services:proxy /endpoints /events /namespaces events.k8s.io/events
  coordination.k8s.io/leases storage.k8s.io/csinodes:status storage.k8s.io/csidrivers storage.k8s.io/volumeattachments:status
  storage.k8s.io/storageclasses node.k8s.io/runtimeclasses resource.k8s.io/resourceclaims:status
  resource.k8s.io/resourceslices:status certificates.k8s.io/certificatesigningrequests:approval apps/deployments
  certificates.k8s.io/clustertrustbundles certificates.k8s.io/podcertificaterequests:status discovery.k8s.io/endpointslices
  authentication.k8s.io/tokenreviews authorization.k8s.io/subjectaccessreviews`.split(/\s+/);
const CLUSTER_SCOPED = /^(Namespace|Node|PersistentVolume|CSI.*|VolumeAttachment|ResourceSlice|ClusterRole.*)$/;
const LABELS =
  `plain example.com/a kubernetes.io/hostname kubernetes.io/role node-role.kubernetes.io/worker k8s.io/a a.k8s.io/a
  node.kubernetes.io/a a.node.kubernetes.io/a kubelet.kubernetes.io/a node-restriction.kubernetes.io/a notkubernetes.io/a
  a.node-restriction.kubernetes.io/a topology.kubernetes.io/zone beta.kubernetes.io/instance-type`.split(/\s+/);
const MIRROR_VOLUMES = [
  { emptyDir: {} },
  { hostPath: { path: '/a' } },
  { secret: { secretName: 'a' } },
  { configMap: { name: 'a' } },
  { csi: { driver: 'tokens' } },
  { glusterfs: { endpoints: 'a', path: 'a' } },
  { persistentVolumeClaim: { claimName: 'a' } },
  { azureFile: { secretName: 'a', shareName: 'a' } },
  { cephfs: { monitors: ['a'], secretRef: { name: 'a' } } },
  ...[
    { downwardAPI: { items: [{ path: 'a', fieldRef: { fieldPath: 'metadata.name' } }] } },
    { secret: { name: 'a' } },
    { serviceAccountToken: { path: 'a' } },
    { clusterTrustBundle: { name: 'a', path: 'a' } },
    { podCertificate: { signerName: 'example.com/a', keyType: 'ED25519', credentialBundlePath: 'a' } },
    {},
  ].map((source) => ({ projected: { sources: [source] } })),
];

/** A certificate request without a subject, DER in base64. */
const STUB = certificateRequest([]).replace(/-----.*|\n/g, '');

type Request = readonly [method: string, path: string, body?: Loose];

const pluralOf = (kind: string): string => `${kind.toLowerCase()}s`;

function pathOf({ apiVersion, kind, metadata }: Loose): string {
  const scope = CLUSTER_SCOPED.test(kind) ? '' : `/namespaces/${metadata.namespace ?? 'nodes'}`;
  return `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}${scope}/${pluralOf(kind)}`;
}

function* questions(objects: readonly Loose[]): Generator<Loose> {
  for (const entry of RESOURCES) {
    const [group, resource = '', ...subresources] = entry.split(/[/:]/);
    const own = objects.filter(({ kind }) => pluralOf(kind) === resource);
    const places = [{}, { name: 'a' }, { namespace: 'nodes' }, { namespace: 'nodes', name: 'unknown' }];
    for (const place of [...places, ...own.map(({ metadata: { namespace, name } }) => ({ namespace, name }))]) {
      for (const subresource of ['', ...subresources]) {
        for (const verb of VERBS) yield { verb, group, resource, subresource, ...place };
      }
    }
    for (const [operator, value] of [
      ['In', 'a'],
      ['In', 'b'],
      ['NotIn', 'a'],
    ]) {
      const fieldSelector = { requirements: [{ key: 'spec.nodeName', operator, values: [value] }] };
      for (const verb of ['list', 'watch', 'deletecollection']) yield { verb, group, resource, fieldSelector };
    }
  }
}

function podCertificateRequest(objects: readonly Loose[], pod: Loose, more: object = {}): Loose {
  const uidOf = (kind: string, name: string) =>
    objects.find((one) => one.kind === kind && one.metadata.name === name)?.metadata.uid;
  const { nodeName, serviceAccountName = 'app' } = pod.spec;
  const spec = {
    ...{ signerName: 'example.com/mounted', podName: pod.metadata.name, podUID: pod.metadata.uid },
    ...{ nodeName, nodeUID: uidOf('Node', nodeName), stubPKCS10Request: STUB },
    ...{ serviceAccountName, serviceAccountUID: uidOf('ServiceAccount', serviceAccountName), ...more },
  };
  return { apiVersion: 'certificates.k8s.io/v1', kind: 'PodCertificateRequest', metadata: { name: 'new' }, spec };
}

function* writesOfPod(objects: readonly Loose[], pod: Loose): Generator<Request> {
  const { name, uid } = pod.metadata;
  const path = `${HERE}/pods/${name}`;
  yield ['POST', `${path}/eviction`, { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } }];
  yield ['PATCH', `${path}/status`, { status: { phase: 'Running' } }];
  yield ['PATCH', `${path}/status`, { metadata: { labels: { a: 'b' } } }];
  yield ['PATCH', `${path}/ephemeralcontainers`, {}];
  if (name === 'devices') {
    yield [
      'PATCH',
      `${path}/status`,
      { status: { resourceClaimStatuses: [{ name: 'made', resourceClaimName: 'foreign' }] } },
    ];
    yield ['PATCH', `${path}/status`, { status: { resourceClaimStatuses: null } }];
    yield ['PATCH', `${path}/status`, { status: { extendedResourceClaimStatus: { resourceClaimName: 'foreign' } } }];
  }
  const tokens = `${HERE}/serviceaccounts/${pod.spec.serviceAccountName ?? 'app'}/token`;
  const boundObjectRef = { apiVersion: 'v1', kind: 'Pod', name, uid };
  for (const audiences of [[], [''], ['vault'], ['driver'], ['granted'], ['other'], ['vault', 'driver']]) {
    yield ['POST', tokens, { spec: { audiences, boundObjectRef } }];
  }
  for (const wrong of [{ uid: '' }, { uid: 'other' }, { name: 'unknown' }, { kind: 'Secret' }]) {
    yield ['POST', tokens, { spec: { boundObjectRef: { ...boundObjectRef, ...wrong } } }];
  }
  const signers = [{ signerName: 'example.com/granted' }, { signerName: 'example.com/other' }];
  for (const more of [
    {},
    ...signers,
    { podUID: 'x' },
    { nodeUID: 'x' },
    { serviceAccountUID: 'x' },
    { serviceAccountName: 'x' },
  ]) {
    const request = podCertificateRequest(objects, pod, more);
    yield ['POST', pathOf(request), request];
  }
}

function* mirrorPods({ metadata: { name, uid } }: Loose): Generator<Loose> {
  const owner = { apiVersion: 'v1', kind: 'Node', name, uid, controller: true };
  const container = { name: 'c', image: 'i' };
  const pod = (spec: object, metadata: object = {}) => ({
    metadata: {
      name: 'new',
      annotations: { 'kubernetes.io/config.mirror': 'x' },
      ownerReferences: [owner],
      ...metadata,
    },
    spec: { nodeName: name, containers: [container], ...spec },
  });
  for (const volume of MIRROR_VOLUMES) yield pod({ volumes: [{ name: 'v', ...volume }] });
  for (const wrong of [{ uid: 'x' }, { name: 'x' }, { controller: false }, { blockOwnerDeletion: true }]) {
    yield pod({}, { ownerReferences: [{ ...owner, ...wrong }] });
  }
  yield* [pod({}, { ownerReferences: [] }), pod({}, { annotations: {} }), pod({ nodeName: 'x' })];
  yield* [pod({ serviceAccountName: 'app' }), pod({ imagePullSecrets: [{ name: 'a' }] })];
  yield pod({ resourceClaims: [{ name: 'a', resourceClaimName: 'a' }] });
  yield pod({ initContainers: [{ ...container, name: 'i', envFrom: [{ configMapRef: { name: 'a' } }] }] });
}

function* writesOfNode(node: Loose): Generator<Request> {
  const { name } = node.metadata;
  const path = `/api/v1/nodes/${name}`;
  for (const label of LABELS) {
    for (const at of [path, `${path}/status`]) yield ['PATCH', at, { metadata: { labels: { [label]: 'x' } } }];
  }
  yield ['PATCH', path, { metadata: { labels: null } }];
  yield ['PATCH', path, { metadata: { ownerReferences: [{ apiVersion: 'v1', kind: 'Node', name: 'x', uid: 'x' }] } }];
  yield ['PATCH', path, { spec: { taints: [{ key: 'a', effect: 'NoSchedule' }] } }];
  yield ['PATCH', path, { spec: { unschedulable: true } }];
  for (const pod of mirrorPods(node)) yield ['POST', `${HERE}/pods`, pod];
  const request = base64Of(certificateRequest([[COMMON_NAME, `system:node:${name}`]]));
  for (const signer of ['kube-apiserver-client-kubelet', 'kubelet-serving', 'kube-apiserver-client']) {
    const path = '/apis/certificates.k8s.io/v1/certificatesigningrequests';
    const spec = { request, signerName: `kubernetes.io/${signer}`, usages: ['digital signature'] };
    yield ['POST', path, { metadata: { name: 'new' }, spec }];
    if (signer === 'kubelet-serving')
      yield ['POST', path, { metadata: { name: 'new' }, spec: { ...spec, request: 'YQ==' } }];
  }
}

function* writes(objects: readonly Loose[]): Generator<Request> {
  for (const object of objects) {
    const { kind, apiVersion, metadata, spec } = object;
    if (/Role|Namespace/.test(kind)) continue;
    const path = `${pathOf(object)}/${metadata.name}`;
    yield* [['DELETE', path] as const, ['PATCH', path, { metadata: { annotations: { a: 'b' } } }] as const];
    if (/Lease|CSINode|ResourceSlice/.test(kind)) {
      for (const name of ['new', 'granted'])
        yield ['POST', pathOf(object), { apiVersion, kind, metadata: { name }, spec }];
    }
    if (kind === 'Pod') yield* writesOfPod(objects, object);
    if (kind === 'Node') yield* writesOfNode(object);
    if (kind !== 'PersistentVolumeClaim') continue;
    for (const status of [
      { capacity: { storage: '2Gi' } },
      { allocatedResources: { storage: '2Gi' } },
      { phase: 'Lost' },
    ]) {
      yield ['PATCH', `${path}/status`, { status }];
    }
    yield ['PATCH', `${path}/status`, { metadata: { labels: { a: 'b' } } }];
  }
}

async function ask(server: Client, resourceAttributes: Loose) {
  const spec = { user: 'system:node:a', groups: ['system:nodes'], resourceAttributes };
  const answer = await server.call('POST', '/apis/authorization.k8s.io/v1/subjectaccessreviews', { spec });
  return { ...answer, body: { allowed: answer.body.status?.allowed } };
}

/** Creates the objects of as-node.yaml. @returns them with their stored metadata */
export async function furnishNodes(server: Client): Promise<Loose[]> {
  const objects: Loose[] = [];
  const create = async (object: Loose): Promise<void> => {
    const path = pathOf(object);
    const { code, body } = await server.call('POST', path, object);
    if (code !== 201) throw new Error(`${object.kind} ${object.metadata.name} refused: ${body.message}`);
    if (object.status)
      await server.call('PUT', `${path}/${body.metadata.name}/status`, { ...body, status: object.status });
    objects.push({ ...object, metadata: body.metadata });
  };
  for (const object of readObjects(join(FOLDER, 'as-node.yaml'))) await create(object);
  for (const pod of objects.filter(
    ({ kind, metadata }) => kind === 'Pod' && /^(mounts|foreign)$/.test(metadata.name),
  )) {
    await create({ ...podCertificateRequest(objects, pod), metadata: { name: pod.metadata.name } });
  }
  // Both servers decide from caches, which have the earlier objects when they have the last.
  const last = {
    verb: 'get',
    group: 'certificates.k8s.io',
    resource: 'podcertificaterequests',
    namespace: 'nodes',
    name: 'mounts',
  };
  await waitFor('the Node authorizer to know its objects', async () => (await ask(server, last)).body.allowed);
  return objects;
}

/** @returns for each request its status and its decision. Other subjects compare the objects that are written. */
export async function playAsNodes(server: Client): Promise<Answers> {
  const objects = await furnishNodes(server);
  const write = async (node: string, [method, path, body]: Request) => {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const headers = {
      'impersonate-user': `system:node:${node}`,
      'impersonate-group': 'system:nodes',
      'content-type': type,
    };
    const answer = await server.call(method, `${path}?dryRun=All`, body, headers);
    return { code: answer.code, body: answer.code < 300 ? {} : { ...answer.body, details: {} }, warnings: [] };
  };
  const shown = (value: unknown) => JSON.stringify(value).replace(/[0-9a-f-]{36}|[\w+/=]{100,}/g, '*');
  const steps = [
    ...[...questions(objects)].map((question) => [`may a ${shown(question)}`, () => ask(server, question)] as const),
    ...[...writes(objects)].flatMap((request) =>
      NODES.map((node) => [`${node} ${shown(request)}`, () => write(node, request)] as const),
    ),
  ].values();
  const answers: Answers = {};
  const work = async () => {
    for (const [step, send] of steps) answers[step] = await send();
  };
  await Promise.all(Array.from({ length: PARALLEL_REQUESTS }, work));
  return answers;
}

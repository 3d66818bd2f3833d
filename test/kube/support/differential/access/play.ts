/** Gives drawn users their roles on one server, and makes their requests. */
import type { Loose } from '../../../../../src/kube/api/object.js';
import { applyMergePatch } from '../../../../../src/kube/api/patch/merge-patch.js';
import type { Answer, Client } from '../servers.js';
import { APPLY, JSON_PATCH, MERGE, STRATEGIC, waitFor } from '../servers.js';
import { ABSENT } from './contents.js';
import type { Grant, ObjectRequest, Trial } from './draw.js';
import type { Resource, Scene } from './scene.js';
import { create, NAMESPACE, pathOf } from './scene.js';

/** `failed` is any other error: the object does not exist, is invalid, or has no node to connect to. */
export type Verdict = 'allowed' | 'forbidden' | 'failed';

export interface Outcome {
  readonly verdict: Verdict;
  readonly detail: string;
}

type Headers = Record<string, string>;

const PARALLEL_USERS = 4;
const RBAC = 'rbac.authorization.k8s.io';
const METHODS: Headers = {
  create: 'POST',
  update: 'PUT',
  patch: 'PATCH',
  delete: 'DELETE',
  deletecollection: 'DELETE',
};
const PATCH_TYPES = { json: JSON_PATCH, merge: MERGE, strategic: STRATEGIC, apply: APPLY };
/** The queries of the subresources that connect to something. They have no dry run, and nothing here has an address. */
const CONNECTIONS: Headers = {
  proxy: '',
  exec: 'command=true&stdout=true',
  attach: 'stdout=true',
  portforward: 'ports=80',
};

const merged = (object: Loose, ...patches: Loose[]): Loose =>
  patches.reduce((result, patch) => applyMergePatch(result, structuredClone(patch)), structuredClone(object));

/** @returns the outcomes of the requests of all trials, in their order */
export async function playTrials(server: Client, scene: Scene, trials: readonly Trial[]): Promise<Outcome[]> {
  const logins = await inParallel(trials, (trial) => prepare(server, trial));
  await awaitRoles(server, `after-${trials[0]!.id}`);
  const outcomes = await inParallel(trials, async ({ requests }, index) => {
    const own: Outcome[] = [];
    const login = logins[index]!;
    for (const request of requests) {
      if ('verb' in request) own.push(await send(server, scene.get(request.resource)!, request, login));
      else own.push(outcomeOf(await server.call('GET', request.path, undefined, { ...login, ...request.headers })));
    }
    return own;
  });
  return outcomes.flat();
}

async function inParallel<T, R>(items: readonly T[], work: (item: T, index: number) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  const left = items.entries();
  const worker = async () => {
    for (const [index, item] of left) results[index] = await work(item, index);
  };
  await Promise.all(Array.from({ length: PARALLEL_USERS }, worker));
  return results;
}

async function bind(server: Client, name: string, subject: Loose, { namespace, kind, role }: Grant): Promise<void> {
  const path = (plural: string, at: string) => pathOf({ base: `/apis/${RBAC}/v1`, plural }, at);
  if (typeof role !== 'string') {
    const roles = kind === 'Role' ? path('roles', namespace) : path('clusterroles', '');
    await create(server, roles, { metadata: { name }, rules: role });
  }
  await create(server, path(namespace === '' ? 'clusterrolebindings' : 'rolebindings', namespace), {
    metadata: { name },
    roleRef: { kind, name: typeof role === 'string' ? role : name },
    subjects: [subject],
  });
}

/** @returns the headers with which the user logs in */
async function prepare(server: Client, { id, user, grants }: Trial): Promise<Headers> {
  const isAccount = user.name.startsWith('system:serviceaccount:');
  const isNode = user.name.startsWith('system:node:');
  const subject = isAccount ? { kind: 'ServiceAccount', namespace: NAMESPACE } : { kind: isNode ? 'Group' : 'User' };
  for (const [i, grant] of grants.entries()) await bind(server, `${id}-grant-${i}`, { ...subject, name: id }, grant);
  if (user.login === 'none') return { authorization: '' };
  if (user.login === 'token') {
    const accounts = `/api/v1/namespaces/${NAMESPACE}/serviceaccounts`;
    await create(server, accounts, { metadata: { name: id } });
    return { authorization: `Bearer ${(await create(server, `${accounts}/${id}/token`, { spec: {} })).status.token}` };
  }
  const headers: Loose = { 'impersonate-user': user.name };
  if (isNode) headers['impersonate-group'] = user.group === undefined ? [id] : [id, user.group];
  if (user.node !== undefined) headers['impersonate-extra-authentication.kubernetes.io%2fnode-name'] = user.node;
  return headers;
}

/** Both servers decide from caches, which have all earlier roles and bindings when they have the last of each kind. */
async function awaitRoles(server: Client, user: string): Promise<void> {
  for (const [kind, namespace] of [
    ['ClusterRole', ''],
    ['Role', NAMESPACE],
  ] as const) {
    const role = [{ verbs: ['get'], apiGroups: [''], resources: [kind] }];
    await bind(server, user, { kind: 'User', name: user }, { namespace, kind, role });
    const review = { spec: { user, resourceAttributes: { verb: 'get', resource: kind, namespace } } };
    const path = '/apis/authorization.k8s.io/v1/subjectaccessreviews';
    await waitFor('the roles to take effect', async () => (await create(server, path, review)).status.allowed);
  }
}

async function send(server: Client, resource: Resource, request: ObjectRequest, login: Headers): Promise<Outcome> {
  const { verb, namespace, name, subresource, exists, isReal, patch } = request;
  const absent = exists ? {} : (ABSENT[resource.plural] ?? {});
  const model = merged(resource.objects[request.model]!, absent, { metadata: { name } });
  const read = async () => (await server.call('GET', pathOf(resource, namespace, name))).body;
  const stored =
    isReal && exists
      ? await create(server, pathOf(resource, namespace), model)
      : exists && (verb === 'update' || subresource === 'token')
        ? await read()
        : undefined;
  const body = request.change && bodyOf(request, verb === 'update' ? (stored ?? model) : model);
  if (subresource === 'token' && body !== undefined) body.spec = await tokenSpec(server, request);
  const headers = { ...login, ...(patch && PATCH_TYPES[patch]) };
  const answer = await server.call(METHODS[verb] ?? 'GET', urlOf(resource, request), body, headers);
  if (isReal && answer.code >= 300 && (await read()).metadata.resourceVersion !== stored?.metadata.resourceVersion) {
    return { verdict: 'allowed', detail: `${answer.code}, but the object has changed` };
  }
  return outcomeOf(answer);
}

function urlOf(resource: Resource, request: ObjectRequest): string {
  const { verb, namespace, name, subresource, isReal, selector, watchPath } = request;
  const isCollection = subresource === '' && ['list', 'watch', 'create', 'deletecollection'].includes(verb);
  const base = watchPath === undefined ? resource.base : `${resource.base}/watch`;
  const rest = isCollection && watchPath !== 'object' ? [] : [name, subresource];
  const query = [
    verb in METHODS && !isReal && !(subresource in CONNECTIONS) && 'dryRun=All',
    request.patch === 'apply' && 'fieldManager=drawn&force=true',
    verb === 'list' && 'limit=1',
    verb === 'watch' && 'watch=true&sendInitialEvents=false&resourceVersionMatch=NotOlderThan',
    selector && `fieldSelector=${encodeURIComponent(selector)}`,
    CONNECTIONS[subresource],
  ];
  return `${pathOf({ ...resource, base }, namespace, ...rest)}?${query.filter(Boolean).join('&')}`;
}

function bodyOf({ subresource, name, patch, change = {} }: ObjectRequest, object: Loose): Loose {
  const typed = (apiVersion: string, kind: string, more = {}) => ({ apiVersion, kind, metadata: { name }, ...more });
  if (subresource === 'eviction') return typed('policy/v1', 'Eviction');
  if (subresource === 'binding') return typed('v1', 'Binding', { target: { name: 'a' } });
  if (subresource === 'token') return typed('authentication.k8s.io/v1', 'TokenRequest');
  const sent = subresource === 'scale' ? { spec: { replicas: 2 } } : change;
  const whole = merged(subresource === 'scale' ? typed('autoscaling/v1', 'Scale') : object, sent);
  if (patch === 'merge' || patch === 'strategic') return sent;
  if (patch !== 'json') return whole;
  // The object that was sent lacks the defaults and the metadata of the stored one, so only changed fields are named.
  return Object.entries<Loose>(sent).flatMap(([key, value]) =>
    ['metadata', 'spec', 'status'].includes(key)
      ? Object.keys(value).map((field) => ({ op: 'add', path: `/${key}/${field}`, value: whole[key][field] ?? null }))
      : [{ op: 'add', path: `/${key}`, value: whole[key] }],
  );
}

/** A node gets only tokens that are bound to one of its pods. */
async function tokenSpec(server: Client, { namespace, change }: ObjectRequest): Promise<Loose> {
  if (namespace !== 'nodes' || change?.metadata === undefined) return {};
  const { name, uid } = (await server.call('GET', '/api/v1/namespaces/nodes/pods/mounts')).body.metadata;
  return { boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name, uid } };
}

function outcomeOf({ code, body }: Answer): Outcome {
  const message = String(body.message ?? '').replaceAll('\n', ' ');
  // Some permissions are checked by the validation of a kind.
  const isForbidden = code === 401 || code === 403 || (code === 422 && /permi(ssion|tted to)/.test(message));
  const verdict = code >= 200 && code < 300 ? 'allowed' : isForbidden ? 'forbidden' : 'failed';
  return { verdict, detail: verdict === 'allowed' ? String(code) : `${code} ${message.slice(0, 300)}` };
}

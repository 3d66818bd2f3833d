/** Draws a user, roles that almost or just suffice for one resource, and the user's requests to that resource. */
import type { Rng } from '../../../../../src/base/util/rng.js';
import type { Loose } from '../../../../../src/kube/api/object.js';
import type { Extra } from './contents.js';
import {
  ABSENT,
  CHANGES,
  CONTENTS,
  FINALIZERS,
  IMPERSONATED,
  IMPERSONATION,
  PATH_PATTERNS,
  PATHS,
  WRITTEN,
} from './contents.js';
import type { Resource, Scene } from './scene.js';
import { NAMESPACE } from './scene.js';

export const REQUESTS_PER_USER = 10;

export interface User {
  readonly name: string;
  /** Besides the group that its roles are bound to. */
  readonly group?: string;
  /** The node of the pod to which an account's token is bound. */
  readonly node?: string;
  /** By default, the administrator impersonates the user. */
  readonly login?: 'token' | 'none';
}

/** A binding, of a default role or of a role with these rules. */
export interface Grant {
  readonly namespace: string;
  readonly kind: 'Role' | 'ClusterRole';
  readonly role: string | Loose[];
}

export interface PathRequest {
  readonly path: string;
  readonly headers: Record<string, string>;
}

export interface ObjectRequest {
  readonly verb: string;
  /** `group/plural` */
  readonly resource: string;
  readonly subresource: string;
  readonly namespace: string;
  readonly name: string;
  readonly exists: boolean;
  /** Index of the scene's object that is meant, or that the new object is a copy of. */
  readonly model: number;
  /** Otherwise the request is a read or a dry run. The object of a real write belongs to this request alone. */
  readonly isReal: boolean;
  readonly change?: Loose;
  readonly patch?: 'json' | 'merge' | 'strategic' | 'apply';
  readonly selector?: string;
  /** A watch in the older form, `/watch/pods`, with or without the name. */
  readonly watchPath?: 'collection' | 'object';
}

export interface Trial {
  /** Name of the user's own group, roles and bindings. */
  readonly id: string;
  readonly user: User;
  readonly grants: readonly Grant[];
  readonly requests: readonly (PathRequest | ObjectRequest)[];
}

const VERBS = ['get', 'list', 'watch', 'create', 'update', 'patch', 'delete', 'deletecollection'];
const WRITES = VERBS.slice(3);
/** `root` has the role cluster-admin, and `absent` has no objects yet. */
const NODES = ['a', 'a', 'a', 'b', 'root', 'absent'];
const DEFAULT_ROLES = [
  ...['cluster-admin', 'system:node', 'system:kube-scheduler', 'system:kube-controller-manager'],
  ...['view', 'edit', 'admin'].map((role) => `system:aggregate-to-${role}`),
  ...['certificate-controller', 'generic-garbage-collector'].map((name) => `system:controller:${name}`),
];

export function drawTrial(rng: Rng, scene: Scene, id: string): Trial {
  if (rng.chance(1, 16)) return drawPaths(rng, id);
  const key = rng.pick(rng.chance(3, 5) ? Object.keys(CONTENTS) : [...scene.keys()].sort());
  const resource = scene.get(key)!;
  const subresource = rng.pick(Object.keys(resource.verbs));
  const model = rng.chance(1, 2) ? 0 : rng.below(resource.objects.length);
  const requests = times(REQUESTS_PER_USER, (i) => drawRequest(rng, resource, subresource, model, `${id}-${i}`));
  const user = drawUser(rng, id);
  const namespace = resource.objects[model]!.metadata.namespace ?? '';
  const rules = times(rng.between(1, 2), () => drawRule(rng, resource, subresource, requests));
  const extras = [...(CONTENTS[key]?.extras ?? []), FINALIZERS].flatMap((extra) => drawExtras(rng, extra));
  const role = rng.chance(1, 12) ? rng.pick(DEFAULT_ROLES) : rules;
  const hasRoles = user.group !== 'system:nodes' || rng.chance(1, 3);
  return { id, user, requests, grants: hasRoles ? [role, extras].map((one) => drawGrant(rng, one, namespace)) : [] };
}

function drawUser(rng: Rng, id: string): User {
  const kind = rng.below(40);
  if (kind === 0) return { name: 'system:anonymous', login: 'none' };
  if (kind === 1) return { name: 'system:node:a' };
  if (kind < 10) return { name: `system:node:${rng.pick(NODES)}`, group: 'system:nodes' };
  if (kind < 20) return { name: `system:serviceaccount:${NAMESPACE}:${id}`, node: rng.pick(['a', 'a', 'b']) };
  return { name: id };
}

function drawGrant(rng: Rng, role: Grant['role'], home: string): Grant {
  const isInNamespace = rng.chance(1, home === '' ? 10 : 2);
  const namespace = isInNamespace ? (home !== '' && rng.chance(5, 6) ? home : rng.pick(['nodes', 'team'])) : '';
  const isOwnRole = isInNamespace && typeof role !== 'string' && rng.chance(1, 2);
  return { namespace, kind: isOwnRole ? 'Role' : 'ClusterRole', role };
}

function drawRule(rng: Rng, { group, plural }: Resource, subresource: string, requests: readonly ObjectRequest[]) {
  const exact = subresource === '' ? plural : `${plural}/${subresource}`;
  const near = [plural, '*', `*/${subresource || 'status'}`, `${plural}/*`, `${plural}/status`];
  const names = [...new Set(requests.map(({ name }) => name))].filter(() => rng.chance(2, 3));
  return {
    verbs: rng.chance(1, 8) ? ['*'] : [rng.pick(VERBS), ...VERBS.filter(() => rng.chance(3, 5))],
    apiGroups: [rng.chance(5, 6) ? group : rng.pick(['*', '', 'apps'])],
    resources: [rng.chance(3, 4) ? exact : rng.pick(near)],
    ...(rng.chance(1, 4) && { resourceNames: names }),
  };
}

function drawExtras(rng: Rng, { verbs, group, resources, names }: Extra): Loose[] {
  return times(rng.below(3), () => {
    const name = rng.pick(names);
    const rule = { verbs: [rng.pick(verbs)], apiGroups: [group], resources: [rng.pick(resources)] };
    return name === undefined ? rule : { ...rule, resourceNames: [name] };
  });
}

function drawRequest(rng: Rng, resource: Resource, subresource: string, usual: number, own: string): ObjectRequest {
  const { group, plural, objects } = resource;
  const key = `${group}/${plural}`;
  // Each kind of patch should come as often as another verb.
  const served = resource.verbs[subresource]!.flatMap((verb) => (verb === 'patch' ? [verb, verb, verb] : [verb]));
  const verb = rng.pick(subresource === '' || rng.chance(19, 20) ? served : ['get', 'create', 'update', 'delete']);
  const model = rng.chance(3, 4) ? usual : rng.below(objects.length);
  const { name, namespace = '' } = objects[model]!.metadata;
  const isStored = resource.verbs['']!.includes('get');
  const exists = !isStored || rng.chance(verb === 'create' && subresource === '' ? 1 : 4, 6);
  const isReal = WRITES.includes(verb) && WRITTEN.test(plural) && rng.chance(1, 3);
  const request = {
    ...{ verb, resource: key, subresource, namespace, exists, model, isReal },
    name: isReal ? own : exists ? name : (ABSENT[plural]?.metadata.name ?? 'absent'),
  };
  if (['create', 'update', 'patch'].includes(verb)) {
    const special = CONTENTS[key]?.changes ?? [];
    const change = isStored ? rng.pick(special.length > 0 && rng.chance(1, 2) ? special : CHANGES) : {};
    if (verb !== 'patch') return { ...request, change };
    return { ...request, change, patch: rng.pick(['json', 'merge', 'strategic', 'apply', 'apply'] as const) };
  }
  if (verb === 'get' || verb === 'delete') return request;
  const byName = `metadata.name=${request.name}`;
  if (isReal) return { ...request, selector: byName };
  const byNode = /^(pods|resourceslices|podcertificaterequests)$/.test(plural) ? ['=a', '=b', '!=a'] : [];
  const selectors = [byName, `metadata.name!=${request.name}`, ...byNode.map((term) => `spec.nodeName${term}`)];
  // Each server has default objects of its own, and one that cannot be deleted would decide the verdict.
  const selector = verb === 'deletecollection' && byNode.length === 0 ? byName : rng.pick(['', ...selectors]);
  const watchPath = verb === 'watch' && rng.chance(1, 2) && rng.pick(['collection', 'object'] as const);
  return {
    ...request,
    ...(selector !== '' && { selector }),
    ...(verb !== 'deletecollection' && watchPath !== 'object' && rng.chance(1, 4) && { namespace: '' }),
    ...(watchPath && { watchPath }),
  };
}

/** Requests for other paths than those of objects, and impersonation. */
function drawPaths(rng: Rng, id: string): Trial {
  if (rng.chance(1, 2)) {
    const rules = [...IMPERSONATION, ...IMPERSONATION].flatMap((extra) => drawExtras(rng, extra));
    const requests = times(REQUESTS_PER_USER, () => ({
      path: rng.pick(['/version', '/api', '/api/v1/namespaces/nodes/secrets/mounted']),
      headers: rng.pick(IMPERSONATED),
    }));
    const user = { name: `system:serviceaccount:${NAMESPACE}:${id}`, login: 'token' } as const;
    return { id, user, requests, grants: [drawGrant(rng, rules, rng.pick(['', 'nodes']))] };
  }
  const rules = times(2, () => ({
    verbs: [rng.pick(['get', '*', 'list'])],
    nonResourceURLs: [rng.pick(PATH_PATTERNS)],
  }));
  return {
    id,
    user: drawUser(rng, id),
    grants: [{ namespace: rng.pick(['', '', NAMESPACE]), kind: 'ClusterRole', role: rules }],
    requests: times(REQUESTS_PER_USER, () => ({ path: rng.pick(PATHS), headers: {} })),
  };
}

function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

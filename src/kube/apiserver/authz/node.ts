/**
 * Lets a node read the objects that its pods need, and write its own. The admission plug-in NodeRestriction checks the
 * content of its writes. Source: Kubernetes Node authorization.
 */

import type { PolicyRule } from '../../api/api-types.js';
import type { Attributes, UserInfo } from '../../api/request.js';
import type { CachedReader } from '../admission/cached-reader.js';
import { nodeOf } from '../authn/node.js';
import type { Authorizer, Decision } from './authorizer.js';
import { bootstrapClusterRoles } from './bootstrap-roles.js';
import { NodeIndex } from './node-index.js';
import { ruleAllows } from './rule.js';

export const NODE_LEASES = 'kube-node-lease';

/** Resources whose objects belong to the node in their `spec.nodeName`. */
const NAME_THEIR_NODE = ['volumeattachments', 'resourceslices', 'podcertificaterequests'];

/** Reason of a refusal, which may be empty; null if allowed. */
type Refusal = string | null;

export class NodeAuthorizer implements Authorizer {
  readonly #objects: CachedReader;
  readonly #index: NodeIndex;
  readonly #others: Authorizer;
  readonly #rules: readonly PolicyRule[];

  /**
   * @param objects reads from memory
   * @param others decides for all other users, and for requests that a node may not make as a node
   */
  constructor(objects: CachedReader, others: Authorizer) {
    this.#objects = objects;
    this.#index = new NodeIndex(objects);
    this.#others = others;
    this.#rules = bootstrapClusterRoles().find(({ metadata }) => metadata.name === 'system:node')?.rules ?? [];
  }

  async authorize(asked: Attributes): Promise<Decision> {
    const node = nodeOf(asked.user);
    if (node === null) return this.#others.authorize(asked);
    const why = node === '' ? `unknown node for user "${asked.user.username}"` : await this.#judge(node, asked);
    if (why === null) return { allowed: true, reason: '' };
    const { allowed, reason } = await this.#others.authorize(asked);
    return { allowed, reason: allowed ? reason : [why, reason].filter((text) => text !== '').join('\n') };
  }

  async rulesFor(user: UserInfo, namespace: string) {
    const rules = await this.#others.rulesFor(user, namespace);
    if (nodeOf(user) === null) return rules;
    const evaluationError = 'node authorizer does not support user rule resolution';
    return { ...rules, incomplete: true, evaluationError };
  }

  async #judge(node: string, asked: Attributes): Promise<Refusal> {
    const { isResource, group, resource, subresource, verb, name, namespace } = asked;
    const related = async (): Promise<Refusal> => {
      if (name === '') return 'No Object name found';
      if (await this.#isRelated(node, asked)) return null;
      return `no relationship found between node '${node}' and this object`;
    };
    switch (isResource ? `${group}/${resource}` : '') {
      case '/secrets':
      case '/configmaps':
        if (!['get', 'list', 'watch'].includes(verb)) return 'can only read resources of this type';
        if (subresource !== '') return 'cannot read subresource';
        return namespace === '' ? 'can only read namespaced object of this type' : related();
      case '/persistentvolumeclaims':
        if (subresource === 'status') {
          return ['update', 'patch'].includes(verb) ? related() : 'can only get/update/patch this type';
        }
        return onlyGet(asked) ?? related();
      case '/persistentvolumes':
      case 'resource.k8s.io/resourceclaims':
      case 'storage.k8s.io/volumeattachments':
        return onlyGet(asked) ?? related();
      case 'resource.k8s.io/resourceslices':
        if (subresource !== '') return 'cannot authorize ResourceSlice subresources';
        if (verb === 'create') return null;
        if (['get', 'update', 'patch', 'delete'].includes(verb)) return related();
        if (!['list', 'watch', 'deletecollection'].includes(verb)) return `nodes may not ${verb} resourceslices`;
        return selectsNode(node, asked)
          ? null
          : 'can only list/watch/deletecollection resourceslices with nodeName field selector';
      case 'certificates.k8s.io/podcertificaterequests':
        if (subresource !== '') return 'nodes may not access the status subresource of PodCertificateRequests';
        if (verb === 'create') return null;
        if (verb === 'get') return related();
        if (verb !== 'list' && verb !== 'watch') return `nodes may not ${verb} podcertificaterequests`;
        return selectsNode(node, asked)
          ? null
          : 'can only list/watch podcertificaterequests with nodeName field selector';
      case '/serviceaccounts':
        if (verb === 'get' && subresource === '') return related();
        if (verb !== 'create' || name === '') return 'can only create tokens for individual service accounts';
        return subresource === 'token' ? related() : 'can only create token subresource of serviceaccount';
      case 'coordination.k8s.io/leases':
        if (namespace !== NODE_LEASES) return `can only access leases in the "${NODE_LEASES}" system namespace`;
        return own(node, asked, 'a node lease', 'node lease');
      case 'storage.k8s.io/csinodes':
        return subresource === '' ? own(node, asked, 'a CSINode', 'CSINode') : 'cannot authorize CSINode subresources';
      case '/nodes':
        return judgeNode(node, asked);
      case '/pods':
        return this.#judgePods(node, asked, related);
      default:
        return this.#rules.some((rule) => ruleAllows(rule, asked)) ? null : '';
    }
  }

  async #judgePods(node: string, asked: Attributes, related: () => Promise<Refusal>) {
    const { verb, subresource, name } = asked;
    switch (`${verb} ${subresource}`) {
      case 'get ':
        return related();
      case 'list ':
      case 'watch ':
        if (selectsNode(node, asked)) return null;
        return name === '' ? 'can only list/watch pods with spec.nodeName field selector' : related();
      case 'create ':
      case 'delete ':
      case 'update status':
      case 'patch status':
      case 'create eviction':
        return null;
      default:
        return '';
    }
  }

  async #isRelated(node: string, { group, resource, namespace, name }: Attributes): Promise<boolean> {
    if (!NAME_THEIR_NODE.includes(resource)) {
      return this.#index.isRelated(node, resource, namespace, name);
    }
    return (await this.#objects.get(group, resource, namespace, name))?.spec?.nodeName === node;
  }
}

function selectsNode(node: string, { fields = [] }: Attributes): boolean {
  return fields.some(({ field, value, negated }) => field === 'spec.nodeName' && value === node && !negated);
}

function onlyGet({ verb, subresource }: Attributes): Refusal {
  if (verb !== 'get') return 'can only get individual resources of this type';
  return subresource === '' ? null : 'cannot get subresource';
}

/** Checks a resource that has one object per node, with the node's name. On create the name is not known yet. */
function own(node: string, { verb, name }: Attributes, one: string, kind: string): Refusal {
  if (!['get', 'create', 'update', 'patch', 'delete'].includes(verb)) {
    return `can only get, create, update, patch, or delete ${one}`;
  }
  if (verb === 'create' || name === node) return null;
  return `can only access ${kind} with the same name as the requesting node`;
}

function judgeNode(node: string, { verb, subresource, name }: Attributes): Refusal {
  switch (`${verb} ${subresource}`) {
    case 'create ':
    case 'update ':
    case 'patch ':
    case 'update status':
    case 'patch status':
      return null;
    case 'get ':
    case 'list ':
    case 'watch ':
      if (name === node) return null;
      return name === ''
        ? `node '${node}' cannot read all nodes, only its own Node object`
        : `node '${node}' cannot read '${name}', only its own Node object`;
    default:
      return '';
  }
}

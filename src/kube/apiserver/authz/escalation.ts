/**
 * Keeps users from granting permissions that they do not hold, unless they may `escalate` the role or `bind` to it. An
 * admission plug-in, because admission knows both the object and its user. Source: Kubernetes RBAC, privilege
 * escalation prevention.
 */
import { isDeepStrictEqual } from 'node:util';
import { forbidden, notFound } from '../../api/api-error.js';
import type { ClusterRole, PolicyRule, RoleBinding } from '../../api/api-types.js';
import type { KubeObject } from '../../api/object.js';
import { permission } from '../../api/request.js';
import type { AdmissionPlugin, AdmissionRequest } from '../rest/admission.js';
import type { Authorizer } from './authorizer.js';
import { notCovered, TooManyRulesError } from './not-covered.js';
import type { RbacAuthorizer } from './rbac.js';
import { PRIVILEGED_GROUP } from './rbac.js';
import { RBAC_GROUP } from './rbac-source.js';
import { compact, goList, ruleText } from './rule.js';

const EVERYTHING: readonly PolicyRule[] = [
  { verbs: ['*'], apiGroups: ['*'], resources: ['*'] },
  { verbs: ['*'], nonResourceURLs: ['*'] },
];

export class RbacEscalation implements AdmissionPlugin {
  readonly name = 'RBACEscalation';
  readonly #rbac: RbacAuthorizer;
  readonly #authorizer: Authorizer;

  /** @param authorizer decides on the verbs `escalate` and `bind` */
  constructor(rbac: RbacAuthorizer, authorizer: Authorizer = rbac) {
    this.#rbac = rbac;
    this.#authorizer = authorizer;
  }

  async validate(request: AdmissionRequest): Promise<void> {
    const { kind, operation, object, user } = request;
    if (kind.group !== RBAC_GROUP || object === null || request.subresource !== '') return;
    if (operation !== 'CREATE' && operation !== 'UPDATE') return;
    if (user.groups.includes(PRIVILEGED_GROUP)) return;
    switch (kind.plural) {
      case 'roles':
      case 'clusterroles':
        return this.#checkRole(request, object as ClusterRole, request.oldObject as ClusterRole | null);
      case 'rolebindings':
      case 'clusterrolebindings':
        return this.#checkBinding(request, object as RoleBinding, request.oldObject as RoleBinding | null);
    }
  }

  async #checkRole(request: AdmissionRequest, role: ClusterRole, old: ClusterRole | null): Promise<void> {
    // Labels count as a change too: they can make another role aggregate these rules.
    if (old !== null && isDeepStrictEqual(withoutCollected(role), withoutCollected(old))) return;
    const { namespace, kind } = request;
    // As for every other verb, `resourceNames` apply to the name in the path, and a POST has none.
    const name = request.verb === 'create' ? '' : (role.metadata.name ?? '');
    if (await this.#may(request, 'escalate', kind.plural, name, namespace)) return;
    this.#mustHold(request, role.rules ?? []);
    // Aggregation may add any rule later, so the user must hold all permissions.
    const gathers = role.aggregationRule != null || old?.aggregationRule != null;
    if (gathers && this.#missing(request, EVERYTHING).length > 0) {
      throw refusal(request, 'must have cluster-admin privileges to use the aggregationRule');
    }
  }

  async #checkBinding(request: AdmissionRequest, binding: RoleBinding, old: RoleBinding | null): Promise<void> {
    if (old !== null && isDeepStrictEqual(withoutCollected(binding), withoutCollected(old))) return;
    const { roleRef } = binding;
    const plural = roleRef.kind === 'Role' ? 'roles' : 'clusterroles';
    if (await this.#may(request, 'bind', plural, roleRef.name, request.namespace)) return;
    const rules = this.#rbac.rulesOf(roleRef, request.namespace);
    if (rules === undefined) throw notFound({ group: RBAC_GROUP, plural }, roleRef.name);
    this.#mustHold(request, rules);
  }

  async #may(request: AdmissionRequest, verb: string, resource: string, name: string, namespace: string) {
    const asked = permission(request.user, verb, { group: RBAC_GROUP, resource, namespace, name });
    return (await this.#authorizer.authorize(asked)).allowed;
  }

  #missing(request: AdmissionRequest, wanted: readonly PolicyRule[]): PolicyRule[] {
    try {
      return notCovered(this.#rbac.policyRules(request.user, request.namespace), wanted);
    } catch (err) {
      if (err instanceof TooManyRulesError) throw refusal(request, err.message);
      throw err;
    }
  }

  #mustHold(request: AdmissionRequest, wanted: readonly PolicyRule[]): void {
    const missing = this.#missing(request, wanted);
    if (missing.length === 0) return;
    const { username, groups } = request.user;
    const who = `user ${JSON.stringify(username)} (groups=${goList(groups)})`;
    const texts = [...new Set(compact(missing).map(ruleText))].sort();
    throw refusal(request, `${who} is attempting to grant RBAC permissions not currently held:\n${texts.join('\n')}`);
  }
}

function refusal({ kind, name, object }: AdmissionRequest, why: string) {
  return forbidden({ group: kind.group, plural: kind.plural }, name || (object?.metadata.name ?? ''), why);
}

/** Leaves out fields that the garbage collector changes: they grant nothing. */
function withoutCollected(object: KubeObject): unknown {
  const { ownerReferences: _o, finalizers: _f, managedFields: _m, resourceVersion: _r, ...metadata } = object.metadata;
  return { ...object, metadata };
}

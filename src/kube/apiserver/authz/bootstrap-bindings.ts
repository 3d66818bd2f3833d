/**
 * Default bindings of the roles in bootstrap-roles.ts, and the few namespaced roles. Source: Kubernetes RBAC, default
 * bindings.
 */
import type { Role, RoleBinding, Subject } from '../../api/api-types.js';
import type { RuleLine } from './bootstrap-roles.js';
import { controllerNames, rbacObject, rulesOf } from './bootstrap-roles.js';
import { RBAC_GROUP } from './rbac-source.js';

/** User of the server's own certificate for kubelets. They ask the server what this user may do. */
export const KUBELET_CLIENT = 'kube-apiserver-kubelet-client';

/** Name of the role, then its subjects: `group:name`, `user:name`, `account:namespace/name`. */
const CLUSTER_BINDINGS: readonly (readonly [role: string, ...who: string[]])[] = [
  ['cluster-admin', 'group:system:masters'],
  ['system:basic-user', 'group:system:authenticated'],
  ['system:discovery', 'group:system:authenticated'],
  ['system:public-info-viewer', 'group:system:authenticated', 'group:system:unauthenticated'],
  ['system:monitoring', 'group:system:monitoring'],
  ['system:service-account-issuer-discovery', 'group:system:serviceaccounts'],
  ['system:cluster-trust-bundle-discovery', 'group:system:serviceaccounts'],
  // Bound to nobody: the Node authorizer applies this role.
  ['system:node'],
  ['system:certificates.k8s.io:certificatesigningrequests:selfnodeclient', 'group:system:nodes'],
  ['system:kubelet-api-admin', `user:${KUBELET_CLIENT}`],
  ['system:node-proxier', 'user:system:kube-proxy'],
  ['system:kube-scheduler', 'user:system:kube-scheduler'],
  ['system:volume-scheduler', 'user:system:kube-scheduler'],
  ['system:kube-controller-manager', 'user:system:kube-controller-manager'],
  ['system:kube-dns', 'account:kube-system/kube-dns'],
];

function subjectOf(who: string): Subject {
  const colon = who.indexOf(':');
  const rest = who.slice(colon + 1);
  switch (who.slice(0, colon)) {
    case 'group':
      return { apiGroup: RBAC_GROUP, kind: 'Group', name: rest };
    case 'user':
      return { apiGroup: RBAC_GROUP, kind: 'User', name: rest };
    default: {
      const [namespace = '', name = ''] = rest.split('/');
      return { kind: 'ServiceAccount', name, namespace };
    }
  }
}

/** Subjects that earlier versions bound, by name of the binding. They are removed at the next start. */
export const WITHDRAWN: ReadonlyMap<string | undefined, Subject> = new Map([
  ['system:node', subjectOf('group:system:nodes')],
]);

const AUTHENTICATION_READER = 'extension-apiserver-authentication-reader';
const COMPONENTS = ['kube-controller-manager', 'kube-scheduler'];
const account = (name: string) => `account:kube-system/${name}`;
const EVENTS = 'create patch update | core events.k8s.io | events';
const LOCKS = 'create get list update watch | coordination.k8s.io';

interface NamespacedRole {
  readonly name: string;
  readonly namespace: string;
  readonly rules: readonly RuleLine[];
  /** Subjects, written as in CLUSTER_BINDINGS. */
  readonly holders: readonly string[];
  /** Name of the binding, if not that of the role. */
  readonly boundBy?: string;
}

const NAMESPACED: readonly NamespacedRole[] = [
  {
    name: AUTHENTICATION_READER,
    boundBy: `system::${AUTHENTICATION_READER}`,
    namespace: 'kube-system',
    rules: ['get list watch | core | configmaps | extension-apiserver-authentication'],
    holders: COMPONENTS.map((name) => `user:system:${name}`),
  },
  ...COMPONENTS.map((name) => ({
    name: `system::leader-locking-${name}`,
    namespace: 'kube-system',
    rules: [`${LOCKS} | leases`, `${LOCKS} | leasecandidates`],
    holders: [
      `user:system:${name}`,
      account(name),
      ...(name === 'kube-controller-manager' ? [account('leader-election-controller')] : []),
    ],
  })),
  ofController('bootstrap-signer', 'kube-system', 'get list watch | core | secrets'),
  ofController(
    'bootstrap-signer',
    'kube-public',
    'get list watch | core | configmaps',
    'update | core | configmaps | cluster-info',
    EVENTS,
  ),
  ofController('cloud-provider', 'kube-system', 'create get list watch | core | configmaps'),
  ofController('token-cleaner', 'kube-system', 'delete get list watch | core | secrets', EVENTS),
];

function ofController(name: string, namespace: string, ...rules: readonly RuleLine[]): NamespacedRole {
  return { name: `system:controller:${name}`, namespace, rules, holders: [account(name)] };
}

export function bootstrapRoles(): Role[] {
  return NAMESPACED.map(({ name, namespace, rules }) => rbacObject('Role', namespace, name, { rules: rulesOf(rules) }));
}

export function bootstrapClusterRoleBindings(): RoleBinding[] {
  const controllers = controllerNames().map((name) => [`system:controller:${name}`, account(name)] as const);
  return [...CLUSTER_BINDINGS, ...controllers].map(([role, ...holders]) =>
    rbacObject('ClusterRoleBinding', '', role, bound('ClusterRole', role, holders)),
  );
}

export function bootstrapRoleBindings(): RoleBinding[] {
  return NAMESPACED.map(({ name, boundBy = name, namespace, holders }) =>
    rbacObject('RoleBinding', namespace, boundBy, bound('Role', name, holders)),
  );
}

function bound(kind: string, name: string, holders: readonly string[]) {
  return { roleRef: { apiGroup: RBAC_GROUP, kind, name }, subjects: holders.map(subjectOf) };
}

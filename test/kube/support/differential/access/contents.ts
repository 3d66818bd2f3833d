/** What drawn requests write, and the further permissions that such a write may need. */
import type { Loose } from '../../../../../src/kube/api/object.js';

/** Each of these fields is drawn from its list. A name that is undefined stands for all names. */
export interface Extra {
  readonly verbs: readonly string[];
  readonly group: string;
  readonly resources: readonly string[];
  readonly names: readonly (string | undefined)[];
}

interface Content {
  /** Merge patches of the object. */
  readonly changes: readonly Loose[];
  readonly extras?: readonly Extra[];
}

const RBAC = 'rbac.authorization.k8s.io';
const ANY = [undefined];
const owned = (more: object) => ({
  metadata: { ownerReferences: [{ apiVersion: 'v1', kind: 'Node', name: 'b', uid: 'abc', ...more }] },
});

/** For objects of every kind. */
export const CHANGES: readonly Loose[] = [
  {},
  { metadata: { labels: { drawn: 'yes' } } },
  { metadata: { annotations: { drawn: 'yes' } } },
  { metadata: { finalizers: ['example.com/drawn'] } },
  owned({}),
  owned({ blockOwnerDeletion: true }),
];
export const FINALIZERS: Extra = { verbs: ['update'], group: '', resources: ['nodes/finalizers'], names: ['a', 'b'] };

const HELD: Extra = {
  verbs: ['get', 'list', '*'],
  group: '',
  resources: ['pods', 'secrets', '*', '*/log'],
  names: [undefined, undefined, 'web'],
};
const rule = (verb: string, resource: string, more = {}) => ({
  rules: [{ apiGroups: [''], resources: [resource], verbs: [verb], ...more }],
});
const roles = (plural: string, ...changes: Loose[]): Content => ({
  changes: [rule('get', 'secrets'), rule('*', 'pods'), rule('get', 'pods/log', { resourceNames: ['web'] }), ...changes],
  extras: [HELD, { verbs: ['escalate'], group: RBAC, resources: [plural], names: [undefined, 'reader', 'absent'] }],
});
const BINDINGS: Content = {
  changes: [
    { subjects: [{ kind: 'User', name: 'ann' }] },
    ...['cluster-admin', 'unknown'].map((name) => ({ roleRef: { kind: 'ClusterRole', name } })),
  ],
  extras: [
    HELD,
    { verbs: ['bind'], group: RBAC, resources: ['roles', 'clusterroles'], names: [undefined, 'reader', 'absent'] },
  ],
};
const signers = (...verbs: string[]): Extra => ({
  verbs,
  group: 'certificates.k8s.io',
  resources: ['signers'],
  names: [undefined, 'example.com/people', 'example.com/*', 'example.com/other', '*'],
});
const condition = (type: string) => ({
  status: { conditions: [{ type, status: 'True', reason: 'Drawn', lastTransitionTime: '2024-01-02T03:04:05Z' }] },
});
const PARAMETERS: Extra = {
  verbs: ['get', 'list'],
  group: '',
  resources: ['configmaps', 'secrets', '*'],
  names: [undefined, undefined, 'limits', '*'],
};
const POLICIES: Content = {
  changes: ['Secret', 'Unknown'].map((kind) => ({ spec: { paramKind: { apiVersion: 'v1', kind } } })),
  extras: [PARAMETERS],
};
const paramRef = (more: object) => ({ paramRef: { parameterNotFoundAction: 'Deny', ...more } });
const POLICY_BINDINGS: Content = {
  changes: [
    { spec: paramRef({ name: 'limits', namespace: 'differential' }) },
    { spec: paramRef({ name: null, selector: {} }) },
    { spec: { policyName: 'unknown' } },
  ],
  extras: [PARAMETERS],
};
const device = (driver: string, more = {}) => ({
  driver: `${driver}.example.com`,
  pool: 'p',
  device: `${driver}-0`,
  ...more,
});

/** By `group/plural`. Requests go to these resources more often than to others. */
export const CONTENTS: Readonly<Record<string, Content>> = {
  [`${RBAC}/roles`]: roles('roles'),
  [`${RBAC}/clusterroles`]: roles(
    'clusterroles',
    { rules: [{ nonResourceURLs: ['/metrics'], verbs: ['get'] }] },
    { aggregationRule: { clusterRoleSelectors: [{ matchLabels: { team: 'a' } }] } },
  ),
  [`${RBAC}/rolebindings`]: BINDINGS,
  [`${RBAC}/clusterrolebindings`]: BINDINGS,
  'certificates.k8s.io/certificatesigningrequests': {
    changes: ['Approved', 'Denied', 'Failed'].map(condition),
    extras: [signers('approve', 'sign')],
  },
  'certificates.k8s.io/podcertificaterequests': { changes: [condition('Denied')], extras: [signers('sign')] },
  'certificates.k8s.io/clustertrustbundles': { changes: [], extras: [signers('attest')] },
  'admissionregistration.k8s.io/validatingadmissionpolicies': POLICIES,
  'admissionregistration.k8s.io/mutatingadmissionpolicies': POLICIES,
  'admissionregistration.k8s.io/validatingadmissionpolicybindings': POLICY_BINDINGS,
  'admissionregistration.k8s.io/mutatingadmissionpolicybindings': POLICY_BINDINGS,
  'resource.k8s.io/resourceclaims': {
    changes: [
      { status: { allocation: null, devices: null } },
      { status: { reservedFor: [{ resource: 'pods', name: 'web', uid: 'abc' }] } },
      { status: { devices: null } },
      { status: { devices: [device('net'), device('gpu')] } },
      { status: { devices: [device('net', { data: { a: 1 } })] } },
    ],
    extras: [
      {
        verbs: ['update', 'patch'],
        group: 'resource.k8s.io',
        resources: ['resourceclaims/binding'],
        names: [undefined, undefined, 'allocated'],
      },
      {
        verbs: ['associated', 'arbitrary'].flatMap((node) => [`${node}-node:update`, `${node}-node:patch`]),
        group: 'resource.k8s.io',
        resources: ['resourceclaims/driver'],
        names: [undefined, 'gpu.example.com', 'net.example.com'],
      },
    ],
  },
  'resource.k8s.io/resourceslices': { changes: [{ spec: { nodeName: 'a' } }] },
  '/pods': {
    changes: [
      { status: { phase: 'Running' } },
      { spec: { activeDeadlineSeconds: 5 } },
      { metadata: { annotations: { 'kubernetes.io/config.mirror': 'x' } } },
    ],
  },
  '/nodes': {
    changes: [
      { spec: { taints: [{ key: 'drawn', effect: 'NoSchedule' }] } },
      { spec: { unschedulable: true } },
      { metadata: { labels: { 'node-restriction.kubernetes.io/rack': 'two' } } },
    ],
  },
  '/persistentvolumeclaims': { changes: [{ status: { capacity: { storage: '2Gi' } } }, { status: { phase: 'Lost' } }] },
  '/secrets': { changes: [{ data: { drawn: 'YQ==' } }] },
  '/serviceaccounts': { changes: [] },
  '/namespaces': { changes: [{ spec: { finalizers: [] } }] },
  'coordination.k8s.io/leases': { changes: [{ spec: { holderIdentity: 'drawn' } }] },
  'storage.k8s.io/csinodes': { changes: [] },
};

/** Turns an object into one that does not exist, for the kinds that take more than the name `absent`. */
export const ABSENT: Readonly<Record<string, Loose>> = {
  apiservices: { metadata: { name: 'v2.local.example.com' }, spec: { version: 'v2' } },
  clustertrustbundles: { metadata: { name: 'example.com:people:absent' } },
  customresourcedefinitions: { metadata: { name: 'gadgets.example.org' }, spec: { group: 'example.org' } },
  ipaddresses: { metadata: { name: '192.0.2.10' } },
};

/** The kinds whose objects are also written without a dry run. A new object of these changes no other verdict. */
export const WRITTEN =
  /^(secrets|configmaps|services|endpoints|events|leases|deployments|widgets|certificatesigningrequests|(cluster)?role(binding)?s)$/;

export const IMPERSONATION: readonly Extra[] = [
  { verbs: ['impersonate'], group: '', resources: ['users', 'serviceaccounts', '*'], names: [undefined, 'ann', 'app'] },
  { verbs: ['impersonate'], group: '', resources: ['groups'], names: [undefined, 'team', 'system:masters'] },
  { verbs: ['impersonate'], group: 'authentication.k8s.io', resources: ['uids', 'userextras/scope', '*'], names: ANY },
];
export const IMPERSONATED: readonly Record<string, string>[] = [
  { 'impersonate-user': 'ann' },
  { 'impersonate-user': 'system:anonymous' },
  { 'impersonate-user': 'system:serviceaccount:nodes:app' },
  { 'impersonate-user': 'system:serviceaccount:differential:app' },
  { 'impersonate-user': 'system:node:a', 'impersonate-group': 'system:nodes' },
  { 'impersonate-user': 'ann', 'impersonate-group': 'team' },
  { 'impersonate-user': 'ann', 'impersonate-group': 'system:masters' },
  { 'impersonate-user': 'ann', 'impersonate-uid': '7' },
  { 'impersonate-user': 'ann', 'impersonate-extra-scope': 'all' },
];

export const PATHS =
  `/api /apis /apis/apps /apis/apps/v1 /version /version/ /healthz /healthz/ping /readyz/etcd /livez /metrics
  /openapi/v3 /.well-known/openid-configuration /openid/v1/jwks /unknown`.split(/\s+/);
export const PATH_PATTERNS = ['*', '/*', '/healthz/*', '/readyz*', '/openid/*', '/metrics/*', ...PATHS];

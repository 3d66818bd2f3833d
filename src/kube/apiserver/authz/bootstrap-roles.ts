/** Default cluster roles as a table. Source: Kubernetes RBAC, default roles. */
import type { ClusterRole, PolicyRule } from '../../api/api-types.js';
import { RBAC_GROUP } from './rbac-source.js';

/** If `false`, the object is left alone at later starts. */
export const AUTOUPDATE = 'rbac.authorization.kubernetes.io/autoupdate';

/**
 * `verbs | groups | resources`, with `| names` if only for some objects, or `verbs | paths`, each a list separated by
 * spaces. `core` is the group ''.
 */
export type RuleLine = string;

const READ = 'get list watch';
const WRITE = 'create delete deletecollection patch update';
const ALL = `${READ} ${WRITE}`;

const HELD_CORE =
  'configmaps endpoints persistentvolumeclaims persistentvolumeclaims/status pods replicationcontrollers replicationcontrollers/scale serviceaccounts services services/status';
const EVENTS = 'create patch update | core events.k8s.io | events';
/** Charts still name this group in their roles, which their installer may grant only if it has them. */
const EXTENSIONS =
  'extensions | daemonsets deployments deployments/scale ingresses networkpolicies replicasets replicasets/scale replicationcontrollers/scale';
const SIGNERS = ['kube-apiserver-client', 'kube-apiserver-client-kubelet', 'kubelet-serving', 'legacy-unknown'];
const APPS = 'daemonsets deployments deployments/scale replicasets replicasets/scale statefulsets statefulsets/scale';

/**
 * Rules of admin, edit and view: each becomes a role `system:aggregate-to-<name>`, with the label that the role of that
 * name selects.
 */
const AGGREGATED: Readonly<Record<string, readonly RuleLine[]>> = {
  view: [
    `${READ} | core | ${HELD_CORE} replicationcontrollers/status`,
    `${READ} | core | bindings events limitranges namespaces/status pods/log pods/status resourcequotas resourcequotas/status`,
    `${READ} | core | namespaces`,
    `${READ} | events.k8s.io | events`,
    `${READ} | discovery.k8s.io | endpointslices`,
    `${READ} | apps | controllerrevisions ${APPS} daemonsets/status deployments/status replicasets/status statefulsets/status`,
    `${READ} | autoscaling | horizontalpodautoscalers horizontalpodautoscalers/status`,
    `${READ} | batch | cronjobs cronjobs/status jobs jobs/status`,
    `${READ} | policy | poddisruptionbudgets poddisruptionbudgets/status`,
    `${READ} | networking.k8s.io | ingresses ingresses/status networkpolicies`,
    `${READ} | ${EXTENSIONS} daemonsets/status deployments/status ingresses/status replicasets/status`,
    `${READ} | resource.k8s.io | resourceclaims resourceclaims/status resourceclaimtemplates`,
  ],
  edit: [
    `${READ} | core | pods/attach pods/exec pods/portforward pods/proxy secrets services/proxy`,
    'impersonate | core | serviceaccounts',
    `${WRITE} | core | pods pods/attach pods/exec pods/portforward pods/proxy`,
    'create | core | pods/eviction',
    `${WRITE} | core | configmaps persistentvolumeclaims replicationcontrollers replicationcontrollers/scale secrets serviceaccounts services services/proxy`,
    `${WRITE} | core events.k8s.io | events`,
    'create | core | serviceaccounts/token',
    `${WRITE} | apps | ${APPS} deployments/rollback`,
    `${WRITE} | autoscaling | horizontalpodautoscalers`,
    `${WRITE} | batch | cronjobs jobs`,
    `${WRITE} | policy | poddisruptionbudgets`,
    `${WRITE} | networking.k8s.io | ingresses networkpolicies`,
    `${WRITE} | ${EXTENSIONS} deployments/rollback`,
    `${WRITE} | resource.k8s.io | resourceclaims resourceclaimtemplates`,
    `${ALL} | coordination.k8s.io | leases`,
  ],
  admin: [
    'create | authorization.k8s.io | localsubjectaccessreviews',
    `${ALL} | rbac.authorization.k8s.io | rolebindings roles`,
  ],
};

/** Roles filled by aggregation. A role with `partOf` is itself aggregated into that one. */
const GATHERING: Readonly<Record<string, { readonly partOf?: string }>> = {
  admin: {},
  edit: { partOf: 'admin' },
  view: { partOf: 'edit' },
};

const PLAIN: Readonly<Record<string, readonly RuleLine[]>> = {
  'cluster-admin': ['* | * | *', '* | *'],
  'system:basic-user': [
    'create | authorization.k8s.io | selfsubjectaccessreviews selfsubjectrulesreviews',
    'create | authentication.k8s.io | selfsubjectreviews',
  ],
  'system:discovery': [
    'get | /api /api/* /apis /apis/* /healthz /livez /openapi /openapi/* /readyz /version /version/',
  ],
  'system:public-info-viewer': ['get | /healthz /livez /readyz /version /version/'],
  'system:monitoring': [
    'get | /flagz /healthz /healthz/* /livez /livez/* /metrics /metrics/slis /readyz /readyz/* /statusz',
    'get | core | nodes/metrics',
  ],
  'system:auth-delegator': [
    'create | authentication.k8s.io | tokenreviews',
    'create | authorization.k8s.io | subjectaccessreviews',
  ],
  'system:service-account-issuer-discovery': [
    'get | /.well-known/openid-configuration /.well-known/openid-configuration/ /openid/v1/jwks /openid/v1/jwks/',
  ],
  'system:kubelet-api-admin': [
    `${READ} proxy | core | nodes`,
    '* | core | nodes/configz nodes/healthz nodes/log nodes/metrics nodes/pods nodes/proxy nodes/stats',
  ],
  'system:node-bootstrapper': ['create get list watch | certificates.k8s.io | certificatesigningrequests'],
  // Nobody sends requests to these subresources: the controller that approves certificates asks for the permission.
  ...Object.fromEntries(
    ['nodeclient', 'selfnodeclient'].map((name) => [
      `system:certificates.k8s.io:certificatesigningrequests:${name}`,
      [`create | certificates.k8s.io | certificatesigningrequests/${name}`],
    ]),
  ),
  ...Object.fromEntries(
    SIGNERS.map((name) => [
      `system:certificates.k8s.io:${name}-approver`,
      [`approve | certificates.k8s.io | signers | kubernetes.io/${name}`],
    ]),
  ),
  'system:cluster-trust-bundle-discovery': [`${READ} | certificates.k8s.io | clustertrustbundles`],
  'system:node-proxier': [
    'list watch | core | endpoints services',
    'get list watch | core | nodes',
    'list watch | discovery.k8s.io | endpointslices',
    'list watch | networking.k8s.io | servicecidrs',
    EVENTS,
  ],
  'system:node-problem-detector': ['get | core | nodes', 'patch | core | nodes/status', EVENTS],
  'system:heapster': [`${READ} | core | events namespaces nodes pods`, `${READ} | extensions | deployments`],
  'system:persistent-volume-provisioner': [
    'create delete get list watch | core | persistentvolumes',
    'get list update watch | core | persistentvolumeclaims',
    `${READ} | storage.k8s.io | storageclasses`,
    'watch | core | events',
    EVENTS,
  ],
  'system:kube-dns': ['list watch | core | endpoints services'],
  'system:kube-aggregator': ['get list watch | core | endpoints services'],
  // Bound to nobody: the Node authorizer applies these rules, and restricts some of them to single objects.
  'system:node': [
    'create | authentication.k8s.io | tokenreviews',
    'create | authorization.k8s.io | localsubjectaccessreviews subjectaccessreviews',
    `${READ} | core | configmaps pods secrets services`,
    'create get list patch update watch | core | nodes',
    'patch update | core | nodes/status pods/status',
    'create patch update | core events.k8s.io | events',
    'create delete | core | pods',
    'create | core | pods/eviction serviceaccounts/token',
    'get | core | endpoints persistentvolumeclaims persistentvolumes serviceaccounts',
    'get patch update | core | persistentvolumeclaims/status',
    'create get list watch | certificates.k8s.io | certificatesigningrequests',
    'create delete get patch update | coordination.k8s.io | leases',
    'get | storage.k8s.io | volumeattachments',
    `${READ} | storage.k8s.io | csidrivers`,
    'create delete get patch update | storage.k8s.io | csinodes',
    `${READ} | node.k8s.io | runtimeclasses`,
    'get | resource.k8s.io | resourceclaims',
    'deletecollection | resource.k8s.io | resourceslices',
    `${READ} | certificates.k8s.io | clustertrustbundles`,
    `create ${READ} | certificates.k8s.io | podcertificaterequests`,
  ],
  'system:kube-scheduler': [
    'create patch update | core events.k8s.io | events',
    'create | coordination.k8s.io | leases',
    'get list update watch | coordination.k8s.io | leases | kube-scheduler',
    `${ALL} | coordination.k8s.io | leasecandidates`,
    `${READ} | resource.k8s.io | deviceclasses devicetaintrules resourceslices`,
    'create delete | resource.k8s.io | resourceclaims',
    'patch update | resource.k8s.io | resourceclaims/binding',
    `${READ} patch update | resource.k8s.io | resourceclaims resourceclaims/status`,
    'update | core | pods/finalizers',
    `${READ} | core | namespaces nodes persistentvolumeclaims persistentvolumes replicationcontrollers services`,
    `delete ${READ} | core | pods`,
    'create | core | bindings pods/binding',
    'patch update | core | pods/status',
    `${READ} | apps | replicasets statefulsets`,
    `${READ} | policy | poddisruptionbudgets`,
    `${READ} | storage.k8s.io | csidrivers csinodes csistoragecapacities volumeattachments`,
    'create | authentication.k8s.io | tokenreviews',
    'create | authorization.k8s.io | subjectaccessreviews',
  ],
  'system:volume-scheduler': [
    'get list patch update watch | core | persistentvolumes persistentvolumeclaims',
    `${READ} | storage.k8s.io | storageclasses`,
  ],
  'system:kube-controller-manager': [
    'create patch update | core events.k8s.io | events',
    'create | coordination.k8s.io | leases',
    'get update | coordination.k8s.io | leases | kube-controller-manager',
    'create get update | core | secrets serviceaccounts',
    'delete | core | secrets',
    'get | core | configmaps namespaces',
    'create | authentication.k8s.io | tokenreviews',
    'create | authorization.k8s.io | subjectaccessreviews',
    'create | core | serviceaccounts/token',
    'list watch | * | *',
  ],
};

/** Roles `system:controller:<name>`, each bound to the service account of that name in kube-system. */
const CONTROLLERS: Readonly<Record<string, readonly RuleLine[]>> = {
  'attachdetach-controller': [
    'list watch | core | persistentvolumeclaims persistentvolumes pods',
    'get list watch | core | nodes',
    'patch update | core | nodes/status',
    `${READ} | storage.k8s.io | csidrivers csinodes`,
    'create delete get list watch | storage.k8s.io | volumeattachments',
    EVENTS,
  ],
  'certificate-controller': [
    'delete get list watch | certificates.k8s.io | certificatesigningrequests',
    'update | certificates.k8s.io | certificatesigningrequests/approval certificatesigningrequests/status',
    'approve | certificates.k8s.io | signers | kubernetes.io/kube-apiserver-client-kubelet',
    `sign | certificates.k8s.io | signers | ${SIGNERS.map((name) => `kubernetes.io/${name}`).join(' ')}`,
    'create | authorization.k8s.io | subjectaccessreviews',
    EVENTS,
  ],
  'clusterrole-aggregation-controller': [
    'escalate get list patch update watch | rbac.authorization.k8s.io | clusterroles',
  ],
  'cronjob-controller': [
    `create delete get list patch update watch | batch | jobs`,
    'get list update watch | batch | cronjobs',
    'update | batch | cronjobs/finalizers cronjobs/status',
    'delete list watch | core | pods',
    EVENTS,
  ],
  'daemon-set-controller': [
    `${READ} | apps | daemonsets`,
    'update | apps | daemonsets/finalizers daemonsets/status',
    'list watch | core | nodes',
    'create delete list patch watch | core | pods',
    'create | core | pods/binding',
    'create delete get list patch update watch | apps | controllerrevisions',
    EVENTS,
  ],
  'deployment-controller': [
    'get list update watch | apps | deployments',
    'update | apps | deployments/finalizers deployments/status',
    'create delete get list patch update watch | apps | replicasets',
    'get list update watch | core | pods',
    EVENTS,
  ],
  'device-taint-eviction-controller': [
    `delete ${READ} | core | pods`,
    'patch update | core | pods/status',
    `${READ} | resource.k8s.io | deviceclasses devicetaintrules resourceclaims resourceslices`,
    'patch update | resource.k8s.io | devicetaintrules/status',
    EVENTS,
  ],
  'disruption-controller': [
    `${READ} | apps | deployments replicasets statefulsets`,
    `${READ} | core | replicationcontrollers`,
    `${READ} | policy | poddisruptionbudgets`,
    'update | policy | poddisruptionbudgets/status',
    'patch update | core | pods/status',
    'get | * | */scale',
    EVENTS,
  ],
  'endpoint-controller': [
    `${READ} | core | pods services`,
    'create delete get list update watch | core | endpoints',
    'create | core | endpoints/restricted',
    EVENTS,
  ],
  'endpointslice-controller': [
    `${READ} | core | nodes pods services`,
    'update | core | services/finalizers',
    'create delete get list update watch | discovery.k8s.io | endpointslices',
    EVENTS,
  ],
  'endpointslicemirroring-controller': [
    `${READ} | core | endpoints services`,
    'update | core | endpoints/finalizers services/finalizers',
    'create delete get list update watch | discovery.k8s.io | endpointslices',
    EVENTS,
  ],
  'ephemeral-volume-controller': [
    `${READ} | core | pods`,
    'update | core | pods/finalizers',
    'create get list watch | core | persistentvolumeclaims',
    EVENTS,
  ],
  'expand-controller': [
    'get list patch update watch | core | persistentvolumes',
    'patch update | core | persistentvolumeclaims/status',
    `${READ} | core | persistentvolumeclaims`,
    EVENTS,
  ],
  'generic-garbage-collector': ['delete get list patch update watch | * | *', EVENTS],
  'horizontal-pod-autoscaler': [
    `${READ} | autoscaling | horizontalpodautoscalers`,
    'update | autoscaling | horizontalpodautoscalers/status',
    'get update | * | */scale',
    'list watch | core | pods',
    'list watch | metrics.k8s.io | pods',
    'get list watch | custom.metrics.k8s.io external.metrics.k8s.io | *',
    EVENTS,
  ],
  'job-controller': [
    'get list patch update watch | batch | jobs',
    'update | batch | jobs/finalizers jobs/status',
    'create delete list patch watch | core | pods',
    EVENTS,
  ],
  'kube-apiserver-serving-clustertrustbundle-publisher': [
    'attest | certificates.k8s.io | signers | kubernetes.io/kube-apiserver-serving',
    'create delete list update watch | certificates.k8s.io | clustertrustbundles',
    EVENTS,
  ],
  'legacy-service-account-token-cleaner': [
    'get | core | configmaps | kube-apiserver-legacy-service-account-token-tracking',
    'delete patch | core | secrets',
  ],
  'namespace-controller': [
    'delete get list watch | core | namespaces',
    'update | core | namespaces/finalize namespaces/status',
    'delete deletecollection get list watch | * | *',
  ],
  'node-controller': [
    `${READ} | coordination.k8s.io | leases`,
    'delete get list patch update watch | core | nodes',
    'patch update | core | nodes/status',
    'delete get list watch | core | pods',
    'patch update | core | pods/status',
    EVENTS,
  ],
  'persistent-volume-binder': [
    'create delete get list update watch | core | persistentvolumes',
    'update | core | persistentvolumes/status persistentvolumeclaims/status',
    'get list update watch | core | persistentvolumeclaims',
    'create delete get list watch | core | pods',
    `${READ} | storage.k8s.io | storageclasses`,
    'list watch | core | nodes',
    'watch | core | events',
    EVENTS,
  ],
  'pod-garbage-collector': [
    'delete list watch | core | pods',
    'get list watch | core | nodes',
    'patch | core | pods/status',
  ],
  podcertificaterequestcleaner: [`delete ${READ} | certificates.k8s.io | podcertificaterequests`],
  'pv-protection-controller': ['get list update watch | core | persistentvolumes', EVENTS],
  'pvc-protection-controller': [
    'update | core | persistentvolumeclaims/status',
    'get list update watch | core | persistentvolumeclaims',
    `${READ} | core | pods`,
    EVENTS,
  ],
  'replicaset-controller': [
    'get list update watch | apps | replicasets',
    'update | apps | replicasets/finalizers replicasets/status',
    'create delete list patch watch | core | pods',
    EVENTS,
  ],
  'replication-controller': [
    'get list update watch | core | replicationcontrollers',
    'update | core | replicationcontrollers/finalizers replicationcontrollers/status',
    'create delete list patch watch | core | pods',
    EVENTS,
  ],
  'resource-claim-controller': [
    `${READ} | core | pods`,
    'patch update | core | pods/status',
    'update | core | pods/finalizers',
    'create delete get list patch update watch | resource.k8s.io | resourceclaims',
    'patch update | resource.k8s.io | resourceclaims/binding resourceclaims/status',
    EVENTS,
  ],
  'resourcequota-controller': ['list watch | * | *', 'update | core | resourcequotas/status', EVENTS],
  'root-ca-cert-publisher': ['create update | core | configmaps', EVENTS],
  'service-account-controller': ['create | core | serviceaccounts', EVENTS],
  'route-controller': ['list watch | core | nodes', 'patch | core | nodes/status', EVENTS],
  'selinux-warning-controller': [
    `${READ} | core | persistentvolumeclaims persistentvolumes pods`,
    `${READ} | storage.k8s.io | csidrivers`,
    EVENTS,
  ],
  'service-cidrs-controller': [
    'get list patch update watch | networking.k8s.io | servicecidrs',
    'patch update | networking.k8s.io | servicecidrs/finalizers servicecidrs/status',
    `${READ} | networking.k8s.io | ipaddresses`,
    EVENTS,
  ],
  'service-controller': [
    `${READ} | core | services`,
    'patch update | core | services/status',
    'list watch | core | nodes',
    EVENTS,
  ],
  'statefulset-controller': [
    'list watch | core | pods',
    `${READ} | apps | statefulsets`,
    'update | apps | statefulsets/finalizers statefulsets/status',
    'create delete get patch update | core | pods',
    'update | core | pods/finalizers',
    'create delete get list patch update watch | apps | controllerrevisions',
    'create delete get list update watch | core | persistentvolumeclaims',
    EVENTS,
  ],
  'storage-version-migrator-controller': [
    'list patch | * | *',
    'get | apiextensions.k8s.io | customresourcedefinitions',
    'patch | apiextensions.k8s.io | customresourcedefinitions/status',
    'update | storagemigration.k8s.io | storageversionmigrations/status',
  ],
  'ttl-after-finished-controller': ['delete get list watch | batch | jobs', EVENTS],
  'ttl-controller': ['list patch update watch | core | nodes', EVENTS],
  'validatingadmissionpolicy-status-controller': [
    `${READ} | admissionregistration.k8s.io | validatingadmissionpolicies`,
    'get patch update | admissionregistration.k8s.io | validatingadmissionpolicies/status',
    EVENTS,
  ],
  'volumeattributesclass-protection-controller': [
    `${READ} | core | persistentvolumeclaims persistentvolumes`,
    'get list update watch | storage.k8s.io | volumeattributesclasses',
    EVENTS,
  ],
};

/** Parses lines of the tables. */
export function rulesOf(lines: readonly RuleLine[]): PolicyRule[] {
  return lines.map((line) => {
    const [verbs = [], second = [], resources, names] = line.split('|').map((part) => part.trim().split(' '));
    if (resources === undefined) return { nonResourceURLs: second, verbs };
    const apiGroups = second.map((group) => (group === 'core' ? '' : group));
    return { apiGroups, resources, ...(names && { resourceNames: names }), verbs };
  });
}

/** Makes a role or binding. @param namespace '' for those of the cluster */
export function rbacObject<T extends object>(kind: string, namespace: string, name: string, content: T, labels = {}) {
  const metadata = {
    name,
    ...(namespace === '' ? {} : { namespace }),
    labels: { 'kubernetes.io/bootstrapping': 'rbac-defaults', ...labels },
    annotations: { [AUTOUPDATE]: 'true' },
  };
  return { apiVersion: `${RBAC_GROUP}/v1`, kind, metadata, ...content };
}

export function bootstrapClusterRoles(): ClusterRole[] {
  const role = (name: string, content: Partial<ClusterRole>, labels = {}) =>
    rbacObject('ClusterRole', '', name, content, labels);
  const label = (part: string) => ({ [`${RBAC_GROUP}/aggregate-to-${part}`]: 'true' });
  return [
    ...Object.entries(PLAIN).map(([name, lines]) => role(name, { rules: rulesOf(lines) })),
    ...Object.entries(GATHERING).map(([name, { partOf }]) => {
      const aggregationRule = { clusterRoleSelectors: [{ matchLabels: label(name) }] };
      return role(name, { aggregationRule }, partOf && label(partOf));
    }),
    ...Object.entries(AGGREGATED).map(([part, lines]) =>
      role(`system:aggregate-to-${part}`, { rules: rulesOf(lines) }, label(part)),
    ),
    ...Object.entries(CONTROLLERS).map(([name, lines]) => role(`system:controller:${name}`, { rules: rulesOf(lines) })),
  ];
}

/** Names of the controllers that have a role and a service account in kube-system. */
export function controllerNames(): string[] {
  return Object.keys(CONTROLLERS);
}

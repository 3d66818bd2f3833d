import type { RuleLine } from './bootstrap-roles.js';

const locksByConfigMap = (name: string) => ['watch | core | configmaps', `get update | core | configmaps | ${name}`];
const ALL_LEASES = 'create get list update watch | coordination.k8s.io | leases';

/**
 * Rules that earlier releases stored in the default roles, and that grant more than Kubernetes does. A start removes a
 * rule only if it is exactly one of these, so the rules of administrators stay.
 */
export const WITHDRAWN_RULES: ReadonlyMap<string | undefined, readonly RuleLine[]> = new Map(
  Object.entries({
    'system:aggregate-to-edit': ['patch update | core | pods/ephemeralcontainers'],
    'system:controller:certificate-controller': ['approve sign | certificates.k8s.io | signers'],
    'system:controller:disruption-controller': ['get list watch | core | pods replicationcontrollers'],
    'system:controller:expand-controller': ['get | core | services'],
    'system:controller:legacy-service-account-token-cleaner': ['get | core | configmaps'],
    'system:controller:persistent-volume-binder': ['get list watch | core | nodes', 'get | core | services'],
    'system:kube-controller-manager': ['create delete get update | core | secrets serviceaccounts', ALL_LEASES],
    'system:kube-dns': ['list watch | discovery.k8s.io | endpointslices'],
    'system:kube-scheduler': [
      ALL_LEASES,
      'get list watch | storage.k8s.io | csidrivers csinodes csistoragecapacities storageclasses volumeattachments',
      'patch update | core | pods/status persistentvolumeclaims persistentvolumes',
    ],
    'system:persistent-volume-provisioner': ['create list patch update watch | core | events'],
    'system::leader-locking-kube-controller-manager': locksByConfigMap('kube-controller-manager'),
    'system::leader-locking-kube-scheduler': locksByConfigMap('kube-scheduler'),
  }),
);

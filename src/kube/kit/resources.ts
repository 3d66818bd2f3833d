/** Resources that Keel's controllers use. */
import type * as t from '../api/api-types.js';
import type { KubeObject } from '../api/object.js';
import type { Gvr } from './api.js';

/** @param group empty for core */
const gvr = <T extends KubeObject>(group: string, version: string, plural: string): Gvr<T> => ({
  group,
  version,
  plural,
});

export const PODS = gvr<t.Pod>('', 'v1', 'pods');
export const NODES = gvr<t.Node>('', 'v1', 'nodes');
export const NAMESPACES = gvr<t.Namespace>('', 'v1', 'namespaces');
export const SERVICES = gvr<t.Service>('', 'v1', 'services');
export const ENDPOINTS = gvr<t.Endpoints>('', 'v1', 'endpoints');
export const EVENTS = gvr<t.Event>('', 'v1', 'events');
export const CONFIG_MAPS = gvr<t.ConfigMap>('', 'v1', 'configmaps');
export const SECRETS = gvr<t.Secret>('', 'v1', 'secrets');
export const SERVICE_ACCOUNTS = gvr<t.ServiceAccount>('', 'v1', 'serviceaccounts');
export const PERSISTENT_VOLUMES = gvr<t.PersistentVolume>('', 'v1', 'persistentvolumes');
export const PERSISTENT_VOLUME_CLAIMS = gvr<t.PersistentVolumeClaim>('', 'v1', 'persistentvolumeclaims');
export const REPLICATION_CONTROLLERS = gvr<t.ReplicationController>('', 'v1', 'replicationcontrollers');
export const RESOURCE_QUOTAS = gvr<t.ResourceQuota>('', 'v1', 'resourcequotas');
export const DEPLOYMENTS = gvr<t.Deployment>('apps', 'v1', 'deployments');
export const REPLICA_SETS = gvr<t.ReplicaSet>('apps', 'v1', 'replicasets');
export const STATEFUL_SETS = gvr<t.StatefulSet>('apps', 'v1', 'statefulsets');
export const DAEMON_SETS = gvr<t.DaemonSet>('apps', 'v1', 'daemonsets');
export const CONTROLLER_REVISIONS = gvr<t.ControllerRevision>('apps', 'v1', 'controllerrevisions');
export const JOBS = gvr<t.Job>('batch', 'v1', 'jobs');
export const CRON_JOBS = gvr<t.CronJob>('batch', 'v1', 'cronjobs');
export const AUTOSCALERS = gvr<t.HorizontalPodAutoscaler>('autoscaling', 'v2', 'horizontalpodautoscalers');
export const DISRUPTION_BUDGETS = gvr<t.PodDisruptionBudget>('policy', 'v1', 'poddisruptionbudgets');
export const ENDPOINT_SLICES = gvr<t.EndpointSlice>('discovery.k8s.io', 'v1', 'endpointslices');
export const LEASES = gvr<t.Lease>('coordination.k8s.io', 'v1', 'leases');
export const STORAGE_CLASSES = gvr<t.StorageClass>('storage.k8s.io', 'v1', 'storageclasses');
export const VOLUME_ATTRIBUTES_CLASSES = gvr<t.VolumeAttributesClass>(
  'storage.k8s.io',
  'v1',
  'volumeattributesclasses',
);
export const RESOURCE_CLAIMS = gvr<t.ResourceV1ResourceClaim>('resource.k8s.io', 'v1', 'resourceclaims');
export const RESOURCE_CLAIM_TEMPLATES = gvr<t.ResourceClaimTemplate>('resource.k8s.io', 'v1', 'resourceclaimtemplates');
export const PRIORITY_CLASSES = gvr<t.PriorityClass>('scheduling.k8s.io', 'v1', 'priorityclasses');
export const INGRESSES = gvr<t.Ingress>('networking.k8s.io', 'v1', 'ingresses');
export const INGRESS_CLASSES = gvr<t.IngressClass>('networking.k8s.io', 'v1', 'ingressclasses');
export const NETWORK_POLICIES = gvr<t.NetworkPolicy>('networking.k8s.io', 'v1', 'networkpolicies');
export const CLUSTER_ROLES = gvr<t.ClusterRole>('rbac.authorization.k8s.io', 'v1', 'clusterroles');
export const POD_METRICS = gvr<t.PodMetrics>('metrics.k8s.io', 'v1beta1', 'pods');
export const NODE_METRICS = gvr<t.NodeMetrics>('metrics.k8s.io', 'v1beta1', 'nodes');
export const SIGNING_REQUESTS = gvr<t.CertificateSigningRequest>(
  'certificates.k8s.io',
  'v1',
  'certificatesigningrequests',
);

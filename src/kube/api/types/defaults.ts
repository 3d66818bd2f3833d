/**
 * Defaults of fields wherever their type occurs. Those that depend on other fields, or hold for one kind only, are in
 * the files of the kinds.
 */
import type { JsonValue } from '../object.js';
import type { Schema } from '../schema/schema.js';

const TABLE = `
core.v1/PodSpec: restartPolicy=Always dnsPolicy=ClusterFirst terminationGracePeriodSeconds=30 schedulerName=default-scheduler securityContext={}
core.v1/Container core.v1/EphemeralContainerCommon: terminationMessagePath=/dev/termination-log terminationMessagePolicy=File
core.v1/ContainerPort core.v1/ServicePort core.v1/EndpointPort networking.v1/NetworkPolicyPort: protocol=TCP
core.v1/Probe: timeoutSeconds=1 periodSeconds=10 successThreshold=1 failureThreshold=3
core.v1/HTTPGetAction: path=/ scheme=HTTP
core.v1/GRPCAction: service=
core.v1/ObjectFieldSelector: apiVersion=v1
core.v1/SecretVolumeSource core.v1/ConfigMapVolumeSource core.v1/ProjectedVolumeSource core.v1/DownwardAPIVolumeSource: defaultMode=420
core.v1/ServiceAccountTokenProjection: expirationSeconds=3600
core.v1/HostPathVolumeSource: type=
core.v1/ISCSIVolumeSource core.v1/ISCSIPersistentVolumeSource: iscsiInterface=default
core.v1/RBDVolumeSource core.v1/RBDPersistentVolumeSource: pool=rbd user=admin keyring=/etc/ceph/keyring
core.v1/ScaleIOVolumeSource core.v1/ScaleIOPersistentVolumeSource: storageMode=ThinProvisioned fsType=xfs
core.v1/AzureDiskVolumeSource: cachingMode=ReadWrite kind=Shared fsType=ext4 readOnly=false
core.v1/PersistentVolumeClaimSpec: volumeMode=Filesystem
core.v1/NamespaceStatus: phase=Active
core.v1/PersistentVolumeStatus core.v1/PersistentVolumeClaimStatus: phase=Pending
core.v1/Secret: type=Opaque
core.v1/ServiceSpec: type=ClusterIP sessionAffinity=None
core.v1/ReplicationControllerSpec apps.v1/ReplicaSetSpec: replicas=1
apps.v1/DeploymentSpec: replicas=1 revisionHistoryLimit=10 progressDeadlineSeconds=600
apps.v1/DeploymentStrategy apps.v1/DaemonSetUpdateStrategy: type=RollingUpdate
apps.v1/DaemonSetSpec: revisionHistoryLimit=10
apps.v1/StatefulSetSpec: replicas=1 podManagementPolicy=OrderedReady revisionHistoryLimit=10 persistentVolumeClaimRetentionPolicy={}
apps.v1/StatefulSetPersistentVolumeClaimRetentionPolicy: whenDeleted=Retain whenScaled=Retain
batch.v1/CronJobSpec: concurrencyPolicy=Allow suspend=false successfulJobsHistoryLimit=3 failedJobsHistoryLimit=1
batch.v1/PodFailurePolicyOnPodConditionsPattern: status=True
autoscaling.v1/HorizontalPodAutoscalerSpec autoscaling.v2/HorizontalPodAutoscalerSpec: minReplicas=1
discovery.v1/EndpointPort: protocol=TCP name=
networking.v1/IngressClassParametersReference: scope=Cluster
certificates.v1/PodCertificateRequestSpec: maxExpirationSeconds=86400
rbac.v1/RoleRef: apiGroup=rbac.authorization.k8s.io
resource.v1/DeviceToleration: operator=Equal
scheduling.v1/PriorityClass: preemptionPolicy=PreemptLowerPriority
storage.v1/StorageClass: reclaimPolicy=Delete volumeBindingMode=Immediate
storage.v1/CSIDriverSpec: attachRequired=true podInfoOnMount=false storageCapacity=false requiresRepublish=false seLinuxMount=false preventPodSchedulingIfMissing=false fsGroupPolicy=ReadWriteOnceWithFSType
admissionregistration.v1/MutatingWebhook admissionregistration.v1/ValidatingWebhook: failurePolicy=Fail matchPolicy=Equivalent namespaceSelector={} objectSelector={} timeoutSeconds=10
admissionregistration.v1/MutatingWebhook: reinvocationPolicy=Never
admissionregistration.v1/Rule: scope=*
admissionregistration.v1/ServiceReference apiregistration.v1/ServiceReference: port=443
admissionregistration.v1/ValidatingAdmissionPolicySpec admissionregistration.v1/MutatingAdmissionPolicySpec: failurePolicy=Fail
admissionregistration.v1/MatchResources: matchPolicy=Equivalent namespaceSelector={} objectSelector={}
`;

const texts = new Map<string, string>();
for (const line of TABLE.trim().split('\n')) {
  const [refs = '', fields = ''] = line.split(': ');
  for (const ref of refs.split(' ')) {
    for (const field of fields.split(' ')) {
      const at = field.indexOf('=');
      texts.set(`${ref}.${field.slice(0, at)}`, field.slice(at + 1));
    }
  }
}

/** @param ref `core.v1/PodSpec` */
export function defaultOf(ref: string, field: string, { type }: Schema): JsonValue | undefined {
  const text = texts.get(`${ref}.${field}`);
  return text === undefined || type === 'string' ? text : JSON.parse(text);
}

/** Fields in the table, as `core.v1/PodSpec.dnsPolicy`. */
export function defaultNames(): readonly string[] {
  return [...texts.keys()];
}

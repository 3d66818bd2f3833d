/** Built-in kinds, a line for each file. A function makes its kind with the settings of the server. */

export { validatingPolicyBindingKind, validatingPolicyKind } from './admissionregistration/admission-policy.js';
export { mutatingPolicyBindingKind, mutatingPolicyKind } from './admissionregistration/mutating-policy.js';
export { mutatingWebhookKind, validatingWebhookKind } from './admissionregistration/webhook-configuration.js';
export { customResourceDefinitionKind } from './apiextensions/custom-resource-definition.js';
export { apiServiceKind } from './apiregistration/api-service.js';
export { controllerRevisionKind } from './apps/controller-revision.js';
export { daemonSetKind } from './apps/daemon-set.js';
export { deploymentKind } from './apps/deployment.js';
export { replicaSetKind } from './apps/replica-set.js';
export { statefulSetKind } from './apps/stateful-set.js';
export {
  localSubjectAccessReviewKind,
  selfSubjectAccessReviewKind,
  selfSubjectReviewKind,
  selfSubjectRulesReviewKind,
  subjectAccessReviewKind,
  tokenReviewKind,
} from './authorization/access-review.js';
export { hpaKind, hpaV1Kind } from './autoscaling/horizontal-pod-autoscaler.js';
export { cronJobKind } from './batch/cron-job.js';
export { jobKind } from './batch/job.js';
export { certificateSigningRequestKind } from './certificates/certificate-signing-request.js';
export { clusterTrustBundleKind } from './certificates/cluster-trust-bundle.js';
export { podCertificateRequestKind } from './certificates/pod-certificate-request.js';
export { leaseKind } from './coordination/lease.js';
export { bindingKind } from './core/binding.js';
export { componentStatusKind } from './core/component-status.js';
export { configMapKind } from './core/config-map.js';
export { endpointSliceKind, endpointsKind } from './core/endpoints.js';
export { eventKind, newEventKind } from './core/event.js';
export { limitRangeKind } from './core/limit-range.js';
export { namespaceKind } from './core/namespace.js';
export { nodeKind } from './core/node.js';
export { persistentVolumeKind } from './core/persistent-volume.js';
export { persistentVolumeClaimKind } from './core/persistent-volume-claim.js';
export { podKind } from './core/pod/pod.js';
export { podTemplateKind } from './core/pod-template.js';
export { replicationControllerKind } from './core/replication-controller.js';
export { resourceQuotaKind } from './core/resource-quota.js';
export { secretKind } from './core/secret.js';
export { serviceKind } from './core/service/service.js';
export { serviceAccountKind } from './core/service-account.js';
export { flowSchemaKind, priorityLevelKind } from './flowcontrol/flow-control.js';
export { ingressClassKind, ingressKind } from './networking/ingress.js';
export { ipAddressKind, serviceCidrKind } from './networking/ip-address.js';
export { networkPolicyKind } from './networking/network-policy.js';
export { runtimeClassKind } from './node/runtime-class.js';
export { podDisruptionBudgetKind } from './policy/pod-disruption-budget.js';
export { clusterRoleKind, roleKind } from './rbac/role.js';
export { clusterRoleBindingKind, roleBindingKind } from './rbac/role-binding.js';
export { deviceClassKind } from './resource/device-class.js';
export { deviceTaintRuleKind } from './resource/device-taint.js';
export { resourceClaimKind, resourceClaimTemplateKind } from './resource/resource-claim.js';
export { resourceSliceKind } from './resource/resource-slice.js';
export { priorityClassKind } from './scheduling/priority-class.js';
export { csiDriverKind, csiNodeKind, csiStorageCapacityKind, volumeAttachmentKind } from './storage/csi.js';
export { storageClassKind, volumeAttributesClassKind } from './storage/storage-class.js';
export { storageVersionMigrationKind } from './storagemigration/storage-version-migration.js';

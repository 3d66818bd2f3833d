/** The parts of Kubernetes' API that Keel takes, and where it departs from the pinned release on purpose. */

/**
 * Go packages that become tables, whole. Alpha and beta versions are left out, and so are groups that Keel does not serve.
 * Where groups share a type's name, the earlier one keeps it in api-types.ts.
 */
export const PACKAGES = [
  'k8s.io/apimachinery/pkg/apis/meta/v1',
  'k8s.io/api/core/v1',
  'k8s.io/api/apps/v1',
  'k8s.io/api/batch/v1',
  'k8s.io/api/autoscaling/v1',
  'k8s.io/api/autoscaling/v2',
  'k8s.io/api/networking/v1',
  'k8s.io/api/rbac/v1',
  'k8s.io/api/policy/v1',
  'k8s.io/api/storage/v1',
  'k8s.io/api/scheduling/v1',
  'k8s.io/api/coordination/v1',
  'k8s.io/api/discovery/v1',
  'k8s.io/api/events/v1',
  'k8s.io/api/authentication/v1',
  'k8s.io/api/authorization/v1',
  'k8s.io/api/certificates/v1',
  'k8s.io/api/admissionregistration/v1',
  'k8s.io/api/node/v1',
  'k8s.io/api/flowcontrol/v1',
  'k8s.io/api/resource/v1',
  'k8s.io/api/storagemigration/v1',
  'k8s.io/api/scheduling/v1alpha3',
  'k8s.io/metrics/pkg/apis/metrics/v1beta1',
  'k8s.io/api/admission/v1',
  'k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1',
  'k8s.io/kube-aggregator/pkg/apis/apiregistration/v1',
];

/** Tables that have only these types, besides those that a field names. */
export const PARTIAL_TABLES = {
  // Discovery and Tables are written without a schema.
  'meta.v1': ['DeleteOptions', 'ListMeta', 'PartialObjectMetadata', 'Patch', 'Status'],
  // An alpha field of Jobs has types of this version.
  'scheduling.v1alpha3': [],
};

/** Types with a JSON form of their own, and their names in the tables. src/kube/api/types/special.ts has their schemas. */
export const OPAQUE_TYPES = new Map([
  ...[
    'meta.v1/Time',
    'meta.v1/MicroTime',
    'meta.v1/Duration',
    'meta.v1/FieldsV1',
    'resource/Quantity',
    'intstr/IntOrString',
    'runtime/RawExtension',
    'authentication.v1/ExtraValue',
    'authorization.v1/ExtraValue',
    'certificates.v1/ExtraValue',
  ].map((ref) => [ref, ref]),
  ['authentication.v1/AttestationValue', 'authentication.v1/ExtraValue'],
  ...['JSON', 'JSONSchemaPropsOrArray', 'JSONSchemaPropsOrBool', 'JSONSchemaPropsOrStringArray'].map((name) => [
    `apiextensions.v1/${name}`,
    `runtime/${name}`,
  ]),
]);

/** Fields that replace those of the pinned release. */
export const CHANGED_FIELDS = [
  // Keel omits these while they are empty; kube-apiserver prints null.
  ['apiextensions.v1/CustomResourceDefinitionStatus', '1 conditions CustomResourceDefinitionCondition*#type'],
  ['apiextensions.v1/CustomResourceDefinitionStatus', '3 storedVersions s*'],
];

/** Fields that are optional in input, but not in the TypeScript types: programs that use `keel/kube` read them unchecked. */
export const TYPED_AS_PRESENT = new Set([
  'admission.v1/AdmissionRequest.operation',
  'admission.v1/AdmissionRequest.uid',
  'admission.v1/AdmissionResponse.allowed',
  'admission.v1/AdmissionResponse.uid',
  'apps.v1/ControllerRevision.revision',
  'apps.v1/DaemonSetCondition.status',
  'apps.v1/DaemonSetCondition.type',
  'apps.v1/DeploymentCondition.status',
  'apps.v1/DeploymentCondition.type',
  'apps.v1/ReplicaSetCondition.status',
  'apps.v1/ReplicaSetCondition.type',
  'apps.v1/StatefulSetCondition.status',
  'apps.v1/StatefulSetCondition.type',
  'apps.v1/StatefulSetOrdinals.start',
  'apps.v1/StatefulSetSpec.serviceName',
  'apps.v1/StatefulSetStatus.availableReplicas',
  'authentication.v1/TokenRequestSpec.audiences',
  'authentication.v1/TokenRequestStatus.expirationTimestamp',
  'authentication.v1/TokenRequestStatus.token',
  'batch.v1/PodFailurePolicyOnPodConditionsPattern.status',
  'core.v1/ContainerImage.names',
  'core.v1/NodeRuntimeHandler.name',
  'core.v1/ProjectedVolumeSource.sources',
  'discovery.v1/EndpointSlice.endpoints',
  'flowcontrol.v1/FlowSchemaSpec.matchingPrecedence',
  'flowcontrol.v1/QueuingConfiguration.handSize',
  'flowcontrol.v1/QueuingConfiguration.queueLengthLimit',
  'flowcontrol.v1/QueuingConfiguration.queues',
  'flowcontrol.v1/ResourcePolicyRule.namespaces',
  'policy.v1/PodDisruptionBudgetStatus.currentHealthy',
  'policy.v1/PodDisruptionBudgetStatus.desiredHealthy',
  'policy.v1/PodDisruptionBudgetStatus.disruptionsAllowed',
  'policy.v1/PodDisruptionBudgetStatus.expectedPods',
  'rbac.v1/RoleRef.apiGroup',
  'scheduling.v1/PriorityClass.value',
  'storage.v1/CSINodeDriver.topologyKeys',
]);

/** Fields that are always shown, but optional in the TypeScript types: programs that use `keel/kube` leave them out. */
export const TYPED_AS_OPTIONAL = new Set(['apps.v1/ControllerRevision.data', 'storage.v1/CSINode.status']);

/** Members that Kubernetes has removed, by interface. They are not served, but programs that use `keel/kube` may name them. */
export const TYPED_ONLY = {
  NodeAllocatableResourceClaimStatus: 'resources?: Record<string, string>',
  PodStatusResult: 'apiVersion: string; kind: string; metadata: ObjectMeta; status: PodStatus',
};

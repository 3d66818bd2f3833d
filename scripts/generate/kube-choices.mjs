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
  'k8s.io/metrics/pkg/apis/metrics/v1beta1',
  'k8s.io/api/admission/v1',
  'k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1',
  'k8s.io/kube-aggregator/pkg/apis/apiregistration/v1',
];

/** The only types taken from meta/v1, besides those that a field names. Discovery and Tables are written without a schema. */
export const META_TYPES = ['DeleteOptions', 'ListMeta', 'PartialObjectMetadata', 'Patch', 'Status'];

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
  ...['JSON', 'JSONSchemaPropsOrArray', 'JSONSchemaPropsOrBool', 'JSONSchemaPropsOrStringArray'].map((name) => [
    `apiextensions.v1/${name}`,
    `runtime/${name}`,
  ]),
]);

/** Messages of later releases. Once the pinned release has one, that definition wins. */
export const NEWER_TYPES = `
admissionregistration.v1/ApplyConfiguration = 1 expression s
admissionregistration.v1/JSONPatch = 1 expression s
admissionregistration.v1/MutatingAdmissionPolicy = 1 metadata meta.v1/ObjectMeta; 2 spec MutatingAdmissionPolicySpec
admissionregistration.v1/MutatingAdmissionPolicyBinding = 1 metadata meta.v1/ObjectMeta; 2 spec MutatingAdmissionPolicyBindingSpec
admissionregistration.v1/MutatingAdmissionPolicyBindingSpec = 1 policyName s; 2 paramRef ParamRef?; 3 matchResources MatchResources?
admissionregistration.v1/MutatingAdmissionPolicySpec = 1 paramKind ParamKind?; 2 matchConstraints MatchResources?; 3 variables Variable*; 4 mutations Mutation*; 5 failurePolicy s?; 6 matchConditions MatchCondition*@name#name; 7 reinvocationPolicy s
admissionregistration.v1/Mutation = 2 patchType s!; 3 applyConfiguration ApplyConfiguration?; 4 jsonPatch JSONPatch?
`;

/** Fields that replace those of the pinned release. */
export const CHANGED_FIELDS = [
  // Keel omits these while they are empty; kube-apiserver prints null.
  ['apiextensions.v1/CustomResourceDefinitionStatus', '1 conditions CustomResourceDefinitionCondition*#type'],
  ['apiextensions.v1/CustomResourceDefinitionStatus', '3 storedVersions s*'],
];

/** Fields that are optional in input, but not in the TypeScript types: programs that use `keel/kube` read them unchecked. */
export const TYPED_AS_PRESENT = new Set([
  'apps.v1/StatefulSetOrdinals.start',
  'apps.v1/StatefulSetSpec.serviceName',
  'apps.v1/StatefulSetStatus.availableReplicas',
  'core.v1/ContainerImage.names',
  'core.v1/NodeRuntimeHandler.name',
  'core.v1/ProjectedVolumeSource.sources',
  'flowcontrol.v1/FlowSchemaSpec.matchingPrecedence',
  'flowcontrol.v1/QueuingConfiguration.handSize',
  'flowcontrol.v1/QueuingConfiguration.queueLengthLimit',
  'flowcontrol.v1/QueuingConfiguration.queues',
  'flowcontrol.v1/ResourcePolicyRule.namespaces',
  'storage.v1/CSINodeDriver.topologyKeys',
]);

/** Members of later releases, by interface. They are not served, but programs that use `keel/kube` may name them. */
export const TYPED_ONLY = {
  CSIDriverSpec: 'serviceAccountTokenInSecrets?: boolean; preventPodSchedulingIfMissing?: boolean',
  CustomResourceDefinitionCondition: 'observedGeneration?: number',
  CustomResourceDefinitionStatus: 'observedGeneration?: number',
  ImageVolumeStatus: 'imageRef?: string',
  ListMeta: 'shardInfo?: ShardInfo',
  NodeAllocatableResourceClaimStatus:
    'resourceClaimName: string; containers?: string[]; resources: Record<string, string>',
  NodeStatus: 'declaredFeatures?: string[]',
  PodCertificateProjection: 'userAnnotations?: Record<string, string>',
  PodSchedulingGroup: 'podGroupName?: string',
  PodSpec: 'schedulingGroup?: PodSchedulingGroup',
  PodStatus:
    'allocatedResources?: Record<string, string>; resources?: ResourceRequirements; nodeAllocatableResourceClaimStatuses?: NodeAllocatableResourceClaimStatus[]',
  ResourceHealth: 'message?: string',
  ShardInfo: 'selector: string',
  VolumeMountStatus: 'volumeStatus?: VolumeStatus',
  VolumeStatus: 'image?: ImageVolumeStatus',
};

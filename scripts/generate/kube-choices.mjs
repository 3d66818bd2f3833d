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

/**
 * Fields of later releases that Keel accepts and stores already, so that stored objects keep them: the message, the field,
 * and the field that it follows if it is not the last. Once the pinned release has one, that definition wins.
 */
export const NEWER_FIELDS = [
  ['meta.v1/ListMeta', '5 shardInfo ShardInfo?'],
  ['core.v1/Container', '25 restartPolicyRules ContainerRestartRule*', 'restartPolicy'],
  ['core.v1/EphemeralContainerCommon', '25 restartPolicyRules ContainerRestartRule*', 'restartPolicy'],
  ['core.v1/EnvVarSource', '5 fileKeyRef FileKeySelector?'],
  ['core.v1/NodeStatus', '14 declaredFeatures s*'],
  ['core.v1/PodSpec', '41 hostnameOverride s?'],
  ['core.v1/PodSpec', '43 schedulingGroup PodSchedulingGroup?'],
  ['core.v1/PodStatus', '18 extendedResourceClaimStatus PodExtendedResourceClaimStatus?'],
  ['core.v1/PodStatus', '19 allocatedResources {s,resource/Quantity}'],
  ['core.v1/PodStatus', '20 resources ResourceRequirements?'],
  ['core.v1/PodStatus', '21 nodeAllocatableResourceClaimStatuses NodeAllocatableResourceClaimStatus*'],
  ['core.v1/ResourceHealth', '6 message s?'],
  ['core.v1/VolumeMountStatus', '5 volumeStatus VolumeStatus?'],
  ['core.v1/VolumeProjection', '6 podCertificate PodCertificateProjection?'],
  ['storage.v1/CSIDriverSpec', '10 serviceAccountTokenInSecrets b?'],
  ['storage.v1/CSIDriverSpec', '11 preventPodSchedulingIfMissing b?'],
  ['apiextensions.v1/CustomResourceDefinitionCondition', '6 observedGeneration l'],
  ['apiextensions.v1/CustomResourceDefinitionStatus', '4 observedGeneration l'],
];

/** Messages of later releases, likewise. */
export const NEWER_TYPES = `
meta.v1/ShardInfo = 1 selector s!
core.v1/ContainerExtendedResourceRequest = 1 containerName s!; 2 resourceName s!; 3 requestName s!
core.v1/ContainerRestartRule = 1 action s; 2 exitCodes ContainerRestartRuleOnExitCodes?
core.v1/ContainerRestartRuleOnExitCodes = 1 operator s; 2 values i*#set
core.v1/FileKeySelector(atomic) = 1 volumeName s!; 2 path s!; 3 key s!; 4 optional b?
core.v1/ImageVolumeStatus = 1 imageRef s
core.v1/NodeAllocatableResourceClaimStatus = 1 resourceClaimName s!; 2 containers s*#set; 3 resources {s,resource/Quantity}!
core.v1/PodCertificateProjection = 1 signerName s; 2 keyType s; 3 maxExpirationSeconds i?; 4 credentialBundlePath s; 5 keyPath s; 6 certificateChainPath s; 7 userAnnotations {s,s}
core.v1/PodExtendedResourceClaimStatus = 1 requestMappings ContainerExtendedResourceRequest*!; 2 resourceClaimName s!
core.v1/PodSchedulingGroup = 1 podGroupName s?
core.v1/VolumeStatus = 1 image ImageVolumeStatus?
storage.v1/VolumeAttributesClass = 1 metadata meta.v1/ObjectMeta; 2 driverName s!; 3 parameters {s,s}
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

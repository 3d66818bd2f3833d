/** Possible values of fields of built-in types, for OpenAPI and `kubectl explain`. Validation has its own lists. */
const TABLE = `
Always IfNotPresent Never = core.v1/Container.imagePullPolicy core.v1/EphemeralContainerCommon.imagePullPolicy core.v1/ImageVolumeSource.pullPolicy
FallbackToLogsOnError File = core.v1/Container.terminationMessagePolicy core.v1/EphemeralContainerCommon.terminationMessagePolicy
SCTP TCP UDP = core.v1/ContainerPort.protocol core.v1/EndpointPort.protocol core.v1/PortStatus.protocol core.v1/ServicePort.protocol
SCTP TCP UDP = discovery.v1/EndpointPort.protocol networking.v1/IngressPortStatus.protocol networking.v1/NetworkPolicyPort.protocol
HTTP HTTPS = core.v1/HTTPGetAction.scheme
Localhost RuntimeDefault Unconfined = core.v1/AppArmorProfile.type core.v1/SeccompProfile.type
Active Terminating = core.v1/NamespaceStatus.phase
DoesNotExist Exists Gt In Lt NotIn = core.v1/NodeSelectorRequirement.operator
DoesNotExist Exists In NotIn = core.v1/ScopedResourceSelectorRequirement.operator
ReadOnlyMany ReadWriteMany ReadWriteOnce ReadWriteOncePod = core.v1/PersistentVolumeClaimSpec.accessModes core.v1/PersistentVolumeSpec.accessModes
Block Filesystem = core.v1/PersistentVolumeClaimSpec.volumeMode core.v1/PersistentVolumeSpec.volumeMode
Bound Lost Pending = core.v1/PersistentVolumeClaimStatus.phase
Available Bound Failed Pending Released = core.v1/PersistentVolumeStatus.phase
Delete Recycle Retain = core.v1/PersistentVolumeSpec.persistentVolumeReclaimPolicy storage.v1/StorageClass.reclaimPolicy
Immediate WaitForFirstConsumer = storage.v1/StorageClass.volumeBindingMode
Always OnRootMismatch = core.v1/PodSecurityContext.fsGroupChangePolicy
Default Unmasked = core.v1/SecurityContext.procMount
ClusterFirst ClusterFirstWithHostNet Default None = core.v1/PodSpec.dnsPolicy
Never PreemptLowerPriority = core.v1/PodSpec.preemptionPolicy scheduling.v1/PriorityClass.preemptionPolicy
Always Never OnFailure = core.v1/PodSpec.restartPolicy
Failed Pending Running Succeeded Unknown = core.v1/PodStatus.phase
BestEffort Burstable Guaranteed = core.v1/PodStatus.qosClass
Cluster Local = core.v1/ServiceSpec.externalTrafficPolicy core.v1/ServiceSpec.internalTrafficPolicy
PreferDualStack RequireDualStack SingleStack = core.v1/ServiceSpec.ipFamilyPolicy
ClientIP None = core.v1/ServiceSpec.sessionAffinity
ClusterIP ExternalName LoadBalancer NodePort = core.v1/ServiceSpec.type
NoExecute NoSchedule PreferNoSchedule = core.v1/Taint.effect core.v1/Toleration.effect
Equal Exists = core.v1/Toleration.operator
Honor Ignore = core.v1/TopologySpreadConstraint.nodeAffinityPolicy core.v1/TopologySpreadConstraint.nodeTaintsPolicy
DoNotSchedule ScheduleAnyway = core.v1/TopologySpreadConstraint.whenUnsatisfiable
Bidirectional HostToContainer None = core.v1/VolumeMount.mountPropagation
Equivalent Exact = admissionregistration.v1/MutatingWebhook.matchPolicy admissionregistration.v1/ValidatingWebhook.matchPolicy
Fail Ignore = admissionregistration.v1/MutatingWebhook.failurePolicy admissionregistration.v1/ValidatingWebhook.failurePolicy
IfNeeded Never = admissionregistration.v1/MutatingWebhook.reinvocationPolicy
None NoneOnDryRun Some Unknown = admissionregistration.v1/MutatingWebhook.sideEffects admissionregistration.v1/ValidatingWebhook.sideEffects
OnDelete RollingUpdate = apps.v1/DaemonSetUpdateStrategy.type apps.v1/StatefulSetUpdateStrategy.type
Recreate RollingUpdate = apps.v1/DeploymentStrategy.type
OrderedReady Parallel = apps.v1/StatefulSetSpec.podManagementPolicy
Allow Forbid Replace = batch.v1/CronJobSpec.concurrencyPolicy
Indexed NonIndexed = batch.v1/JobSpec.completionMode
Failed TerminatingOrFailed = batch.v1/JobSpec.podReplacementPolicy
In NotIn = batch.v1/PodFailurePolicyOnExitCodesRequirement.operator
Count FailIndex FailJob Ignore = batch.v1/PodFailurePolicyRule.action
FQDN IPv4 IPv6 = discovery.v1/EndpointSlice.addressType
Exact ImplementationSpecific Prefix = networking.v1/HTTPIngressPath.pathType
Egress Ingress = networking.v1/NetworkPolicySpec.policyTypes
AlwaysAllow IfHealthyBudget = policy.v1/PodDisruptionBudgetSpec.unhealthyPodEvictionPolicy
`;

let words: ReadonlyMap<string, readonly string[]> | undefined;

function all(): ReadonlyMap<string, readonly string[]> {
  words ??= new Map(
    TABLE.trim()
      .split('\n')
      .flatMap((line) => {
        const [values = '', fields = ''] = line.split(' = ');
        return fields.split(' ').map((field) => [field, values.split(' ')] as const);
      }),
  );
  return words;
}

/** @param ref `core.v1/ServiceSpec` */
export function enumOf(ref: string, field: string): readonly string[] | undefined {
  return all().get(`${ref}.${field}`);
}

/** Fields in the table, as `core.v1/ServiceSpec.type`. */
export function enumNames(): readonly string[] {
  return [...all().keys()];
}

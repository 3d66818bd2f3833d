# Valid values, where a type's own (`abc`, 1, the words of an enum, the required fields) are not. The first one fills objects.
# Keys: `field`, `Type.field` or `Type`; `field[]` stands for the items of a list.
ip: [192.0.2.1]
hostIP: [192.0.2.1]
podIP: [192.0.2.1]
cidr: [192.0.2.0/24]
host: [a.example.com]
apiGroup: [example.com]
apiVersion: [example.com/v1]
kind: [Thing]
status: ["True", "False", Unknown]
reason: [Because]
generateName: [generated-]
finalizers[]: [example.com/abc, orphan, foregroundDeletion, kubernetes]
nameservers[]: [192.0.2.1]
externalIPs[]: [192.0.2.1]
ipFamilies[]: [IPv4, IPv6]
ipMode: [VIP, Proxy]
expirationSeconds: [3600]
expression: ["true"]
mountPath: [/abc]
devicePath: [/dev/abc]
serviceAccount: [fixture]
serviceAccountName: [fixture]
priorityClassName: [fixture]
runtimeClassName: [fixture]
timeZone: [Europe/Paris]
managedBy: [example.com/abc]
trafficDistribution: [PreferClose, PreferSameZone, PreferSameNode]
supplementalGroupsPolicy: [Merge, Strict]
seLinuxChangePolicy: [Recursive, MountOption]
recursiveReadOnly: [Disabled, IfPossible, Enabled]
stopSignal: [SIGTERM]
selectPolicy: [Max, Min, Disabled]
whenDeleted: [Retain, Delete]
whenScaled: [Retain, Delete]
fsGroupPolicy: [File, None, ReadWriteOnceWithFSType]
volumeLifecycleModes[]: [Persistent, Ephemeral]
operations[]: [CREATE, UPDATE, DELETE, CONNECT, "*"]
validationActions[]: [Deny, Warn, Audit]
parameterNotFoundAction: [Deny, Allow]
scopes[]:
  [
    Terminating,
    NotTerminating,
    BestEffort,
    NotBestEffort,
    PriorityClass,
    CrossNamespacePodAffinity,
    VolumeAttributesClass,
  ]
ObjectMeta.namespace: [differential]
ObjectMeta.managedFields:
  [
    [{}],
    [
      {
        manager: abc,
        operation: Update,
        apiVersion: v1,
        fieldsType: FieldsV1,
        fieldsV1: { "f:metadata": { "f:labels": {} } },
      },
    ],
  ]
LabelSelector: [{ matchLabels: { app: web } }]
LabelSelectorRequirement: [{ key: app, operator: In, values: [web] }]
LabelSelectorRequirement.operator: [In, NotIn, Exists, DoesNotExist]
FieldSelectorRequirement: [{ key: spec.nodeName, operator: In, values: [abc] }]
NodeSelectorTerm: [{ matchExpressions: [{ key: zone, operator: In, values: [a] }] }]
NodeSelectorTerm.matchFields: [[{ key: metadata.name, operator: In, values: [abc] }]]
Toleration: [{ key: abc, operator: Exists, effect: NoExecute }]
Container: [{ name: added, image: "nginx:1" }]
Container.restartPolicy: [Always, Never, OnFailure]
ContainerRestartRule: [{ action: Restart, exitCodes: { operator: In, values: [1] } }]
ContainerResizePolicy:
  [{ resourceName: cpu, restartPolicy: NotRequired }, { resourceName: memory, restartPolicy: RestartContainer }]
EnvFromSource: [{ configMapRef: { name: abc } }]
ObjectFieldSelector: [{ fieldPath: metadata.name }, { fieldPath: status.podIPs }, { fieldPath: "metadata.labels['a']" }]
ResourceFieldSelector: [{ resource: limits.cpu, containerName: main }]
ConfigMapKeySelector: [{ name: abc, key: abc }]
SecretKeySelector: [{ name: abc, key: abc }]
ConfigMapEnvSource: [{ name: abc }]
SecretEnvSource: [{ name: abc }]
ConfigMapVolumeSource: [{ name: abc }]
ConfigMapProjection: [{ name: abc }]
SecretProjection: [{ name: abc }]
SecretVolumeSource: [{ secretName: abc }]
LocalObjectReference: [{ name: abc }]
SecretReference: [{ name: abc, namespace: abc }]
DownwardAPIVolumeFile: [{ path: abc, fieldRef: { fieldPath: metadata.name } }]
Probe: [{ tcpSocket: { port: 80 } }]
LifecycleHandler: [{ exec: { command: [abc] } }]
ExecAction: [{ command: [abc] }]
SeccompProfile: [{ type: RuntimeDefault }, { type: Localhost, localhostProfile: abc }]
AppArmorProfile: [{ type: RuntimeDefault }, { type: Localhost, localhostProfile: abc }]
PodOS.name: [linux, windows]
PodDNSConfigOption: [{ name: ndots }]
PodResourceClaim: [{ name: abc, resourceClaimName: abc }]
HostPathVolumeSource.type: [Directory, FileOrCreate]
EmptyDirVolumeSource.medium: [Memory, HugePages]
NFSVolumeSource.path: [/abc]
ISCSIVolumeSource.iqn: ["iqn.2001-04.com.example:abc"]
ISCSIPersistentVolumeSource.iqn: ["iqn.2001-04.com.example:abc"]
FCVolumeSource: [{ wwids: [abc] }]
FlockerVolumeSource: [{ datasetName: abc }]
QuobyteVolumeSource.registry: ["a.example.com:80"]
AzureDiskVolumeSource: [{ diskName: abc, diskURI: "https://a.example.com/abc" }]
ImageVolumeSource: [{ reference: abc }]
ClusterTrustBundleProjection: [{ path: ca, signerName: example.com/abc }, { path: ca, name: "example.com:abc:first" }]
PodCertificateProjection: [{ signerName: example.com/abc, keyType: ED25519, credentialBundlePath: identity }]
PodCertificateProjection.maxExpirationSeconds: [3600]
DeviceClassSpec.extendedResourceName: [example.com/gpu]
CSIDriverSpec.nodeAllocatableUpdatePeriodSeconds: [10]
declaredFeatures[]: [Feature, Feature/part]
EphemeralVolumeSource:
  [{ volumeClaimTemplate: { spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } } } }]
PersistentVolumeClaimSpec: [{ accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }]
PersistentVolumeSpec: [{ accessModes: [ReadWriteOnce], csi: { driver: abc, volumeHandle: abc } }]
VolumeNodeAffinity: [{ required: { nodeSelectorTerms: [{ matchExpressions: [{ key: zone, operator: Exists }] }] } }]
PodFailurePolicyRule: [{ action: Ignore, onExitCodes: { operator: In, values: [1] } }]
SuccessPolicyRule: [{ succeededCount: 1 }, { succeededIndexes: "0" }]
HPAScalingPolicy.type: [Pods, Percent]
MetricTarget: [{ type: AverageValue, averageValue: "1" }]
NodeAddress.type: [InternalIP, Hostname]
LimitRangeItem.type: [Container, Pod, PersistentVolumeClaim, example.com/abc]
Secret.type:
  [
    Opaque,
    kubernetes.io/service-account-token,
    kubernetes.io/dockercfg,
    kubernetes.io/dockerconfigjson,
    kubernetes.io/basic-auth,
    kubernetes.io/ssh-auth,
    kubernetes.io/tls,
  ]
ScopedResourceSelectorRequirement.scopeName:
  [PriorityClass, Terminating, BestEffort, CrossNamespacePodAffinity, VolumeAttributesClass]
Subject.kind: [User, Group, ServiceAccount]
RoleRef.kind: [Role, ClusterRole]
Event.type: [Normal, Warning]
LeaseSpec.strategy: [OldestEmulationVersion, example.com/abc]
IngressClassParametersReference.scope: [Namespace, Cluster]
RuleWithOperations.scope: [Namespaced, Cluster, "*"]
WebhookClientConfig.url: ["https://127.0.0.1:1/abc", "http://127.0.0.1:1", "https://a:b@127.0.0.1:1/?c#d"]
PriorityLevelConfigurationSpec.type: [Limited, Exempt]
LimitResponse.type: [Queue, Reject]
FlowDistinguisherMethod.type: [ByUser, ByNamespace]
CertificateSigningRequestCondition.type: [abc, Approved, Denied, Failed]
CertificateSigningRequestSpec.signerName:
  [example.com/abc, kubernetes.io/kube-apiserver-client, kubernetes.io/kubelet-serving, kubernetes.io/legacy-unknown]

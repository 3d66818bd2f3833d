/** Differences from kube-apiserver that are there on purpose. */

export interface Known {
  /** Matches `Kind step => class: detail`, a line of the report. */
  readonly line: RegExp;
  readonly reason: string;
}

export const KNOWN: readonly Known[] = [
  {
    line: /^DefaultRoles .*=> stricter: ClusterRole \/system:(kube-scheduler|controller:\S+) \w+ \S+\.extensions$/,
    reason: 'No server has served the group `extensions` since Kubernetes 1.22, so controllers get no grants on it.',
  },
  {
    line: /^DefaultRoles .*=> allows: ClusterRoleBinding \/(system:kubelet-api-admin \S+ User:\/kube-apiserver-kubelet-client|\S+:selfnodeclient \S+ Group:\/system:nodes)$/,
    reason: 'Keel also does the work of `kubeadm init`, which makes these two bindings under other names.',
  },
  {
    line: /^Access .*=> stricter: \w+ \S+admissionpolicies\/ .*\[422 .* spec.paramKind: Forbidden/,
    reason:
      'Keel checks the author of a policy at every change of its spec. A role for the parameters named `*` is not enough.',
  },
  {
    line: /^Access .*=> stricter: \w+ \/nodes\/proxy .*\[403 .* is not allowed to modify node /,
    reason: 'Keel lets no node write to another node through its proxy, even if a role allows that.',
  },
  {
    line: /^Access .*=> fails: \w+ \S+rolebindings\/ where the judge says forbidden \[422 .* roleRef: .*immutable/,
    reason:
      'Both servers refuse a change of roleRef. kube-apiserver first asks whether the user may bind the new role.',
  },
  {
    line: /^Access .*"exists":false.*"patch":"apply".*=> fails: patch \S+admissionpolicies\/status .*\[404 /,
    reason: 'kube-apiserver creates a missing policy for an apply to its status. Keel creates through no subresource.',
  },
  {
    line: /^Access .*=> fails: \w+ \S+resourceclaims\/status where the judge says forbidden \[422 /,
    reason:
      'Both servers refuse an invalid status of a claim. kube-apiserver also names the permissions that it would take.',
  },
  {
    line: /=> (accepts: 0 |code: .*, not 0 )/,
    reason: 'kube-apiserver panics and drops the connection; Keel answers.',
  },
  {
    line: /=> code: 4\d\d \w+, not 500 /,
    reason:
      'kube-apiserver answers some faults of the client with 500, such as a patch that does not fit the type. Keel says 4xx.',
  },
  {
    line: /=> object: \S+ is (absent|\[\]), not null$|=> managed: \S+\.f:(topologyKeys|names|apiGroup|service|secretNamespace|namespaces|sources|currentMetrics|conditions|storedVersions|requestMappings|podFailurePolicy\.(f:rules|\.)) is absent, not \{\}$/,
    reason:
      'Go prints some empty lists and pointers as null, and gives them an owner. Keel leaves them out, which clients read alike.',
  },
  {
    line: /( = (\[\]|\{\}|""|null)|\.(0|app|abc|cpu) = absent|,null\]) \(.*=> (managed: |object: .metadata.generation )/,
    reason:
      'Go tells an empty list or map from none, and counts the one for the other as a change. For Keel they are equal.',
  },
  {
    line: / metadata.(selfLink|resourceVersion) = .*=> object: .metadata.(selfLink|resourceVersion) /,
    reason: 'A dry run of kube-apiserver echoes a selfLink or version that a real write would drop or refuse.',
  },
  {
    line: /^\w+Review .*=> (managed: |object: .(metadata|spec.namespace|status.(authenticated|user|error|audiences|evaluationError|\w*[rR]esourceRules))\b)/,
    reason:
      'Reviews are not stored, so Keel tracks no fields in them. Their rules come in another order, a refused token says `authenticated: false`, and a selector that cannot be parsed is ignored without a note.',
  },
  {
    line: /^(FlowSchema|PriorityLevelConfiguration) .*=> (object: .(status.conditions|isNewVersion)|managed: .(api-priority|\w+\/\w+\/status)|table: .MissingPL)|^(FlowSchema|PriorityLevelConfiguration) create status\b.*=> managed: /,
    reason: 'Keel does not limit requests by these objects, and their status says so.',
  },
  {
    line: /^CertificateSigningRequest .*=> (managed: |object: .isNewVersion|refuses: 409)|^ServiceCIDR .*status.*=> managed: /,
    reason: 'Keel records the owners of fields as for other kinds; kube-apiserver tracks other parts of these two.',
  },
  {
    line: /clientConfig.service\b.*=> causes: \w+ \S+clientConfig.service.name(space)? FieldValueRequired/,
    reason:
      "kube-apiserver names the namespace of a webhook's Service where its name is missing, and the other way round.",
  },
  {
    line: /^Service .* spec.clusterIP\S* = "(192.0.02.1|::ffff:192.0.2.1|2001:DB8::1)" .*=> (causes|words): /,
    reason: 'Keel listens on cluster IPs, so it takes them in their canonical form only.',
  },
  {
    line: /^APIService (create|apply) .*=> object: .status.conditions is absent/,
    reason: 'A local APIService becomes available a moment after its creation, as others do.',
  },
  {
    line: /^Service update of nothing \(balanced\) => causes/,
    reason: 'A dry run of kube-apiserver does not see that a cluster IP is taken.',
  },
  {
    line: /^\w+ (update|patch|apply|status) metadata.generateName = .*=> refuses: 422 metadata.generateName/,
    reason: 'Keel checks a changed generateName in all kinds, kube-apiserver only in most.',
  },
  {
    line: /^\w+ status metadata.(generateName|deletionGracePeriodSeconds) = .*=> (object|managed|accepts): /,
    reason: 'Where /status keeps the labels and finalizers of a kind, Keel keeps the rest of the metadata too.',
  },
  {
    line: /^EndpointSlice .*(deprecatedTopology.*=> object: .metadata.generation|addressType = .*=> causes: adds endpoints)/,
    reason: 'A field that is dropped makes no new generation, and addresses are checked against a changed addressType.',
  },
  {
    line: /=> causes: lacks \S+ InternalError$/,
    reason: 'kube-apiserver adds an internal error to the cause that says what is wrong.',
  },
  {
    line: /=> object: \S*\.metadata\.creationTimestamp is null, not absent$/,
    reason:
      'Templates have `creationTimestamp: null`, as before Kubernetes 1.34: stored revisions of workloads have it too. So have new objects in reviews.',
  },
  {
    line: /^ResourceSlice .*=> object: .metadata.generation /,
    reason:
      'kube-apiserver compares alpha fields of devices with the stored object before it drops them. Keel drops them first.',
  },
  {
    line: /^ResourceClaim (update|patch|apply) spec\b.*=> causes: adds spec\./,
    reason: 'Both servers refuse any change of the spec of a claim. Keel also lists what is wrong in the new spec.',
  },
  {
    line: /^ResourceClaim\w* .*\.(firstAvailable|exactly)\b.*=> causes: lacks \S+\.(firstAvailable|exactly)\b/,
    reason:
      'Both servers refuse a request that has `exactly` and `firstAvailable`. kube-apiserver also checks some of their fields.',
  },
  {
    line: /\.restartPolicyRules(\.0 = absent| = \[\]) .*=> causes: lacks \S+\.restartPolicyRules FieldValueForbidden/,
    reason: 'kube-apiserver refuses an empty list of restart rules in an ephemeral container. For Keel it is no list.',
  },
  {
    line: /\.ephemeralContainers\.0\.resources\.(limits|requests)( = \{\}|\.\w+ = absent) .*=> causes: lacks \S+\.resources FieldValueForbidden/,
    reason: 'kube-apiserver rejects an empty map of resources in an ephemeral container. For Keel it is no map.',
  },
  {
    line: /\.volumeClaimTemplate\.metadata\.(ownerReferences|managedFields|finalizers)( = \[\]|\.0 = absent) .*=> (accepts: |causes: lacks \S+\.volumeClaimTemplate\.metadata\.\1 FieldValueForbidden$)/,
    reason:
      'kube-apiserver rejects these lists in the template of an ephemeral volume even if they are empty. Keel drops an empty one.',
  },
  {
    line: /^(ResourceSlice|DeviceTaintRule) update \S+\.(timeAdded = "\S+\.\d+\S+"|validRange\.\w+ = "1024Mi") .*=> (managed: |object: .metadata.generation )/,
    reason:
      'kube-apiserver compares a time or an amount as it was sent, although it stores the shortened form. Keel compares what it stores, and sees no change.',
  },
  {
    line: /^(CSINode \w+ status\b|Pod .* status.nodeAllocatableResourceClaimStatuses\b).*=> managed: /,
    reason: 'Both servers drop these alpha fields, and record different owners of them.',
  },
  {
    line: / metadata.managedFields = .*=> managed: .abc\/Update\/ is .*, not absent$/,
    reason: 'kube-apiserver drops an entry of managedFields whose apiVersion is not one of the kind. Keel keeps it.',
  },
  {
    line: /^ResourceClaim .*\.adminAccess = true .*=> causes: lacks /,
    reason: 'Admin access that the namespace does not allow is refused before the rest is validated.',
  },
  {
    line: /^\w+ (apply again|write back) .*=> object: .isNewVersion is false, not true/,
    reason: 'kube-apiserver may write an object again only for a new time in its managedFields. Keel does not.',
  },
  {
    line: /^ServiceAccount (create|update) secrets\b.*=> managed: .(third\/Update\/ is .*, not absent$|first\/Apply\/ is absent)/,
    reason: 'kube-apiserver records no owners if an item of a list lacks its key. Keel records the list as one field.',
  },
  {
    line: /^Pod create status.qosClass = .*=> object: .status.qosClass /,
    reason: 'kube-apiserver believes the class that a new pod claims. Keel derives it from the resources of the pod.',
  },
  {
    line: /^HorizontalPodAutoscaler \w+ status\b.*=> managed: .*autoscaling.alpha.kubernetes.io\/current-metrics/,
    reason: 'In v1 this annotation only shows the status of v2. Keel gives it no owner unless a client wrote it.',
  },
  {
    line: /^Sequence .*=> events: (MODIFIED Pod, )?DELETED Pod instead of \1MODIFIED Pod, DELETED Pod$/,
    reason: 'kube-apiserver marks a pod for deletion even if it removes the pod at once. Keel writes only once.',
  },
  {
    line: /^Sequence .*=> reviews: repeated by the judge without a change/,
    reason:
      'kube-apiserver asks again after that mark, after a stale read from its cache, and after some patches that change nothing.',
  },
  {
    line: /^Sequence .* delete the collection => object: .metadata.continue is absent, not ""$/,
    reason: 'kube-apiserver prints an empty continue token in lists of custom resources.',
  },
  {
    line: /^Sequence .* serviceaccounts\/token object => object: \S+ is absent, not /,
    reason: 'Keel shows admission a TokenRequest as it was sent. kube-apiserver fills in its defaults first.',
  },
];

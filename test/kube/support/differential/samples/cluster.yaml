{ apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: { name: high }, value: 1000 }
---
{ apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: { name: sandbox }, handler: runsc }
---
{
  apiVersion: storage.k8s.io/v1,
  kind: StorageClass,
  metadata: { name: fast },
  provisioner: example.com/disk,
  parameters: { a: b },
}
---
{ apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: { name: disk.example.com }, spec: {} }
---
{
  apiVersion: storage.k8s.io/v1,
  kind: CSINode,
  metadata: { name: worker },
  spec: { drivers: [{ name: disk.example.com, nodeID: worker }] },
}
---
{
  apiVersion: storage.k8s.io/v1,
  kind: CSIStorageCapacity,
  metadata: { name: fast },
  storageClassName: fast,
  capacity: 1Gi,
}
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttachment
metadata: { name: disk }
spec: { attacher: disk.example.com, nodeName: worker, source: { persistentVolumeName: disk } }
status: { attached: true }
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata: { name: team }
spec:
  priorityLevelConfiguration: { name: exempt }
  rules:
    - subjects:
        - { kind: User, user: { name: ann } }
        - { kind: Group, group: { name: team } }
        - { kind: ServiceAccount, serviceAccount: { name: robot, namespace: team } }
      resourceRules: [{ verbs: [get], apiGroups: [""], resources: [pods], namespaces: [team] }]
      nonResourceRules: [{ verbs: [get], nonResourceURLs: [/metrics] }]
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
metadata: { name: team }
spec: { type: Limited, limited: { limitResponse: { type: Queue, queuing: { queues: 32 } } } }
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: { name: v1.remote.example.com }
spec:
  {
    group: remote.example.com,
    version: v1,
    groupPriorityMinimum: 100,
    versionPriority: 10,
    service: { namespace: team, name: api },
  }
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: { name: judge }
webhooks:
  - name: a.example.com
    clientConfig: { service: { namespace: team, name: hook, path: /check } }
    rules: [{ operations: [CREATE], apiGroups: [example.com], apiVersions: [v1], resources: [things] }]
    sideEffects: None
    admissionReviewVersions: [v1]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: { name: editor }
webhooks:
  - {
      name: a.example.com,
      clientConfig: { url: "https://127.0.0.1:1/edit" },
      sideEffects: None,
      admissionReviewVersions: [v1],
    }

{
  apiVersion: v1,
  kind: ConfigMap,
  metadata: { name: plain, labels: { a: b }, annotations: { a: b } },
  data: { a: b },
  binaryData: { b: YWJj },
}
---
{ apiVersion: v1, kind: ConfigMap, metadata: { name: frozen }, immutable: true }
---
{ apiVersion: v1, kind: Secret, metadata: { name: plain }, data: { a: YWJj }, stringData: { b: c } }
---
{
  apiVersion: v1,
  kind: Secret,
  metadata: { name: tls },
  type: kubernetes.io/tls,
  immutable: true,
  data: { tls.crt: YWJj, tls.key: YWJj },
}
---
{ apiVersion: v1, kind: ServiceAccount, metadata: { name: robot }, secrets: [{ name: a }] }
---
apiVersion: v1
kind: Namespace
metadata: { name: team }
spec: { finalizers: [example.com/a] }
status: { phase: Active }
---
apiVersion: v1
kind: Node
metadata: { name: worker }
spec:
  {
    podCIDR: 10.244.0.0/24,
    podCIDRs: [10.244.0.0/24],
    providerID: "made://up",
    taints: [{ key: a, value: b, effect: NoSchedule }],
  }
status:
  capacity: { cpu: "4", pods: "110" }
  addresses: [{ type: InternalIP, address: 192.0.2.1 }]
  conditions: [{ type: Ready, status: "True" }]
---
apiVersion: v1
kind: LimitRange
metadata: { name: containers }
spec:
  limits:
    - {
        type: Container,
        min: { cpu: 100m },
        max: { cpu: "4" },
        default: { cpu: "2" },
        defaultRequest: { cpu: "1" },
        maxLimitRequestRatio: { cpu: "8" },
      }
    - { type: PersistentVolumeClaim, max: { storage: 1Gi } }
---
apiVersion: v1
kind: ResourceQuota
metadata: { name: scoped }
spec:
  hard: { pods: "10", requests.cpu: "2" }
  scopes: [NotTerminating]
  scopeSelector: { matchExpressions: [{ scopeName: PriorityClass, operator: In, values: [high] }] }
status: { hard: { pods: "10", requests.cpu: "2" }, used: { pods: "1", requests.cpu: "0" } }
---
apiVersion: v1
kind: Event
metadata: { name: old }
involvedObject: { kind: Pod, namespace: differential, name: web }
reason: Pulled
message: Pulled the image
type: Normal
source: { component: kubelet }
---
apiVersion: v1
kind: Event
metadata: { name: new }
involvedObject: { kind: Pod, namespace: differential, name: web }
eventTime: "2024-01-01T00:00:00.000000Z"
action: Pull
reportingComponent: example.com/kubelet
reportingInstance: worker
reason: Pulled
series: { count: 2, lastObservedTime: "2024-01-01T00:00:01.000000Z" }
---
apiVersion: events.k8s.io/v1
kind: Event
metadata: { name: newest }
regarding: { kind: Pod, namespace: differential, name: web }
eventTime: "2024-01-01T00:00:00.000000Z"
action: Pull
reportingController: example.com/kubelet
reportingInstance: worker
reason: Pulled
type: Normal
series: { count: 2, lastObservedTime: "2024-01-01T00:00:01.000000Z" }
---
{ apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: { name: leader }, spec: { holderIdentity: ann } }
---
{ apiVersion: v1, kind: Binding, metadata: { name: nobody }, target: { kind: Node, name: worker } }

# Objects in place of the samples of their kinds. None has an address that a server could dial.
{ apiVersion: v1, kind: LimitRange, metadata: { name: limits }, spec: { limits: [] } }
---
{ apiVersion: v1, kind: ResourceQuota, metadata: { name: quota }, spec: {} }
---
{ apiVersion: v1, kind: Node, metadata: { name: worker } }
---
{ apiVersion: v1, kind: Service, metadata: { name: headless }, spec: { clusterIP: None, ports: [{ port: 80 }] } }
---
{ apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, metadata: { name: editor } }
---
{ apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: { name: judge } }
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: { name: v1.local.example.com }
spec: { group: local.example.com, version: v1, groupPriorityMinimum: 100, versionPriority: 10 }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: reader }
rules: [{ apiGroups: [""], resources: [pods], verbs: [get] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: reader }
roleRef: { kind: ClusterRole, name: reader }
subjects: [{ kind: Group, name: team }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: reader }
roleRef: { kind: Role, name: reader }
subjects: [{ kind: Group, name: team }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: cluster-reader }
roleRef: { kind: ClusterRole, name: reader }
subjects: [{ kind: Group, name: team }]
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: { name: allocated }
spec: { devices: { requests: [{ name: one, exactly: { deviceClassName: gpu } }] } }
status:
  allocation:
    nodeSelector: { nodeSelectorTerms: [{ matchFields: [{ key: metadata.name, operator: In, values: [a] }] }] }
    devices:
      results:
        - { request: one, driver: gpu.example.com, pool: p, device: gpu-0 }
        - { request: one, driver: net.example.com, pool: p, device: net-0 }
  devices: [{ driver: net.example.com, pool: p, device: net-0 }]

{
  apiVersion: rbac.authorization.k8s.io/v1,
  kind: Role,
  metadata: { name: reader },
  rules: [{ apiGroups: [""], resources: [pods], verbs: [get] }],
}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: "team:reader" }
rules: [{ nonResourceURLs: [/metrics], verbs: [get] }]
aggregationRule: { clusterRoleSelectors: [{ matchLabels: { team: a } }] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: reader }
roleRef: { kind: Role, name: reader }
subjects: [{ kind: ServiceAccount, name: robot }, { kind: User, name: ann }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: reader }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view }
subjects: [{ kind: ServiceAccount, name: robot, namespace: team }, { kind: Group, name: team }]
---
apiVersion: certificates.k8s.io/v1
kind: CertificateSigningRequest
metadata: { name: ann }
spec:
  signerName: example.com/people
  usages: [client auth]
  request: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlISU1IQUNBUUF3RGpFTU1Bb0dBMVVFQXd3RFlXNXVNRmt3RXdZSEtvWkl6ajBDQVFZSUtvWkl6ajBEQVFjRApRZ0FFZWVVbmNqVzJkV3BNblV2N09IaXV0b21NMzhYdk5ZaHVjMTRGNkcwd2gyQUlIaUNrRzZhSndVQ0FRKzh5CnNWa3RrbllZVHVDdWplK0pFZ1BBMmEyS1lhQUFNQW9HQ0NxR1NNNDlCQU1DQTBnQU1FVUNJUUR1UWZNWHBEYWsKeUhxMEsrSVNkQWdHMWplY3FyMWpjVXU3RmJxS01JK2VLUUlnVkxlSlBVZFhDaThwMDArbEMvVUQ1dm5WQ1Z0VQozTmhkZmFLRlZoYW9kT2c9Ci0tLS0tRU5EIENFUlRJRklDQVRFIFJFUVVFU1QtLS0tLQo=
status: { conditions: [{ type: Seen, status: "True" }] }
---
{ apiVersion: authentication.k8s.io/v1, kind: TokenReview, metadata: { name: "" }, spec: { token: wrong } }
---
{ apiVersion: authentication.k8s.io/v1, kind: SelfSubjectReview, metadata: { name: "" } }
---
{
  apiVersion: authorization.k8s.io/v1,
  kind: SubjectAccessReview,
  metadata: { name: "" },
  spec: { user: ann, resourceAttributes: { verb: get, resource: pods } },
}
---
{
  apiVersion: authorization.k8s.io/v1,
  kind: SelfSubjectAccessReview,
  metadata: { name: "" },
  spec: { nonResourceAttributes: { verb: get, path: /metrics } },
}
---
{
  apiVersion: authorization.k8s.io/v1,
  kind: LocalSubjectAccessReview,
  metadata: { name: "" },
  spec: { user: ann, resourceAttributes: { namespace: differential } },
}
---
{
  apiVersion: authorization.k8s.io/v1,
  kind: SelfSubjectRulesReview,
  metadata: { name: "" },
  spec: { namespace: differential },
}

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
---
apiVersion: certificates.k8s.io/v1
kind: ClusterTrustBundle
metadata: { name: "example.com:people:first" }
spec:
  signerName: example.com/people
  trustBundle: |
    -----BEGIN CERTIFICATE-----
    MIIBezCCASGgAwIBAgIUYZIdh4o2rXX6kLvedgaeDKf6xBAwCgYIKoZIzj0EAwIw
    EjEQMA4GA1UEAwwHZXhhbXBsZTAgFw0yNjEyMjYxNDU4MjNaGA8yMTI2MTIwMjE0
    NTgyM1owEjEQMA4GA1UEAwwHZXhhbXBsZTBZMBMGByqGSM49AgEGCCqGSM49AwEH
    A0IABA6pW8qDxcAZGk3WJejRM9I/GZ9XfP10MOj6XDbiVG7Hen0neFqar6ao3wsa
    OB3GIlS3x1io0wBzx9yqQR64vKGjUzBRMB0GA1UdDgQWBBQs2c0Obw7c7putTUhG
    /19h29hwOTAfBgNVHSMEGDAWgBQs2c0Obw7c7putTUhG/19h29hwOTAPBgNVHRMB
    Af8EBTADAQH/MAoGCCqGSM49BAMCA0gAMEUCIQCrttfNhT59HDXim/amD55InISP
    gzNV1QFvS0+20dZDngIgMzV2MyfQxMzxSMko+rkRAqGlhMEqfKW9i6Xd1tEZ//8=
    -----END CERTIFICATE-----
---
apiVersion: certificates.k8s.io/v1
kind: PodCertificateRequest
metadata: { name: web }
spec:
  signerName: example.com/people
  podName: web
  podUID: abc
  serviceAccountName: fixture
  serviceAccountUID: abc
  nodeName: worker
  nodeUID: abc
  stubPKCS10Request: MIG6MGICAQAwADBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABA6pW8qDxcAZGk3WJejRM9I/GZ9XfP10MOj6XDbiVG7Hen0neFqar6ao3wsaOB3GIlS3x1io0wBzx9yqQR64vKGgADAKBggqhkjOPQQDAgNIADBFAiA47OSsAg4ndr9Wn6oUNJt8/dxrNOwFBknra9upjh2VPQIhANJDeBkA73Y869TTnEUN1bq5x24kBwHJm4fZIApTk2QE
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: { name: label }
spec:
  reinvocationPolicy: Never
  matchConstraints:
    { resourceRules: [{ operations: [CREATE], apiGroups: [example.com], apiVersions: [v1], resources: [things] }] }
  mutations: [{ patchType: ApplyConfiguration, applyConfiguration: { expression: "Object{}" } }]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: { name: label }
spec: { policyName: label }
---
apiVersion: storagemigration.k8s.io/v1
kind: StorageVersionMigration
metadata: { name: things }
spec: { resource: { group: example.com, resource: things } }
status:
  resourceVersion: "7"
  conditions:
    [{ type: Succeeded, status: "True", reason: Done, message: done, lastTransitionTime: "2024-01-02T03:04:05Z" }]

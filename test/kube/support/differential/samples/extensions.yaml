apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: gadgets.example.com }
spec:
  group: example.com
  scope: Namespaced
  names: { plural: gadgets, kind: Gadget }
  versions:
    - name: v1
      served: true
      storage: true
      subresources: { scale: { specReplicasPath: .spec.size, statusReplicasPath: .status.size } }
      additionalPrinterColumns: [{ name: Size, type: integer, jsonPath: .spec.size }]
      selectableFields: [{ jsonPath: .spec.size }]
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              {
                type: object,
                properties: { size: { type: integer } },
                x-kubernetes-validations: [{ rule: self.size < 10 }],
              }
---
apiVersion: fixture.test/v1
kind: Widget
metadata: { name: red }
spec:
  {
    size: 2,
    color: red,
    owner: ann,
    note: a,
    port: 80,
    tags: [a],
    limits: { a: 1 },
    free: { a: b },
    parts: [{ name: a, spare: true }],
  }
status: { size: 1 }
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: { name: small }
spec:
  paramKind: { apiVersion: v1, kind: ConfigMap }
  matchConstraints:
    { resourceRules: [{ operations: [CREATE], apiGroups: [example.com], apiVersions: [v1], resources: [things] }] }
  validations: [{ expression: object.spec.size < 10 }]
  auditAnnotations: [{ key: size, valueExpression: string(object.spec.size) }]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: { name: small }
spec: { policyName: small, validationActions: [Deny], paramRef: { name: limits, parameterNotFoundAction: Deny } }

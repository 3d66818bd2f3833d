# Objects that both servers have before the samples are tried.
{ apiVersion: v1, kind: Namespace, metadata: { name: differential } }
---
{ apiVersion: v1, kind: ServiceAccount, metadata: { name: default } }
---
{ apiVersion: v1, kind: ServiceAccount, metadata: { name: fixture } }
---
{ apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: { name: fixture }, value: 1 }
---
{ apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: { name: fixture }, handler: runc }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: widgets.fixture.test }
spec:
  group: fixture.test
  scope: Namespaced
  names: { plural: widgets, kind: Widget }
  versions:
    - name: v1
      served: true
      storage: true
      subresources: { status: {} }
      additionalPrinterColumns: [{ name: Size, type: integer, jsonPath: .spec.size }]
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              required: [color]
              properties:
                size: { type: integer, format: int32, minimum: 0, maximum: 100, default: 3 }
                color: { type: string, enum: [red, other] }
                owner:
                  {
                    type: string,
                    maxLength: 20,
                    pattern: "^[a-z]+$",
                    x-kubernetes-validations: [{ rule: self == oldSelf }],
                  }
                note: { type: string, nullable: true }
                port: { x-kubernetes-int-or-string: true }
                tags: { type: array, items: { type: string }, x-kubernetes-list-type: set }
                limits: { type: object, additionalProperties: { type: integer } }
                free: { type: object, x-kubernetes-preserve-unknown-fields: true }
                parts:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    { type: object, required: [name], properties: { name: { type: string }, spare: { type: boolean } } }
            status: { type: object, properties: { size: { type: integer } } }

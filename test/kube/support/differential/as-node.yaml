# Objects for the requests of as-node.ts, in the order of their creation. The namespace is `nodes` unless one is given.
{ apiVersion: v1, kind: Namespace, metadata: { name: nodes } }
---
{
  apiVersion: rbac.authorization.k8s.io/v1,
  kind: ClusterRole,
  metadata: { name: granted-node },
  rules:
    [
      { verbs: [request-serviceaccounts-token-audience], apiGroups: [""], resources: [granted], resourceNames: [app] },
      {
        verbs: [request-serviceaccounts-podcertificate-signer],
        apiGroups: [certificates.k8s.io],
        resources: ["example.com:granted"],
      },
    ],
}
---
{
  apiVersion: rbac.authorization.k8s.io/v1,
  kind: ClusterRoleBinding,
  metadata: { name: granted-node },
  roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: granted-node },
  subjects: [{ kind: User, name: "system:node:granted" }],
}
---
{
  apiVersion: rbac.authorization.k8s.io/v1,
  kind: ClusterRoleBinding,
  metadata: { name: root-node },
  roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin },
  subjects: [{ kind: User, name: "system:node:root" }],
}
---
{ apiVersion: v1, kind: Node, metadata: { name: a, labels: { node-restriction.kubernetes.io/rack: one } } }
---
{ apiVersion: v1, kind: Node, metadata: { name: b } }
---
{ apiVersion: v1, kind: Node, metadata: { name: granted } }
---
{ apiVersion: v1, kind: Node, metadata: { name: root } }
---
{ apiVersion: v1, kind: ServiceAccount, metadata: { name: app }, automountServiceAccountToken: false }
---
{ apiVersion: v1, kind: ServiceAccount, metadata: { name: other }, automountServiceAccountToken: false }
---
{ apiVersion: v1, kind: Secret, metadata: { name: mounted } }
---
{ apiVersion: v1, kind: Secret, metadata: { name: in-env } }
---
{ apiVersion: v1, kind: Secret, metadata: { name: pull } }
---
{ apiVersion: v1, kind: Secret, metadata: { name: of-inline } }
---
{ apiVersion: v1, kind: Secret, metadata: { name: of-volume } }
---
{ apiVersion: v1, kind: Secret, metadata: { name: of-controller } }
---
{ apiVersion: v1, kind: Secret, metadata: { name: foreign } }
---
{ apiVersion: v1, kind: ConfigMap, metadata: { name: projected } }
---
{ apiVersion: v1, kind: ConfigMap, metadata: { name: foreign } }
---
{ apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: { name: a, namespace: kube-node-lease }, spec: {} }
---
{ apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: { name: b, namespace: kube-node-lease }, spec: {} }
---
{ apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: { name: a, namespace: nodes }, spec: {} }
---
{
  apiVersion: storage.k8s.io/v1,
  kind: CSIDriver,
  metadata: { name: tokens },
  spec: { tokenRequests: [{ audience: driver }] },
}
---
{
  apiVersion: storage.k8s.io/v1,
  kind: CSIDriver,
  metadata: { name: ebs.csi.aws.com },
  spec: { tokenRequests: [{ audience: driver }] },
}
---
{ apiVersion: storage.k8s.io/v1, kind: CSINode, metadata: { name: a }, spec: { drivers: [] } }
---
{
  apiVersion: storage.k8s.io/v1,
  kind: VolumeAttachment,
  metadata: { name: on-a },
  spec: { attacher: tokens, nodeName: a, source: { persistentVolumeName: disk } },
}
---
{
  apiVersion: resource.k8s.io/v1,
  kind: ResourceSlice,
  metadata: { name: on-a },
  spec: { driver: example.com, nodeName: a, pool: { name: p, resourceSliceCount: 1 } },
}
---
{ apiVersion: storage.k8s.io/v1, kind: CSINode, metadata: { name: b }, spec: { drivers: [] } }
---
{
  apiVersion: storage.k8s.io/v1,
  kind: VolumeAttachment,
  metadata: { name: on-b },
  spec: { attacher: tokens, nodeName: b, source: { persistentVolumeName: disk } },
}
---
{
  apiVersion: resource.k8s.io/v1,
  kind: ResourceSlice,
  metadata: { name: on-b },
  spec: { driver: example.com, nodeName: b, pool: { name: p, resourceSliceCount: 1 } },
}
---
{ apiVersion: resource.k8s.io/v1, kind: ResourceClaim, metadata: { name: named }, spec: {} }
---
{ apiVersion: resource.k8s.io/v1, kind: ResourceClaim, metadata: { name: made }, spec: {} }
---
{ apiVersion: resource.k8s.io/v1, kind: ResourceClaim, metadata: { name: extended }, spec: {} }
---
{ apiVersion: resource.k8s.io/v1, kind: ResourceClaim, metadata: { name: foreign }, spec: {} }
---
{
  apiVersion: v1,
  kind: PersistentVolume,
  metadata: { name: disk },
  spec:
    {
      capacity: { storage: 1Gi },
      accessModes: [ReadWriteOnce],
      claimRef: { namespace: nodes, name: data },
      csi:
        {
          driver: tokens,
          volumeHandle: h,
          nodeStageSecretRef: { namespace: nodes, name: of-volume },
          controllerPublishSecretRef: { namespace: nodes, name: of-controller },
        },
    },
}
---
{
  apiVersion: v1,
  kind: PersistentVolume,
  metadata: { name: older },
  spec:
    {
      capacity: { storage: 1Gi },
      accessModes: [ReadWriteOnce],
      claimRef: { namespace: nodes, name: ephemeral-v },
      awsElasticBlockStore: { volumeID: vol-1 },
    },
}
---
{
  apiVersion: v1,
  kind: PersistentVolumeClaim,
  metadata: { name: data },
  spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } }, volumeName: disk },
}
---
{
  apiVersion: v1,
  kind: PersistentVolumeClaim,
  metadata: { name: ephemeral-v },
  spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } }, volumeName: older },
}
---
{
  apiVersion: v1,
  kind: PersistentVolumeClaim,
  metadata: { name: foreign },
  spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } }, volumeName: disk },
}
---
{
  apiVersion: v1,
  kind: Pod,
  metadata: { name: mounts },
  spec:
    {
      nodeName: a,
      serviceAccountName: app,
      containers: [{ name: c, image: i, envFrom: [{ secretRef: { name: in-env } }] }],
      imagePullSecrets: [{ name: pull }],
      volumes:
        [
          { name: s, secret: { secretName: mounted } },
          {
            name: p,
            projected:
              {
                sources:
                  [
                    { configMap: { name: projected } },
                    { serviceAccountToken: { path: a } },
                    { serviceAccountToken: { path: b, audience: vault } },
                    {
                      podCertificate: { signerName: example.com/mounted, keyType: ECDSAP256, credentialBundlePath: c },
                    },
                  ],
              },
          },
        ],
    },
}
---
{
  apiVersion: v1,
  kind: Pod,
  metadata: { name: inline },
  spec:
    {
      nodeName: a,
      serviceAccountName: app,
      containers: [{ name: c, image: i }],
      volumes: [{ name: v, csi: { driver: tokens, nodePublishSecretRef: { name: of-inline } } }],
    },
}
---
{
  apiVersion: v1,
  kind: Pod,
  metadata: { name: claims },
  spec:
    {
      nodeName: a,
      serviceAccountName: app,
      containers: [{ name: c, image: i }],
      volumes:
        [
          { name: u, persistentVolumeClaim: { claimName: unknown } },
          { name: v, persistentVolumeClaim: { claimName: data } },
        ],
    },
}
---
{
  apiVersion: v1,
  kind: Pod,
  metadata: { name: ephemeral },
  spec:
    {
      nodeName: a,
      serviceAccountName: app,
      containers: [{ name: c, image: i }],
      volumes:
        [
          {
            name: v,
            ephemeral:
              {
                volumeClaimTemplate:
                  { spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } } },
              },
          },
        ],
    },
}
---
{
  apiVersion: v1,
  kind: Pod,
  metadata: { name: older },
  spec:
    {
      nodeName: a,
      serviceAccountName: app,
      containers: [{ name: c, image: i }],
      volumes: [{ name: v, awsElasticBlockStore: { volumeID: vol-2 } }],
    },
}
---
{
  apiVersion: v1,
  kind: Pod,
  metadata: { name: devices },
  spec:
    {
      nodeName: a,
      serviceAccountName: app,
      containers: [{ name: c, image: i }],
      resourceClaims: [{ name: named, resourceClaimName: named }, { name: made, resourceClaimTemplateName: t }],
    },
  status:
    {
      resourceClaimStatuses: [{ name: made, resourceClaimName: made }, { name: named, resourceClaimName: foreign }],
      extendedResourceClaimStatus:
        {
          resourceClaimName: extended,
          requestMappings: [{ containerName: c, resourceName: example.com/gpu, requestName: r }],
        },
    },
}
---
{
  apiVersion: v1,
  kind: Pod,
  metadata: { name: mirror, annotations: { kubernetes.io/config.mirror: x } },
  spec: { nodeName: a, containers: [{ name: c, image: i }], volumes: [{ name: v, configMap: { name: foreign } }] },
}
---
{
  apiVersion: v1,
  kind: Pod,
  metadata: { name: foreign },
  spec:
    {
      nodeName: b,
      serviceAccountName: other,
      containers: [{ name: c, image: i }],
      volumes:
        [{ name: s, secret: { secretName: foreign } }, { name: v, persistentVolumeClaim: { claimName: foreign } }],
    },
}
---
{
  apiVersion: v1,
  kind: Pod,
  metadata: { name: granted },
  spec: { nodeName: granted, serviceAccountName: app, containers: [{ name: c, image: i }] },
}
---
{
  apiVersion: v1,
  kind: Pod,
  metadata: { name: root },
  spec: { nodeName: root, serviceAccountName: app, containers: [{ name: c, image: i }] },
}

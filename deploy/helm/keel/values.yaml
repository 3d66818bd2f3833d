# The manual of this chart is docs/deploy/kubernetes.md. Values that Bitnami's etcd chart also has mean the same here.

# `image` is ignored, because parent charts point it at an etcd.
keelImage:
  repository: keel
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets. Those of global.imagePullSecrets are added.
  pullSecrets: []

# The number of members. Three survive the loss of one, and five the loss of two. 0 stops the cluster and keeps its data.
replicaCount: 1

# Objects are named RELEASE-etcd, or RELEASE if that contains "etcd". nameOverride replaces the word "etcd".
# The volumes are found by these names, so never change them in a release that has data.
nameOverride: ""
fullnameOverride: ""
namespaceOverride: ""
clusterDomain: cluster.local
# Whether the StatefulSet's selector has app.kubernetes.io/component. A release from Bitnami's charts 6 to 8 needs false.
selectByComponent: true
commonLabels: {}
commonAnnotations: {}

auth:
  # These values apply when a new cluster is bootstrapped. A cluster that has data keeps its users and passwords.
  rbac:
    # Creates the user root, and turns authentication on.
    create: true
    # The older name of `create`. Either one turns authentication on.
    enabled: false
    # The default is a random password. With `helm template` or Argo CD, give a password or a Secret.
    rootPassword: ""
    existingSecret: ""
    # The default is etcd-root-password.
    existingSecretPasswordKey: ""
  token:
    # false means simple tokens.
    enabled: true
    # jwt or simple. The default is jwt. `helm template` cannot keep a random key, so with it the default is simple unless you give a Secret.
    type: ""
    privateKey:
      existingSecret: ""
      filename: jwt-token.pem
    signMethod: RS256
    ttl: 10m
  # TLS for clients.
  client:
    secureTransport: false
    # Each member signs its own certificate, which nobody can verify.
    useAutoTLS: false
    # A Secret with the files below. Without it, the certificate comes from certManager.
    existingSecret: ""
    certFilename: cert.pem
    certKeyFilename: key.pem
    # If either of these two is set, clients need a certificate from the CA. The CA's file is ca.crt by default.
    enableAuthentication: false
    caFilename: ""
  # TLS between the members, with the same values.
  peer:
    # true or false. By default, a new cluster has TLS, and a cluster that has data stays as it is.
    # Without another source, the chart generates the certificate. `helm template` cannot keep one, so with it the default is false.
    secureTransport: ""
    # Asks for the generated certificate. Members that already run with self-signed ones keep those until replicaCount is 0.
    useAutoTLS: false
    # The Secret also needs the CA's file, since the members check each other's certificates even without enableAuthentication.
    existingSecret: ""
    certFilename: cert.pem
    certKeyFilename: key.pem
    enableAuthentication: false
    caFilename: ""
    # By default, a peer's certificate must cover the DNS name of the first pod. With this value, it must have this common name instead.
    allowedCommonName: ""

# Asks cert-manager for the certificate of each port that has secureTransport and no other source.
certManager:
  enabled: false
  # The issuer must provide ca.crt, as a CA or Vault issuer does.
  issuerRef:
    name: ""
    kind: Issuer
    group: cert-manager.io
  extraDnsNames: []

backup:
  # s3://BUCKET/PREFIX turns the continuous backup on.
  url: ""
  retention: 7d
  # Public keys from age-keygen, separated by commas.
  encryptTo: ""
  # Pods with empty volumes wait while the backup has keys. To start empty on purpose, give the histories that their log names.
  ignoreHistory: ""
  # A restore uses these settings too.
  s3:
    # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. For a role, use serviceAccount.annotations instead.
    existingSecret: ""
    # The URL of a server other than Amazon's.
    endpoint: ""
    region: ""

# Bootstraps the cluster from a backup if all its volumes are empty. A volume that has data is never changed.
restore:
  enabled: false
  # A backup or a snapshot file, as s3://BUCKET/PATH or as file:///PATH in extraVolumeMounts. The default is backup.url.
  url: ""
  # A time with its zone, such as 2026-12-26T17:00:00Z. The default is the newest state.
  time: ""
  # Which cluster's backup to use, if the URL has several. `keelutl backup list` shows their names.
  history: ""
  # A Secret with the private key of an encrypted backup. You can delete it after the restore.
  identitySecret: ""
  identitySecretKey: backup.key

# periodic keeps the history for a period of time, and revision keeps a number of revisions. A retention of 0 keeps all history.
autoCompactionMode: periodic
# adaptive keeps an hour, or less if the history would fill the quota. It implies defrag.enabled.
# auto means adaptive, except that data from Bitnami's chart keeps all history, as it did there.
autoCompactionRetention: auto
defrag:
  # Sets --auto-defrag, which needs no schedule.
  enabled: false
initialClusterToken: etcd-cluster-k8s
logLevel: info
# Any other flag, as in {name: ETCD_QUOTA_BACKEND_BYTES, value: "4294967296"}.
extraEnvVars: []
# The names of a ConfigMap and a Secret with more variables. They replace the chart's defaults, but not the values that you have changed,
# and not the chart's names, paths and URLs.
extraEnvVarsCM: ""
extraEnvVarsSecret: ""

# Kubernetes rejects changes of these values after the installation. The manual says how to grow a volume.
persistence:
  # With false, the data is lost when most pods are deleted at once.
  enabled: true
  # "-" means no class. global.storageClass overrides this value, and global.defaultStorageClass applies if both are empty.
  storageClass: ""
  accessModes: [ReadWriteOnce]
  # This holds the default quota of 2 GiB and the log.
  size: 8Gi
  selector: {}
  labels: {}
  annotations: {}

# The default is a request of 250m CPU, and a request and a limit of 1Gi of memory. A member sizes its caches from the limit.
resources: {}

# /livez needs no quorum, so the loss of two members does not restart the third.
livenessProbe:
  enabled: true
  initialDelaySeconds: 0
  periodSeconds: 10
  timeoutSeconds: 10
  successThreshold: 1
  failureThreshold: 6
# Without this probe, an update does not wait until a restarted member has caught up.
readinessProbe:
  enabled: true
  initialDelaySeconds: 0
  periodSeconds: 2
  timeoutSeconds: 5
  successThreshold: 1
  failureThreshold: 3

# Together, these two meet the restricted Pod Security Standard. On OpenShift, the IDs are left out.
# If neither names a user, a running release keeps its user, and a new one runs as root.
podSecurityContext:
  enabled: true
  runAsNonRoot: true
  runAsUser: 1001
  runAsGroup: 1001
  fsGroup: 1001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
containerSecurityContext:
  enabled: true
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
# For volumes that ignore fsGroup, such as hostPath and NFS: an init container runs chown as root.
volumePermissions:
  enabled: false
  # Set this too with `helm template` or Argo CD, or in a release that already runs Keel without that container.
  force: false

# soft prefers a separate node for each member, and hard requires it. `affinity` replaces the preset.
podAntiAffinityPreset: soft
affinity: {}
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}
updateStrategy: {}
extraVolumes: []
extraVolumeMounts: []
initContainers: []
sidecars: []
# More objects for the release.
extraDeploy: []

containerPorts:
  client: 2379
  peer: 2380
  # Serves the probes and /metrics, without TLS.
  metrics: 2381

# The Service for clients. It never has the peer port.
service:
  type: ClusterIP
  ports:
    client: 2379
  # The older name of that port, which parent charts use. It takes precedence.
  port: ""
  # This applies only to the types NodePort and LoadBalancer. clientPort is the older name.
  nodePorts: { client: "", clientPort: "" }
  # These are the Service's fields of the same names. clusterIP and loadBalancerClass cannot change later.
  clusterIP: ""
  externalIPs: []
  externalTrafficPolicy: ""
  loadBalancerIP: ""
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  sessionAffinity: ""
  sessionAffinityConfig: {}
  annotations: {}
  headless:
    annotations: {}

# The account has no permissions, and its token is not mounted.
serviceAccount:
  create: true
  name: ""
  annotations: {}

pdb:
  create: true
  # Without either, a drain evicts one member at a time.
  minAvailable: ""
  maxUnavailable: ""

networkPolicy:
  # true adds a policy with the values below, which opens the peer port to members only. false leaves all ports to your own policies.
  # By default, a release keeps the policy that it has, and members that check no certificates get one that closes only the peer port.
  # Those need true or false with `helm template`, and in a namespace that has another policy.
  enabled: ""
  # With false, clients need the label FULLNAME-client: "true", or must match the two selectors below.
  allowExternal: true
  ingressNSMatchLabels: {}
  ingressNSPodMatchLabels: {}
  extraIngress: []
  # With false, members reach only each other and DNS. A backup then needs extraEgress.
  allowExternalEgress: true
  extraEgress: []

metrics:
  # serviceMonitor and prometheusRule need the Prometheus operator, which may select them by labels.
  serviceMonitor:
    enabled: false
    interval: 30s
    additionalLabels: {}
  prometheusRule:
    enabled: false
    additionalLabels: {}
  # A ConfigMap for Grafana's sidecar. The dashboard shows all clusters, so turn it on in one release only.
  dashboard:
    enabled: false
    labels: { grafana_dashboard: "1" }

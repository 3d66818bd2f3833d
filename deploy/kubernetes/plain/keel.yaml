# Three members without TLS, in any namespace. See deploy/kubernetes/README.md.
apiVersion: v1
kind: Service
metadata:
  name: keel
  labels: { app.kubernetes.io/name: keel }
spec:
  selector: { app.kubernetes.io/name: keel }
  ports:
    - { name: client, port: 2379 }
---
# Gives each member its DNS name.
apiVersion: v1
kind: Service
metadata:
  name: keel-members
  labels: { app.kubernetes.io/name: keel }
spec:
  clusterIP: None
  # A member becomes ready only after the others have found it.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: keel }
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
    - { name: metrics, port: 2381 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: keel
  labels: { app.kubernetes.io/name: keel }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: keel }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: keel
  labels: { app.kubernetes.io/name: keel }
spec:
  # ETCD_INITIAL_CLUSTER lists the same members.
  replicas: 3
  serviceName: keel-members
  # The first member cannot become ready alone. Do not add minReadySeconds: with this policy, an update in Kubernetes 1.37
  # deletes all pods at once that have been ready for less than that time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: keel }
  template:
    metadata:
      labels: { app.kubernetes.io/name: keel }
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      # Otherwise a Service named keel or etcd sets variables that look like settings.
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: keel }
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: keel
          # Built from deploy/Dockerfile. Replace the name with that in your registry.
          image: keel:local
          command: [etcd]
          env:
            - { name: SCHEME, value: http }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: ETCD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: DOMAIN, value: "keel-members.$(NAMESPACE).svc" }
            - { name: ETCD_DATA_DIR, value: /var/lib/etcd/data }
            - { name: ETCD_LISTEN_CLIENT_URLS, value: "$(SCHEME)://0.0.0.0:2379" }
            - { name: ETCD_LISTEN_PEER_URLS, value: "$(SCHEME)://0.0.0.0:2380" }
            - { name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:2381" }
            - { name: ETCD_ADVERTISE_CLIENT_URLS, value: "$(SCHEME)://$(ETCD_NAME).$(DOMAIN):2379" }
            - { name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "$(SCHEME)://$(ETCD_NAME).$(DOMAIN):2380" }
            - name: ETCD_INITIAL_CLUSTER
              value: "keel-0=$(SCHEME)://keel-0.$(DOMAIN):2380,keel-1=$(SCHEME)://keel-1.$(DOMAIN):2380,keel-2=$(SCHEME)://keel-2.$(DOMAIN):2380"
            - { name: ETCD_AUTO_COMPACTION_RETENTION, value: 1h }
            - { name: ETCD_AUTO_REJOIN, value: "true" }
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          # A member answers no probe while it opens its data. It gets 30 minutes for that.
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 900
          # /livez needs no quorum, so the loss of two members does not restart the third.
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          # A deleted pod goes on serving and voting for 30 s. Meanwhile the Service stops sending it clients, and DNS caches
          # learn the new address of the member that restarted before it.
          lifecycle:
            preStop: { sleep: { seconds: 30 } }
          resources:
            requests: { cpu: 250m, memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/etcd }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 8Gi }

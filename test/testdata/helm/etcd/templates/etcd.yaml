{{- $name := print .Release.Name "-etcd" -}}
{{- $domain := printf "%s-headless.%s.svc.cluster.local" $name .Release.Namespace -}}
{{- $labels := dict "app.kubernetes.io/name" "etcd" "app.kubernetes.io/instance" .Release.Name -}}
{{- if .Values.selectByComponent }}{{ $_ := set $labels "app.kubernetes.io/component" "etcd" }}{{ end -}}
apiVersion: v1
kind: Secret
metadata: { name: {{ $name }} }
data: { etcd-root-password: {{ b64enc .Values.password }} }
---
apiVersion: v1
kind: Secret
metadata: { name: {{ $name }}-jwt-token }
data: { jwt-token.pem: {{ b64enc .Values.jwtKey }} }
{{- range list "" "-headless" }}
---
apiVersion: v1
kind: Service
metadata: { name: {{ $name }}{{ . }} }
spec:
  {{- if . }}
  clusterIP: None
  publishNotReadyAddresses: true
  {{- end }}
  selector: {{ toJson $labels }}
  ports: [{ name: client, port: 2379, targetPort: client }, { name: peer, port: 2380, targetPort: peer }]
{{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: {{ $name }} }
spec: { minAvailable: 51%, selector: { matchLabels: {{ toJson $labels }} } }
{{- if .Values.hasPolicy }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: {{ $name }} }
spec: { podSelector: { matchLabels: {{ toJson $labels }} }, ingress: [{}] }
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: {{ $name }}, labels: {{ toJson $labels }} }
spec:
  replicas: 3
  serviceName: {{ $name }}-headless
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  selector: { matchLabels: {{ toJson $labels }} }
  template:
    metadata: { labels: {{ toJson $labels }} }
    spec:
      securityContext: { fsGroup: 1001 }
      containers:
        - name: etcd
          image: images.test/etcd:scripted
          securityContext: { runAsUser: 1001 }
          env:
            - { name: MY_POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: PASSWORD, valueFrom: { secretKeyRef: { name: {{ $name }}, key: etcd-root-password } } }
            - { name: SERVICE, value: "{{ $name }}:2379" }
            - { name: ETCD_NAME, value: $(MY_POD_NAME) }
            - { name: ETCD_DATA_DIR, value: /bitnami/etcd/data }
            - { name: ETCD_AUTH_TOKEN, value: "jwt,priv-key=/token/jwt-token.pem,sign-method=RS256,ttl=10m" }
            - { name: ETCD_LISTEN_CLIENT_URLS, value: "http://0.0.0.0:2379" }
            - { name: ETCD_LISTEN_PEER_URLS, value: "http://0.0.0.0:2380" }
            - { name: ETCD_ADVERTISE_CLIENT_URLS, value: "http://$(MY_POD_NAME).{{ $domain }}:2379" }
            - { name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "http://$(MY_POD_NAME).{{ $domain }}:2380" }
            - { name: ETCD_INITIAL_CLUSTER_TOKEN, value: etcd-cluster-k8s }
            - { name: ETCD_INITIAL_CLUSTER_STATE, value: {{ .Release.IsInstall | ternary "new" "existing" }} }
            - name: ETCD_INITIAL_CLUSTER
              value: {{ range until 3 }}{{ if . }},{{ end }}{{ $name }}-{{ . }}=http://{{ $name }}-{{ . }}.{{ $domain }}:2380{{ end }}
          ports: [{ name: client, containerPort: 2379 }, { name: peer, containerPort: 2380 }]
          readinessProbe:
            exec: { command: [wget, -qO-, "http://127.0.0.1:2379/health"] }
            initialDelaySeconds: 15
            timeoutSeconds: 10
          {{- if .Values.removeMemberOnContainerTermination }}
          lifecycle: { preStop: { exec: { command: [sh, /scripts/prestop.sh] } } }
          {{- end }}
          volumeMounts: [{ name: data, mountPath: /bitnami/etcd }, { name: etcd-jwt-token, mountPath: /token }]
      volumes:
        - { name: etcd-jwt-token, secret: { secretName: {{ $name }}-jwt-token } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 8Gi } } }

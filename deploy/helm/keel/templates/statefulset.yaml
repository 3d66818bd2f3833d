{{- $configVolumes := include "keel.configVolumes" . | fromYaml -}}
{{- $extraEnv := include "keel.extraEnv" . | fromYamlArray -}}
{{- $env := include "keel.memberEnv" . | fromYaml -}}
{{- range $extraEnv }}{{ $_ := unset $env (regexReplaceAll "^KEEL_" .name "ETCD_") }}{{ end -}}
apiVersion: apps/v1
kind: StatefulSet
{{ include "keel.metadata" (dict "root" .) }}
spec:
  replicas: {{ int .Values.replicaCount }}
  serviceName: {{ include "keel.fullname" . }}-headless
  {{- /*
  The first member cannot become ready alone. Do not add minReadySeconds: with this policy, an update in Kubernetes 1.37 deletes all
  pods at once that have been ready for less than that time.
  */}}
  podManagementPolicy: Parallel
  updateStrategy: {{ .Values.updateStrategy | default (dict "type" "RollingUpdate" "rollingUpdate" (dict "partition" 0)) | toJson }}
  selector:
    matchLabels: {{- include (.Values.selectByComponent | ternary "keel.memberLabels" "keel.selector") . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "keel.merge" (list . .Values.commonLabels .Values.podLabels (include "keel.memberLabels" .)) | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- include "keel.merge" (list $ .) | nindent 8 }}
      {{- end }}
    spec:
      {{- include "keel.podFields" . | nindent 6 }}
      {{- /* After the 30 s of preStop, a member that the quorum needs goes on voting for up to three minutes, until it is removed. */}}
      terminationGracePeriodSeconds: 240
      {{- include "keel.fields" (list . (pick .Values "affinity" "topologySpreadConstraints" "initContainers")) | indent 6 }}
      {{- if and .Values.podAntiAffinityPreset (not .Values.affinity) }}
      {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "keel.selector" . | fromYaml)) }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.podAntiAffinityPreset "hard" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - {{ toJson $term }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - { weight: 100, podAffinityTerm: {{ toJson $term }} }
          {{- end }}
      {{- end }}
      containers:
        - name: etcd
          {{- include "keel.containerFields" . | nindent 10 }}
          {{- /* An etcd or an older Keel refuses this flag. It would ignore a variable, and each pod would found a cluster of its own. */}}
          command: [etcd, --members-file=/etc/keel/members/members]
          {{- /* keelutl and `etcdctl snapshot save` need a working directory that they can write to. */}}
          workingDir: /bitnami/etcd
          env:
            - { name: MY_POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: MY_POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            {{- include "keel.envList" $env | trim | nindent 12 }}
            {{- range $extraEnv }}
            - {{ toJson . }}
            {{- end }}
          {{- $envSecrets := compact (list .Values.backup.s3.existingSecret .Values.extraEnvVarsSecret) }}
          {{- if or $envSecrets .Values.extraEnvVarsCM }}
          envFrom:
            {{- with .Values.extraEnvVarsCM }}
            - configMapRef: { name: {{ include "keel.render" (list $ .) | quote }} }
            {{- end }}
            {{- range $envSecrets }}
            - secretRef: { name: {{ include "keel.render" (list $ .) | quote }} }
            {{- end }}
          {{- end }}
          ports:
            {{- range list "client" "peer" "metrics" }}
            - { name: {{ . }}, containerPort: {{ get $.Values.containerPorts . }} }
            {{- end }}
          {{- /* A member answers no probe while it opens, imports or restores its data. It gets 30 minutes, or a day for a restore. */}}
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: {{ .Values.restore.enabled | ternary 43200 900 }}
          {{- range $name, $path := dict "livenessProbe" "/livez" "readinessProbe" "/readyz" }}
          {{- $probe := get $.Values $name }}
          {{- if $probe.enabled }}
          {{ $name }}:
            httpGet: { path: {{ $path }}, port: metrics }
            {{- range $field := list "initialDelaySeconds" "periodSeconds" "timeoutSeconds" "successThreshold" "failureThreshold" }}
            {{- with get $probe $field }}
            {{ $field }}: {{ int . }}
            {{- end }}
            {{- end }}
          {{- end }}
          {{- end }}
          {{- /*
          A deleted pod goes on serving and voting for 30 s. Meanwhile the Service stops sending it clients, and DNS caches learn the
          new address of the member that restarted before it.
          */}}
          lifecycle:
            {{- if semverCompare ">=1.30-0" .Capabilities.KubeVersion.Version }}
            preStop: { sleep: { seconds: 30 } }
            {{- else }}
            preStop: { exec: { command: [sleep, "30"] } }
            {{- end }}
          {{- /* In values.yaml, Helm would merge the default request with a user's lower limit, which Kubernetes refuses. */}}
          resources:
            {{- if or (.Values.resources).requests (.Values.resources).limits }}
            {{- toYaml .Values.resources | nindent 12 }}
            {{- else }}
            requests: { cpu: 250m, memory: 1Gi }
            limits: { memory: 1Gi }
            {{- end }}
          volumeMounts:
            - { name: data, mountPath: /bitnami/etcd }
            {{- range $name, $_ := $configVolumes }}
            - { name: keel-{{ $name }}, mountPath: /etc/keel/{{ $name }}, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- include "keel.render" (list $ .) | nindent 12 }}
            {{- end }}
        {{- with .Values.sidecars }}
        {{- include "keel.render" (list $ .) | nindent 8 }}
        {{- end }}
      volumes:
        {{- range $name, $source := $configVolumes }}
        - name: keel-{{ $name }}
          {{- toYaml $source | nindent 10 }}
        {{- end }}
        {{- if not .Values.persistence.enabled }}
        - { name: data, emptyDir: {} }
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- include "keel.render" (list $ .) | nindent 8 }}
        {{- end }}
  {{- with .Values.persistence }}
  {{- if .enabled }}
  {{- /* Kubernetes lets nothing in here change, so it must stay as Bitnami's chart has it, without labels of ours. */}}
  volumeClaimTemplates:
    - metadata:
        name: data
        {{- include "keel.fields" (list $ (pick . "labels" "annotations")) | indent 8 }}
      spec:
        {{- include "keel.fields" (list $ (pick . "accessModes" "selector")) | indent 8 }}
        resources:
          requests: { storage: {{ quote .size }} }
        {{- with coalesce ($.Values.global).storageClass .storageClass ($.Values.global).defaultStorageClass }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
  {{- end }}
  {{- end }}

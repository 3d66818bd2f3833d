{{/* Returns the template of the members' pods. */}}
{{- define "keel.memberPod" -}}
{{- $configVolumes := include "keel.configVolumes" . | fromYaml -}}
{{- $extraEnv := include "keel.extraEnv" . | fromYamlArray -}}
{{- $variables := include "keel.variables" . | fromJson -}}
metadata:
  labels: {{- include "keel.merge" (list . .Values.commonLabels .Values.podLabels (include "keel.memberLabels" .)) | nindent 4 }}
  {{- /* A container reads its variables only at its start, so the pods must restart when the defaults change. */}}
  {{- $checksum := dict "checksum/defaults" (toJson $variables.defaults | sha256sum) }}
  annotations: {{- include "keel.merge" (list . .Values.podAnnotations $checksum) | nindent 4 }}
spec:
  {{- include "keel.podFields" . | nindent 2 }}
  {{- /* After the 30 s of preStop, a member that the quorum needs goes on voting for up to three minutes, until it is removed. */}}
  terminationGracePeriodSeconds: 240
  {{- include "keel.fields" (list . (pick .Values "affinity" "topologySpreadConstraints")) | indent 2 }}
  {{- with compact (list (include "keel.volumePermissions" .) .Values.initContainers) }}
  initContainers:
    {{- range . }}
    {{- include "keel.render" (list $ .) | nindent 4 }}
    {{- end }}
  {{- end }}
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
      {{- include "keel.containerFields" . | nindent 6 }}
      {{- /* An etcd or an older Keel refuses this flag. It would ignore a variable, and each pod would found a cluster of its own. */}}
      command: [etcd, --members-file=/etc/keel/members/members]
      {{- /* keelutl and `etcdctl snapshot save` need a working directory that they can write to. */}}
      workingDir: /bitnami/etcd
      env:
        - { name: MY_POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
        - { name: MY_POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
        {{- include "keel.envList" $variables.settings | trim | nindent 8 }}
        {{- range $extraEnv }}
        - {{ toJson . }}
        {{- end }}
      envFrom:
        - configMapRef: { name: {{ include "keel.fullname" . }}-defaults }
        {{- with .Values.extraEnvVarsCM }}
        - configMapRef: { name: {{ include "keel.render" (list $ .) | quote }} }
        {{- end }}
        {{- range compact (list .Values.backup.s3.existingSecret .Values.extraEnvVarsSecret) }}
        - secretRef: { name: {{ include "keel.render" (list $ .) | quote }} }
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
      {{- /* A new pod that waits for peer TLS lets the update go on to the old pods, unless those would lose their data by it. */}}
      {{- $readyz := "/readyz" }}
      {{- if and (include "keel.tls" (list . "peer")) .Values.persistence.enabled }}{{ $readyz = "/readyz?allow=tls-wait" }}{{ end }}
      {{- range $name, $path := dict "livenessProbe" "/livez" "readinessProbe" $readyz }}
      {{- $probe := get $.Values $name }}
      {{- if $probe.enabled }}
      {{ $name }}:
        httpGet: { path: {{ quote $path }}, port: metrics }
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
      resources: {{- include "keel.resources" . | nindent 8 }}
      volumeMounts:
        - { name: data, mountPath: /bitnami/etcd }
        {{- range $name, $_ := $configVolumes }}
        - { name: keel-{{ $name }}, mountPath: /etc/keel/{{ $name }}, readOnly: true }
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- include "keel.render" (list $ .) | nindent 8 }}
        {{- end }}
    {{- with .Values.sidecars }}
    {{- include "keel.render" (list $ .) | nindent 4 }}
    {{- end }}
  volumes:
    {{- range $name, $source := $configVolumes }}
    - name: keel-{{ $name }}
      {{- toYaml $source | nindent 6 }}
    {{- end }}
    {{- if not .Values.persistence.enabled }}
    - { name: data, emptyDir: {} }
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- include "keel.render" (list $ .) | nindent 4 }}
    {{- end }}
{{- end -}}

{{/* Returns the security contexts of the "pod" and the "container" as JSON, and the "owner" of the data if that is a known user other than root. */}}
{{- define "keel.security" -}}
{{- $pod := dict -}}
{{- $container := dict -}}
{{- with .Values.podSecurityContext }}{{ if .enabled }}{{ $pod = omit . "enabled" }}{{ end }}{{ end -}}
{{- with .Values.containerSecurityContext }}{{ if .enabled }}{{ $container = omit . "enabled" }}{{ end }}{{ end -}}
{{- $owner := "" -}}
{{- $adapt := (((.Values.global).compatibility).openshift).adaptSecurityContext | default "auto" -}}
{{- if or (eq $adapt "force") (and (eq $adapt "auto") (.Capabilities.APIVersions.Has "security.openshift.io/v1")) -}}
  {{- /* OpenShift assigns the IDs, and refuses a pod that has others. */ -}}
  {{- $pod = omit $pod "runAsUser" "runAsGroup" "fsGroup" -}}
  {{- $container = omit $container "runAsUser" "runAsGroup" -}}
{{- else -}}
  {{- $user := include "keel.userOf" (list $pod $container) -}}
  {{- $nonRoot := dig "runAsNonRoot" $pod.runAsNonRoot $container -}}
  {{- if not $user -}}
    {{- $user = include "keel.liveUser" . -}}
    {{- /* Keel's image runs as root, so the kubelet would refuse the container. */ -}}
    {{- if and $container.runAsNonRoot (not $user) (ne (include "keel.liveProgram" .) "keel") }}{{ $user = "1001" }}{{ end -}}
    {{- if $user }}{{ $_ := set $container "runAsUser" (int $user) }}{{ end -}}
  {{- end -}}
  {{- if int $user -}}
    {{- $owner = $user -}}
  {{- else if or $user (not $nonRoot) -}}
    {{- $pod = omit $pod "runAsNonRoot" -}}
    {{- /* Without this capability, even root cannot open a data directory that another user has made. */ -}}
    {{- with $container.capabilities -}}
      {{- if not (hasKey . "add") }}{{ $_ := set $container "capabilities" (merge (dict "add" (list "DAC_OVERRIDE")) .) }}{{ end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- dict "pod" $pod "container" $container "owner" $owner | toJson -}}
{{- end -}}

{{/* Takes the security contexts of a pod and its container, and returns the user ID that they name, if any. */}}
{{- define "keel.userOf" -}}
{{- $user := "" -}}
{{- range compact . }}{{ if not (kindIs "invalid" .runAsUser) }}{{ $user = int .runAsUser }}{{ end }}{{ end -}}
{{- $user -}}
{{- end -}}

{{/* Returns the user of the present pods, who owns the data. Bitnami's image runs as 1001. */}}
{{- define "keel.liveUser" -}}
{{- $pod := include "keel.livePod" . | fromJson -}}
{{- $container := include "keel.liveContainer" . | fromJson -}}
{{- $ofImage := eq (include "keel.liveProgram" .) "etcd" | ternary "1001" "" -}}
{{- include "keel.userOf" (list ($pod.spec).securityContext $container.securityContext) | default $ofImage -}}
{{- end -}}

{{/*
Returns the init container of volumePermissions, or nothing. A release may have that value in a namespace that forbids root, where the
container would keep its pods from starting. A release that may be running Keel without the container therefore gets it only with `force`.
*/}}
{{- define "keel.volumePermissions" -}}
{{- $values := .Values.volumePermissions | default dict -}}
{{- $owner := (include "keel.security" . | fromJson).owner -}}
{{- if and $values.enabled $owner -}}
{{- $isNewToKeel := and (include "keel.canLookUp" .) (ne (include "keel.liveProgram" .) "keel") -}}
{{- if or $values.force $isNewToKeel (include "keel.livePod" . | contains `"keel-volume-permissions"`) -}}
- name: keel-volume-permissions
  {{- include "keel.image" . | nindent 2 }}
  command: [chown, -hR, {{ quote $owner }}, /bitnami/etcd]
  securityContext:
    runAsUser: 0
    runAsNonRoot: false
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities: { drop: [ALL], add: [CHOWN, DAC_OVERRIDE] }
  resources: {{- include "keel.resources" . | nindent 4 }}
  volumeMounts:
    - { name: data, mountPath: /bitnami/etcd }
{{- end -}}
{{- end -}}
{{- end -}}

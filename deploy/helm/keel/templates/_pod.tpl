{{/* Returns the fields that the members' pods and the test's pod share. */}}
{{- define "keel.podFields" -}}
serviceAccountName: {{ include "keel.serviceAccountName" . | quote }}
automountServiceAccountToken: false
{{- /* Otherwise a Service named keel or etcd sets variables that look like settings. */}}
enableServiceLinks: false
securityContext: {{ (include "keel.security" . | fromJson).pod | toJson }}
{{- with concat (.Values.keelImage.pullSecrets | default list) ((.Values.global).imagePullSecrets | default list) | uniq }}
imagePullSecrets:
  {{- range . }}
  - {{ kindIs "string" . | ternary (dict "name" .) . | toJson }}
  {{- end }}
{{- end }}
{{- include "keel.fields" (list . (pick .Values "nodeSelector" "tolerations" "priorityClassName")) }}
{{- end -}}

{{- define "keel.image" -}}
image: {{ print .Values.keelImage.repository ":" (include "keel.text" (.Values.keelImage.tag | default .Chart.AppVersion)) | quote }}
imagePullPolicy: {{ .Values.keelImage.pullPolicy }}
{{- end -}}

{{- define "keel.containerFields" -}}
{{ include "keel.image" . }}
securityContext: {{ (include "keel.security" . | fromJson).container | toJson }}
{{- end -}}

{{/* In values.yaml, Helm would merge the default request with a user's lower limit, which Kubernetes refuses. */}}
{{- define "keel.resources" -}}
{{- if or (.Values.resources).requests (.Values.resources).limits -}}
{{ toYaml .Values.resources }}
{{- else -}}
requests: { cpu: 250m, memory: 1Gi }
limits: { memory: 1Gi }
{{- end -}}
{{- end -}}

{{/* Writes the entries of a map that are not empty, each on a new line. Takes the context and the map. */}}
{{- define "keel.fields" -}}
{{- range $name, $value := last . }}
{{- if $value }}
{{ $name }}: {{- include "keel.render" (list (first $) $value) | nindent 2 }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Returns the volumes of a member's settings as a map. Each is mounted below /etc/keel, without a subPath, so that changes arrive. */}}
{{- define "keel.configVolumes" -}}
members:
  configMap: { name: {{ include "keel.fullname" . }}-members }
{{- range $name := list "password" "jwt" }}
{{- with include (print "keel." $name) $ | fromYaml }}
{{ $name }}:
  secret: { secretName: {{ quote .secret }}, items: [{ key: {{ quote .key }}, path: {{ quote .key }} }] }
{{- end }}
{{- end }}
{{- range $port := list "client" "peer" }}
{{- $tls := include "keel.tls" (list $ $port) | fromYaml }}
{{- with $tls.secret }}
{{ $port }}-tls:
  secret:
    secretName: {{ quote . }}
    {{- /* The key of the chart's CA stays out of the pods. */}}
    {{- if eq (toString $tls.stage) "generated" }}
    items: [{ key: tls.crt, path: tls.crt }, { key: tls.key, path: tls.key }]
    {{- end }}
{{- end }}
{{- if $tls.stage }}
peer-trust:
  configMap: { name: {{ include "keel.fullname" $ }}-peer-trust }
{{- end }}
{{- end }}
{{- if and .Values.restore.enabled .Values.restore.identitySecret }}
restore:
  secret: { secretName: {{ quote .Values.restore.identitySecret }}, optional: true }
{{- end }}
{{- end -}}

{{/* Returns the "secret" and the "key" of root's password as YAML, or nothing without authentication. */}}
{{- define "keel.password" -}}
{{- $rbac := .Values.auth.rbac -}}
{{- if or $rbac.create $rbac.enabled -}}
secret: {{ include "keel.render" (list . ($rbac.existingSecret | default (include "keel.fullname" .))) | quote }}
key: {{ and $rbac.existingSecret $rbac.existingSecretPasswordKey | default "etcd-root-password" | quote }}
{{- end -}}
{{- end -}}

{{/* Describes how this upgrade changes the values of authentication, or returns nothing. */}}
{{- define "keel.authChange" -}}
{{- $before := dict -}}
{{- range (include "keel.liveContainer" . | fromJson).env -}}
  {{- if eq .name "ETCD_ROOT_PASSWORD" }}{{ $before = (.valueFrom).secretKeyRef }}{{ end -}}
{{- end -}}
{{- range include "keel.livePod" . | fromJson | dig "spec" "volumes" list -}}
  {{- if eq .name "keel-password" }}{{ $before = dict "name" .secret.secretName "key" (first .secret.items).key }}{{ end -}}
{{- end -}}
{{- $wasOn := include "keel.liveContainer" . | contains "_ROOT_PASSWORD" -}}
{{- $now := include "keel.password" . | fromYaml -}}
{{- if and $now (not $wasOn) (include "keel.liveProgram" .) -}}
This upgrade does not turn authentication on. Unless you have done so, run "etcdctl user add root" and "etcdctl auth enable".
{{- else if and $wasOn (not $now) -}}
This upgrade does not turn authentication off. Unless you have done so, run "etcdctl --user root auth disable".
{{- else if $before -}}
  {{- $old := lookup "v1" "Secret" (include "keel.namespace" .) $before.name | dig "data" $before.key "" -}}
  {{- $new := lookup "v1" "Secret" (include "keel.namespace" .) $now.secret | dig "data" $now.key "" -}}
  {{- with .Values.auth.rbac }}{{ if and .rootPassword (not .existingSecret) }}{{ $new = b64enc .rootPassword }}{{ end }}{{ end -}}
  {{- if ne $old $new -}}
This upgrade does not change root's password. Unless you have done so, run "etcdctl --user root user passwd root" with the old one.
If the chart made the old Secret, "helm get manifest --revision" still shows it.
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Returns the "secret" and the "key" of the key that signs JWTs as YAML, or nothing for simple tokens. */}}
{{- define "keel.jwt" -}}
{{- $token := .Values.auth.token -}}
{{- $given := $token.privateKey.existingSecret -}}
{{- $type := $token.type | default (or $given (include "keel.canLookUp" .) | empty | ternary "simple" "jwt") -}}
{{- if and $token.enabled (eq $type "jwt") -}}
secret: {{ include "keel.render" (list . ($given | default (print (include "keel.fullname" .) "-jwt-token"))) | quote }}
key: {{ $token.privateKey.filename | quote }}
{{- end -}}
{{- end -}}

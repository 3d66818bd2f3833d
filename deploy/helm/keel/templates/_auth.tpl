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

{{/* Takes auth.client or auth.peer. */}}
{{- define "keel.scheme" -}}
{{- .secureTransport | ternary "https" "http" -}}
{{- end -}}

{{/*
Describes the TLS of a port as YAML, or returns nothing if it has none. Takes the context, and "client" or "peer".
"ca" is the file that verifies the members' certificate. With "mutual", callers need a certificate from that CA too.
*/}}
{{- define "keel.tls" -}}
{{- $ := first . -}}
{{- $port := last . -}}
{{- $values := get $.Values.auth $port -}}
{{- $dir := printf "/etc/keel/%s-tls/" $port -}}
{{- $mutual := or $values.enableAuthentication (not (empty $values.caFilename)) -}}
{{- if not $values.secureTransport -}}
{{- else if $values.useAutoTLS -}}
auto: true
{{- else if $values.existingSecret -}}
secret: {{ include "keel.render" (list $ $values.existingSecret) | quote }}
cert: {{ print $dir $values.certFilename | quote }}
key: {{ print $dir $values.certKeyFilename | quote }}
{{- /* A Secret need not have the CA unless callers are checked, so etcdctl then trusts the certificate itself. */}}
ca: {{ print $dir ($mutual | ternary ($values.caFilename | default "ca.crt") $values.certFilename) | quote }}
mutual: {{ $mutual }}
commonName: {{ $values.allowedCommonName | quote }}
{{- else if $.Values.certManager.enabled -}}
issued: true
secret: {{ include "keel.fullname" $ }}-tls
cert: {{ $dir }}tls.crt
key: {{ $dir }}tls.key
ca: {{ $dir }}ca.crt
mutual: {{ or $mutual (eq $port "peer") }}
commonName: {{ $.Values.auth.peer.allowedCommonName | default "keel-member" | quote }}
{{- else -}}
{{- fail (printf "auth.%s.secureTransport needs a certificate. Set auth.%s.existingSecret or certManager.enabled." $port $port) -}}
{{- end -}}
{{- end -}}

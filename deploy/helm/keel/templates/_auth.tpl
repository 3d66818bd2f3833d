{{/* Returns a text if `lookup` sees the cluster, which it does not in `helm template` and Argo CD. Even a list without items is a map. */}}
{{- define "keel.canLookUp" -}}
{{- if lookup "apps/v1" "StatefulSet" (include "keel.namespace" .) "" }}true{{ end -}}
{{- end -}}

{{/* Returns the "secret" and the "key" of root's password as YAML, or nothing without authentication. */}}
{{- define "keel.password" -}}
{{- $rbac := .Values.auth.rbac -}}
{{- if or $rbac.create $rbac.enabled -}}
secret: {{ include "keel.render" (list . ($rbac.existingSecret | default (include "keel.fullname" .))) | quote }}
key: {{ and $rbac.existingSecret $rbac.existingSecretPasswordKey | default "etcd-root-password" | quote }}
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

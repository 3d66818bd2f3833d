{{- /*
A random value is made once, and later upgrades look it up. `helm template` cannot do so, and makes another one each time. Its Secret is
therefore immutable: Kubernetes refuses the second value, instead of overwriting the only copy of the first.
*/ -}}
{{- $auth := .Values.auth -}}
{{- $password := include "keel.password" . | fromYaml -}}
{{- if and $password (not $auth.rbac.existingSecret) }}
{{- $stored := lookup "v1" "Secret" (include "keel.namespace" .) $password.secret | dig "data" $password.key "" }}
---
apiVersion: v1
kind: Secret
{{- /* The volumes outlast an uninstall, and are of no use without the password. */}}
{{ include "keel.metadata" (dict "root" . "name" $password.secret "annotations" (dict "helm.sh/resource-policy" "keep")) }}
type: Opaque
{{- if not (or $auth.rbac.rootPassword (include "keel.canLookUp" .)) }}
immutable: true
{{- end }}
data:
  {{ $password.key }}: {{ or ($auth.rbac.rootPassword | default "" | b64enc) $stored (randAlphaNum 24 | b64enc) | quote }}
{{- end }}

{{- $jwt := include "keel.jwt" . | fromYaml -}}
{{- if and $jwt (not $auth.token.privateKey.existingSecret) }}
{{- $stored := lookup "v1" "Secret" (include "keel.namespace" .) $jwt.secret | dig "data" $jwt.key "" }}
---
apiVersion: v1
kind: Secret
{{ include "keel.metadata" (dict "root" . "name" $jwt.secret) }}
type: Opaque
{{- if not (include "keel.canLookUp" .) }}
immutable: true
{{- end }}
data:
  {{ $jwt.key }}: {{ or $stored (genPrivateKey "rsa" | b64enc) | quote }}
{{- end }}

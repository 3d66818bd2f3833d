{{- /*
A random value is made once, and later upgrades look it up. `helm template` cannot do so, and makes another one each time. Its Secret is
therefore immutable: Kubernetes refuses the second value, instead of overwriting the only copy of the first.
*/ -}}
{{- /* Takes the present Secret, a key, its content in base64, and whether a new Secret is immutable. */ -}}
{{- define "keel.secretFields" -}}
{{- if and .live.immutable (ne (toJson .live.data) (dict .key .content | toJson)) -}}
  {{- fail (printf "The Secret %s is immutable, and the values would change it. Save its content, delete it, and upgrade again." .live.metadata.name) -}}
{{- end -}}
type: Opaque
{{- if or .immutable .live.immutable }}
immutable: true
{{- end }}
data:
  {{ .key }}: {{ quote .content }}
{{- end -}}

{{- $auth := .Values.auth -}}
{{- $password := include "keel.password" . | fromYaml -}}
{{- if and $password (not $auth.rbac.existingSecret) }}
{{- $live := lookup "v1" "Secret" (include "keel.namespace" .) $password.secret }}
{{- $content := or ($auth.rbac.rootPassword | default "" | b64enc) (dig "data" $password.key "" $live) (randAlphaNum 24 | b64enc) }}
---
apiVersion: v1
kind: Secret
{{- /* The volumes outlast an uninstall, and are of no use without the password. */}}
{{ include "keel.metadata" (dict "root" . "name" $password.secret "annotations" (dict "helm.sh/resource-policy" "keep")) }}
{{ include "keel.secretFields" (dict "live" $live "key" $password.key "content" $content "immutable" (not (or $auth.rbac.rootPassword (include "keel.canLookUp" .)))) }}
{{- end }}

{{- $jwt := include "keel.jwt" . | fromYaml -}}
{{- if and $jwt (not $auth.token.privateKey.existingSecret) }}
{{- $live := lookup "v1" "Secret" (include "keel.namespace" .) $jwt.secret }}
{{- $content := or (dig "data" $jwt.key "" $live) (genPrivateKey "rsa" | b64enc) }}
---
apiVersion: v1
kind: Secret
{{ include "keel.metadata" (dict "root" . "name" $jwt.secret) }}
{{ include "keel.secretFields" (dict "live" $live "key" $jwt.key "content" $content "immutable" (not (include "keel.canLookUp" .))) }}
{{- end }}

{{- range .Values.extraDeploy }}
---
{{ include "keel.render" (list $ .) }}
{{- end }}

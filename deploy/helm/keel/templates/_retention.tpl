{{/* Returns autoCompactionRetention as a text, with "auto" decided. */}}
{{- define "keel.retention" -}}
{{- $retention := get .Values "autoCompactionRetention" | include "keel.text" -}}
{{- if ne $retention "auto" }}{{ $retention }}{{ else if include "keel.inheritsHistory" . }}0{{ else }}adaptive{{ end -}}
{{- end -}}

{{/*
Returns a text if "auto" keeps all history, because the data comes from Bitnami's chart or may do so. That chart compacts nothing by
default, and compacted history is gone for good. The ConfigMap of the defaults remembers the decision.
*/}}
{{- define "keel.inheritsHistory" -}}
{{- if eq (toString .Values.autoCompactionRetention) "auto" -}}
  {{- $program := include "keel.liveProgram" . -}}
  {{- $defaults := lookup "v1" "ConfigMap" (include "keel.namespace" .) (print (include "keel.fullname" .) "-defaults") -}}
  {{- $wasKept := eq (dig "data" "ETCD_AUTO_COMPACTION_RETENTION" "" $defaults) "0" -}}
  {{- if $program -}}
    {{- if or (eq $program "etcd") $wasKept }}true{{ end -}}
  {{- else if and (or $wasKept (not $defaults)) (include "keel.hasVolumes" .) -}}
    true
  {{- end -}}
{{- end -}}
{{- end -}}

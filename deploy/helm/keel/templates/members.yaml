{{- /* The members read this list again while they run, so a new replicaCount restarts none of them. */ -}}
apiVersion: v1
kind: ConfigMap
{{ include "keel.metadata" (dict "root" . "suffix" "-members") }}
data:
  members: |
    # The value replicaCount sets this list.
    {{- range until (int .Values.replicaCount) }}
    {{- $pod := printf "%s-%d" (include "keel.fullname" $) . }}
    {{ $pod }}={{ include "keel.memberUrl" (list $ $pod "peer") }}
    {{- end }}

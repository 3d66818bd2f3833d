{{- if .Values.pdb.create -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "keel.metadata" (dict "root" .) }}
spec:
  {{- /* These tests go through toString because 0 is a value. */}}
  {{- if get .Values.pdb "maxUnavailable" | toString }}
  maxUnavailable: {{ .Values.pdb.maxUnavailable }}
  {{- else if get .Values.pdb "minAvailable" | toString }}
  minAvailable: {{ .Values.pdb.minAvailable }}
  {{- else }}
  maxUnavailable: 1
  {{- end }}
  selector:
    matchLabels: {{- include "keel.selector" . | nindent 6 }}
{{- end }}

{{- $pod := include "keel.memberPod" . -}}
{{- /* Without volumes, validate-members.yaml has to know whether an upgrade replaces the pods. */ -}}
{{- $annotations := .Values.persistence.enabled | ternary dict (dict "checksum/pod" (sha256sum $pod)) -}}
apiVersion: apps/v1
kind: StatefulSet
{{ include "keel.metadata" (dict "root" . "annotations" $annotations) }}
spec:
  replicas: {{ int .Values.replicaCount }}
  serviceName: {{ include "keel.fullname" . }}-headless
  {{- /*
  The first member cannot become ready alone. Do not add minReadySeconds: with this policy, an update in Kubernetes 1.37 deletes all
  pods at once that have been ready for less than that time.
  */}}
  podManagementPolicy: Parallel
  updateStrategy: {{ .Values.updateStrategy | default (dict "type" "RollingUpdate" "rollingUpdate" (dict "partition" 0)) | toJson }}
  selector:
    matchLabels: {{- include "keel.setSelector" . | nindent 6 }}
  template: {{- $pod | nindent 4 }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - {{ include "keel.claim" . | indent 6 | trim }}
  {{- end }}

{{- /* Takes the context and a file's name. The files are links to deploy/monitoring/, which npm drops and git may turn into paths. */ -}}
{{- define "keel.monitoringFile" -}}
{{- $text := (first .).Files.Get (print "files/" (last .)) -}}
{{- if or (not $text) (hasPrefix "../" $text) -}}
  {{- fail (printf "This copy of the chart lacks files/%s. Copy that file from deploy/monitoring/, or use the packaged chart." (last .)) -}}
{{- end -}}
{{- $text -}}
{{- end -}}

{{- $metrics := .Values.metrics -}}
{{- $job := include "keel.prometheusJob" . -}}
{{- if $metrics.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "keel.metadata" (dict "root" . "labels" $metrics.serviceMonitor.additionalLabels) }}
spec:
  selector:
    matchLabels: {{- include "keel.selector" . | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ $metrics.serviceMonitor.interval }}
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ quote $job }} }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
{{- end }}

{{- if $metrics.prometheusRule.enabled }}
{{- /* The rules see only their own release, so that two releases do not raise each alert twice. */}}
{{- $rules := include "keel.monitoringFile" (list . "alerts.yaml") | replace `job=~".*keel.*"` (printf "job=%q" $job) }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "keel.metadata" (dict "root" . "labels" $metrics.prometheusRule.additionalLabels) }}
spec: {{- fromYaml $rules | toYaml | nindent 2 }}
{{- end }}

{{- if $metrics.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
{{ include "keel.metadata" (dict "root" . "suffix" "-dashboard" "labels" $metrics.dashboard.labels) }}
data:
  keel.json: {{ include "keel.monitoringFile" (list . "dashboard.json") | toJson }}
{{- end }}

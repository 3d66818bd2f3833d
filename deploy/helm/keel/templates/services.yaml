{{- $service := .Values.service -}}
apiVersion: v1
kind: Service
{{ include "keel.metadata" (dict "root" . "annotations" $service.annotations) }}
spec:
  type: {{ $service.type }}
  {{- range $field := include "keel.serviceFields" . | splitList " " }}
  {{- with get $service $field }}
  {{ $field }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  selector: {{- include "keel.selector" . | nindent 4 }}
  ports:
    - name: client
      port: {{ include "keel.servicePort" . }}
      targetPort: client
      {{- $nodePort := $service.nodePorts.client | default $service.nodePorts.clientPort }}
      {{- if and $nodePort (ne $service.type "ClusterIP") }}
      nodePort: {{ $nodePort }}
      {{- end }}
---
apiVersion: v1
kind: Service
{{ include "keel.metadata" (dict "root" . "suffix" "-headless" "annotations" ($service.headless).annotations) }}
spec:
  clusterIP: None
  {{- /* A member becomes ready only after the others have found it. */}}
  publishNotReadyAddresses: true
  selector: {{- include "keel.selector" . | nindent 4 }}
  ports:
    {{- range list "client" "peer" "metrics" }}
    - { name: {{ . }}, port: {{ get $.Values.containerPorts . }}, targetPort: {{ . }} }
    {{- end }}

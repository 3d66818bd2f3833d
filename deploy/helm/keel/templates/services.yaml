{{- $service := deepCopy .Values.service -}}
{{- range $field, $_ := omit (include "keel.serviceConflicts" . | fromYaml) "type" }}{{ $_ := unset $service $field }}{{ end -}}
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
    {{- range $name, $port := dict "client" (include "keel.servicePort" .) "peer" ($service.peerPort | default $service.ports.peer) }}
    - name: {{ $name }}
      port: {{ $port }}
      targetPort: {{ $name }}
      {{- $nodePort := get $service.nodePorts $name | default (get $service.nodePorts (print $name "Port")) }}
      {{- if and $nodePort (ne $service.type "ClusterIP") }}
      nodePort: {{ $nodePort }}
      {{- end }}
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

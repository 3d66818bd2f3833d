{{/*
The name is "etcd" even without an alias. Under any other name, an upgrade from Bitnami's chart would delete the old StatefulSet, and
start an empty cluster beside its volumes.
*/}}
{{- define "keel.name" -}}
{{- .Values.nameOverride | default (eq .Chart.Name "keel" | ternary "etcd" .Chart.Name) -}}
{{- end -}}

{{/* Other charts call this through common.names.fullname, so it may use only the values that every chart has. */}}
{{- define "keel.fullname" -}}
{{- $name := include "keel.name" . -}}
{{- $release := regexReplaceAll "[^a-z0-9-]+" (lower .Release.Name) "-" -}}
{{- $joined := contains $name $release | ternary $release (print $release "-" $name) -}}
{{- .Values.fullnameOverride | default $joined | trunc 63 | trimSuffix "-" -}}
{{- end -}}

{{/* APISIX finds root's Secret by this template of Bitnami's. Template names are global, so it also names Bitnami's other subcharts. */}}
{{- define "common.names.fullname" -}}
{{- include "keel.fullname" . -}}
{{- end -}}

{{- define "keel.namespace" -}}
{{- .Values.namespaceOverride | default .Release.Namespace -}}
{{- end -}}

{{/* A member's host name is the name of its pod in this domain. */}}
{{- define "keel.membersDomain" -}}
{{ include "keel.fullname" . }}-headless.{{ include "keel.namespace" . }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* Returns a member's URL. Takes the context, the pod's name, and "client" or "peer". */}}
{{- define "keel.memberUrl" -}}
{{- $ := first . -}}
{{- $port := last . -}}
{{ include "keel.scheme" (list $ $port) }}://{{ index . 1 }}.{{ include "keel.membersDomain" $ }}:{{ get $.Values.containerPorts $port }}
{{- end -}}

{{- define "keel.servicePort" -}}
{{- .Values.service.port | default .Values.service.ports.client -}}
{{- end -}}

{{- define "keel.serviceUrl" -}}
{{- $host := printf "%s.%s.svc.%s" (include "keel.fullname" .) (include "keel.namespace" .) .Values.clusterDomain -}}
{{ include "keel.scheme" (list . "client") }}://{{ $host }}:{{ include "keel.servicePort" . }}
{{- end -}}

{{- define "keel.serviceAccountName" -}}
{{- .Values.serviceAccount.name | default (.Values.serviceAccount.create | ternary (include "keel.fullname" .) "default") -}}
{{- end -}}

{{- define "keel.prometheusJob" -}}
keel/{{ include "keel.namespace" . }}/{{ include "keel.fullname" . }}
{{- end -}}

{{/*
The pods of all versions of Bitnami's chart have these two labels too, so the Services find them during an upgrade. A StatefulSet's
selector cannot change, so a release keeps the contents that it has. Bitnami's chart may have taken them from the user's labels.
*/}}
{{- define "keel.selector" -}}
{{- $live := include "keel.livePod" . | fromJson | dig "metadata" "labels" dict -}}
app.kubernetes.io/name: {{ get $live "app.kubernetes.io/name" | default (include "keel.name" .) | quote }}
app.kubernetes.io/instance: {{ get $live "app.kubernetes.io/instance" | default .Release.Name | quote }}
{{- end -}}

{{- define "keel.memberLabels" -}}
{{ include "keel.selector" . }}
app.kubernetes.io/component: etcd
{{- end -}}

{{- define "keel.setSelector" -}}
{{ include (.Values.selectByComponent | ternary "keel.memberLabels" "keel.selector") . }}
{{- end -}}

{{/* Returns a value as YAML. Takes the context and the value, which may be a text and may contain templates, as in Bitnami's chart. */}}
{{- define "keel.render" -}}
{{- $value := last . -}}
{{- $text := kindIs "string" $value | ternary $value (toYaml $value) -}}
{{- if contains "{{" $text }}{{ tpl $text (first .) }}{{ else }}{{ $text }}{{ end -}}
{{- end -}}

{{/* Merges maps of labels or annotations. Takes the context and the maps, of which the last one wins. */}}
{{- define "keel.merge" -}}
{{- $merged := dict -}}
{{- range compact (rest .) -}}
  {{- range $key, $value := include "keel.render" (list (first $) .) | fromYaml -}}
    {{- $_ := set $merged $key (include "keel.text" $value) -}}
  {{- end -}}
{{- end -}}
{{- toYaml $merged -}}
{{- end -}}

{{/* Returns a text or a number as a text. toString would turn 1000000 from a values file into 1e+06. */}}
{{- define "keel.text" -}}
{{- kindIs "string" . | ternary . (toJson .) -}}
{{- end -}}

{{/* Takes a map with the context as "root", and optionally a "name" or a "suffix" for the full name, "labels" and "annotations". */}}
{{- define "keel.metadata" -}}
{{- $ := .root -}}
{{- $release := dict "app.kubernetes.io/managed-by" $.Release.Service "helm.sh/chart" (print "keel-" $.Chart.Version | replace "+" "_") -}}
metadata:
  name: {{ .name | default (print (include "keel.fullname" $) (.suffix | default "")) | quote }}
  namespace: {{ include "keel.namespace" $ | quote }}
  labels: {{- include "keel.merge" (list $ $.Values.commonLabels $release (include "keel.memberLabels" $) .labels) | nindent 4 }}
  {{- if or $.Values.commonAnnotations .annotations }}
  annotations: {{- include "keel.merge" (list $ $.Values.commonAnnotations .annotations) | nindent 4 }}
  {{- end }}
{{- end -}}

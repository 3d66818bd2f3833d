{{/* These templates read what the cluster has before the upgrade. In `helm template` and Argo CD they find nothing. */}}

{{/* Returns a text if `lookup` sees the cluster. Even a list without items is a map. */}}
{{- define "keel.canLookUp" -}}
{{- if lookup "apps/v1" "StatefulSet" (include "keel.namespace" .) "" }}true{{ end -}}
{{- end -}}

{{/*
Returns the template of the present pods as JSON. The first pod stands in for a StatefulSet that was deleted with --cascade=orphan.
The result is cached in the context, because the labels of every object depend on it.
*/}}
{{- define "keel.livePod" -}}
{{- if not (hasKey . "keelLivePod") -}}
  {{- $namespace := include "keel.namespace" . -}}
  {{- $name := include "keel.fullname" . -}}
  {{- $pod := lookup "apps/v1" "StatefulSet" $namespace $name | dig "spec" "template" dict -}}
  {{- if and .Release.IsUpgrade (not $pod) }}{{ $pod = lookup "v1" "Pod" $namespace (print $name "-0") }}{{ end -}}
  {{- $_ := set . "keelLivePod" (toJson $pod) -}}
{{- end -}}
{{- .keelLivePod -}}
{{- end -}}

{{/* Returns the member's container in the present pods as JSON. */}}
{{- define "keel.liveContainer" -}}
{{- $found := dict -}}
{{- range include "keel.livePod" . | fromJson | dig "spec" "containers" list -}}
  {{- if eq .name "etcd" }}{{ $found = . }}{{ end -}}
{{- end -}}
{{- toJson $found -}}
{{- end -}}

{{/* Returns the variables of the member's container in the present pods as a map in JSON. */}}
{{- define "keel.liveEnv" -}}
{{- $env := dict -}}
{{- range (include "keel.liveContainer" . | fromJson).env }}{{ $_ := set $env .name (.value | default "") }}{{ end -}}
{{- toJson $env -}}
{{- end -}}

{{/* Returns what the present pods run: "keel", "etcd", or nothing. */}}
{{- define "keel.liveProgram" -}}
{{- with include "keel.liveContainer" . | fromJson -}}
{{- toJson .command | contains "--members-file" | ternary "keel" "etcd" -}}
{{- end -}}
{{- end -}}

{{/* Returns a text if a member's claim exists. */}}
{{- define "keel.hasVolumes" -}}
{{- range until (max 1 .Values.replicaCount | int) -}}
  {{- if lookup "v1" "PersistentVolumeClaim" (include "keel.namespace" $) (printf "data-%s-%d" (include "keel.fullname" $) .) }}true{{ end -}}
{{- end -}}
{{- end -}}

{{/* Returns a map of the Service's immutable fields that differ from the values, with their present contents. */}}
{{- define "keel.serviceConflicts" -}}
{{- $wanted := .Values.service -}}
{{- with (lookup "v1" "Service" (include "keel.namespace" .) (include "keel.fullname" .)).spec }}
{{- if and (eq $wanted.type "ClusterIP") (ne .clusterIP ($wanted.clusterIP | default .clusterIP)) }}
clusterIP: {{ quote .clusterIP }}
{{- end }}
{{- if and (eq .clusterIP "None") (ne $wanted.type "ClusterIP") }}
type: ClusterIP
{{- end }}
{{- $class := .loadBalancerClass | default "" }}
{{- if and (eq .type "LoadBalancer") (eq $wanted.type .type) (ne $class ($wanted.loadBalancerClass | default "")) }}
loadBalancerClass: {{ quote $class }}
{{- end }}
{{- end }}
{{- end -}}

{{/*
Kubernetes lets nothing in the claim template change, so it must stay as Bitnami's chart has it, without labels of ours. It has the
fields that the API server adds, or Argo CD would show them as a difference.
*/}}
{{- define "keel.claim" -}}
{{- with .Values.persistence -}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data
  {{- range $field, $map := pick . "labels" "annotations" }}
  {{- if $map }}
  {{ $field }}: {{- include "keel.merge" (list $ $map) | nindent 4 }}
  {{- end }}
  {{- end }}
spec:
  {{- include "keel.fields" (list $ (pick . "accessModes" "selector")) | indent 2 }}
  resources:
    requests: { storage: {{ quote .size }} }
  {{- with coalesce ($.Values.global).storageClass .storageClass ($.Values.global).defaultStorageClass }}
  storageClassName: {{ eq . "-" | ternary "" . | quote }}
  {{- end }}
  volumeMode: Filesystem
status: { phase: Pending }
{{- end -}}
{{- end -}}

{{/* Takes a claim template, and returns the values of `persistence` that describe it, in a form that can be compared. */}}
{{- define "keel.claimValues" -}}
labels: {{ .metadata.labels | default dict | toJson }}
annotations: {{ .metadata.annotations | default dict | toJson }}
accessModes: {{ toJson .spec.accessModes }}
storageClass: {{ hasKey .spec "storageClassName" | ternary (.spec.storageClassName | default "-") "" | quote }}
dataSource: {{ toJson .spec.dataSource }}
selector:
  {{- range $field, $terms := .spec.selector }}
  {{- if $terms }}
  {{ $field }}: {{ toJson $terms | replace `,"values":[]` "" }}
  {{- end }}
  {{- end }}
{{- end -}}

{{/* Returns the bytes of a quantity. The API server changes units: it stores 1.5Gi as 1536Mi. */}}
{{- define "keel.bytes" -}}
{{- $units := dict "m" 0.001 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- $number := regexFind "^[0-9.]+" . -}}
{{- mulf $number (get $units (trimPrefix $number .)) | int64 -}}
{{- end -}}

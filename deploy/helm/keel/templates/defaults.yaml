{{- /* A variable in `env` wins over `envFrom`. So the defaults are the first source in `envFrom`, where every variable of the user's wins. */ -}}
{{- /* The ConfigMap outlasts an uninstall, as the volumes do, since it remembers their retention. */ -}}
apiVersion: v1
kind: ConfigMap
{{ include "keel.metadata" (dict "root" . "suffix" "-defaults" "annotations" (dict "helm.sh/resource-policy" "keep")) }}
data: {{- (include "keel.variables" . | fromJson).defaults | toYaml | nindent 2 }}

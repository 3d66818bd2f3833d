{{- /* A variable in `env` wins over `envFrom`. So the defaults are the first source in `envFrom`, where every variable of the user's wins. */ -}}
apiVersion: v1
kind: ConfigMap
{{ include "keel.metadata" (dict "root" . "suffix" "-defaults") }}
data: {{- (include "keel.variables" . | fromJson).defaults | toYaml | nindent 2 }}

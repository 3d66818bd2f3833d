{{/* Returns a member's variables as a map. None may depend on replicaCount or on chance, or an upgrade would restart all pods. */}}
{{- define "keel.memberEnv" -}}
{{- $ports := .Values.containerPorts -}}
{{- $clientUrl := include "keel.memberUrl" (list . "$(MY_POD_NAME)" "client") -}}
ETCD_NAME: $(MY_POD_NAME)
ETCD_DATA_DIR: {{ include "keel.dataDir" list }}
ETCD_IMPORT_ETCD_DATA: "true"
ETCD_STATEFUL_SET: "true"
ETCD_INITIAL_CLUSTER_TOKEN: {{ include "keel.literal" .Values.initialClusterToken }}
ETCD_LISTEN_CLIENT_URLS: {{ include "keel.scheme" (list . "client") }}://0.0.0.0:{{ $ports.client }}
ETCD_LISTEN_PEER_URLS: {{ include "keel.scheme" (list . "peer") }}://0.0.0.0:{{ $ports.peer }}
ETCD_LISTEN_METRICS_URLS: http://0.0.0.0:{{ $ports.metrics }}
ETCD_ADVERTISE_CLIENT_URLS: {{ $clientUrl }},{{ include "keel.serviceUrl" . }}
ETCD_INITIAL_ADVERTISE_PEER_URLS: {{ include "keel.memberUrl" (list . "$(MY_POD_NAME)" "peer") }}
ETCD_LOG_LEVEL: {{ .Values.logLevel }}
ETCD_AUTO_COMPACTION_MODE: {{ .Values.autoCompactionMode }}
{{- if eq (include "keel.retention" .) "adaptive" }}
{{- /* Any retention but this spelling replaces the adaptive one. */}}
ETCD_ADAPTIVE_COMPACTION: "true"
ETCD_AUTO_COMPACTION_RETENTION: 0h60m
{{- else }}
ETCD_AUTO_COMPACTION_RETENTION: {{ include "keel.retention" . | quote }}
{{- end }}
ETCD_AUTO_DEFRAG: {{ .Values.defrag.enabled }}

{{- with include "keel.password" . | fromYaml }}
ETCD_INITIAL_ROOT_PASSWORD_FILE: /etc/keel/password/{{ .key }}
{{- end }}
{{- with include "keel.jwt" . | fromYaml }}
ETCD_AUTH_TOKEN: jwt,priv-key=/etc/keel/jwt/{{ .key }},sign-method={{ $.Values.auth.token.signMethod }},ttl={{ $.Values.auth.token.ttl }}
{{- end }}

{{- range $port, $prefix := dict "client" "ETCD" "peer" "ETCD_PEER" }}
{{- with include "keel.tls" (list $ $port) | fromYaml }}
{{ $prefix }}_AUTO_TLS: {{ .auto | quote }}
{{ $prefix }}_CERT_FILE: {{ .cert | quote }}
{{ $prefix }}_KEY_FILE: {{ .key | quote }}
{{- if .mutual }}
{{ $prefix }}_TRUSTED_CA_FILE: {{ .ca | quote }}
{{- end }}
{{- if eq $port "peer" }}
ETCD_PEER_CLIENT_CERT_AUTH: {{ .mutual | default false }}
ETCD_PEER_CERT_ALLOWED_CN: {{ include "keel.literal" .commonName }}
ETCD_PEER_CERT_ALLOWED_HOSTNAME: {{ include "keel.literal" .hosts }}
{{- /* The chart's CA signs only the members' certificate. Checking a caller's address too would need reverse DNS, and fail behind a proxy. */}}
ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION: {{ eq (toString .stage) "generated" }}
{{- else if .mutual }}
{{- /* This flag also makes a certificate's common name a user, which caFilename alone must not do. */}}
ETCD_CLIENT_CERT_AUTH: {{ $.Values.auth.client.enableAuthentication }}
{{- end }}
{{- end }}
{{- end }}

{{- with .Values.backup }}
{{- if .url }}
ETCD_BACKUP_URL: {{ include "keel.literal" .url }}
ETCD_BACKUP_RETENTION: {{ include "keel.literal" .retention }}
ETCD_BACKUP_ENCRYPT_TO: {{ include "keel.literal" .encryptTo }}
ETCD_BACKUP_IGNORE_HISTORY: {{ include "keel.literal" .ignoreHistory }}
{{- end }}
AWS_ENDPOINT_URL: {{ include "keel.literal" .s3.endpoint }}
AWS_REGION: {{ include "keel.literal" .s3.region }}
{{- end }}

{{- with .Values.restore }}
{{- if .enabled }}
ETCD_RESTORE_FROM: {{ include "keel.literal" (.url | default $.Values.backup.url) }}
ETCD_RESTORE_TIME: {{ include "keel.literal" .time }}
ETCD_RESTORE_HISTORY: {{ include "keel.literal" .history }}
{{- if .identitySecret }}
ETCD_RESTORE_IDENTITY_FILE: /etc/keel/restore/{{ .identitySecretKey }}
{{- end }}
{{- end }}
{{- end }}

{{- /* etcdctl refuses a flag whose variable is set, so it gets variables only where its defaults do not work. */}}
{{- if or .Values.auth.client.secureTransport (ne (int $ports.client) 2379) }}
{{ include "keel.etcdctlEnv" (list . $clientUrl) }}
{{- end }}
{{- end -}}

{{/* The variables that values.yaml leads to and that a user may replace. Names, paths and URLs are not among them: the pod depends on those. */}}
{{- define "keel.defaultEnv" -}}
ETCD_STATEFUL_SET: "true"
ETCD_IMPORT_ETCD_DATA: "true"
ETCD_INITIAL_CLUSTER_TOKEN: etcd-cluster-k8s
ETCD_LOG_LEVEL: info
ETCD_AUTO_COMPACTION_MODE: periodic
ETCD_ADAPTIVE_COMPACTION: "true"
ETCD_AUTO_COMPACTION_RETENTION: {{ include "keel.inheritsHistory" . | empty | ternary "0h60m" "0" | quote }}
ETCD_BACKUP_RETENTION: 7d
{{- if not (or .Values.auth.token.type .Values.auth.token.privateKey.existingSecret) }}
ETCD_AUTH_TOKEN: jwt,priv-key=/etc/keel/jwt/jwt-token.pem,sign-method=RS256,ttl=10m
{{- end }}
{{- end -}}

{{/* Splits the member's variables into "defaults" and "settings", as JSON. It leaves out those that extraEnvVars replaces. */}}
{{- define "keel.variables" -}}
{{- $settings := include "keel.memberEnv" . | fromYaml -}}
{{- range include "keel.extraEnv" . | fromYamlArray }}{{ $_ := unset $settings (regexReplaceAll "^KEEL_" .name "ETCD_") }}{{ end -}}
{{- /* An empty retention in extraEnvVars keeps all history, but a member cannot tell it from an absent one. */ -}}
{{- if not (hasKey $settings "ETCD_AUTO_COMPACTION_RETENTION") }}{{ $_ := unset $settings "ETCD_ADAPTIVE_COMPACTION" }}{{ end -}}
{{- $defaults := dict -}}
{{- range $name, $default := include "keel.defaultEnv" . | fromYaml -}}
  {{- if eq (get $settings $name | toString) $default -}}
    {{- $_ := set $defaults $name $default -}}
    {{- $_ := unset $settings $name -}}
  {{- end -}}
{{- end -}}
{{- dict "defaults" $defaults "settings" $settings | toJson -}}
{{- end -}}

{{/* Returns the data directory that a list of variables names, or else the chart's own. */}}
{{- define "keel.dataDir" -}}
{{- $dir := "/bitnami/etcd/data" -}}
{{- range . }}{{ if regexMatch "^(ETCD|KEEL)_DATA_DIR$" .name }}{{ $dir = .value | default $dir }}{{ end }}{{ end -}}
{{- clean $dir -}}
{{- end -}}

{{/* Returns etcdctl's variables as a map. Takes the context and an endpoint. */}}
{{- define "keel.etcdctlEnv" -}}
ETCDCTL_ENDPOINTS: {{ last . }}
{{- with include "keel.tls" (list (first .) "client") | fromYaml }}
ETCDCTL_INSECURE_SKIP_TLS_VERIFY: {{ .auto | quote }}
ETCDCTL_CACERT: {{ .ca | quote }}
{{- if .mutual }}
ETCDCTL_CERT: {{ .cert | quote }}
ETCDCTL_KEY: {{ .key | quote }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Quotes a value so that the kubelet expands no $(NAME) in it. */}}
{{- define "keel.literal" -}}
{{- include "keel.text" (. | default "") | replace "$" "$$" | quote -}}
{{- end -}}

{{/* Turns a map into entries of `env`, and leaves out those that are empty or false. */}}
{{- define "keel.envList" -}}
{{- with .Error }}{{ fail . }}{{ end -}}
{{- range $name, $value := . }}
{{- if $value }}
- { name: {{ $name }}, value: {{ quote $value }} }
{{- end }}
{{- end }}
{{- end -}}

{{- define "keel.extraEnv" -}}
{{- include "keel.render" (list . (.Values.extraEnvVars | default list)) -}}
{{- end -}}

{{/* Returns the names of the user's variables, one on each line. Without lookups, it finds only those of extraEnvVars. */}}
{{- define "keel.userVariables" -}}
{{- $names := list -}}
{{- range include "keel.extraEnv" . | fromYamlArray }}{{ $names = append $names .name }}{{ end -}}
{{- range $kind, $source := dict "ConfigMap" .Values.extraEnvVarsCM "Secret" .Values.extraEnvVarsSecret -}}
  {{- if $source -}}
    {{- $object := lookup "v1" $kind (include "keel.namespace" $) (include "keel.render" (list $ $source)) -}}
    {{- $names = concat $names (dig "data" dict $object | keys) -}}
  {{- end -}}
{{- end -}}
{{- $names | uniq | sortAlpha | join "\n" -}}
{{- end -}}

{{/* Returns the port at which the kubelet finds the probes. That is containerPorts.metrics, unless a variable in extraEnvVars moves them. */}}
{{- define "keel.probePort" -}}
{{- $port := int .Values.containerPorts.metrics | toString -}}
{{- $variables := dict -}}
{{- range include "keel.extraEnv" . | fromYamlArray }}{{ $_ := set $variables .name . }}{{ end -}}
{{- $variable := get $variables "KEEL_LISTEN_METRICS_URLS" | default (get $variables "ETCD_LISTEN_METRICS_URLS") -}}
{{- /* Only the kubelet knows what valueFrom gives, or a $(NAME) in place of a port or a URL. */ -}}
{{- if and $variable (not $variable.valueFrom) (not (regexMatch `\$\(\w+\)/?(,|$)` (toString $variable.value))) -}}
  {{- $ports := list -}}
  {{- range toString $variable.value | nospace | splitList "," -}}
    {{- if and (regexMatch `^http://.*:\d+/?$` .) (not (regexMatch `^http://(localhost|127\.[\d.]+|\[::1\]):` .)) -}}
      {{- $ports = regexReplaceAll `^.*:(\d+)/?$` . "${1}" | append $ports -}}
    {{- end -}}
  {{- end -}}
  {{- if not $ports -}}
    {{- fail (printf "%s in extraEnvVars leaves the probes no port that the kubelet can reach. Add http://0.0.0.0:%s to it." $variable.name $port) -}}
  {{- end -}}
  {{- if not (has $port $ports) }}{{ $port = first $ports }}{{ end -}}
{{- end -}}
{{- $port -}}
{{- end -}}

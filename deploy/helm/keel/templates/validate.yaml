{{- /* Refuses what values.schema.json cannot explain. Helm renders the files in reverse order of their names, so this one comes first. */ -}}
{{- $values := .Values -}}
{{- $name := include "keel.fullname" . -}}

{{- if not (or $values.restore $values.backup) -}}
  {{- fail "The chart's default values are missing. Upgrade with --reset-then-reuse-values instead of --reuse-values." -}}
{{- end -}}
{{- /* Helm drops the default of a value that is null, and a template cannot read values.yaml. */ -}}
{{- with $values.service }}{{ $_ := merge . (dict "type" "ClusterIP") }}{{ end -}}
{{- if and $values.auth (not $values.auth.token) -}}
  {{- $_ := set $values.auth "token" (dict "enabled" true "privateKey" (dict "filename" "jwt-token.pem") "signMethod" "RS256" "ttl" "10m") -}}
{{- end -}}
{{- range $path := regexSplit `\s+` `keelImage keelImage.repository clusterDomain selectByComponent auth auth.rbac
  auth.token.privateKey auth.client auth.client.secureTransport auth.peer auth.peer.secureTransport certManager backup backup.s3 restore
  restore.identitySecretKey defrag persistence livenessProbe readinessProbe podSecurityContext podSecurityContext.enabled
  containerSecurityContext containerSecurityContext.enabled containerPorts containerPorts.client containerPorts.peer containerPorts.metrics
  service service.ports service.nodePorts serviceAccount pdb networkPolicy metrics metrics.serviceMonitor
  metrics.prometheusRule metrics.dashboard` -1 -}}
  {{- $value := $values -}}
  {{- range splitList "." $path }}{{ $value = index $value . }}{{ end -}}
  {{- if kindIs "invalid" $value }}{{ fail (printf "%s must not be null. Leave it out to get its default." $path) }}{{ end -}}
{{- end -}}
{{- with $values.persistence -}}
  {{- if and .enabled (not (and .size .accessModes)) }}{{ fail "persistence.size and persistence.accessModes must not be null." }}{{ end -}}
{{- end -}}
{{- if gt (len $name) 52 -}}
  {{- fail (printf "The name %s has more than 52 characters, so Kubernetes could not create its pods. Set fullnameOverride." $name) -}}
{{- end -}}

{{- /* These values of Bitnami's chart say where the data is, or how it is protected. */ -}}
{{- $useVariables := "Give its settings as ETCD_* variables in extraEnvVars." -}}
{{- range list
  (list "disasterRecovery.enabled" ($values.disasterRecovery).enabled "Use backup.url. Copy the old snapshots first, since Helm deletes their claim.")
  (list "startFromSnapshot.enabled" ($values.startFromSnapshot).enabled "Turn it off if the volumes have data. Otherwise use restore.enabled, with the file in restore.url.")
  (list "diagnosticMode.enabled" ($values.diagnosticMode).enabled "To stop the members, set replicaCount to 0.")
  (list "persistence.existingClaim" $values.persistence.existingClaim (printf "Name the claims data-%s-0, data-%s-1 and so on." $name $name))
  (list "extraVolumeClaimTemplates" $values.extraVolumeClaimTemplates "A member keeps all its data in the claim data.")
  (list "configuration" $values.configuration $useVariables)
  (list "existingConfigmap" $values.existingConfigmap $useVariables)
  (list "command" $values.command $useVariables)
  (list "args" $values.args $useVariables)
-}}
  {{- if index . 1 }}{{ fail (printf "%s is not supported, and ignoring it would endanger your data. %s" (first .) (last .)) }}{{ end -}}
{{- end -}}
{{- range include "keel.extraEnv" . | fromYamlArray -}}
  {{- if regexMatch "^(ETCD|KEEL)_(NAME|CONFIG_FILE|MEMBERS_FILE|INITIAL_CLUSTER|INITIAL_ADVERTISE_PEER_URLS)$" .name -}}
    {{- fail (printf "extraEnvVars must not set %s, because the chart names the members by replicaCount. Remove the variable." .name) -}}
  {{- end -}}
{{- end -}}

{{- if and (eq (toString $values.autoCompactionRetention) "auto") $values.image (not (include "keel.canLookUp" .)) -}}
  {{- if not (include "keel.userVariables" . | contains "_AUTO_COMPACTION_RETENTION") -}}
    {{- fail "The value image is one of Bitnami's chart, which keeps all history, and this chart cannot look up whether it replaces that one. Set autoCompactionRetention: 0 keeps all history, and adaptive keeps an hour." -}}
  {{- end -}}
{{- end -}}
{{- $retention := include "keel.retention" . | default "0" -}}
{{- if and (eq (toString $values.autoCompactionMode) "revision") (not (regexMatch "^[0-9]+$" $retention)) -}}
  {{- fail (printf "autoCompactionRetention is %s, but autoCompactionMode revision needs a number of revisions." $retention) -}}
{{- end -}}
{{- /* The Service, the monitor and the network policy follow the probes. */ -}}
{{- $_ := include "keel.probePort" . | int | set $values.containerPorts "metrics" -}}
{{- with $values.containerPorts -}}
  {{- if lt (list .client .peer .metrics | toStrings | uniq | len) 3 }}{{ fail "containerPorts needs three different ports." }}{{ end -}}
{{- end -}}
{{- if not ($values.service.port | default $values.service.ports.client) -}}
  {{- fail "service.ports.client must not be null. Leave it out to get its default." -}}
{{- end -}}
{{- with $values.auth.token -}}
  {{- if and (include "keel.jwt" $) (not .privateKey.existingSecret) (not (regexMatch "^[RP]S" .signMethod)) -}}
    {{- fail (printf "auth.token.signMethod %s needs auth.token.privateKey.existingSecret, since the chart makes only RSA keys." .signMethod) -}}
  {{- end -}}
{{- end -}}
{{- if and $values.certManager.enabled (not ($values.certManager.issuerRef).name) -}}
  {{- fail "certManager.enabled needs the name of an issuer in certManager.issuerRef.name." -}}
{{- end -}}

{{- range $port := list "client" "peer" -}}
  {{- range list "enableAuthentication" "allowedCommonName" -}}
    {{- if and (get (get $values.auth $port) .) (not (include "keel.tls" (list $ $port) | fromYaml).mutual) -}}
      {{- fail (printf "auth.%[1]s.%[2]s would protect nothing, because the %[1]s port checks no certificates. Remove it, or set both auth.%[1]s.secureTransport and auth.%[1]s.enableAuthentication, with a certificate from a CA." $port .) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- /* Without the CA's file, a new pod would not start. A Secret that does not exist yet may still get it. */ -}}
{{- $peerTls := include "keel.givenTls" (list . "peer") | fromYaml -}}
{{- if and $peerTls.secret (not $peerTls.issued) (not (include "keel.extraEnv" . | contains "_PEER_TRUSTED_CA_FILE")) -}}
  {{- $files := lookup "v1" "Secret" (include "keel.namespace" .) $peerTls.secret | dig "data" dict -}}
  {{- if and $files (not (get $files (base $peerTls.ca))) -}}
    {{- fail (printf "The Secret %s has no certificate in %s, with which the members check each other. Add their CA to it, or name its file in auth.peer.caFilename." $peerTls.secret (base $peerTls.ca)) -}}
  {{- end -}}
{{- end -}}

{{- if and $values.backup.encryptTo (not $values.backup.url) -}}
  {{- fail "backup.encryptTo is set, but there is no backup without backup.url." -}}
{{- end -}}
{{- if and (hasPrefix "file:" (toString $values.backup.url)) (not $values.extraVolumeMounts) -}}
  {{- fail "A backup.url with file:// needs a volume that all members share, in extraVolumes and extraVolumeMounts." -}}
{{- end -}}
{{- with $values.restore -}}
  {{- if and .enabled (not (or .url $values.backup.url)) -}}
    {{- fail "restore.enabled needs restore.url or backup.url." -}}
  {{- end -}}
  {{- if and .enabled $values.backup.encryptTo (not (or .url .identitySecret)) -}}
    {{- fail "The backup is encrypted, so restore.enabled needs restore.identitySecret, a Secret with the private key." -}}
  {{- end -}}
{{- end -}}

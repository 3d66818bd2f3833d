{{/* Lists the keys of values.yaml by their parent, because a template cannot read that file. Any key is used below a parent without a line. */}}
{{- define "keel.usedKeys" -}}
"": >-
  enabled global keelImage replicaCount nameOverride fullnameOverride namespaceOverride clusterDomain selectByComponent commonLabels
  commonAnnotations auth certManager backup restore autoCompactionMode autoCompactionRetention defrag initialClusterToken logLevel
  extraEnvVars extraEnvVarsCM extraEnvVarsSecret persistence resources livenessProbe readinessProbe podSecurityContext
  containerSecurityContext podAntiAffinityPreset affinity nodeSelector tolerations topologySpreadConstraints priorityClassName podLabels
  podAnnotations updateStrategy extraVolumes extraVolumeMounts initContainers sidecars extraDeploy containerPorts service serviceAccount
  pdb networkPolicy metrics volumePermissions
global.: imagePullSecrets storageClass defaultStorageClass compatibility
auth.: rbac token client peer
auth.rbac.: create enabled rootPassword existingSecret existingSecretPasswordKey
auth.token.: enabled type privateKey signMethod ttl
auth.token.privateKey.: existingSecret filename
auth.client.: secureTransport useAutoTLS existingSecret certFilename certKeyFilename enableAuthentication caFilename
auth.peer.: secureTransport useAutoTLS existingSecret certFilename certKeyFilename enableAuthentication caFilename allowedCommonName
defrag.: enabled
volumePermissions.: enabled force
persistence.: enabled storageClass accessModes size selector labels annotations
livenessProbe.: &probe enabled initialDelaySeconds periodSeconds timeoutSeconds successThreshold failureThreshold
readinessProbe.: *probe
containerPorts.: client peer metrics
service.: type ports port nodePorts annotations headless {{ include "keel.serviceFields" . }}
service.headless.: annotations
service.ports.: client
service.nodePorts.: {{ eq .Values.service.type "ClusterIP" | ternary "" "client clientPort" | quote }}
serviceAccount.: create name annotations
pdb.: create minAvailable maxUnavailable
networkPolicy.: enabled allowExternal ingressNSMatchLabels ingressNSPodMatchLabels extraIngress allowExternalEgress extraEgress
metrics.: serviceMonitor prometheusRule dashboard
metrics.serviceMonitor.: enabled interval additionalLabels
metrics.prometheusRule.: enabled additionalLabels
metrics.dashboard.: enabled labels
{{- if not .Values.restore.enabled }}
restore.: enabled identitySecretKey
{{- end }}
{{- end -}}

{{/* Writes a line for each value that is set and has no effect. Takes a map with the "used" keys, the "values", and their "prefix". */}}
{{- define "keel.unusedValues" -}}
{{- range $key, $value := .values -}}
  {{- $path := print $.prefix $key -}}
  {{- $isUsed := get $.used $.prefix | splitList " " | has $key -}}
  {{- if kindIs "map" $value -}}
    {{- if or (not $isUsed) (hasKey $.used (print $path ".")) -}}
      {{- include "keel.unusedValues" (dict "used" $.used "values" $value "prefix" (print $path ".")) -}}
    {{- end -}}
  {{- else if not (or $isUsed (has (toJson $value) (list `""` "[]" "null"))) -}}
    {{- printf "\n  %s" $path -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Lists the values of `service` that become fields of the same name. Kubernetes refuses some of them for other types of Service. */}}
{{- define "keel.serviceFields" -}}
{{- $type := .Values.service.type -}}
externalIPs sessionAffinity sessionAffinityConfig
{{- if not (has $type (list "NodePort" "LoadBalancer")) }} clusterIP{{ end }}
{{- if ne $type "ClusterIP" }} externalTrafficPolicy{{ end }}
{{- if not (has $type (list "ClusterIP" "NodePort")) }} loadBalancerIP loadBalancerClass loadBalancerSourceRanges{{ end }}
{{- end -}}

{{/* Writes a line for each variable of the user's that has no effect. */}}
{{- define "keel.unusedVariables" -}}
{{- $settings := (include "keel.variables" . | fromJson).settings -}}
{{- range include "keel.userVariables" . | splitList "\n" -}}
  {{- if get $settings . }}
  {{ . }}: the chart sets it from its values.
  {{- else if eq . "ETCD_ROOT_PASSWORD" }}
  {{ . }}: use auth.rbac.rootPassword or auth.rbac.existingSecret.
  {{- end -}}
{{- end -}}
{{- end -}}

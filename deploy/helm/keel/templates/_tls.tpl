{{/* Takes the context, and "client" or "peer". */}}
{{- define "keel.scheme" -}}
{{- include "keel.tls" . | empty | ternary "http" "https" -}}
{{- end -}}

{{/*
Describes the TLS of a port as YAML, or returns nothing if it has none. Takes the context, and "client" or "peer".
"ca" is the file that verifies the members' certificate. With "mutual", callers need a certificate from that CA too. That of a peer must
also have the "commonName", or cover one of the "hosts".
The result is cached in the context, because it needs lookups and every member's URL depends on it.
*/}}
{{- define "keel.tls" -}}
{{- $ := first . -}}
{{- $port := last . -}}
{{- $key := print "keelTls-" $port -}}
{{- if not (hasKey $ $key) -}}
  {{- $tls := eq $port "peer" | ternary (include "keel.peerTls" $) (include "keel.givenTls" .) -}}
  {{- $values := get $.Values.auth $port -}}
  {{- if or $tls (not $values.secureTransport) -}}
  {{- else if $values.useAutoTLS -}}
    {{- fail "auth.peer.useAutoTLS needs a generated certificate, which the chart cannot keep without looking into the cluster. Replace it with auth.peer.existingSecret or certManager.enabled, through replicaCount=0 if the members run. Or keep self-signed certificates, which authenticate nobody, with ETCD_PEER_AUTO_TLS=true in extraEnvVars." -}}
  {{- else -}}
    {{- fail (printf "auth.%s.secureTransport needs a certificate. Set auth.%s.existingSecret or certManager.enabled." $port $port) -}}
  {{- end -}}
  {{- $_ := set $ $key $tls -}}
{{- end -}}
{{- get $ $key -}}
{{- end -}}

{{/* Describes the certificate that the values give a port, in the form of keel.tls. */}}
{{- define "keel.givenTls" -}}
{{- $ := first . -}}
{{- $port := last . -}}
{{- $values := get $.Values.auth $port -}}
{{- $dir := printf "/etc/keel/%s-tls/" $port -}}
{{- $mutual := or (eq $port "peer") $values.enableAuthentication (not (empty $values.caFilename)) -}}
{{- if not $values.secureTransport -}}
{{- else if $values.useAutoTLS -}}
{{- if or (eq $port "client") (include "keel.keepsSelfSigned" $) }}auto: true{{ end -}}
{{- else if $values.existingSecret -}}
secret: {{ include "keel.render" (list $ $values.existingSecret) | quote }}
cert: {{ print $dir $values.certFilename | quote }}
key: {{ print $dir $values.certKeyFilename | quote }}
{{- /* A Secret need not have the CA unless callers are checked, so etcdctl then trusts the certificate itself. */}}
ca: {{ print $dir ($mutual | ternary ($values.caFilename | default "ca.crt") $values.certFilename) | quote }}
mutual: {{ $mutual }}
{{ include "keel.peerNames" $ }}
{{- else if $.Values.certManager.enabled -}}
issued: true
secret: {{ include "keel.fullname" $ }}-tls
cert: {{ $dir }}tls.crt
key: {{ $dir }}tls.key
ca: {{ $dir }}ca.crt
mutual: {{ $mutual }}
{{ include "keel.peerNames" $ }}
{{- end -}}
{{- end -}}

{{/*
Returns a text if auth.peer.useAutoTLS means what it does in etcd, and not a generated certificate. Running members with self-signed
certificates could not work with new pods that check them.
*/}}
{{- define "keel.keepsSelfSigned" -}}
{{- $isAsked := include "keel.userVariables" . | regexMatch "_PEER_(AUTO_TLS|CERT_FILE)" -}}
{{- if or $isAsked (include "keel.livePeerStages" . | fromJsonArray | has "auto") }}true{{ end -}}
{{- end -}}

{{/*
Says what tells a member's certificate from the others of its CA, such as a client's. The members share one certificate, so it covers the
name of the first pod. The user's variables may give each pod a file of its own, or another list of allowed names, and a member takes only one.
*/}}
{{- define "keel.peerNames" -}}
{{- $peer := .Values.auth.peer -}}
{{- $variables := include "keel.userVariables" . -}}
{{- $hasOwnFiles := and $peer.existingSecret (regexMatch "_PEER_(CLIENT_)?CERT_FILE" $variables) -}}
{{- $host := printf "%s-0.%s" (include "keel.fullname" .) (include "keel.membersDomain" .) -}}
{{- if $peer.allowedCommonName -}}
commonName: {{ quote $peer.allowedCommonName }}
{{- else if not (or $hasOwnFiles (contains "_PEER_CERT_ALLOWED_" $variables)) -}}
{{- /* The short name stays valid while clusterDomain changes. */ -}}
hosts: {{ trimSuffix (print "." .Values.clusterDomain) $host }},{{ $host }}
{{- end -}}
{{- end -}}

{{/*
Decides the TLS of the peer port, in the form of keel.tls. "stage" is set if the members trust the chart's own CA:
- "generated": they have the certificate that the chart has generated.
- "moving": they have the given certificate, and trust both CAs, because some pod still has the generated one.
*/}}
{{- define "keel.peerTls" -}}
{{- $given := include "keel.givenTls" (list . "peer") | fromYaml -}}
{{- $isMoving := and $given.mutual (include "keel.livePeerStages" . | fromJsonArray | has "generated") -}}
{{- /* The members cannot trust cert-manager's certificate before it exists, and this upgrade only asks for it. */ -}}
{{- $isPending := and $isMoving $given.issued (not (lookup "v1" "Secret" (include "keel.namespace" .) $given.secret)) -}}
{{- if or $isPending (and (not $given) (include "keel.generatesPeerTls" .)) -}}
stage: generated
mutual: true
secret: {{ include "keel.generatedSecret" . }}
cert: /etc/keel/peer-tls/tls.crt
key: /etc/keel/peer-tls/tls.key
ca: /etc/keel/peer-trust/generated.crt
{{- else if $isMoving -}}
  {{- $names := $given.commonName | empty | ternary "" (print $given.commonName "," (include "keel.generatedName" .)) -}}
  {{- merge (dict "stage" "moving" "ca" "/etc/keel/peer-trust/moving.crt" "commonName" $names) $given | toYaml -}}
{{- else if $given -}}
  {{- toYaml $given -}}
{{- end -}}
{{- end -}}

{{- define "keel.generatedSecret" -}}
{{ include "keel.fullname" . }}-generated-peer-tls
{{- end -}}

{{/* The common name of the generated certificate. */}}
{{- define "keel.generatedName" -}}
keel-generated-member
{{- end -}}

{{/* Returns a text if members that are given no certificate get a generated one. By default, a cluster keeps its peer URLs. */}}
{{- define "keel.generatesPeerTls" -}}
{{- $generates := .Values.auth.peer.secureTransport -}}
{{- $namespace := include "keel.namespace" . -}}
{{- if kindIs "bool" $generates -}}
{{- else if include "keel.liveProgram" . -}}
  {{- $generates = get (include "keel.liveEnv" . | fromJson) "ETCD_INITIAL_ADVERTISE_PEER_URLS" | hasPrefix "https:" -}}
{{- else -}}
  {{- $generates = or (not (include "keel.hasVolumes" .)) (lookup "v1" "Secret" $namespace (include "keel.generatedSecret" .)) -}}
  {{- range include "keel.extraEnv" . | fromYamlArray -}}
    {{- if and (hasSuffix "_LISTEN_PEER_URLS" .name) (toString .value | hasPrefix "https:" | not) }}{{ $generates = false }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- if and $generates (include "keel.canLookUp" .) }}true{{ end -}}
{{- end -}}

{{/*
Lists the stages of the present pods that the new pods have to work with, as JSON. A pod that has only a given certificate is "given",
and one with a self-signed certificate is "auto". The pods count beside their template, because an earlier update may not have finished.
*/}}
{{- define "keel.livePeerStages" -}}
{{- $namespace := include "keel.namespace" . -}}
{{- $name := include "keel.fullname" . -}}
{{- $before := lookup "apps/v1" "StatefulSet" $namespace $name | dig "spec" "replicas" 0 | int -}}
{{- $most := max $before .Values.replicaCount | int -}}
{{- $pods := list -}}
{{- if and .Release.IsUpgrade (int .Values.replicaCount) (gt $most 1) -}}
  {{- if $before }}{{ $pods = include "keel.livePod" . | fromJson | list }}{{ end -}}
  {{- range until $most }}{{ $pods = lookup "v1" "Pod" $namespace (printf "%s-%d" $name .) | append $pods }}{{ end -}}
{{- end -}}
{{- $stages := list -}}
{{- range $pods -}}
  {{- $containers := dig "spec" "containers" list . | toJson -}}
  {{- $stage := regexFind `/etc/keel/peer-trust/\w+` $containers | trimPrefix "/etc/keel/peer-trust/" -}}
  {{- $stage = $stage | default (contains "_PEER_CERT_FILE" $containers | ternary "given" "") -}}
  {{- $stages = $stage | default (contains "_PEER_AUTO_TLS" $containers | ternary "auto" "") | append $stages -}}
{{- end -}}
{{- compact $stages | toJson -}}
{{- end -}}

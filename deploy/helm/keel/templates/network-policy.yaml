{{/*
Returns the release's policy: "full" for that of networkPolicy.enabled, "peer" for one that closes only the peer port, or nothing.
*/}}
{{- define "keel.networkPolicy" -}}
{{- $enabled := .Values.networkPolicy.enabled -}}
{{- $namespace := include "keel.namespace" . -}}
{{- $name := include "keel.fullname" . -}}
{{- $isOpen := not (include "keel.tls" (list . "peer") | fromYaml).mutual -}}
{{- /* Bitnami's newer charts have a policy by default. In a namespace that denies all other traffic, its loss would stop the cluster. */ -}}
{{- $had := dict -}}
{{- if and .Release.IsUpgrade (not (kindIs "bool" $enabled)) -}}
  {{- range $kind, $policy := dict "full" $name "peer" (print $name "-peer-port") -}}
    {{- $live := lookup "networking.k8s.io/v1" "NetworkPolicy" $namespace $policy -}}
    {{- $_ := eq $.Release.Name (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $live) | set $had $kind -}}
  {{- end -}}
{{- end -}}

{{- if or $enabled $had.full -}}
full
{{- /* The policy also stays when the members get certificates, because the old pods have none until they are replaced. */ -}}
{{- else if and (not (kindIs "bool" $enabled)) (or $isOpen $had.peer) -}}
  {{- $doubt := "" -}}
  {{- if not (include "keel.canLookUp" .) }}{{ $doubt = "the chart cannot look up the policies of the namespace" }}{{ end -}}
  {{- range (lookup "networking.k8s.io/v1" "NetworkPolicy" $namespace "").items -}}
    {{- /* The same policy of another release selects only that release's pods. */ -}}
    {{- if not (and (hasSuffix "-peer-port" .metadata.name) (dig "metadata" "labels" "helm.sh/chart" "" . | hasPrefix "keel-")) -}}
      {{- $doubt = printf "the namespace has the policy %s" .metadata.name -}}
    {{- end -}}
  {{- end -}}
  {{- if not $doubt -}}
peer
  {{- else if $isOpen -}}
    {{- fail (printf "The members check no certificates at the peer port, and whoever reaches it can change all data. A NetworkPolicy for it could open ports that other policies close, and %s. Choose a protection: networkPolicy.enabled=true adds the chart's policy, networkPolicy.enabled=false leaves the port to your own policies, and auth.peer.secureTransport with auth.peer.enableAuthentication asks for certificates." $doubt) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- $kind := include "keel.networkPolicy" . -}}
{{- $policy := .Values.networkPolicy -}}
{{- $ports := .Values.containerPorts -}}
{{- $members := dict "matchLabels" (include "keel.selector" . | fromYaml) | toJson -}}
{{- if eq $kind "peer" -}}
{{- $peer := int $ports.peer -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "keel.metadata" (dict "root" . "suffix" "-peer-port") }}
spec:
  podSelector: {{ $members }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: {{ $peer }} }]
      from:
        - podSelector: {{ $members }}
    {{- /* Some network plug-ins do not support endPort, so the member's own ports have a rule without it. */}}
    - ports: [{ port: {{ $ports.client }} }, { port: {{ $ports.metrics }} }]
    - ports:
        {{- if gt $peer 1 }}
        - { port: 1, endPort: {{ sub $peer 1 }} }
        {{- end }}
        {{- if lt $peer 65535 }}
        - { port: {{ add1 $peer }}, endPort: 65535 }
        {{- end }}
        - { protocol: UDP, port: 1, endPort: 65535 }
        - { protocol: SCTP, port: 1, endPort: 65535 }
{{- else if $kind -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "keel.metadata" (dict "root" .) }}
spec:
  podSelector: {{ $members }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{ port: {{ $ports.peer }} }, { port: {{ $ports.client }} }]
      from:
        - podSelector: {{ $members }}
    - ports: [{ port: {{ $ports.metrics }} }]
    - ports: [{ port: {{ $ports.client }} }]
      {{- if not $policy.allowExternal }}
      from:
        - podSelector: { matchLabels: { {{ include "keel.fullname" . }}-client: "true" } }
        {{- with $policy.ingressNSMatchLabels }}
        - namespaceSelector:
            matchLabels: {{- include "keel.merge" (list $ .) | nindent 14 }}
          podSelector:
            matchLabels: {{- include "keel.merge" (list $ $policy.ingressNSPodMatchLabels) | nindent 14 }}
        {{- end }}
      {{- end }}
    {{- with $policy.extraIngress }}
    {{- include "keel.render" (list $ .) | nindent 4 }}
    {{- end }}
  egress:
    {{- if $policy.allowExternalEgress }}
    - {}
    {{- else }}
    - to:
        - podSelector: {{ $members }}
    - ports: [{ port: 53, protocol: UDP }, { port: 53, protocol: TCP }]
    {{- with $policy.extraEgress }}
    {{- include "keel.render" (list $ .) | nindent 4 }}
    {{- end }}
    {{- end }}
{{- end }}

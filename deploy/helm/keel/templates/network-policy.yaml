{{- /* Bitnami's newer charts have a policy by default. In a namespace that denies all other traffic, its loss would stop the cluster. */ -}}
{{- define "keel.hasNetworkPolicy" -}}
{{- $enabled := .Values.networkPolicy.enabled -}}
{{- if and .Release.IsUpgrade (not (kindIs "bool" $enabled)) -}}
  {{- $live := lookup "networking.k8s.io/v1" "NetworkPolicy" (include "keel.namespace" .) (include "keel.fullname" .) -}}
  {{- $enabled = eq .Release.Name (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $live) -}}
{{- end -}}
{{- if $enabled }}true{{ end -}}
{{- end -}}

{{- if include "keel.hasNetworkPolicy" . -}}
{{- $policy := .Values.networkPolicy -}}
{{- $ports := .Values.containerPorts -}}
{{- $members := dict "matchLabels" (include "keel.selector" . | fromYaml) | toJson -}}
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

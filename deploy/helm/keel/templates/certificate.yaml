{{- if .Values.certManager.enabled -}}
{{- $tls := dict -}}
{{- range list "client" "peer" -}}
  {{- $ofPort := include "keel.givenTls" (list $ .) | fromYaml -}}
  {{- if $ofPort.issued }}{{ $tls = $ofPort }}{{ end -}}
{{- end -}}
{{- if not $tls -}}
  {{- fail "certManager.enabled is set, but no port would use its certificate. Set auth.client.secureTransport or auth.peer.secureTransport." -}}
{{- end -}}
{{- $name := include "keel.fullname" . -}}
{{- $namespace := include "keel.namespace" . -}}
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "keel.metadata" (dict "root" .) }}
spec:
  secretName: {{ $tls.secret }}
  issuerRef: {{ toJson .Values.certManager.issuerRef }}
  commonName: {{ .Values.auth.peer.allowedCommonName | default "keel-member" | quote }}
  usages: [digital signature, key encipherment, server auth, client auth]
  ipAddresses: [127.0.0.1]
  dnsNames:
    - localhost
    {{- range $host := list $name (printf "*.%s-headless" $name) }}
    - "{{ $host }}"
    - "{{ $host }}.{{ $namespace }}"
    - "{{ $host }}.{{ $namespace }}.svc"
    - "{{ $host }}.{{ $namespace }}.svc.{{ $.Values.clusterDomain }}"
    {{- end }}
    {{- range .Values.certManager.extraDnsNames }}
    - {{ quote . }}
    {{- end }}
{{- end }}

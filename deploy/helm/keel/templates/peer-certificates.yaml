{{- $tls := include "keel.tls" (list . "peer") | fromYaml -}}
{{- $namespace := include "keel.namespace" . -}}
{{- $name := include "keel.generatedSecret" . -}}
{{- $data := lookup "v1" "Secret" $namespace $name | dig "data" dict -}}

{{- if eq (toString $tls.stage) "generated" -}}
  {{- $days := 36525 -}}
  {{- if not $data -}}
    {{- $ca := genCA "keel-generated-peer-ca" $days -}}
    {{- $data = dict "ca.crt" (b64enc $ca.Cert) "ca.key" (b64enc $ca.Key) -}}
  {{- end -}}
  {{- /* A new clusterDomain needs a new certificate, which the old pods get too. A template cannot read the hosts in a certificate. */ -}}
  {{- $hosts := get $data "hosts" | b64dec | splitList "," | compact -}}
  {{- $host := print "*." (include "keel.membersDomain" .) -}}
  {{- if not (has $host $hosts) -}}
    {{- $hosts = append $hosts $host -}}
    {{- $ca := buildCustomCert (get $data "ca.crt") (get $data "ca.key") -}}
    {{- $member := genSignedCert (include "keel.generatedName" .) (list "127.0.0.1") $hosts $days $ca -}}
    {{- $data = merge (dict "tls.crt" (b64enc $member.Cert) "tls.key" (b64enc $member.Key) "hosts" (join "," $hosts | b64enc)) $data -}}
  {{- end -}}
{{- end -}}

{{- /* The Secret stays in the release when it is no longer used, because Helm cannot roll back to an object that it has left behind. */ -}}
{{- with $data }}
---
apiVersion: v1
kind: Secret
{{ include "keel.metadata" (dict "root" $ "name" $name "annotations" (dict "helm.sh/resource-policy" "keep")) }}
type: Opaque
data: {{- toYaml . | nindent 2 }}
{{- end }}

{{- /*
The ConfigMap has what the members trust in each stage of keel.peerTls. A running pod gets a changed file, but no new allowed common
name. So pods with the generated certificate trust the given certificate itself, and not its CA, which may also sign those of clients.

It is a hook, because a rollback would otherwise take that trust away while pods still have the given certificate.
*/ -}}
{{- if $tls.stage }}
{{- $pem := `-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----` -}}
{{- $own := get $data "ca.crt" | b64dec | trim | list -}}
{{- $trusted := dict "generated.crt" $own -}}
{{- $events := "pre-install,pre-upgrade" -}}
{{- if eq $tls.stage "moving" -}}
  {{- $events = "pre-upgrade,pre-rollback" -}}
  {{- $given := include "keel.givenTls" (list . "peer") | fromYaml -}}
  {{- $files := lookup "v1" "Secret" $namespace $given.secret | dig "data" dict -}}
  {{- range list $given.cert $given.ca -}}
    {{- if not (get $files (base .) | b64dec | regexMatch $pem) -}}
      {{- fail (printf "The Secret %s has no certificate in %s, so the running members cannot be told to trust it. Create the Secret first, or correct the values of auth.peer." $given.secret (base .)) -}}
    {{- end -}}
  {{- end -}}
  {{- $_ := set $trusted "generated.crt" (get $files (base $given.cert) | b64dec | regexFind $pem | append $own) -}}
  {{- $_ := set $trusted "moving.crt" (regexFindAll $pem (get $files (base $given.ca) | b64dec) -1 | concat $own) -}}
{{- end -}}
{{- /* Pods that an earlier upgrade has moved need all that it has made them trust. */ -}}
{{- if include "keel.livePeerStages" . | fromJsonArray | has "moving" -}}
  {{- range $file, $text := lookup "v1" "ConfigMap" $namespace (print (include "keel.fullname" .) "-peer-trust") | dig "data" dict -}}
    {{- $_ := set $trusted $file (regexFindAll $pem $text -1 | concat (get $trusted $file | default list)) -}}
  {{- end -}}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
{{ include "keel.metadata" (dict "root" . "suffix" "-peer-trust" "annotations" (dict "helm.sh/hook" $events)) }}
data:
  {{- range $file, $certificates := $trusted }}
  {{ $file }}: {{ append (uniq $certificates) "" | join "\n" | toJson }}
  {{- end }}
{{- end }}

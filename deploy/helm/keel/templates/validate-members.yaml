{{- /* Refuses the updates in which old and new pods could not work together. `helm template` finds no StatefulSet, and skips these checks. */ -}}
{{- $set := lookup "apps/v1" "StatefulSet" (include "keel.namespace" .) (include "keel.fullname" .) -}}
{{- $before := dig "spec" "replicas" 0 $set | int -}}
{{- $after := int .Values.replicaCount -}}
{{- $tls := include "keel.tls" (list . "peer") | fromYaml -}}
{{- $scaleLater := printf "Set replicaCount=%d, and scale in a later upgrade." $before -}}

{{- if and (eq (include "keel.liveProgram" .) "keel") $before $after (gt (max $before $after) 1) -}}
  {{- $live := include "keel.liveEnv" . | fromJson -}}
  {{- $oldUrl := get $live "ETCD_INITIAL_ADVERTISE_PEER_URLS" | splitList "://" -}}
  {{- $newUrl := include "keel.memberUrl" (list . "$(MY_POD_NAME)" "peer") | splitList "://" -}}

  {{- if and (ne $before $after) (ne (last $oldUrl) (last $newUrl)) -}}
    {{- fail (print "containerPorts.peer and clusterDomain cannot change together with the number of members. " $scaleLater) -}}
  {{- end -}}

  {{- if and (eq $after 1) (not .Values.persistence.enabled) -}}
    {{- if ne (dig "metadata" "annotations" "checksum/pod" "" $set) (include "keel.memberPod" . | sha256sum) -}}
      {{- fail (print "Without persistence, an upgrade that shrinks to one member and also replaces its pod would lose all data. " $scaleLater) -}}
    {{- end -}}
  {{- end -}}

  {{- $wasAuto := not (hasKey $live "ETCD_PEER_CERT_FILE") -}}
  {{- $keepsTls := and (eq (first $oldUrl) "https") (eq (first $newUrl) "https") -}}
  {{- $hasOwnFiles := contains "_PEER_CERT_FILE" (include "keel.extraEnv" .) -}}
  {{- if and $keepsTls (not $hasOwnFiles) (eq $wasAuto (not $tls.auto)) -}}
    {{- fail (printf "Running members cannot move to or from the self-signed certificates of auth.peer.useAutoTLS, since old and new pods would refuse each other. Upgrade with replicaCount=0 first, and then with %d." $before) -}}
  {{- end -}}
{{- end -}}

{{- $stages := include "keel.livePeerStages" . | fromJsonArray -}}
{{- $stage := toString $tls.stage -}}
{{- if and (eq $stage "generated") (has "given" $stages) -}}
  {{- fail "The running members would refuse a generated peer certificate. Keep the values of auth.peer, or turn their TLS off with auth.peer.secureTransport=false. To change to a generated certificate, upgrade with replicaCount=0 first, and wait until the pods are gone." -}}
{{- end -}}
{{- /* A deleted pod gets no new files, so it would never trust the members that stay. */ -}}
{{- if and (eq $stage "moving") (lt $after $before) -}}
  {{- fail (print "The cluster cannot shrink while its members move from the generated peer certificate to yours. " $scaleLater) -}}
{{- end -}}

{{- /*
Refuses changes that the present objects cannot take. Helm applies one object after the other, so a refusal by the API server would leave
the upgrade half applied. `helm template` finds no objects, and skips these checks.
*/ -}}
{{- $values := .Values -}}
{{- $name := include "keel.fullname" . -}}
{{- $namespace := include "keel.namespace" . -}}
{{- $set := lookup "apps/v1" "StatefulSet" $namespace $name -}}
{{- $recreate := "delete the StatefulSet with --cascade=orphan, which keeps its pods, and upgrade again" -}}

{{- /* Pods of an older chart may not follow a change of the members while they are replaced, which can cost the quorum. */ -}}
{{- $oldest := "0.12.0" -}}
{{- with dig "metadata" "labels" "helm.sh/chart" "" $set | regexFind `^keel-\d+\.\d+\.\d+` | trimPrefix "keel-" -}}
  {{- if and (semverCompare (print "<" $oldest) .) $set.spec.replicas (int $values.replicaCount) -}}
    {{- fail (printf "The StatefulSet %s is from the chart %s, and running members can be upgraded only from %s or newer. Upgrade with the chart and the image of %s first. Or upgrade with replicaCount=0, wait until the pods are gone, and upgrade with replicaCount=%d." $name . $oldest $oldest (int $set.spec.replicas)) -}}
  {{- end -}}
{{- end -}}

{{- with $set.spec -}}
  {{- $byComponent := hasKey .selector.matchLabels "app.kubernetes.io/component" -}}
  {{- if ne $byComponent $values.selectByComponent -}}
    {{- fail (printf "The selector of the StatefulSet %s cannot change. Set selectByComponent=%t." $name $byComponent) -}}
  {{- end -}}
  {{- if and (eq (include "keel.liveProgram" $) "etcd") .replicas -}}
    {{- if contains "prestop.sh" (include "keel.liveContainer" $) -}}
      {{- fail "Each etcd pod would remove its member as it stops. First upgrade with Bitnami's chart and removeMemberOnContainerTermination=false, and wait for its pods." -}}
    {{- end -}}
    {{- if ne (int .replicas) (int $values.replicaCount) -}}
      {{- fail (printf "The members cannot change while they run etcd. Set replicaCount=%d, and scale in a later upgrade." (int .replicas)) -}}
    {{- end -}}
    {{- if not .volumeClaimTemplates -}}
      {{- fail "The etcd pods have no persistent volumes, so the upgrade would delete their data. Install another release, and copy the keys." -}}
    {{- end -}}
  {{- end -}}
  {{- $selector := dict "matchLabels" (include "keel.setSelector" $ | fromYaml) -}}
  {{- range $field, $wanted := dict "podManagementPolicy" "Parallel" "serviceName" (print $name "-headless") "selector" $selector -}}
    {{- if ne (get $set.spec $field | toJson) (toJson $wanted) -}}
      {{- fail (printf "The StatefulSet %s needs %s %s. To change that, %s." $name $field (include "keel.text" $wanted) $recreate) -}}
    {{- end -}}
  {{- end -}}

  {{- if ne (empty .volumeClaimTemplates) (not $values.persistence.enabled) -}}
    {{- fail "persistence.enabled cannot change, because the members would lose their data. Install another release, and restore a snapshot there." -}}
  {{- end -}}
  {{- if and .volumeClaimTemplates .replicas $values.replicaCount -}}
    {{- $liveDir := include "keel.dataDir" (include "keel.liveContainer" $ | fromJson).env -}}
    {{- if ne $liveDir (include "keel.extraEnv" $ | fromYamlArray | include "keel.dataDir") -}}
      {{- fail (printf "extraEnvVars must keep ETCD_DATA_DIR at %s, or the members would start empty. To change it, set replicaCount=0, and move the data." $liveDir) -}}
    {{- end -}}
  {{- end -}}
  {{- range .volumeClaimTemplates -}}
    {{- if ne .metadata.name "data" -}}
      {{- fail (printf "The StatefulSet %s has the claim template %s, which this chart lacks. If the members can do without it, %s." $name .metadata.name $recreate) -}}
    {{- end -}}
    {{- $size := .spec.resources.requests.storage -}}
    {{- if ne (include "keel.bytes" $size) (include "keel.bytes" $values.persistence.size) -}}
      {{- fail (printf "persistence.size cannot change in the StatefulSet %s. Set it to %s. To grow the volumes, resize each claim, %s." $name $size $recreate) -}}
    {{- end -}}
    {{- $wanted := include "keel.claim" $ | fromYaml | include "keel.claimValues" | fromYaml -}}
    {{- range $key, $live := include "keel.claimValues" . | fromYaml -}}
      {{- if ne (toJson $live) (get $wanted $key | toJson) -}}
        {{- fail (printf "persistence.%s cannot change in the StatefulSet %s, which has %s. To change it for new claims, %s." $key $name (toJson $live) $recreate) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- /* Under another name, Helm would delete the StatefulSet, and start an empty cluster beside its volumes. */ -}}
{{- if and .Release.IsUpgrade (not $set) -}}
  {{- range list $namespace .Release.Namespace | uniq -}}
    {{- range (lookup "apps/v1" "StatefulSet" . "").items -}}
      {{- $owner := .metadata.annotations | default dict -}}
      {{- $inRelease := and (eq (get $owner "meta.helm.sh/release-name") $.Release.Name) (eq (get $owner "meta.helm.sh/release-namespace") $.Release.Namespace) -}}
      {{- /* A parent chart may have other stores, also under other aliases of this chart. */ -}}
      {{- $isOurs := or (not (contains "/charts/" $.Template.BasePath)) (eq (dig "metadata" "labels" "app.kubernetes.io/name" "" .) $.Chart.Name) -}}
      {{- if and $inRelease $isOurs (eq (first .spec.template.spec.containers).name "etcd") -}}
        {{- fail (printf "The StatefulSet %s/%s would be replaced by %s/%s, which has none of its data. Keep nameOverride, fullnameOverride and namespaceOverride as they were, or delete the StatefulSet first." .metadata.namespace .metadata.name $namespace $name) -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}

{{- range $field, $live := include "keel.serviceConflicts" . | fromYaml -}}
  {{- fail (printf "service.%s cannot change in the Service %s. Set it to %q, or delete the Service and upgrade again." $field $name $live) -}}
{{- end -}}

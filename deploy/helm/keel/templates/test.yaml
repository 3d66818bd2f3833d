{{- /* The pod has a name label of its own, or the Services and the disruption budget would take it for a member. */ -}}
{{- $labels := dict "app.kubernetes.io/name" "keel-test" "app.kubernetes.io/component" "test" (print (include "keel.fullname" .) "-client") "true" -}}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" -}}
apiVersion: v1
kind: Pod
{{ include "keel.metadata" (dict "root" . "suffix" "-test" "labels" $labels "annotations" $hook) }}
spec:
  {{- include "keel.podFields" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: test
      {{- include "keel.containerFields" . | nindent 6 }}
      command:
        - sh
        - -ec
        - |
          fail() { echo "$1"; exit 1; }
          status=$(etcdctl auth status 2>&1) || true
          case "$status" in
          {{- if include "keel.password" . }}
            *'Status: false'*)
              fail 'Authentication is on in the values, but off in the cluster. Run "etcdctl user add root" and "etcdctl auth enable".' ;;
            *'authentication failed'*)
              fail 'The password of root in the values differs from that in the cluster. Correct the values, or run "etcdctl user passwd root".' ;;
          {{- else }}
            *'Status: true'* | *'user name is empty'* | *'user name not found'* | *'permission denied'*)
              fail 'Authentication is off in the values, but on in the cluster. Set auth.rbac, or run "etcdctl auth disable".' ;;
          {{- end }}
          esac
          set -x
          etcdctl put "keel-helm-test/$POD_UID" written
          etcdctl get "keel-helm-test/$POD_UID" --print-value-only | grep -x written
          etcdctl del "keel-helm-test/$POD_UID"
      env:
        - { name: POD_UID, valueFrom: { fieldRef: { fieldPath: metadata.uid } } }
        - { name: ETCDCTL_DIAL_TIMEOUT, value: 30s }
        - { name: ETCDCTL_COMMAND_TIMEOUT, value: 30s }
        {{- include "keel.envList" (include "keel.etcdctlEnv" (list . (include "keel.serviceUrl" .)) | fromYaml) | trim | nindent 8 }}
        {{- with include "keel.password" . | fromYaml }}
        - { name: ETCDCTL_USER, value: root }
        - { name: ETCDCTL_PASSWORD, valueFrom: { secretKeyRef: { name: {{ quote .secret }}, key: {{ quote .key }} } } }
        {{- end }}
      resources:
        requests: { cpu: 50m, memory: 128Mi }
        limits: { memory: 256Mi }
  {{- with (include "keel.tls" (list . "client") | fromYaml).secret }}
      volumeMounts:
        - { name: tls, mountPath: /etc/keel/client-tls, readOnly: true }
  volumes:
    - { name: tls, secret: { secretName: {{ quote . }} } }
  {{- end }}

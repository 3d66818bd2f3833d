# A pod with the volume of keel-0, in which you restore a snapshot while the members are stopped. See docs/store/runbook.md.
apiVersion: v1
kind: Pod
metadata:
  name: keel-restore
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 0
  automountServiceAccountToken: false
  enableServiceLinks: false
  # The restored files must belong to the members' user.
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: restore
      # Use the image of the StatefulSet.
      image: keel:local
      command: [sleep, "86400"]
      workingDir: /var/lib/etcd
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: data, mountPath: /var/lib/etcd }
  volumes:
    - name: data
      persistentVolumeClaim: { claimName: data-keel-0 }

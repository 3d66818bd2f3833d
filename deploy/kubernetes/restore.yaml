# A pod with one member's volume, in which you move or restore data while the members are stopped. The commands in
# deploy/runbook/helm.sh and deploy/kubernetes/README.md replace the name of the claim.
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

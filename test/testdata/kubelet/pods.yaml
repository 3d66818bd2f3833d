# Pods for the comparison with a real kubelet, by subject. `Case` in test/kube/support/kubelet-judge/cases.ts explains the fields.
# The ConfigMap `settings` and the Secret `password` exist, each with the key `word`. Nothing that is called `absent` does.

names of images:
  image-bare-name: { container: { image: app, imagePullPolicy: IfNotPresent } }
  image-with-path: { container: { image: 'team/group/app:1' } }
  image-registry-with-port: { container: { image: 'images.test:5000/app:v1.2_3-RC' } }
  image-registry-in-capitals: { container: { image: 'Images.Test/app:1' } }
  image-separators: { container: { image: 'images.test/my__app/a--b.c:1' } }
  image-digest: { container: { image: 'images.test/pinned@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef' } }
  image-tag-and-digest: { container: { image: 'images.test/pinned:1@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef' } }
  image-empty-tag: { container: { image: 'images.test/busybox:' } }
  image-plus-in-tag: { container: { image: 'images.test/busybox:1.2.3+4' } }
  image-tag-begins-with-dash: { container: { image: 'images.test/busybox:-rc' } }
  image-two-tags: { container: { image: 'images.test/busybox:1:1' } }
  image-tag-of-129-characters:
    container:
      image: images.test/busybox:012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789012345678
  image-empty-registry: { container: { image: '/busybox:1' } }
  image-two-slashes: { container: { image: 'images.test//busybox:1' } }
  image-capitals: { container: { image: 'images.test/BusyBox:1' } }
  image-url: { container: { image: 'https://images.test/busybox:1' } }
  image-unfilled-template: { container: { image: 'images.test/busybox:<no value>' } }
  image-three-underscores: { container: { image: 'images.test/my___app:1' } }
  image-short-digest: { container: { image: 'images.test/busybox@sha256:0123456789abcdef0123456789abcdef' } }
  image-digest-in-capitals: { container: { image: 'images.test/busybox@sha256:0123456789ABCDEF0123456789ABCDEF0123456789ABCDEF0123456789ABCDEF' } }
  image-unknown-algorithm: { container: { image: 'images.test/busybox@md5:0123456789abcdef0123456789abcdef' } }
  image-id-as-name: { container: { image: 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef } }
  image-invalid-in-init: { spec: { initContainers: [{ name: init, image: 'images.test/busybox:', command: ['true'] }] } }
  image-invalid-in-second: { spec: { containers: [{ name: c }, { name: second, image: 'None:None' }] } }

pull policies:
  pull-always: { container: { image: 'localhost:5000/app:1', imagePullPolicy: Always } }
  pull-latest: { container: { image: 'localhost:5000/tool' } }
  pull-missing: { container: { image: 'localhost:5000/app:missing' } }
  pull-missing-in-task: { container: { image: 'localhost:5000/app:missing' }, spec: { restartPolicy: Never } }
  pull-never-loaded: { container: { image: 'images.test/loaded:1', imagePullPolicy: Never } }
  pull-never-absent: { container: { image: 'images.test/absent:1', imagePullPolicy: Never } }
  pull-never-invalid: { container: { image: 'images.test/absent:', imagePullPolicy: Never } }
  pull-secret-absent: { spec: { imagePullSecrets: [{ name: absent }] } }

# The image `web` answers HTTP at WEB_PORT.
ports of probes:
  port-by-number:
    ignoredEvents: [Unhealthy]
    container: { image: 'images.test/web:1', command: [], readinessProbe: { tcpSocket: { port: WEB_PORT } } }
  port-by-name:
    ignoredEvents: [Unhealthy]
    container:
      image: images.test/web:1
      command: []
      ports: [{ name: web, containerPort: WEB_PORT }]
      startupProbe: { tcpSocket: { port: web }, failureThreshold: 1000 }
      readinessProbe: { httpGet: { port: web, path: /etc/hostname } }
  port-absent-in-http-readiness:
    container: { ports: [{ name: web, containerPort: WEB_PORT }], readinessProbe: { httpGet: { port: http } } }
  port-absent-in-tcp-readiness: { container: { readinessProbe: { tcpSocket: { port: http } } } }
  port-absent-in-startup: { container: { startupProbe: { httpGet: { port: http }, failureThreshold: 1 } } }
  port-absent-in-liveness: { container: { livenessProbe: { httpGet: { port: http }, failureThreshold: 1 } } }
  port-of-another-container:
    spec:
      containers:
        - { name: c, readinessProbe: { tcpSocket: { port: web } } }
        - { name: second, image: 'images.test/web:1', command: [], ports: [{ name: web, containerPort: WEB_PORT }] }
  port-absent-in-sidecar:
    spec: { initContainers: [{ name: sidecar, restartPolicy: Always, startupProbe: { tcpSocket: { port: http } } }] }
  port-closed: { container: { readinessProbe: { tcpSocket: { port: CLOSED_PORT } } } }

commands in probes:
  probes-true:
    container:
      startupProbe: { exec: { command: ['true'] } }
      livenessProbe: { exec: { command: [sh, -c, exit 0] }, periodSeconds: 30 }
      readinessProbe: { exec: { command: [echo, fine] } }
  readiness-false: { container: { readinessProbe: { exec: { command: ['false'] } } } }
  readiness-exit: { container: { readinessProbe: { exec: { command: [sh, -c, 'echo no; exit 3'] } } } }
  readiness-short-sleep: { container: { readinessProbe: { exec: { command: [sleep, '1'] } } } }
  readiness-times-out: { container: { readinessProbe: { exec: { command: [sleep, '20'] }, timeoutSeconds: 1 } } }
  readiness-with-variable:
    container: { env: [{ name: CODE, value: '1' }], readinessProbe: { exec: { command: [sh, -c, exit $(CODE)] } } }
  readiness-long-delay: { container: { readinessProbe: { exec: { command: ['true'] }, initialDelaySeconds: 3600 } } }
  liveness-false: { container: { livenessProbe: { exec: { command: ['false'] }, failureThreshold: 1 } } }
  liveness-false-in-task:
    container: { livenessProbe: { exec: { command: ['false'] }, failureThreshold: 1 } }
    spec: { restartPolicy: Never }
  liveness-below-threshold: { container: { livenessProbe: { exec: { command: ['false'] }, failureThreshold: 1000 } } }
  startup-false: { container: { startupProbe: { exec: { command: ['false'] }, failureThreshold: 1 } } }
  startup-holds-liveness-back:
    container:
      startupProbe: { exec: { command: ['false'] }, failureThreshold: 1000 }
      livenessProbe: { exec: { command: ['false'] }, failureThreshold: 1 }

a container that exits with 0 when a failed probe stops it:
  polite-after-liveness:
    container:
      command: &polite [sh, -c, 'trap "touch stopped; exit 0" TERM; sleep 86400 & wait']
      workingDir: /notes
      volumeMounts: &notes [{ name: notes, mountPath: /notes }]
      livenessProbe: &fails-in-first-run { exec: { command: [test, -e, stopped] }, initialDelaySeconds: 5, failureThreshold: 1 }
    spec: &on-failure { restartPolicy: OnFailure, terminationGracePeriodSeconds: 60, volumes: [{ name: notes, emptyDir: {} }] }
  polite-after-startup:
    container: { command: *polite, workingDir: /notes, volumeMounts: *notes, startupProbe: *fails-in-first-run }
    spec: *on-failure
  polite-with-own-never:
    container: { command: *polite, workingDir: /notes, volumeMounts: *notes, livenessProbe: *fails-in-first-run, restartPolicy: Never }
    spec: *on-failure

hooks:
  post-start-true: { container: { lifecycle: { postStart: { exec: { command: ['true'] } } } } }
  post-start-sleep: { container: { lifecycle: { postStart: { sleep: { seconds: 1 } } } } }
  post-start-false: { container: { lifecycle: { postStart: { exec: { command: ['false'] } } } } }
  post-start-exit-in-task:
    container: { lifecycle: { postStart: { exec: { command: [sh, -c, exit 2] } } } }
    spec: { restartPolicy: Never }
  post-start-absent-port: { container: { lifecycle: { postStart: { httpGet: { port: http } } } }, spec: { restartPolicy: Never } }
  post-start-tcp: { container: { lifecycle: { postStart: { tcpSocket: { port: CLOSED_PORT } } } }, spec: { restartPolicy: Never } }
  pre-stop-unused: { container: { lifecycle: { preStop: { exec: { command: ['false'] } } } } }

sysctls:
  sysctl-safe: { spec: { securityContext: { sysctls: [{ name: net.ipv4.ip_unprivileged_port_start, value: '0' }] } } }
  sysctl-safe-with-slashes: { spec: { securityContext: { sysctls: [{ name: net/ipv4/tcp_syncookies, value: '1' }] } } }
  sysctl-safe-of-ipc: { spec: { securityContext: { sysctls: [{ name: kernel.shm_rmid_forced, value: '1' }] } } }
  sysctl-safe-with-a-word: { spec: { securityContext: { sysctls: [{ name: net.ipv4.tcp_syncookies, value: 'yes' }] } } }
  sysctl-unsafe-of-network: { spec: { securityContext: { sysctls: [{ name: net.core.somaxconn, value: '1024' }] } } }
  sysctl-unsafe-of-ipc: { spec: { securityContext: { sysctls: [{ name: kernel.msgmax, value: '65536' }] } } }
  sysctl-of-the-machine: { spec: { securityContext: { sysctls: [{ name: vm.max_map_count, value: '262144' }] } } }

# The test hosts have no cgroups. What fails here is the token's volume, which may not be larger than the pod's memory.
limits:
  limits-usual: { container: { resources: { requests: { cpu: 10m, memory: 16Mi }, limits: { cpu: 500m, memory: 128Mi } } } }
  memory-half-a-byte: { container: { resources: { limits: { memory: 512m } } } }
  memory-without-unit: { container: { resources: { limits: { memory: '512' } } } }
  memory-4-kibibytes: { container: { resources: { limits: { memory: 4Ki } } } }
  memory-8-kibibytes: { container: { resources: { limits: { memory: 8Ki } } } }
  memory-of-the-whole-pod: { spec: { resources: { limits: { memory: 512m } } } }
  memory-request-half-a-byte: { container: { resources: { requests: { memory: 512m } } } }
  memory-limit-zero: { container: { resources: { limits: { memory: '0' } } } }
  memory-limit-above-the-node: { container: { resources: { requests: { memory: 1Mi }, limits: { memory: 100Ti } } } }
  cpu-limit-above-the-node: { container: { resources: { requests: { cpu: 1m }, limits: { cpu: '5000' } } } }

# The node has the label `disk: fast`, and taints with the keys `no-schedule` and `no-execute`.
admission:
  too-much-cpu: { container: { resources: { requests: { cpu: '5000' } } } }
  too-much-cpu-by-limit: { container: { resources: { limits: { cpu: '5000' } } } }
  too-much-memory: { container: { resources: { requests: { memory: 100Ti } } } }
  too-much-storage: { container: { resources: { requests: { ephemeral-storage: 100Pi } } } }
  too-much-for-init: { spec: { initContainers: [{ name: init, command: ['true'], resources: { requests: { cpu: '5000' } } }] } }
  too-much-for-the-whole-pod: { spec: { resources: { requests: { cpu: '5000' } } } }
  too-many-huge-pages: { container: { resources: { limits: { memory: 64Mi, hugepages-2Mi: 100Ti } } } }
  resource-that-the-node-lacks: { container: { resources: { limits: { example.com/dongle: '1' } } } }
  bound-and-fits: { isBoundLater: true, container: { resources: { requests: { cpu: 10m } } } }
  bound-and-too-large: { isBoundLater: true, container: { resources: { requests: { cpu: '5000' } } } }
  bound-against-selector: { isBoundLater: true, spec: { nodeSelector: { disk: slow } } }
  host-port-taken:
    neighbour: { container: { ports: [{ containerPort: 80, hostPort: HOST_PORT }] } }
    container: { ports: [{ containerPort: 81, hostPort: HOST_PORT }] }
  host-port-of-other-protocol: { container: { ports: [{ containerPort: 80, hostPort: HOST_PORT, protocol: UDP }] } }
  selector-matches: { spec: { nodeSelector: { disk: fast, kubernetes.io/os: linux } } }
  selector-differs: { spec: { nodeSelector: { disk: slow } } }
  affinity-matches:
    spec:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions: [{ key: disk, operator: DoesNotExist }]
              - matchExpressions: [{ key: disk, operator: In, values: [fast] }]
  affinity-differs:
    spec:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{ matchExpressions: [{ key: disk, operator: NotIn, values: [fast] }] }]
  affinity-to-absent-pod:
    spec:
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: absent } } }
  taint-not-tolerated: { spec: { tolerations: [] } }
  taint-tolerated-for-other-effect: { spec: { tolerations: [{ operator: Exists, effect: NoSchedule }] } }
  os-linux: { spec: { os: { name: linux } } }
  os-windows: { spec: { os: { name: windows } } }
  os-label-windows: { metadata: { labels: { kubernetes.io/os: windows } } }

users:
  non-root-with-user: { spec: { securityContext: { runAsNonRoot: true, runAsUser: 1000 } } }
  non-root-with-user-0: { spec: { securityContext: { runAsNonRoot: true, runAsUser: 0 } } }
  non-root-with-user-0-in-container:
    container: { securityContext: { runAsUser: 0 } }
    spec: { securityContext: { runAsNonRoot: true, runAsUser: 1000 } }
  non-root-lifted-by-container:
    container: { securityContext: { runAsNonRoot: false } }
    spec: { securityContext: { runAsNonRoot: true, runAsUser: 0 } }
  non-root-with-image-of-root: { container: { securityContext: { runAsNonRoot: true } } }
  group-without-user: { spec: { securityContext: { runAsGroup: 1000 } } }

what runc refuses:
  working-directory-relative: { container: { workingDir: tmp }, spec: { restartPolicy: Never } }
  command-with-a-space: { container: { command: [sleep 86400] }, spec: { restartPolicy: Never } }

host names:
  host-name-with-domain: { spec: { hostname: short, subdomain: short, setHostnameAsFQDN: true } }
  host-name-too-long: { spec: { hostname: a-host-name-of-some-length, subdomain: a-subdomain-of-some-length, setHostnameAsFQDN: true } }

variables:
  env-present:
    container:
      envFrom: [{ configMapRef: { name: settings } }]
      env:
        - { name: A, valueFrom: { secretKeyRef: { name: password, key: word } } }
        - { name: B, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
        - { name: C, valueFrom: { resourceFieldRef: { resource: limits.memory } } }
  env-optional:
    container:
      envFrom: [{ secretRef: { name: absent, optional: true } }]
      env: [{ name: A, valueFrom: { configMapKeyRef: { name: settings, key: absent, optional: true } } }]
  env-config-map-absent: { container: { env: [{ name: A, valueFrom: { configMapKeyRef: { name: absent, key: word } } }] } }
  env-config-map-key-absent: { container: { env: [{ name: A, valueFrom: { configMapKeyRef: { name: settings, key: absent } } }] } }
  env-secret-key-absent: { container: { env: [{ name: A, valueFrom: { secretKeyRef: { name: password, key: absent } } }] } }
  env-from-secret-absent: { container: { envFrom: [{ secretRef: { name: absent } }] } }
  env-of-absent-container:
    container: { env: [{ name: A, valueFrom: { resourceFieldRef: { containerName: absent, resource: limits.cpu } } }] }

volumes:
  volume-present:
    container: { volumeMounts: [{ name: v, mountPath: /data }] }
    spec: { volumes: [{ name: v, projected: { sources: [{ configMap: { name: settings } }] } }] }
  volume-optional:
    container: { volumeMounts: [{ name: v, mountPath: /data }] }
    spec: { volumes: [{ name: v, secret: { secretName: absent, optional: true } }] }
  volume-config-map-absent:
    container: { volumeMounts: [{ name: v, mountPath: /data }] }
    spec: { volumes: [{ name: v, configMap: { name: absent } }] }
  volume-secret-key-absent:
    container: { volumeMounts: [{ name: v, mountPath: /data }] }
    spec: { volumes: [{ name: v, secret: { secretName: password, items: [{ key: absent, path: file }] } }] }
  volume-projected-absent:
    container: { volumeMounts: [{ name: v, mountPath: /data }] }
    spec: { volumes: [{ name: v, projected: { sources: [{ secret: { name: absent } }] } }] }
  volume-absent-and-not-mounted: { spec: { volumes: [{ name: v, configMap: { name: absent } }] } }
  volume-host-path-absent:
    container: { volumeMounts: [{ name: v, mountPath: /data }] }
    spec: { volumes: [{ name: v, hostPath: { path: /absent/directory, type: Directory } }] }
  volume-of-unknown-medium:
    container: { volumeMounts: [{ name: v, mountPath: /data }] }
    spec: { volumes: [{ name: v, emptyDir: { medium: memory } }] }
  sub-path-of-config-map:
    container: { volumeMounts: [{ name: v, mountPath: /data/word, subPath: word }] }
    spec: { volumes: [{ name: v, configMap: { name: settings } }] }
  sub-path-from-variable:
    container: { env: [{ name: DIR, value: a/b }], volumeMounts: [{ name: v, mountPath: /data, subPathExpr: $(DIR) }] }
    spec: { volumes: [{ name: v, emptyDir: {} }] }
  sub-path-variable-absent:
    container: { volumeMounts: [{ name: v, mountPath: /data, subPathExpr: $(DIR) }] }
    spec: { volumes: [{ name: v, emptyDir: {} }] }
  sub-path-variable-empty:
    container: { env: [{ name: DIR, value: '' }], volumeMounts: [{ name: v, mountPath: /data, subPathExpr: a$(DIR) }] }
    spec: { volumes: [{ name: v, emptyDir: {} }] }
  sub-path-absolute:
    container: { env: [{ name: DIR, value: /a }], volumeMounts: [{ name: v, mountPath: /data, subPathExpr: $(DIR) }] }
    spec: { volumes: [{ name: v, emptyDir: {} }] }
  sub-path-with-two-dots:
    container: { env: [{ name: DIR, value: a/../b }], volumeMounts: [{ name: v, mountPath: /data, subPathExpr: $(DIR) }] }
    spec: { volumes: [{ name: v, emptyDir: {} }] }

init containers and sidecars:
  init-succeeds: { spec: { initContainers: [{ name: first, command: ['true'] }, { name: second, command: [sleep, '1'] }] } }
  init-never-ends: { spec: { initContainers: [{ name: first }, { name: second, command: ['true'] }] } }
  init-fails: { spec: { initContainers: [{ name: init, command: ['false'] }] } }
  init-fails-in-task: { spec: { restartPolicy: Never, initContainers: [{ name: init, command: [sh, -c, exit 4] }] } }
  sidecar-runs: { spec: { initContainers: [{ name: sidecar, restartPolicy: Always }] } }
  sidecar-not-ready:
    spec: { initContainers: [{ name: sidecar, restartPolicy: Always, readinessProbe: { exec: { command: ['false'] } } }] }
  sidecar-ends-with-task:
    container: { command: [sleep, '1'] }
    spec: { restartPolicy: Never, initContainers: [{ name: sidecar, restartPolicy: Always }] }

restart policies:
  always-true: { container: { command: ['true'] } }
  always-false: { container: { command: ['false'] } }
  on-failure-true: { container: { command: ['true'] }, spec: { restartPolicy: OnFailure } }
  on-failure-false: { container: { command: ['false'] }, spec: { restartPolicy: OnFailure } }
  never-true: { container: { command: [echo, done] }, spec: { restartPolicy: Never } }
  never-exit: { container: { command: [sh, -c, exit 42] }, spec: { restartPolicy: Never } }
  never-one-of-two-fails: { spec: { restartPolicy: Never, containers: [{ name: c }, { name: second, command: ['false'] }] } }
  always-in-container: { container: { command: ['false'], restartPolicy: Always }, spec: { restartPolicy: Never } }
  program-absent: { container: { command: [/absent] }, spec: { restartPolicy: Never } }

deadlines and gates:
  deadline-far-away: { spec: { activeDeadlineSeconds: 3600 } }
  gate-without-condition: { spec: { readinessGates: [{ conditionType: example.com/open }] } }
  gate-on-a-built-in-condition: { spec: { readinessGates: [{ conditionType: Initialized }] } }

# Pods that are changed once they have settled, by subject. They have the same form as those in pods.yaml.

images:
  new-image: { change: { patch: { spec: { containers: [{ name: c, image: 'images.test/busybox:2' }] } } } }
  new-image-for-one-of-two:
    spec: { containers: [{ name: c }, { name: second }] }
    change: { patch: { spec: { containers: [{ name: second, image: 'images.test/busybox:2' }] } } }
  new-image-in-task:
    spec: { restartPolicy: Never }
    change: { patch: { spec: { containers: [{ name: c, image: 'images.test/busybox:2' }] } } }
  new-image-after-success:
    container: { command: ['true'] }
    spec: { restartPolicy: OnFailure }
    change: { patch: { spec: { containers: [{ name: c, image: 'images.test/busybox:2' }] } } }
  new-image-missing: { change: { patch: { spec: { containers: [{ name: c, image: 'localhost:5000/app:missing' }] } } } }
  new-image-invalid:
    ignoredEvents: [BackOff]
    change: { patch: { spec: { containers: [{ name: c, image: 'images.test/busybox:1.2.3+4' }] } } }
  new-image-mends-invalid:
    container: { image: 'images.test/busybox:', imagePullPolicy: IfNotPresent }
    change: { patch: { spec: { containers: [{ name: c, image: 'images.test/busybox:2' }] } } }
  new-image-mends-missing:
    container: { image: 'localhost:5000/app:missing' }
    change: { patch: { spec: { containers: [{ name: c, image: 'images.test/busybox:2' }] } } }
  new-image-for-finished-init:
    spec: { initContainers: [{ name: init, command: ['true'] }] }
    change: { patch: { spec: { initContainers: [{ name: init, image: 'images.test/busybox:2' }] } } }
  new-image-for-sidecar:
    spec: { initContainers: [{ name: sidecar, restartPolicy: Always }] }
    change: { patch: { spec: { initContainers: [{ name: sidecar, image: 'images.test/busybox:2' }] } } }
  new-image-runs-pre-stop:
    container: { lifecycle: { preStop: { exec: { command: ['false'] } } } }
    spec: { terminationGracePeriodSeconds: 30 }
    change: { patch: { spec: { containers: [{ name: c, image: 'images.test/busybox:2' }] } } }

what restarts nothing:
  new-label: { change: { patch: { metadata: { labels: { version: '2' }, annotations: { note: changed } } } } }
  new-os-label: { change: { patch: { metadata: { labels: { kubernetes.io/os: windows } } } } }

deadlines:
  deadline-set: { change: { patch: { spec: { activeDeadlineSeconds: 1 } } } }
  deadline-set-far-away: { change: { patch: { spec: { activeDeadlineSeconds: 3600 } } } }
  deadline-during-init: { spec: { initContainers: [{ name: init }] }, change: { patch: { spec: { activeDeadlineSeconds: 1 } } } }
  deadline-after-success:
    container: { command: ['true'] }
    spec: { restartPolicy: Never }
    change: { patch: { spec: { activeDeadlineSeconds: 1 } } }

readiness gates:
  gate-opens:
    spec: { readinessGates: [{ conditionType: example.com/open }] }
    change: { subresource: status, patch: { status: { conditions: [{ type: example.com/open, status: 'True' }] } } }
  gate-one-of-two-opens:
    spec: { readinessGates: [{ conditionType: example.com/open }, { conditionType: example.com/other }] }
    change: { subresource: status, patch: { status: { conditions: [{ type: example.com/open, status: 'True' }] } } }

objects that come late:
  late-config-map-in-env:
    container: { envFrom: [{ configMapRef: { name: late-env } }] }
    change: { createConfigMap: late-env }
  late-config-map-in-volume:
    container: { volumeMounts: [{ name: v, mountPath: /data }] }
    spec: { volumes: [{ name: v, configMap: { name: late-volume } }] }
    change: { createConfigMap: late-volume }

ephemeral containers:
  debugger-runs:
    change:
      subresource: ephemeralcontainers
      patch: { spec: { ephemeralContainers: [{ name: debugger, image: 'images.test/busybox:1', command: [sleep, '86400'] }] } }
  debugger-fails:
    change:
      subresource: ephemeralcontainers
      patch: { spec: { ephemeralContainers: [{ name: debugger, image: 'images.test/busybox:1', command: ['false'] }] } }
  debugger-with-invalid-image:
    change:
      subresource: ephemeralcontainers
      patch: { spec: { ephemeralContainers: [{ name: debugger, image: 'images.test/busybox:' }] } }

deletion:
  deleted: { change: { delete: true } }
  deleted-with-pre-stop:
    container: { lifecycle: { preStop: { exec: { command: ['true'] } } } }
    spec: { terminationGracePeriodSeconds: 30 }
    change: { delete: true }
  deleted-with-failing-pre-stop:
    container: { lifecycle: { preStop: { exec: { command: ['false'] } } } }
    spec: { terminationGracePeriodSeconds: 30 }
    change: { delete: true }
  deleted-before-its-start: { container: { envFrom: [{ secretRef: { name: absent } }] }, change: { delete: true } }

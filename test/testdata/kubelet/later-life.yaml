# Changes that meet init containers, sidecars and restart policies. The cases have the same form as those in changes.yaml.

a sidecar that is down:
  sidecar-down-and-new-image:
    spec: &with-sidecar { initContainers: [{ name: sidecar, restartPolicy: Always }] }
    firstChange: &break-sidecar { patch: { spec: { initContainers: [{ name: sidecar, image: 'localhost:5000/app:missing' }] } } }
    change: &new-image { patch: { spec: { containers: [{ name: c, image: 'images.test/busybox:2' }] } } }
  sidecar-down-and-debugger:
    spec: *with-sidecar
    firstChange: *break-sidecar
    change: &debug
      subresource: ephemeralcontainers
      patch: { spec: { ephemeralContainers: [{ name: debugger, image: 'images.test/busybox:1', command: [sleep, '86400'] }] } }
  sidecar-down-and-mended:
    spec: *with-sidecar
    firstChange: *break-sidecar
    change: &new-sidecar { patch: { spec: { initContainers: [{ name: sidecar, image: 'images.test/busybox:2' }] } } }
  sidecar-down-and-new-second-sidecar:
    spec: { initContainers: [{ name: sidecar, restartPolicy: Always }, { name: second, restartPolicy: Always }] }
    firstChange: *break-sidecar
    change: { patch: { spec: { initContainers: [{ name: second, image: 'images.test/busybox:2' }] } } }
  sidecar-down-in-task:
    spec: { restartPolicy: Never, initContainers: [{ name: sidecar, restartPolicy: Always }] }
    firstChange: *break-sidecar
    change: *new-image

a pod that is not initialized:
  debugger-beside-running-init: { spec: { initContainers: [{ name: init }] }, change: *debug }
  debugger-beside-invalid-init:
    spec: &invalid-init { initContainers: [{ name: init, image: 'images.test/busybox:', imagePullPolicy: IfNotPresent, command: ['true'] }] }
    change: *debug
  debugger-beside-starting-sidecar:
    spec: &starting-sidecar
      initContainers: [{ name: sidecar, restartPolicy: Always, startupProbe: { tcpSocket: { port: CLOSED_PORT }, initialDelaySeconds: 3600 } }]
    change: *debug
  new-image-for-starting-sidecar: { spec: *starting-sidecar, change: *new-sidecar }
  new-image-for-running-init:
    spec: { initContainers: [{ name: init }] }
    change: &new-init { patch: { spec: { initContainers: [{ name: init, image: 'images.test/busybox:2' }] } } }
  new-image-mends-init: { spec: *invalid-init, change: *new-init }
  new-image-mends-sidecar:
    spec: { initContainers: [{ name: sidecar, restartPolicy: Always, image: 'images.test/busybox:', imagePullPolicy: IfNotPresent }] }
    change: *new-sidecar
  new-image-for-sidecar-during-init:
    spec: { initContainers: [{ name: sidecar, restartPolicy: Always }, { name: init }] }
    change: *new-sidecar
  new-image-before-its-turn: { spec: { initContainers: [{ name: init }] }, change: *new-image }
  deleted-during-init: { spec: { initContainers: [{ name: init }] }, change: { delete: true } }

a container's own restart policy:
  own-never-beside-new-image:
    spec: { containers: [{ name: c }, { name: once, restartPolicy: Never, command: ['false'] }] }
    change: *new-image
  own-on-failure-beside-new-image:
    spec: { containers: [{ name: c }, { name: once, restartPolicy: OnFailure, command: ['true'] }] }
    change: *new-image
  own-never-ended-gets-new-image:
    spec: { containers: [{ name: c, restartPolicy: Never, command: ['false'] }, { name: second }] }
    change: *new-image
  own-never-running-gets-new-image: { container: { restartPolicy: Never }, change: *new-image }
  own-never-gets-missing-image:
    spec: { containers: [{ name: c, restartPolicy: Never }, { name: second }] }
    change: &missing-image { patch: { spec: { containers: [{ name: c, image: 'localhost:5000/app:missing' }] } } }
  own-always-gets-missing-image: { container: { restartPolicy: Always }, spec: { restartPolicy: Never }, change: *missing-image }
  own-never-fails-the-pod: { container: { restartPolicy: Never, command: ['false'] }, change: *new-image }
  own-on-failure-completes-the-pod: { container: { restartPolicy: OnFailure, command: ['true'] }, change: *new-image }
  own-never-in-failing-init:
    spec: { initContainers: [{ name: init, restartPolicy: Never, command: ['false'], envFrom: [{ configMapRef: { name: late-init } }] }] }
    change: { createConfigMap: late-init }

# These begin with the image `web`, which has only one name. A runtime may report an image under any of its names.
between an old image and a new one:
  between-images: { showsSteps: true, container: &old { image: 'images.test/web:1' }, change: *new-image }
  between-images-in-task: { showsSteps: true, container: *old, spec: { restartPolicy: Never }, change: *new-image }
  between-images-of-sidecar:
    showsSteps: true
    spec: { initContainers: [{ name: sidecar, restartPolicy: Always, image: 'images.test/web:1' }] }
    change: *new-sidecar
  between-images-without-pull: { showsSteps: true, container: *old, change: *missing-image }
  between-images-without-pull-in-task: { container: *old, spec: { restartPolicy: Never }, change: *missing-image }
  between-images-during-pre-stop:
    showsSteps: true
    container: { image: 'images.test/web:1', lifecycle: { preStop: { sleep: { seconds: 3600 } } } }
    spec: { terminationGracePeriodSeconds: 3600 }
    change: *new-image

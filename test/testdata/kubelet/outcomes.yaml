# What the kubelet v1.37.2 did. test/kube/kubelet-record.long.test.ts writes this file.
before:
  between-images: Running, ready; c is ready; events Created Pulled Started
  between-images-during-pre-stop: Running, ready; c is ready; events Created Pulled Started
  between-images-in-task: Running, ready; c is ready; events Created Pulled Started
  between-images-of-sidecar: Running, ready; sidecar is ready; c is ready; events Created Pulled Started
  between-images-without-pull: Running, ready; c is ready; events Created Pulled Started
  between-images-without-pull-in-task: Running, ready; c is ready; events Created Pulled Started
  deadline-after-success: Succeeded, not ready; c ended with 0 (Completed); events Created Pulled Started
  deadline-during-init: Pending, not ready; init runs; c waits (PodInitializing); events Created Pulled Started
  deadline-set: Running, ready; c is ready; events Created Pulled Started
  deadline-set-far-away: Running, ready; c is ready; events Created Pulled Started
  debugger-beside-invalid-init: Pending, not ready; init waits (InvalidImageName); c waits (PodInitializing); events Failed InspectFailed
  debugger-beside-running-init: Pending, not ready; init runs; c waits (PodInitializing); events Created Pulled Started
  debugger-beside-starting-sidecar: Pending, not ready; sidecar runs; c waits (PodInitializing); events Created Pulled Started
  debugger-fails: Running, ready; c is ready; events Created Pulled Started
  debugger-runs: Running, ready; c is ready; events Created Pulled Started
  debugger-with-invalid-image: Running, ready; c is ready; events Created Pulled Started
  deleted: Running, ready; c is ready; events Created Pulled Started
  deleted-before-its-start: Pending, not ready; c waits (CreateContainerConfigError); events Failed Pulled
  deleted-during-init: Pending, not ready; init runs; c waits (PodInitializing); events Created Pulled Started
  deleted-with-failing-pre-stop: Running, ready; c is ready; events Created Pulled Started
  deleted-with-pre-stop: Running, ready; c is ready; events Created Pulled Started
  gate-one-of-two-opens: Running, not ready; c is ready; events Created Pulled Started
  gate-opens: Running, not ready; c is ready; events Created Pulled Started
  host-port-taken-neighbour: Running, ready; c is ready; events Created Pulled Started
  late-config-map-in-env: Pending, not ready; c waits (CreateContainerConfigError); events Failed Pulled
  late-config-map-in-volume: Pending, not ready; c waits (ContainerCreating); events FailedMount
  new-image: Running, ready; c is ready; events Created Pulled Started
  new-image-after-success: Succeeded, not ready; c ended with 0 (Completed); events Created Pulled Started
  new-image-before-its-turn: Pending, not ready; init runs; c waits (PodInitializing); events Created Pulled Started
  new-image-for-finished-init: Running, ready; init ended with 0 (Completed); c is ready; events Created Pulled Started
  new-image-for-one-of-two: Running, ready; c is ready; second is ready; events Created Pulled Started
  new-image-for-running-init: Pending, not ready; init runs; c waits (PodInitializing); events Created Pulled Started
  new-image-for-sidecar: Running, ready; sidecar is ready; c is ready; events Created Pulled Started
  new-image-for-sidecar-during-init: Pending, not ready; sidecar is ready; init runs; c waits (PodInitializing); events Created Pulled Started
  new-image-for-starting-sidecar: Pending, not ready; sidecar runs; c waits (PodInitializing); events Created Pulled Started
  new-image-in-task: Running, ready; c is ready; events Created Pulled Started
  new-image-invalid: Running, ready; c is ready; events Created Pulled Started
  new-image-mends-init: Pending, not ready; init waits (InvalidImageName); c waits (PodInitializing); events Failed InspectFailed
  new-image-mends-invalid: Pending, not ready; c waits (InvalidImageName); events Failed InspectFailed
  new-image-mends-missing: Pending, not ready; c waits (ImagePullBackOff); events BackOff Failed
  new-image-mends-sidecar: Pending, not ready; sidecar waits (InvalidImageName); c waits (PodInitializing); events Failed InspectFailed
  new-image-missing: Running, ready; c is ready; events Created Pulled Started
  new-image-runs-pre-stop: Running, ready; c is ready; events Created Pulled Started
  new-label: Running, ready; c is ready; events Created Pulled Started
  new-os-label: Running, ready; c is ready; events Created Pulled Started
  own-always-gets-missing-image: Running, ready; c is ready; events Created Pulled Started
  own-never-beside-new-image: Running, not ready; c is ready; once ended with 1 (Error); events Created Pulled Started
  own-never-ended-gets-new-image: Running, not ready; c ended with 1 (Error); second is ready; events Created Pulled Started
  own-never-fails-the-pod: Failed, not ready; c ended with 1 (Error); events Created Pulled Started
  own-never-gets-missing-image: Running, ready; c is ready; second is ready; events Created Pulled Started
  own-never-in-failing-init: Pending, not ready; init waits (CreateContainerConfigError); c waits (PodInitializing); events Failed Pulled
  own-never-running-gets-new-image: Running, ready; c is ready; events Created Pulled Started
  own-on-failure-beside-new-image: Running, not ready; c is ready; once ended with 0 (Completed); events Created Pulled Started
  own-on-failure-completes-the-pod: Succeeded, not ready; c ended with 0 (Completed); events Created Pulled Started
  sidecar-down-and-debugger: Running, initialized, not ready; sidecar waits for its restart; c is ready; events BackOff Created Failed Killing Pulled Started
  sidecar-down-and-mended: Running, initialized, not ready; sidecar waits for its restart; c is ready; events BackOff Created Failed Killing Pulled Started
  sidecar-down-and-new-image: Running, initialized, not ready; sidecar waits for its restart; c is ready; events BackOff Created Failed Killing Pulled Started
  sidecar-down-and-new-second-sidecar: Running, initialized, not ready; sidecar waits for its restart; second is ready; c is ready; events BackOff Created Failed Killing Pulled Started
  sidecar-down-in-task: Running, initialized, not ready; sidecar waits for its restart; c is ready; events BackOff Created Failed Killing Pulled Started
after:
  affinity-differs: Failed (NodeAffinity), not ready; events NodeAffinity
  affinity-matches: Running, ready; c is ready; events Created Pulled Started
  affinity-to-absent-pod: Running, ready; c is ready; events Created Pulled Started
  always-false: Running; c restarts again and again; events BackOff Created Pulled Started
  always-in-container: Running; c restarts again and again; events BackOff Created Pulled Started
  always-true: Running; c restarts again and again; events BackOff Created Pulled Started
  between-images: Running, ready; c is ready, restarted once; events Created Killing Pulled Started; steps is ready (old image, pod ready) > is ready (new image, pod ready)
  between-images-during-pre-stop: Running, ready; c is ready; events Created Killing Pulled Started; steps is ready (old image, pod ready)
  between-images-in-task: Running, ready; c is ready, restarted once; events Created Killing Pulled Started; steps is ready (old image, pod ready) > is ready (new image, pod ready)
  between-images-of-sidecar: Running, ready; sidecar is ready, restarted once; c is ready; events Created Killing Pulled Started; steps is ready (old image, pod ready) > is ready (new image, pod ready)
  between-images-without-pull: Running, not ready; c waits for its restart; events BackOff Created Failed Killing Pulled Started; steps is ready (old image, pod ready) > waits for its restart (old image, pod not ready)
  between-images-without-pull-in-task: Failed, not ready; c ended with a signal (Error); events Created Failed Killing Pulled Started
  bound-against-selector: Failed (NodeAffinity), not ready; events NodeAffinity
  bound-and-fits: Running, ready; c is ready; events Created Pulled Started
  bound-and-too-large: Failed (OutOfcpu), not ready; events OutOfcpu
  command-with-a-space: Failed, not ready; c ended with 128 (StartError); events Created Failed Pulled
  cpu-limit-above-the-node: Running, ready; c is ready; events Created Pulled Started
  deadline-after-success: Succeeded, not ready; c ended with 0 (Completed); events Created Pulled Started
  deadline-during-init: Failed (DeadlineExceeded), not ready; init ended with a signal (Error); c waits (PodInitializing); events Created DeadlineExceeded Killing Pulled Started
  deadline-far-away: Running, ready; c is ready; events Created Pulled Started
  deadline-set: Failed (DeadlineExceeded), not ready; c ended with a signal (Error); events Created DeadlineExceeded Killing Pulled Started
  deadline-set-far-away: Running, ready; c is ready; events Created Pulled Started
  debugger-beside-invalid-init: Pending, not ready; init waits (InvalidImageName); c waits (PodInitializing); debugger runs; events Created Failed InspectFailed Pulled Started
  debugger-beside-running-init: Pending, not ready; init runs; c waits (PodInitializing); debugger runs; events Created Pulled Started
  debugger-beside-starting-sidecar: Pending, not ready; sidecar runs; c waits (PodInitializing); debugger runs; events Created Pulled Started
  debugger-fails: Running, ready; c is ready; debugger ended with 1 (Error); events Created Pulled Started
  debugger-runs: Running, ready; c is ready; debugger runs; events Created Pulled Started
  debugger-with-invalid-image: Running, ready; c is ready; debugger waits (InvalidImageName); events Created Failed InspectFailed Pulled Started
  deleted: Failed, not ready; c ended with a signal (Error); events Created Killing Pulled Started
  deleted-before-its-start: Failed, not ready; c ended with a signal (ContainerStatusUnknown); events Failed Pulled
  deleted-during-init: Failed, not ready; init ended with a signal (Error); c waits (PodInitializing); events Created Killing Pulled Started
  deleted-with-failing-pre-stop: Failed, not ready; c ended with a signal (Error); events Created FailedPreStopHook Killing Pulled Started
  deleted-with-pre-stop: Failed, not ready; c ended with a signal (Error); events Created Killing Pulled Started
  env-config-map-absent: Pending, not ready; c waits (CreateContainerConfigError); events Failed Pulled
  env-config-map-key-absent: Pending, not ready; c waits (CreateContainerConfigError); events Failed Pulled
  env-from-secret-absent: Pending, not ready; c waits (CreateContainerConfigError); events Failed Pulled
  env-of-absent-container: Pending, not ready; c waits (CreateContainerConfigError); events Failed Pulled
  env-optional: Running, ready; c is ready; events Created Pulled Started
  env-present: Running, ready; c is ready; events Created Pulled Started
  env-secret-key-absent: Pending, not ready; c waits (CreateContainerConfigError); events Failed Pulled
  gate-on-a-built-in-condition: Running, ready; c is ready; events Created Pulled Started
  gate-one-of-two-opens: Running, not ready; c is ready; events Created Pulled Started
  gate-opens: Running, ready; c is ready; events Created Pulled Started
  gate-without-condition: Running, not ready; c is ready; events Created Pulled Started
  group-without-user: Pending, not ready; c waits (ContainerCreating); events FailedCreatePodSandBox
  host-name-too-long: Pending, not ready; c waits (ContainerCreating); events FailedCreatePodSandBox
  host-name-with-domain: Running, ready; c is ready; events Created Pulled Started
  host-port-of-other-protocol: Running, ready; c is ready; events Created Pulled Started
  host-port-taken: Failed (NodePorts), not ready; events NodePorts
  host-port-taken-neighbour: Running, ready; c is ready; events Created Pulled Started
  image-bare-name: Running, ready; c is ready; events Created Pulled Started
  image-capitals: Pending, not ready; c waits (InvalidImageName); events Failed InspectFailed
  image-digest: Running, ready; c is ready; events Created Pulled Started
  image-digest-in-capitals: Pending, not ready; c waits (InvalidImageName); events Failed InspectFailed
  image-empty-registry: Pending, not ready; c waits (InvalidImageName); events Failed InspectFailed
  image-empty-tag: Pending, not ready; c waits (InvalidImageName); events Failed InspectFailed
  image-id-as-name: Pending, not ready; c waits (InvalidImageName); events Failed InspectFailed
  image-invalid-in-init: Pending, not ready; init waits (InvalidImageName); c waits (PodInitializing); events Failed InspectFailed
  image-invalid-in-second: Pending, not ready; c is ready; second waits (InvalidImageName); events Created Failed InspectFailed Pulled Started
  image-plus-in-tag: Pending, not ready; c waits (InvalidImageName); events Failed InspectFailed
  image-registry-in-capitals: Running, ready; c is ready; events Created Pulled Started
  image-registry-with-port: Running, ready; c is ready; events Created Pulled Started
  image-separators: Running, ready; c is ready; events Created Pulled Started
  image-short-digest: Pending, not ready; c waits (InvalidImageName); events Failed InspectFailed
  image-tag-and-digest: Running, ready; c is ready; events Created Pulled Started
  image-tag-begins-with-dash: Pending, not ready; c waits (InvalidImageName); events Failed InspectFailed
  image-tag-of-129-characters: Pending, not ready; c waits (InvalidImageName); events Failed InspectFailed
  image-three-underscores: Pending, not ready; c waits (InvalidImageName); events Failed InspectFailed
  image-two-slashes: Pending, not ready; c waits (InvalidImageName); events Failed InspectFailed
  image-two-tags: Pending, not ready; c waits (InvalidImageName); events Failed InspectFailed
  image-unfilled-template: Pending, not ready; c waits (InvalidImageName); events Failed InspectFailed
  image-unknown-algorithm: Pending, not ready; c waits (InvalidImageName); events Failed InspectFailed
  image-url: Pending, not ready; c waits (InvalidImageName); events Failed InspectFailed
  image-with-path: Running, ready; c is ready; events Created Pulled Started
  init-fails: Pending; init restarts again and again; c waits (PodInitializing); events BackOff Created Pulled Started
  init-fails-in-task: Failed, not ready; init ended with 4 (Error); c waits (PodInitializing); events Created Pulled Started
  init-never-ends: Pending, not ready; first runs; second waits (PodInitializing); c waits (PodInitializing); events Created Pulled Started
  init-succeeds: Running, ready; first ended with 0 (Completed); second ended with 0 (Completed); c is ready; events Created Pulled Started
  late-config-map-in-env: Running, ready; c is ready; events Created Failed Pulled Started
  late-config-map-in-volume: Running, ready; c is ready; events Created FailedMount Pulled Started
  limits-usual: Running, ready; c is ready; events Created Pulled Started
  liveness-below-threshold: Running, ready; c is ready; events Created Pulled Started Unhealthy
  liveness-false: Running; c restarts again and again; events BackOff Created Killing Pulled Started Unhealthy
  liveness-false-in-task: Failed, not ready; c ended with a signal (Error); events Created Killing Pulled Started Unhealthy
  memory-4-kibibytes: Pending, not ready; c waits (ContainerCreating); events FailedMount
  memory-8-kibibytes: Pending, not ready; c waits (ContainerCreating); events FailedMount
  memory-half-a-byte: Pending, not ready; c waits (ContainerCreating); events FailedMount
  memory-limit-above-the-node: Running, ready; c is ready; events Created Pulled Started
  memory-limit-zero: Running, ready; c is ready; events Created Pulled Started
  memory-of-the-whole-pod: Pending, not ready; c waits (ContainerCreating); events FailedMount
  memory-request-half-a-byte: Running, ready; c is ready; events Created Pulled Started
  memory-without-unit: Pending, not ready; c waits (ContainerCreating); events FailedMount
  never-exit: Failed, not ready; c ended with 42 (Error); events Created Pulled Started
  never-one-of-two-fails: Running, not ready; c is ready; second ended with 1 (Error); events Created Pulled Started
  never-true: Succeeded, not ready; c ended with 0 (Completed); events Created Pulled Started
  new-image: Running, ready; c is ready, restarted once; events Created Killing Pulled Started
  new-image-after-success: Succeeded, not ready; c ended with 0 (Completed); events Created Pulled Started
  new-image-before-its-turn: Pending, not ready; init runs; c waits (PodInitializing); events Created Pulled Started
  new-image-for-finished-init: Running, ready; init ended with 0 (Completed); c is ready; events Created Pulled Started
  new-image-for-one-of-two: Running, ready; c is ready; second is ready, restarted once; events Created Killing Pulled Started
  new-image-for-running-init: Pending, not ready; init runs; c waits (PodInitializing); events Created Pulled Started
  new-image-for-sidecar: Running, ready; sidecar is ready, restarted once; c is ready; events Created Killing Pulled Started
  new-image-for-sidecar-during-init: Pending, not ready; sidecar is ready, restarted once; init runs; c waits (PodInitializing); events Created Killing Pulled Started
  new-image-for-starting-sidecar: Pending, not ready; sidecar runs; c waits (PodInitializing); events Created Pulled Started
  new-image-in-task: Running, ready; c is ready, restarted once; events Created Killing Pulled Started
  new-image-invalid: Running, not ready; c waits for its restart; events Created Failed InspectFailed Killing Pulled Started
  new-image-mends-init: Running, ready; init ended with 0 (Completed); c is ready; events Created Failed InspectFailed Pulled Started
  new-image-mends-invalid: Running, ready; c is ready; events Created Failed InspectFailed Pulled Started
  new-image-mends-missing: Running, ready; c is ready; events BackOff Created Failed Pulled Started
  new-image-mends-sidecar: Running, ready; sidecar is ready; c is ready; events Created Failed InspectFailed Pulled Started
  new-image-missing: Running, not ready; c waits for its restart; events BackOff Created Failed Killing Pulled Started
  new-image-runs-pre-stop: Running, ready; c is ready, restarted once; events Created FailedPreStopHook Killing Pulled Started
  new-label: Running, ready; c is ready; events Created Pulled Started
  new-os-label: Running, ready; c is ready; events Created Pulled Started
  non-root-lifted-by-container: Running, ready; c is ready; events Created Pulled Started
  non-root-with-image-of-root: Pending, not ready; c waits (CreateContainerConfigError); events Failed Pulled
  non-root-with-user: Running, ready; c is ready; events Created Pulled Started
  non-root-with-user-0: Pending, not ready; c waits (CreateContainerConfigError); events Failed Pulled
  non-root-with-user-0-in-container: Pending, not ready; c waits (CreateContainerConfigError); events Failed Pulled
  on-failure-false: Running; c restarts again and again; events BackOff Created Pulled Started
  on-failure-true: Succeeded, not ready; c ended with 0 (Completed); events Created Pulled Started
  os-label-windows: Failed (PodOSSelectorNodeLabelDoesNotMatch), not ready; events PodOSSelectorNodeLabelDoesNotMatch
  os-linux: Running, ready; c is ready; events Created Pulled Started
  os-windows: Failed (PodOSNotSupported), not ready; events PodOSNotSupported
  own-always-gets-missing-image: Running, not ready; c waits for its restart; events BackOff Created Failed Killing Pulled Started
  own-never-beside-new-image: Running, not ready; c is ready, restarted once; once ended with 1 (Error); events Created Killing Pulled Started
  own-never-ended-gets-new-image: Running, not ready; c ended with 1 (Error); second is ready; events Created Pulled Started
  own-never-fails-the-pod: Failed, not ready; c ended with 1 (Error); events Created Pulled Started
  own-never-gets-missing-image: Running, not ready; c ended with a signal (Error); second is ready; events Created Failed Killing Pulled Started
  own-never-in-failing-init: Failed, not ready; init ended with 1 (Error); c waits (PodInitializing); events Created Failed Pulled Started
  own-never-running-gets-new-image: Running, ready; c is ready, restarted once; events Created Killing Pulled Started
  own-on-failure-beside-new-image: Running, not ready; c is ready, restarted once; once ended with 0 (Completed); events Created Killing Pulled Started
  own-on-failure-completes-the-pod: Succeeded, not ready; c ended with 0 (Completed); events Created Pulled Started
  polite-after-liveness: Running, ready; c is ready, restarted once; events Created Killing Pulled Started Unhealthy
  polite-after-startup: Running, ready; c is ready, restarted once; events Created Killing Pulled Started Unhealthy
  polite-with-own-never: Succeeded, not ready; c ended with 0 (Completed); events Created Killing Pulled Started Unhealthy
  port-absent-in-http-readiness: Running, not ready; c runs; events Created Pulled Started Unhealthy
  port-absent-in-liveness: Running, ready; c is ready; events Created Pulled Started Unhealthy
  port-absent-in-sidecar: Pending, not ready; sidecar runs; c waits (PodInitializing); events Created Pulled Started Unhealthy
  port-absent-in-startup: Running, not ready; c runs; events Created Pulled Started Unhealthy
  port-absent-in-tcp-readiness: Running, not ready; c runs; events Created Pulled Started Unhealthy
  port-by-name: Running, ready; c is ready; events Created Pulled Started
  port-by-number: Running, ready; c is ready; events Created Pulled Started
  port-closed: Running, not ready; c runs; events Created Pulled Started Unhealthy
  port-of-another-container: Running, not ready; c runs; second is ready; events Created Pulled Started Unhealthy
  post-start-absent-port: Failed, not ready; c ended with a signal (Error); events Created FailedPostStartHook Killing Pulled Started
  post-start-exit-in-task: Failed, not ready; c ended with a signal (Error); events Created FailedPostStartHook Killing Pulled Started
  post-start-false: Running; c restarts again and again; events BackOff Created FailedPostStartHook Killing Pulled Started
  post-start-sleep: Running, ready; c is ready; events Created Pulled Started
  post-start-tcp: Failed, not ready; c ended with a signal (Error); events Created FailedPostStartHook Killing Pulled Started
  post-start-true: Running, ready; c is ready; events Created Pulled Started
  pre-stop-unused: Running, ready; c is ready; events Created Pulled Started
  probes-true: Running, ready; c is ready; events Created Pulled Started
  program-absent: Failed, not ready; c ended with 128 (StartError); events Created Failed Pulled
  pull-always: Running, ready; c is ready; events Created Pulled Started
  pull-latest: Running, ready; c is ready; events Created Pulled Started
  pull-missing: Pending, not ready; c waits (ImagePullBackOff); events BackOff Failed
  pull-missing-in-task: Pending, not ready; c waits (ImagePullBackOff); events BackOff Failed
  pull-never-absent: Pending, not ready; c waits (ErrImageNeverPull); events ErrImageNeverPull Failed
  pull-never-invalid: Pending, not ready; c waits (InvalidImageName); events Failed InspectFailed
  pull-never-loaded: Running, ready; c is ready; events Created Pulled Started
  pull-secret-absent: Running, ready; c is ready; events Created Pulled Started
  readiness-exit: Running, not ready; c runs; events Created Pulled Started Unhealthy
  readiness-false: Running, not ready; c runs; events Created Pulled Started Unhealthy
  readiness-long-delay: Running, not ready; c runs; events Created Pulled Started
  readiness-short-sleep: Running, ready; c is ready; events Created Pulled Started
  readiness-times-out: Running, not ready; c runs; events Created Pulled Started Unhealthy
  readiness-with-variable: Running, not ready; c runs; events Created Pulled Started Unhealthy
  resource-that-the-node-lacks: Running, ready; c is ready; events Created Pulled Started
  selector-differs: Failed (NodeAffinity), not ready; events NodeAffinity
  selector-matches: Running, ready; c is ready; events Created Pulled Started
  sidecar-down-and-debugger: Running, initialized, not ready; sidecar waits for its restart; c is ready; debugger runs; events BackOff Created Failed Killing Pulled Started
  sidecar-down-and-mended: Running, initialized, ready; sidecar is ready, restarted once; c is ready; events BackOff Created Failed Killing Pulled Started
  sidecar-down-and-new-image: Running, initialized, not ready; sidecar waits for its restart; c is ready, restarted once; events BackOff Created Failed Killing Pulled Started
  sidecar-down-and-new-second-sidecar: Running, initialized, not ready; sidecar waits for its restart; second is ready, restarted once; c is ready; events BackOff Created Failed Killing Pulled Started
  sidecar-down-in-task: Running, initialized, not ready; sidecar waits for its restart; c is ready, restarted once; events BackOff Created Failed Killing Pulled Started
  sidecar-ends-with-task: Succeeded, not ready; sidecar ended with a signal (Error); c ended with 0 (Completed); events Created Killing Pulled Started
  sidecar-not-ready: Running, not ready; sidecar runs; c is ready; events Created Pulled Started Unhealthy
  sidecar-runs: Running, ready; sidecar is ready; c is ready; events Created Pulled Started
  startup-false: Running; c restarts again and again; events BackOff Created Killing Pulled Started Unhealthy
  startup-holds-liveness-back: Running, not ready; c runs; events Created Pulled Started Unhealthy
  sub-path-absolute: Pending, not ready; c waits (CreateContainerConfigError); events Failed Pulled
  sub-path-from-variable: Running, ready; c is ready; events Created Pulled Started
  sub-path-of-config-map: Running, ready; c is ready; events Created Pulled Started
  sub-path-variable-absent: Pending, not ready; c waits (CreateContainerConfigError); events Failed Pulled
  sub-path-variable-empty: Pending, not ready; c waits (CreateContainerConfigError); events Failed Pulled
  sub-path-with-two-dots: Pending, not ready; c waits (CreateContainerConfigError); events Failed Pulled
  sysctl-of-the-machine: Failed (SysctlForbidden), not ready; events SysctlForbidden
  sysctl-safe: Running, ready; c is ready; events Created Pulled Started
  sysctl-safe-of-ipc: Running, ready; c is ready; events Created Pulled Started
  sysctl-safe-with-a-word: Pending, not ready; c waits (ContainerCreating); events FailedCreatePodSandBox
  sysctl-safe-with-slashes: Running, ready; c is ready; events Created Pulled Started
  sysctl-unsafe-of-ipc: Failed (SysctlForbidden), not ready; events SysctlForbidden
  sysctl-unsafe-of-network: Failed (SysctlForbidden), not ready; events SysctlForbidden
  taint-not-tolerated: Failed (TaintToleration), not ready; events TaintToleration
  taint-tolerated-for-other-effect: Failed (TaintToleration), not ready; events TaintToleration
  too-many-huge-pages: Failed (OutOfhugepages-2Mi), not ready; events OutOfhugepages-2Mi
  too-much-cpu: Failed (OutOfcpu), not ready; events OutOfcpu
  too-much-cpu-by-limit: Failed (OutOfcpu), not ready; events OutOfcpu
  too-much-for-init: Failed (OutOfcpu), not ready; events OutOfcpu
  too-much-for-the-whole-pod: Failed (OutOfcpu), not ready; events OutOfcpu
  too-much-memory: Failed (OutOfmemory), not ready; events OutOfmemory
  too-much-storage: Failed (OutOfephemeral-storage), not ready; events OutOfephemeral-storage
  volume-absent-and-not-mounted: Running, ready; c is ready; events Created Pulled Started
  volume-config-map-absent: Pending, not ready; c waits (ContainerCreating); events FailedMount
  volume-host-path-absent: Pending, not ready; c waits (ContainerCreating); events FailedMount
  volume-of-unknown-medium: Pending, not ready; c waits (ContainerCreating); events FailedMount
  volume-optional: Running, ready; c is ready; events Created Pulled Started
  volume-present: Running, ready; c is ready; events Created Pulled Started
  volume-projected-absent: Pending, not ready; c waits (ContainerCreating); events FailedMount
  volume-secret-key-absent: Pending, not ready; c waits (ContainerCreating); events FailedMount
  working-directory-relative: Failed, not ready; c ended with 128 (StartError); events Created Failed Pulled

# Where Keel's nodes differ from outcomes.yaml. `manual` quotes docs/internals/kubernetes-differences.md.

- manual: a probe of a port that is declared or given as a number passes
  pods: [port-closed]
  simulated: Running, ready; c is ready; events Created Pulled Started

- manual: '`runAsNonRoot` without `runAsUser` passes'
  pods: [non-root-with-image-of-root]
  simulated: Running, ready; c is ready; events Created Pulled Started

- manual: every `hostPath` exists
  pods: [volume-host-path-absent]
  simulated: Running, ready; c is ready; events Created Pulled Started

- manual: every program exists
  pods: [program-absent]
  simulated: Succeeded, not ready; c ended with 0 (Completed); events Created Pulled Started

- manual: a sidecar exits with 0 when it is stopped
  pods: [sidecar-ends-with-task]
  simulated: Succeeded, not ready; sidecar ended with 0 (Completed); c ended with 0 (Completed); events Created Killing Pulled Started

- manual: a container's `restartPolicyRules` and its `restartPolicy`
  pods: [always-in-container]
  simulated: Failed, not ready; c ended with 1 (Error); events Created Pulled Started
  process: Failed, not ready; c ended with 1 (Error); events Created Pulled Started

- manual: For the other causes it only warns
  pods:
    - group-without-user
    - host-name-too-long
    - os-label-windows
    - os-windows
    - sub-path-variable-absent
    - sub-path-variable-empty
    - sysctl-safe-with-a-word
    - volume-of-unknown-medium
    - working-directory-relative
  process: Running, ready; c is ready; events Created Pulled Started

- manual: It refuses an invalid image name only if it has no program for that name
  pods: [image-two-tags]
  process: Running, ready; c is ready; events Created Pulled Started

- manual: waits with `RunContainerError`
  pods: [program-absent, command-with-a-space]
  process: Pending, not ready; c waits (RunContainerError); events Failed Pulled

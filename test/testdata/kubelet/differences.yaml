# Where Keel's nodes differ from outcomes.yaml. `manual` quotes docs/kubernetes/differences.md.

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

- manual: a script that is only partly understood succeeds
  pods: [polite-after-liveness, polite-after-startup, polite-with-own-never]
  simulated: Succeeded, not ready; c ended with 0 (Completed); events Created Pulled Started

- manual: only warns of a sysctl that it ignores
  pods: [sysctl-safe-with-a-word]
  process: Running, ready; c is ready; events Created Pulled Started

- manual: an invalid image name for which it has a program
  pods: [image-two-tags]
  process: Running, ready; c is ready; events Created Pulled Started

- manual: waits with `RunContainerError`
  pods: [program-absent, command-with-a-space]
  process: Pending, not ready; c waits (RunContainerError); events Failed Pulled

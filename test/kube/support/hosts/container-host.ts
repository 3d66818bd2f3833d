/** Prepares a test host as the packages of containerd, the CNI plug-ins and the kubelet prepare a machine. */
import { dirname } from 'node:path';
import { findProgram } from '../../../support/programs/binaries.js';
import type { Host } from './host.js';

export const PAUSE_IMAGE = 'images.test/pause:1';

/** The host's cgroups are read-only, and it may not raise limits or lower its OOM score. */
const containerdConfig = (): string => `version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "${PAUSE_IMAGE}"
  disable_cgroup = true
  disable_apparmor = true
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "${dirname(findProgram('ptp') as string)}"
    conf_template = "/etc/containerd/cni.template"
  [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
    runtime_type = "io.containerd.runc.v2"
    options = { BinaryName = "/etc/containerd/runc", NoNewKeyring = true }`;

/** containerd fills in the range that the kubelet finds in its Node. */
const CNI_TEMPLATE = `{ "cniVersion": "1.0.0", "name": "pods", "plugins": [{ "type": "ptp",
  "ipam": { "type": "host-local", "subnet": "{{.PodCIDR}}", "routes": [{ "dst": "0.0.0.0/0" }] } }] }`;

/** Laid over the configuration that kubeadm fetches from the cluster. */
const KUBELET_CONFIG = `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: cgroupfs
cgroupsPerQOS: false
enforceNodeAllocatable: []
oomScoreAdj: 0
maxOpenFiles: 1024
failSwapOn: false
failCgroupV1: false
protectKernelDefaults: true
makeIPTablesUtilChains: false
volumePluginDir: /var/lib/kubelet/volume-plugins
imageGCHighThresholdPercent: 100
# A drop-in keeps the defaults that it does not name. Those are percentages, which a large disk can miss with 30 GB free.
evictionHard: { memory.available: 1Mi, nodefs.available: 1Mi, imagefs.available: 1Mi }`;

/** The kubelet's unit of systemd: it waits for the files of `kubeadm join`. */
const KUBELET_UNIT = `until [ -s /var/lib/kubelet/kubeadm-flags.env ]; do sleep 0.2; done
. /var/lib/kubelet/kubeadm-flags.env
exec kubelet --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf \\
  --config=/var/lib/kubelet/config.yaml --config-dir=/etc/kubelet.d $KUBELET_KUBEADM_ARGS`;

/** @param images paths of archives */
export async function installContainers(host: Host, images: readonly string[]): Promise<void> {
  const files = {
    '/etc/containerd/config.toml': containerdConfig(),
    '/etc/containerd/cni.template': CNI_TEMPLATE,
    '/etc/containerd/runc': '#!/bin/sh\nexec runc --rootless=true "$@"',
    '/etc/kubelet.d/test.conf': KUBELET_CONFIG,
    '/etc/kubelet.sh': KUBELET_UNIT,
  };
  await host.sh(`rm -rf /etc/containerd /etc/cni /etc/kubernetes; mkdir -p /etc/containerd /etc/kubelet.d /etc/kubernetes/manifests
${Object.entries(files)
  .map(([path, text]) => `cat > ${path} <<'END'\n${text}\nEND`)
  .join('\n')}
chmod +x /etc/containerd/runc
echo 1 > /proc/sys/net/ipv4/ip_forward`);
  host.start('containerd', 'containerd');
  await host.sh('until ctr version >/dev/null 2>&1; do sleep 0.2; done');
  for (const image of images) await host.sh(`ctr -n k8s.io images import ${image}`, 400_000);
  host.start('kubelet', 'sh /etc/kubelet.sh');
}

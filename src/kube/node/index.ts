/** Public interface: nodes, their kubelets and the container runtimes. */

export { sysctlPatternError } from './checks/sysctls.js';
export { Kubelet, type KubeletOptions } from './kubelet/kubelet.js';
export { agentOf } from './kubelet/kubelet-agent.js';
export { processName } from './kubelet/node-claim.js';
export type { NodeFacts } from './kubelet/node-object.js';
export { PodNetwork } from './process/network/pod-network.js';
export { Images } from './runtime/images.js';
export { PodIps } from './runtime/pod-ips.js';
export type * from './runtime/runtime.js';
export { RuntimeError } from './runtime/runtime.js';
export { offerStorageClass } from './runtime/storage-class.js';
export { SimRuntime } from './sim/sim-runtime.js';
export { startLabelledNodes } from './start/labelled-nodes.js';
export { checkAddresses, type ProcessNodeOptions, startProcessNode } from './start/process-node.js';
export { type RunningNodes, type SimNodesOptions, startSimNodes } from './start/sim-nodes.js';

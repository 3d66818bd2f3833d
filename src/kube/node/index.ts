/** Public interface: nodes, their kubelets and the container runtimes. */

export { sysctlPatternError } from './checks/sysctls.js';
export { Kubelet, type KubeletOptions } from './kubelet.js';
export { agentOf } from './kubelet-agent.js';
export { startLabelledNodes } from './labelled-nodes.js';
export { processName } from './node-claim.js';
export type { NodeFacts } from './node-object.js';
export { PodIps } from './pod-ips.js';
export { Images } from './process/images.js';
export { PodNetwork } from './process/network/pod-network.js';
export { checkAddresses, type ProcessNodeOptions, startProcessNode } from './process/process-node.js';
export type * from './runtime.js';
export { RuntimeError } from './runtime.js';
export { SimRuntime } from './sim/sim-runtime.js';
export { type RunningNodes, type SimNodesOptions, startSimNodes } from './sim-nodes.js';
export { offerStorageClass } from './storage-class.js';

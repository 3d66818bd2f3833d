/** The Node that a kubelet registers and keeps up to date. Source: core/v1 Node. */
import type { Node, NodeCondition, NodeStatus } from '../api/api-types.js';
import { timeText } from '../api/time-text.js';
import { NODE_SERVER } from '../apiserver/http/index.js';

export interface NodeFacts {
  readonly name: string;
  readonly cpu: string;
  readonly memory: string;
  readonly address: string;
  /** `v1.32.0` */
  readonly kubeletVersion: string;
  /** `sim://1` */
  readonly runtimeVersion: string;
  /** Default `n/a`, `Keel`. */
  readonly kernelVersion?: string;
  readonly osImage?: string;
  /** URL of the API server in the same process, through which alone the node is reached: `https://10.0.0.5:6443`. */
  readonly server?: string;
}

const RUNTIME_LABEL = 'node.keel/runtime';
/** Port that kubelets have in other clusters. Nothing listens there. */
const KUBELET_PORT = 10250;
const ARCHITECTURE = process.arch === 'arm64' ? 'arm64' : 'amd64';

export function newNode(facts: NodeFacts, status: NodeStatus): Node {
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: facts.name, ...nodeLabelsAndAnnotations(facts) },
    spec: {},
    status,
  };
}

export function nodeLabelsAndAnnotations({ name, runtimeVersion, server }: NodeFacts) {
  return {
    labels: {
      'kubernetes.io/hostname': name,
      'kubernetes.io/os': 'linux',
      'kubernetes.io/arch': ARCHITECTURE,
      'beta.kubernetes.io/os': 'linux',
      'beta.kubernetes.io/arch': ARCHITECTURE,
      [RUNTIME_LABEL]: runtimeVersion.replace(/:.*$/, ''),
    },
    annotations: server === undefined ? {} : { [NODE_SERVER]: server },
  };
}

/** @param hasRange whether the node has a range of pod addresses */
export function nodeStatus(facts: NodeFacts, known: Node | null, hasRange: boolean, now: number): NodeStatus {
  const amounts = { cpu: facts.cpu, memory: facts.memory, pods: '110', 'ephemeral-storage': '100Gi' };
  const lastHeartbeatTime = timeText(now);
  const condition = (type: string, status: string, reason: string, message: string): NodeCondition => {
    const old = known?.status.conditions?.find((one) => one.type === type);
    const since = old?.status === status ? old.lastTransitionTime : undefined;
    return { type, status, lastHeartbeatTime, lastTransitionTime: since ?? lastHeartbeatTime, reason, message };
  };
  return {
    capacity: amounts,
    allocatable: amounts,
    conditions: [
      hasRange
        ? condition('NetworkUnavailable', 'False', 'RouteCreated', 'the node has a range of pod addresses')
        : condition('NetworkUnavailable', 'True', 'NoRouteCreated', 'the node has no range of pod addresses yet'),
      condition('MemoryPressure', 'False', 'KubeletHasSufficientMemory', 'kubelet has sufficient memory available'),
      condition('DiskPressure', 'False', 'KubeletHasNoDiskPressure', 'kubelet has no disk pressure'),
      condition('PIDPressure', 'False', 'KubeletHasSufficientPID', 'kubelet has sufficient PID available'),
      condition('Ready', 'True', 'KubeletReady', 'kubelet is posting ready status'),
    ],
    addresses: [
      { type: 'InternalIP', address: facts.address },
      { type: 'Hostname', address: facts.name },
    ],
    daemonEndpoints: { kubeletEndpoint: { Port: KUBELET_PORT } },
    nodeInfo: {
      architecture: ARCHITECTURE,
      bootID: '',
      containerRuntimeVersion: facts.runtimeVersion,
      kernelVersion: facts.kernelVersion ?? 'n/a',
      kubeProxyVersion: facts.kubeletVersion,
      kubeletVersion: facts.kubeletVersion,
      machineID: facts.name,
      operatingSystem: 'linux',
      osImage: facts.osImage ?? 'Keel',
      systemUUID: facts.name,
    },
  };
}

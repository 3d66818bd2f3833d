/** The Node that a kubelet registers and keeps up to date. Source: core/v1 Node. */

import { getOwn } from '../../../base/util/objects/own.js';
import type { Node, NodeCondition, NodeStatus } from '../../api/api-types.js';
import { MACHINE_LABEL, NODE_SERVER, RUNTIME_LABEL } from '../../api/own-nodes.js';
import { timeText } from '../../api/time-text.js';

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
  /** Id of the data directory of a process node. */
  readonly machine?: string;
  /** Somebody else has created the Node. Its size, labels and addresses stay, and it is not created again. */
  readonly isLabelled?: boolean;
}

const OWN_RESOURCES = ['cpu', 'memory', 'pods', 'ephemeral-storage'];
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

export function nodeLabelsAndAnnotations(facts: NodeFacts, known?: Node) {
  const { name, runtimeVersion, server, machine, isLabelled } = facts;
  return {
    labels: {
      'kubernetes.io/hostname': name,
      'kubernetes.io/os': 'linux',
      'kubernetes.io/arch': ARCHITECTURE,
      'beta.kubernetes.io/os': 'linux',
      'beta.kubernetes.io/arch': ARCHITECTURE,
      ...(isLabelled && known?.metadata.labels),
      ...(machine !== undefined && { [MACHINE_LABEL]: machine }),
      [RUNTIME_LABEL]: runtimeVersion.replace(/:.*$/, ''),
    },
    annotations: server === undefined ? {} : { [NODE_SERVER]: server },
  };
}

/**
 * Changes of `allocatable` for resources that others have added to the capacity or removed from it, such as devices.
 * Null removes one.
 */
export function addedResources({ isLabelled }: NodeFacts, { status }: Node): Record<string, string | null> {
  const { capacity = {}, allocatable = {} } = status;
  const names = Object.keys({ ...(!isLabelled && allocatable), ...capacity }).filter(
    (name) => !OWN_RESOURCES.includes(name) && getOwn(capacity, name) !== getOwn(allocatable, name),
  );
  return Object.fromEntries(names.map((name) => [name, getOwn(capacity, name) ?? null]));
}

function amountsOf(facts: NodeFacts, known: Node | null) {
  const own = { cpu: facts.cpu, memory: facts.memory, pods: '110', 'ephemeral-storage': '100Gi' };
  const { capacity = {}, allocatable = {} } = (facts.isLabelled && known?.status) || {};
  const missing = (from: Readonly<Record<string, string>>, other: Readonly<Record<string, string>>) =>
    Object.fromEntries(
      Object.entries(own).flatMap(([name, amount]) => (name in from ? [] : [[name, other[name] ?? amount]])),
    );
  return {
    capacity: missing(capacity, allocatable),
    allocatable: { ...missing(allocatable, capacity), ...(known && addedResources(facts, known)) },
  };
}

/**
 * Status as a strategic patch of the known Node, or whole for a new one.
 * @param hasRange whether the node has addresses for pods
 */
export function nodeStatus(facts: NodeFacts, known: Node | null, hasRange: boolean, now: number): NodeStatus {
  const given = facts.isLabelled ? known?.status : undefined;
  const lastHeartbeatTime = timeText(now);
  const condition = (type: string, status: string, reason: string, message: string): NodeCondition => {
    const old = known?.status.conditions?.find((one) => one.type === type);
    const since = old?.status === status ? old.lastTransitionTime : undefined;
    return { type, status, lastHeartbeatTime, lastTransitionTime: since ?? lastHeartbeatTime, reason, message };
  };
  return {
    ...(amountsOf(facts, known) as NodeStatus),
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
    ].filter(({ type }, i) => i === 0 || !given?.addresses?.some((address) => address.type === type)),
    daemonEndpoints: { kubeletEndpoint: { Port: KUBELET_PORT } },
    nodeInfo: {
      architecture: ARCHITECTURE,
      bootID: '',
      kernelVersion: facts.kernelVersion ?? 'n/a',
      kubeProxyVersion: facts.kubeletVersion,
      kubeletVersion: facts.kubeletVersion,
      machineID: facts.name,
      operatingSystem: 'linux',
      osImage: facts.osImage ?? 'Keel',
      systemUUID: facts.name,
      ...Object.fromEntries(Object.entries(given?.nodeInfo ?? {}).filter(([, value]) => value)),
      containerRuntimeVersion: facts.runtimeVersion,
    },
  };
}

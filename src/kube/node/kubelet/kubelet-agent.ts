import type { AgentPodUsage, NodeAgent } from '../../apiserver/http/index.js';
import type { Kubelet } from './kubelet.js';

/** Usage of a simulated node itself, without its pods. */
const NODE_CPU_MILLIS = 20;
const NODE_MEMORY_BYTES = 200 * 1024 * 1024;

/** Gives the API server of the same process access to a kubelet: logs, commands and usage. */
export function agentOf(kubelet: Kubelet): NodeAgent {
  const { name, runtime } = kubelet;
  const podUsage = (): AgentPodUsage[] =>
    [...kubelet.workers]
      .map(({ pod, uid }) => ({ pod, containers: runtime.usage(uid) }))
      .filter(({ containers }) => containers.length > 0);
  return {
    node: name,
    logs: ({ metadata }, query, onLine, signal) => runtime.logs(metadata.uid ?? '', query, onLine, signal),
    run: ({ metadata }, command) => runtime.run(metadata.uid ?? '', command),
    dial: ({ metadata }, port) => runtime.dial(metadata.uid ?? '', port),
    podUsage,
    nodeUsage() {
      const own = runtime.nodeUsage?.();
      if (own !== undefined) return own;
      const all = podUsage().flatMap(({ containers }) => containers);
      return {
        cpuMillis: all.reduce((sum, one) => sum + one.cpuMillis, NODE_CPU_MILLIS),
        memoryBytes: all.reduce((sum, one) => sum + one.memoryBytes, NODE_MEMORY_BYTES),
      };
    },
  };
}

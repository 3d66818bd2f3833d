/**
 * HTTP pages of a kubelet (/healthz, /metrics/resource), for nodes whose agents run in this process. nodes/proxy leads
 * here for them.
 */
import { Counter, Gauge, Registry } from 'prom-client';
import type { Exchange } from '../exchange.js';
import type { AgentPodUsage, NodeAgent } from '../node-agents.js';
import { respondText } from '../respond.js';

/** CPU time of a container or node up to the last request. */
interface CpuTime {
  seconds: number;
  at: number;
}

export class NodePages {
  readonly #now: () => number;
  /** CPU time by node and container. Agents report only current usage, so it is summed here. */
  readonly #times = new Map<string, Map<string, CpuTime>>();

  constructor(now: () => number) {
    this.#now = now;
  }

  async serve(exchange: Exchange, agent: NodeAgent): Promise<void> {
    const path = exchange.info.rest.replace(/\/$/, '');
    if (path === '/healthz') return respondText(exchange, 200, 'ok');
    if (path !== '/metrics/resource') return respondText(exchange, 404, '404 page not found\n');
    const registry = this.#usageOf(agent);
    respondText(exchange, 200, await registry.metrics(), { 'Content-Type': registry.contentType });
  }

  #usageOf(agent: NodeAgent): Registry {
    const registers = [new Registry()];
    const labelNames = ['namespace', 'pod', 'container'];
    const cpuName = 'cpu_usage_seconds_total';
    const memoryName = 'memory_working_set_bytes';
    const cpuHelp = 'Cumulative cpu time in core-seconds';
    const memoryHelp = 'Current working set in bytes';
    const nodeCpu = new Counter({ name: `node_${cpuName}`, help: cpuHelp, registers });
    const nodeMemory = new Gauge({ name: `node_${memoryName}`, help: memoryHelp, registers });
    const cpu = new Counter({ name: `container_${cpuName}`, help: cpuHelp, labelNames, registers });
    const memory = new Gauge({ name: `container_${memoryName}`, help: memoryHelp, labelNames, registers });

    const before = this.#times.get(agent.node) ?? new Map<string, CpuTime>();
    const now = new Map<string, CpuTime>();
    this.#times.set(agent.node, now);
    const seconds = (key: string, cpuMillis: number, startedAt: number): number => {
      const at = this.#now();
      const last = before.get(key) ?? { seconds: 0, at: startedAt };
      const time = { seconds: last.seconds + (Math.max(0, at - last.at) / 1000) * (cpuMillis / 1000), at };
      now.set(key, time);
      return time.seconds;
    };
    const whole = agent.nodeUsage();
    nodeCpu.inc(seconds('', whole.cpuMillis, this.#now()));
    nodeMemory.set(whole.memoryBytes);
    for (const used of agent.podUsage()) {
      const { namespace = '', name: pod = '', uid } = used.pod.metadata;
      for (const { name: container, cpuMillis, memoryBytes } of used.containers) {
        const labels = { namespace, pod, container };
        const startedAt = startOf(used, container) ?? this.#now();
        // A restarted container counts from zero.
        cpu.inc(labels, seconds(`${uid}/${container}/${startedAt}`, cpuMillis, startedAt));
        memory.set(labels, memoryBytes);
      }
    }
    return registers[0] as Registry;
  }
}

function startOf({ pod }: AgentPodUsage, container: string): number | undefined {
  const { containerStatuses = [], initContainerStatuses = [] } = pod.status ?? {};
  const all: { name: string; state?: { running?: { startedAt?: string } } }[] = [
    ...containerStatuses,
    ...initContainerStatuses,
  ];
  const at = Date.parse(all.find((one) => one.name === container)?.state?.running?.startedAt ?? '');
  return Number.isNaN(at) ? undefined : at;
}

/** Resource usage of the nodes that have kubelets of their own, from their summary of statistics. */
import type { Node, Pod } from '../../../api/api-types.js';
import { hasCondition } from '../../../api/conditions.js';
import type { AgentPodUsage, AgentUsage } from '../node-agents.js';
import { askJson } from '../proxy/ask-json.js';
import type { KubeletClient } from './kubelet-client.js';
import { hasKubelet, kubeletPort } from './kubelet-client.js';

const PATH = '/stats/summary?only_cpu_and_memory=true';
/** Kubelets measure about this often, so an answer is kept that long, in ms. */
const FRESH_MS = 10_000;

interface Stats {
  readonly name?: string;
  readonly cpu?: { readonly usageNanoCores?: unknown };
  readonly memory?: { readonly workingSetBytes?: unknown };
}

interface Summary {
  readonly node?: Stats;
  readonly pods?: readonly {
    readonly podRef: { readonly namespace: string; readonly name: string };
    readonly containers?: readonly Stats[];
  }[];
}

interface Measured {
  readonly node: AgentUsage | undefined;
  /** Containers by `namespace/name` of their pod. */
  readonly pods: ReadonlyMap<string, AgentPodUsage['containers']>;
}

export class KubeletUsage {
  readonly #client: KubeletClient;
  readonly #nodes: () => Iterable<Node>;
  readonly #recent = new Map<string, Promise<Measured | undefined>>();

  constructor(client: KubeletClient, nodes: () => Iterable<Node>) {
    this.#client = client;
    this.#nodes = nodes;
  }

  get hasNodes(): boolean {
    return this.#all().length > 0;
  }

  /** Nodes that do not answer are left out. @param name only this one; empty for all */
  async nodes(name: string): Promise<{ node: Node; usage: AgentUsage }[]> {
    const wanted = this.#all().filter(({ metadata }) => name === '' || metadata.name === name);
    const measured = await Promise.all(wanted.map((node) => this.#measure(node)));
    return wanted.flatMap((node, i) => (measured[i]?.node === undefined ? [] : [{ node, usage: measured[i].node }]));
  }

  /** Each pod is looked up in the answer of its own node, so no node speaks for the pods of another. */
  async pods(pods: readonly Pod[]): Promise<AgentPodUsage[]> {
    const nodes = new Map(this.#all().map((node) => [node.metadata.name, node]));
    const found = pods.map(async (pod) => {
      const node = nodes.get(pod.spec.nodeName);
      const containers =
        node && (await this.#measure(node))?.pods.get(`${pod.metadata.namespace}/${pod.metadata.name}`);
      return containers === undefined ? [] : [{ pod, containers }];
    });
    return (await Promise.all(found)).flat();
  }

  #all(): Node[] {
    const listens = (node: Node): boolean => node.status.daemonEndpoints.kubeletEndpoint.Port > 0;
    return [...this.#nodes()].filter((node) => hasKubelet(node) && listens(node));
  }

  #measure(node: Node): Promise<Measured | undefined> {
    // A lost node would delay every answer by its timeout.
    if (node.status.conditions?.length && !hasCondition(node, 'Ready')) return Promise.resolve(undefined);
    const { name = '' } = node.metadata;
    let measured = this.#recent.get(name);
    if (measured !== undefined) return measured;
    const dial = () => this.#client.connect(node);
    const target = { secure: false, host: this.#client.hostOf(node) ?? '', port: kubeletPort(node), dial, path: PATH };
    measured = askJson(target, {})
      .then((summary) => measuredIn(summary as Summary))
      .catch(() => undefined);
    this.#recent.set(name, measured);
    setTimeout(() => this.#recent.delete(name), FRESH_MS).unref();
    return measured;
  }
}

function measuredIn({ node, pods }: Summary): Measured {
  const found = new Map<string, AgentPodUsage['containers']>();
  for (const { podRef, containers = [] } of pods ?? []) {
    const used = containers.flatMap((stats) => {
      const usage = usageIn(stats);
      return usage === undefined ? [] : [{ name: String(stats.name), ...usage }];
    });
    // A part of a pod's usage would mislead autoscalers.
    if (used.length > 0 && used.length === containers.length) found.set(`${podRef.namespace}/${podRef.name}`, used);
  }
  return { node: usageIn(node), pods: found };
}

/** Returns undefined until the kubelet has two samples. */
function usageIn(stats: Stats | undefined): AgentUsage | undefined {
  const [nanoCores, memoryBytes] = [stats?.cpu?.usageNanoCores, stats?.memory?.workingSetBytes];
  const isAmount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;
  return isAmount(nanoCores) && isAmount(memoryBytes) ? { cpuMillis: nanoCores / 1e6, memoryBytes } : undefined;
}

/** Nodes that run in this process, beside the server and its controllers. */
import { given } from '../../base/util/objects/given.js';
import type { NodeAgent, NodeAgents } from '../apiserver/http/index.js';
import { KUBERNETES_VERSION } from '../apiserver/http/index.js';
import type { ApiClientOptions, Logger } from '../kit/index.js';
import { controllerContext, HttpApiClient } from '../kit/index.js';
import type { Kubelet, KubeletOptions, ProcessNodeOptions, SimNodesOptions } from '../node/index.js';
import {
  agentOf,
  checkAddresses,
  Images,
  offerStorageClass,
  startLabelledNodes,
  startProcessNode,
  startSimNodes,
  sysctlPatternError,
} from '../node/index.js';
import { startLoadBalancers } from '../node/network/index.js';
import { refusalOf } from '../scheduler/index.js';
import { startNetwork } from './network.js';
import type { KubeOptions } from './options.js';
import { KubeConfigError } from './options.js';

/** Connections for events, shared by all nodes. */
const EVENT_SOCKETS = 2;

/** Kubelets of this process, as the server reaches them. */
export class LocalAgents implements NodeAgents {
  readonly #closing = new AbortController();
  #kubelets: readonly ReadonlyMap<string, Kubelet>[] = [];

  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** @param kubelets maps that change as nodes come and go */
  set(...kubelets: readonly ReadonlyMap<string, Kubelet>[]): void {
    this.#kubelets = kubelets;
  }

  find(node: string): NodeAgent | undefined {
    for (const kubelets of this.#kubelets) {
      const kubelet = kubelets.get(node);
      if (kubelet?.isOurs) return agentOf(kubelet);
    }
    return undefined;
  }

  all(): readonly NodeAgent[] {
    return this.#kubelets
      .flatMap((kubelets) => [...kubelets.values()])
      .filter((kubelet) => kubelet.isOurs)
      .map((kubelet) => agentOf(kubelet));
  }

  close(): void {
    this.#closing.abort();
    this.#kubelets = [];
  }
}

export interface LocalNodesOptions {
  readonly client: ApiClientOptions;
  readonly log: Logger;
  /** --nodes: number of simulated nodes. */
  readonly count: number;
  readonly agents: LocalAgents;
  readonly sim?: Partial<SimNodesOptions>;
  /** --node=process: this machine is a node as well, or several if `name` is a comma list. */
  readonly machine?: Omit<ProcessNodeOptions, 'kubeletVersion'>;
}

/** @throws KubeConfigError if no nodes can run with these settings */
export async function checkNodes(clusterCidr: string, { node, images, unsafeSysctls }: KubeOptions): Promise<void> {
  const error = unsafeSysctls?.map(sysctlPatternError).find(Boolean);
  if (error) throw new KubeConfigError(`--allowed-unsafe-sysctls: ${error}`);
  try {
    new Images(images).find('');
  } catch (err) {
    throw new KubeConfigError(`--images: ${(err as Error).message}`);
  }
  try {
    if (node === 'process') await checkAddresses(clusterCidr);
  } catch (err) {
    throw new KubeConfigError(`--node=process: ${(err as Error).message}`);
  }
}

export interface RunningLocalNodes {
  /** Resolves when each node has registered its Node, or has failed to. */
  readonly registered: Promise<unknown>;
  stop(): Promise<void>;
}

export function startLocalNodes(options: LocalNodesOptions): RunningLocalNodes {
  const { client: how, log, count, agents, sim, machine } = options;
  const client = new HttpApiClient({ userAgent: 'kubelet', maxSockets: 32, ...how });
  const events = new HttpApiClient({ userAgent: 'kubelet', maxSockets: EVENT_SOCKETS, ...how });
  const context = controllerContext({ client, log });
  const kubeletVersion = KUBERNETES_VERSION.gitVersion;
  const admit: KubeletOptions['admit'] = (...pods) => refusalOf(context.informers, ...pods);
  const running = startSimNodes(context, { kubeletVersion, events, admit, ...sim, count });
  const names = machine?.name?.split(',') ?? [undefined];
  const own =
    machine === undefined
      ? []
      : names.map((name, index) => {
          // Pods have 127.0.0.1 for themselves.
          const address = (index === 0 && machine.network?.machineIp) || `127.0.0.${index + 1}`;
          return startProcessNode(context, { kubeletVersion, events, admit, ...machine, address, ...given({ name }) });
        });
  const ownKubelets = new Map(own.map(({ kubelet }) => [kubelet.name, kubelet]));
  const isTaken = (name: string): boolean => running.kubelets.has(name) || ownKubelets.has(name);
  const labelled = startLabelledNodes(context, { kubeletVersion, events, admit, ...sim, isTaken });
  agents.set(running.kubelets, ownKubelets, labelled.kubelets);
  const network = machine && startNetwork(context, ownKubelets, machine.network === undefined);
  const balancers = count > 0 || machine !== undefined ? [startLoadBalancers(context)] : [];
  // A process node offers its own StorageClass, whose volumes are folders of this machine.
  const withdraw = count > 0 && machine === undefined ? offerStorageClass(context) : () => {};
  return {
    registered: Promise.all([...running.kubelets.values(), ...ownKubelets.values()].map((one) => one.registered())),
    async stop() {
      agents.close();
      withdraw();
      await Promise.all([running, labelled, ...own, ...balancers].map((one) => one.stop()));
      network?.stop();
      await machine?.network?.close();
      context.informers.stop();
      client.close();
      events.close();
    },
  };
}

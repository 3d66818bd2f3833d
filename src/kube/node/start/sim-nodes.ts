import type { ControllerContext } from '../../kit/index.js';
import type { NodeOptions } from '../kubelet/kubelet.js';
import { Kubelet } from '../kubelet/kubelet.js';
import type { NodeFacts } from '../kubelet/node-object.js';
import { SimRuntime } from '../sim/sim-runtime.js';

export interface SimNodesOptions extends NodeOptions {
  readonly count: number;
  /** Prefix of the names `node-1`, `node-2`, ... Default `node`. */
  readonly prefix?: string;
  /** Default 4. */
  readonly cpu?: string;
  readonly kubeletVersion?: string;
  /** File of the images that count as loaded; see Images. */
  readonly images?: string;
  /** See NodeFacts. */
  readonly server?: string;
}

export interface RunningNodes {
  readonly kubelets: ReadonlyMap<string, Kubelet>;
  stop(): Promise<void>;
}

export function simFacts(options: Omit<SimNodesOptions, 'count'>, name: string, address: string): NodeFacts {
  const { cpu = '4', kubeletVersion = 'v1.32.0', server } = options;
  return {
    name,
    cpu,
    memory: '8Gi',
    address,
    kubeletVersion,
    runtimeVersion: 'sim://1',
    ...(server === undefined ? {} : { server }),
  };
}

export function startSimNodes(context: ControllerContext, options: SimNodesOptions): RunningNodes {
  const kubelets = new Map<string, Kubelet>();
  for (let i = 0; i < options.count; i++) {
    const runtime = new SimRuntime(context.clock, context.random, context, options.images);
    const address = `172.18.${Math.floor(i / 254)}.${(i % 254) + 1}`;
    const facts = simFacts(options, `${options.prefix ?? 'node'}-${i + 1}`, address);
    const kubelet = new Kubelet({ ...options, context, runtime, facts });
    kubelets.set(kubelet.name, kubelet);
    kubelet.start();
  }
  return {
    kubelets,
    async stop() {
      await Promise.all([...kubelets.values()].map((kubelet) => kubelet.stop()));
    },
  };
}

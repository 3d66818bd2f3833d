/** Simulates the Nodes that others create with a label, for as long as they have it. */
import type { Node } from '../../api/api-types.js';
import { SIMULATE_LABEL } from '../../api/own-nodes.js';
import type { ControllerContext } from '../../kit/index.js';
import { keyOf, ListWatchInformer, NODES } from '../../kit/index.js';
import { Kubelet } from '../kubelet/kubelet.js';
import { PodIps } from '../runtime/pod-ips.js';
import { SimRuntime } from '../sim/sim-runtime.js';
import type { RunningNodes, SimNodesOptions } from './sim-nodes.js';
import { simFacts } from './sim-nodes.js';

const SELECTOR = `${SIMULATE_LABEL}=true`;
/** Addresses for nodes without one, and for pods that their node's range has no room for. Never routed (RFC 2544). */
const SPARE_RANGE = '198.18.0.0/15';

export interface LabelledNodesOptions extends Omit<SimNodesOptions, 'count' | 'prefix'> {
  /** Whether this process has a kubelet of that name already. */
  readonly isTaken: (name: string) => boolean;
}

export function startLabelledNodes(context: ControllerContext, options: LabelledNodesOptions): RunningNodes {
  const { client, clock, log, random } = context;
  const kubelets = new Map<string, Kubelet>();
  // Other servers, and this one before a restart, take from the same range.
  const spareIps = new PodIps(SPARE_RANGE, { startAt: random() });
  /** Starts and stops by name, in order: a kubelet frees the node's Lease before the next one claims it. */
  const turns = new Map<string, Promise<void>>();

  async function replace(name: string, node: Node | null): Promise<void> {
    const old = kubelets.get(name);
    kubelets.delete(name);
    await old?.stop();
    spareIps.release(name);
    if (node === null || options.isTaken(name)) return;
    const own = node.status.addresses?.find(({ type }) => type === 'InternalIP')?.address;
    if (own !== undefined) spareIps.keep(name, own);
    const facts = { ...simFacts(options, name, spareIps.take(name)), isLabelled: true };
    const kubelet = new Kubelet({
      ...options,
      context,
      runtime: new SimRuntime(clock, random, context, options.images),
      facts,
      spareIps,
    });
    kubelets.set(name, kubelet);
    kubelet.start();
  }

  function queue(name: string, node: Node | null): void {
    const turn = Promise.resolve(turns.get(name))
      .then(() => replace(name, node))
      .catch((err: Error) => log.warn('a node cannot be simulated', { node: name, error: err.message }))
      .then(() => void (turns.get(name) === turn && turns.delete(name)));
    turns.set(name, turn);
  }

  const nodes = new ListWatchInformer({ client: client.resource(NODES), clock, log, random, labelSelector: SELECTOR });
  const unsubscribe = nodes.onChange({
    add: (node) => queue(keyOf(node), node),
    update: (old, node) => old.metadata.uid !== node.metadata.uid && queue(keyOf(node), node),
    delete: (node) => queue(keyOf(node), null),
  });
  nodes.start();
  return {
    kubelets,
    async stop() {
      unsubscribe();
      await Promise.all([nodes.stop(), ...turns.values()]);
      await Promise.all([...kubelets.values()].map((kubelet) => kubelet.stop()));
    },
  };
}

/**
 * Holds back the pods that a simulated node must not simulate (`kit/simulation.ts`). Kubernetes' own scheduler does not
 * know that rule. Such a pod stays pending: if it failed, its replacement would be bound to the same node, without end.
 */
import type { Node, Pod } from '../../api/api-types.js';
import { hasCondition } from '../../api/conditions.js';
import { runsPrograms } from '../../api/own-nodes.js';
import type { EventRecorder, Informer } from '../../kit/index.js';
import { HOW_TO_ASK, isSimulatedUnasked } from '../../kit/simulation.js';

const RUNS_PROGRAMS = 'runs-programs';

export class UnaskedPods {
  readonly #nodes: Informer<Node>;
  readonly #events: EventRecorder;
  readonly #held = new Map<string, Pod>();

  constructor(nodes: Informer<Node>, events: EventRecorder) {
    this.#nodes = nodes;
    this.#events = events;
    nodes.addIndex(RUNS_PROGRAMS, (node) => (runsPrograms(node) ? [RUNS_PROGRAMS] : []));
  }

  /** The pods that are held back, to be judged again when a Node changes. */
  list(): Pod[] {
    return [...this.#held.values()];
  }

  /** Judges a new pod. @returns whether it must wait */
  holds(pod: Pod): boolean {
    const { uid = '' } = pod.metadata;
    const wasHeld = this.#held.delete(uid);
    const node = this.#nodes.get('', pod.spec.nodeName ?? '');
    // Only a binding sets this condition before the node does. Without one, the pod's author has named the node.
    if (node === undefined || !hasCondition(pod, 'PodScheduled') || !isSimulatedUnasked(pod, node)) return false;
    const [real] = this.#nodes.byIndex(RUNS_PROGRAMS, RUNS_PROGRAMS);
    if (real === undefined) return false;
    this.#held.set(uid, pod);
    const message =
      `The node is simulated, and pods really run on ${real.metadata.name}. ` +
      `Taint the simulated nodes and delete the pod, or give it the ${HOW_TO_ASK}`;
    if (!wasHeld) this.#events.event(pod, 'Warning', 'NotSimulated', message);
    return true;
  }

  forget(uid: string): void {
    this.#held.delete(uid);
  }

  clear(): void {
    this.#held.clear();
  }
}

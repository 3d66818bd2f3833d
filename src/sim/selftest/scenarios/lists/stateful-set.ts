import type { SimNode } from '../../../env/node.js';
import { HarnessFailure } from '../harness.js';
import type { List } from './fleet.js';
import { giveFile, listOf, NAMES } from './fleet.js';
import type { ListHarness } from './harness.js';

export interface Spec {
  readonly size: number;
  readonly hasTls: boolean;
  /** Stands for any other change that replaces the pods. */
  readonly image: number;
}

const STEP_MS = 100;
const UPDATE_MS = 400_000;

/** Kubernetes' controller with podManagementPolicy Parallel, and kubelets that bring a new list late, and never to a deleted pod. */
export class StatefulSet {
  readonly #harness: ListHarness;
  readonly #pods = new Map<SimNode, { readonly template: string; isDeleted: boolean }>();
  readonly #history: Spec[] = [];

  constructor(harness: ListHarness) {
    this.#harness = harness;
    for (const node of harness.nodes) node.configure({ statefulSet: true });
  }

  /** Rolls a change out, and checks that the wanted members then have all keys. */
  update(spec: Spec): void {
    const harness = this.#harness;
    this.#history.push(spec);
    const list = listOf(NAMES.slice(0, spec.size), (name) => `${spec.hasTls ? 'https' : 'http'}://${name}:2380`);
    const deliveries = [...this.#pods].map(([node, pod]) => ({ node, pod, at: harness.rng.pick([0, 3000, 20_000]) }));
    for (let ms = 0; !this.#control(list, `${spec.hasTls} ${spec.image}`); ms += STEP_MS) {
      if (ms > UPDATE_MS) throw new HarnessFailure(`the last update does not end: ${JSON.stringify(this.#history)}`);
      for (const { node, pod, at } of deliveries) if (at === ms && !pod.isDeleted) giveFile(node, list);
      harness.cluster.run(STEP_MS);
    }
    harness.reach(list);
  }

  /** @returns whether the update has ended */
  #control(list: List, template: string): boolean {
    const { nodes, rng } = this.#harness;
    for (const node of nodes) {
      if (node.failure !== null) throw node.failure;
      if (node.gone && !node.up && rng.chance(1, 20)) this.#pods.delete(node);
      if (!list.has(node.name)) this.#delete(node);
      else if (!this.#pods.has(node)) this.#create(node, list, template);
    }
    for (const node of nodes.slice(0, list.size).reverse()) {
      if (this.#pods.get(node)?.template !== template) this.#delete(node);
      const isReady = node.waitsForTls || (node.ready && !node.member?.isLearner);
      if (this.#pods.get(node)?.isDeleted || !isReady) return false;
    }
    return this.#pods.size === list.size;
  }

  #create(node: SimNode, list: List, template: string): void {
    this.#pods.set(node, { template, isDeleted: false });
    giveFile(node, list);
    this.#harness.fleet.start(node, list.get(node.name) as string);
  }

  #delete(node: SimNode): void {
    const { cluster, fleet, rng } = this.#harness;
    const pod = this.#pods.get(node);
    if (pod === undefined || pod.isDeleted) return;
    pod.isDeleted = true;
    // As with the chart's preStop, the delay is longer than the differences between the kubelets.
    cluster.engine.schedule(1000 * rng.pick([4000, 4000, 4300, 6000]), () => fleet.stop(node));
  }
}

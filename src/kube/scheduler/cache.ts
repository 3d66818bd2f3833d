/** All nodes with their pods, including assumed pods: those placed here whose binding the API has not confirmed yet. */

import type { Node, PersistentVolume, PersistentVolumeClaim } from '../api/api-types.js';
import type { Informers } from '../kit/index.js';
import { NodeInfo } from './node-info.js';
import type { PodInfo } from './pod-info.js';

/** How the unbound claims of a pod get their volumes on one node. */
export interface ClaimPlan {
  readonly node: Node;
  /** Existing volumes, as they are to be written: with the reference to their claim. */
  readonly volumes: PersistentVolume[];
  /** Claims whose volume is to be provisioned for the node. */
  readonly provisioned: PersistentVolumeClaim[];
}

/** Cluster state that plug-ins may read beside the node in question. */
export interface Snapshot {
  readonly nodes: readonly NodeInfo[];
  readonly informers: Pick<Informers, 'of'>;
  /** Plans that are being carried out, which the informers may not show yet. */
  readonly claimPlans: ReadonlySet<ClaimPlan>;
}

const NONE: readonly PodInfo[] = [];

export class SchedulerCache implements Snapshot {
  readonly informers: Pick<Informers, 'of'>;
  readonly claimPlans = new Set<ClaimPlan>();
  readonly #nodes = new Map<string, NodeInfo>();
  /** Pods with a node, which may not be known (yet), by uid. */
  readonly #pods = new Map<string, { readonly pod: PodInfo; readonly node: string; readonly assumed: boolean }>();
  /** Pods that wait for preempted ones to end, by uid, with their nominated node. */
  readonly #nominated = new Map<string, { readonly pod: PodInfo; readonly node: string }>();
  #list: readonly NodeInfo[] | null = null;

  constructor(informers: Pick<Informers, 'of'>) {
    this.informers = informers;
  }

  get nodes(): readonly NodeInfo[] {
    this.#list ??= [...this.#nodes.values()];
    return this.#list;
  }

  node(name: string): NodeInfo | undefined {
    return this.#nodes.get(name);
  }

  setNode(node: Node): void {
    const name = node.metadata.name ?? '';
    const placed = () => [...this.#pods.values()].filter((one) => one.node === name).map((one) => one.pod);
    this.#nodes.set(name, new NodeInfo(node, this.#nodes.get(name)?.pods ?? placed()));
    this.#list = null;
  }

  removeNode(name: string): void {
    this.#nodes.delete(name);
    this.#list = null;
  }

  /** Puts a pod on a node. `assumed` means that its binding is not confirmed yet: `forget` can undo it. */
  place(pod: PodInfo, node: string, assumed: boolean): void {
    this.remove(pod.uid);
    this.#pods.set(pod.uid, { pod, node, assumed });
    this.#nodes.get(node)?.add(pod);
  }

  remove(uid: string): void {
    this.#nodes.get(this.#pods.get(uid)?.node ?? '')?.remove(uid);
    this.#pods.delete(uid);
    this.#nominated.delete(uid);
  }

  /** Takes an assumed pod off its node; does nothing if the API has confirmed the binding meanwhile. */
  forget(uid: string): void {
    if (this.isAssumed(uid)) this.remove(uid);
  }

  isAssumed(uid: string): boolean {
    return this.#pods.get(uid)?.assumed === true;
  }

  /** @param node '' for none */
  nominate(pod: PodInfo, node: string): void {
    if (node === '') this.#nominated.delete(pod.uid);
    else this.#nominated.set(pod.uid, { pod, node });
  }

  /** Pods nominated for this node, other than `pod`, with at least its priority. */
  nominatedOn(node: string, { uid, priority }: PodInfo): readonly PodInfo[] {
    // Asked for each node and pod.
    if (this.#nominated.size === 0) return NONE;
    const list = [...this.#nominated.values()].filter((one) => one.node === node).map((one) => one.pod);
    return list.filter((one) => one.uid !== uid && one.priority >= priority);
  }
}

export function withNode({ nodes, informers, claimPlans }: Snapshot, changed: NodeInfo): Snapshot {
  return { nodes: nodes.map((node) => (node.name === changed.name ? changed : node)), informers, claimPlans };
}

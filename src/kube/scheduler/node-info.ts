import type { Node } from '../api/api-types.js';
import { amountsOf } from '../api/resource-amounts.js';
import type { Taint } from '../kit/index.js';
import type { HostPort, PodInfo, Requests } from './pod-info.js';
import { numbersOf } from './pod-info.js';

/** A node and the pods on it. Only SchedulerCache adds and removes pods; plug-ins read. */
export class NodeInfo {
  readonly name: string;
  readonly node: Node;
  readonly allocatable: Requests;
  /** Sizes in bytes of the images on the node, by name. */
  readonly images: ReadonlyMap<string, number>;
  readonly podsWithAffinity = new Set<PodInfo>();
  readonly #pods = new Map<string, PodInfo>();
  readonly #requested = new Map<string, number>();
  readonly #nonZeroRequested = new Map<string, number>();
  /** Pods by the `namespace/name` of their claims. */
  readonly #claimUsers = new Map<string, readonly PodInfo[]>();

  constructor(node: Node, pods: Iterable<PodInfo>) {
    const { allocatable, capacity, images = [] } = node.status;
    this.name = node.metadata.name ?? '';
    this.node = node;
    this.allocatable = numbersOf(amountsOf(allocatable ?? capacity));
    this.images = new Map(images.flatMap(({ names = [], sizeBytes = 0 }) => names.map((name) => [name, sizeBytes])));
    for (const pod of pods) this.add(pod);
  }

  get labels(): Readonly<Record<string, string>> {
    return this.node.metadata.labels ?? {};
  }

  get taints(): readonly Taint[] {
    return this.node.spec.taints ?? [];
  }

  get pods(): Iterable<PodInfo> {
    return this.#pods.values();
  }

  get podCount(): number {
    return this.#pods.size;
  }

  requested(resource: string): number {
    return this.#requested.get(resource) ?? 0;
  }

  nonZeroRequested(resource: string): number {
    return this.#nonZeroRequested.get(resource) ?? 0;
  }

  usesPort(wanted: HostPort): boolean {
    for (const pod of this.#pods.values()) {
      for (const used of pod.hostPorts) {
        if (used.port !== wanted.port || used.protocol !== wanted.protocol) continue;
        if (used.ip === wanted.ip || used.ip === '0.0.0.0' || wanted.ip === '0.0.0.0') return true;
      }
    }
    return false;
  }

  usersOf(namespace: string, claim: string): readonly PodInfo[] {
    return this.#claimUsers.get(`${namespace}/${claim}`) ?? [];
  }

  add(pod: PodInfo): void {
    this.remove(pod.uid);
    this.#pods.set(pod.uid, pod);
    if (pod.hasAffinity) this.podsWithAffinity.add(pod);
    this.#count(pod, 1);
  }

  remove(uid: string): void {
    const pod = this.#pods.get(uid);
    if (pod === undefined) return;
    this.#pods.delete(uid);
    this.podsWithAffinity.delete(pod);
    this.#count(pod, -1);
  }

  /** Returns the node with other pods on it, to try them out. */
  copy(pods: Iterable<PodInfo>): NodeInfo {
    return new NodeInfo(this.node, pods);
  }

  #count(pod: PodInfo, sign: 1 | -1): void {
    const { requests, nonZeroRequests, namespace, claims } = pod;
    for (const claim of claims) {
      const users = this.usersOf(namespace, claim).filter((one) => one !== pod);
      if (sign > 0) users.push(pod);
      if (users.length > 0) this.#claimUsers.set(`${namespace}/${claim}`, users);
      else this.#claimUsers.delete(`${namespace}/${claim}`);
    }
    for (const [name, amount] of requests) this.#requested.set(name, this.requested(name) + sign * amount);
    for (const [name, amount] of nonZeroRequests) {
      this.#nonZeroRequested.set(name, this.nonZeroRequested(name) + sign * amount);
    }
  }
}

/** Assigns each node a range of pod addresses out of the cluster's range (Kubernetes node IPAM controller). */

import { numberToIpv4, parseIpv4Range } from '../apiserver/kinds/ip.js';
import type { StartController } from '../kit/index.js';
import { keyOf, NODES, on, runController } from '../kit/index.js';
import { patchSeen } from './seen-objects.js';

const NODE_BITS = 24;

/** Divides a range into smaller ones of equal size, and records their owners. Pure. */
export class CidrPool {
  readonly #base: number;
  readonly #bits: number;
  readonly #count: number;
  readonly #used = new Map<number, string>();

  /** @throws TypeError */
  constructor(cluster: string, bits: number) {
    const range = parseIpv4Range(cluster);
    const clusterBits = Number(cluster.split('/')[1]);
    if (range === undefined || clusterBits > bits) {
      throw new TypeError(`no range that could be divided: ${cluster} by /${bits}`);
    }
    this.#base = range.first - 1;
    this.#bits = bits;
    this.#count = 2 ** (bits - clusterBits);
  }

  /**
   * Records the owner of a range. The first owner keeps it. @returns false if another has it, or it is not in this pool
   */
  occupy(cidr: string, owner: string): boolean {
    const { first = 0, cidr: text = '' } = parseIpv4Range(cidr) ?? {};
    const at = (first - 1 - this.#base) / 2 ** (32 - this.#bits);
    if (!text.endsWith(`/${this.#bits}`) || at < 0 || at >= this.#count) return false;
    const held = this.#used.get(at);
    if (held === undefined) this.#used.set(at, owner);
    return held === undefined || held === owner;
  }

  /** Returns the lowest free range, or null. */
  take(owner: string): string | null {
    for (let i = 0; i < this.#count; i++) {
      if (this.#used.has(i)) continue;
      this.#used.set(i, owner);
      return this.#text(i);
    }
    return null;
  }

  releaseOf(owner: string): void {
    for (const [i, held] of this.#used) if (held === owner) this.#used.delete(i);
  }

  rangeOf(owner: string): string | undefined {
    for (const [i, held] of this.#used) if (held === owner) return this.#text(i);
    return undefined;
  }

  #text(i: number): string {
    return `${numberToIpv4(this.#base + i * 2 ** (32 - this.#bits))}/${this.#bits}`;
  }
}

/** @param clusterCidr IPv4 range of all pod addresses, at least a /24 */
export const nodeIpam =
  (clusterCidr: string): StartController =>
  (context) => {
    const pool = new CidrPool(clusterCidr, NODE_BITS);
    const events = context.recorder('cidrAllocator');
    const nodes = context.informers.of(NODES);
    return runController(context, {
      name: 'node-ipam-controller',
      sources: [
        // The first list records the ranges in use, before new ones are assigned.
        on(nodes, (node, { isDeleted }) => {
          const { podCIDR = '' } = node.spec;
          if (isDeleted) pool.releaseOf(keyOf(node));
          else if (podCIDR !== '') pool.occupy(podCIDR, keyOf(node));
          return isDeleted || podCIDR !== '' ? [] : [keyOf(node)];
        }),
      ],
      async sync(name) {
        const node = nodes.get('', name);
        if (node === undefined || (node.spec.podCIDR ?? '') !== '') return;
        const range = pool.rangeOf(name) ?? pool.take(name);
        if (range === null) {
          events.event(node, 'Normal', 'CIDRNotAvailable', `Node ${name} status is now: CIDRNotAvailable`);
          throw new Error('no range of pod addresses is left');
        }
        await patchSeen(context.client.resource(NODES), node, 'merge', { spec: { podCIDR: range, podCIDRs: [range] } });
      },
    });
  };

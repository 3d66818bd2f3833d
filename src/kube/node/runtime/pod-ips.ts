/** Allocates the addresses of one node's pods from its range. A released one is reused only after all others. */
import { numberToIpv4, parseIpv4Range } from '../../apiserver/kinds/ip.js';

export interface PodIpsOptions {
  /** Gives the addresses that the range has no room for. */
  readonly spare?: PodIps | undefined;
  /** Place of the first address that is given out: 0 <= startAt < 1. */
  readonly startAt?: number;
}

export class PodIps {
  readonly #spare: PodIps | undefined;
  readonly #first: number;
  readonly #count: number;
  readonly #byPod = new Map<string, string>();
  readonly #used = new Set<string>();
  #next: number;

  /** @param cidr IPv4, `10.244.3.0/24`; the first address is reserved for the node, the last for broadcasts */
  constructor(cidr: string, { spare, startAt = 0 }: PodIpsOptions = {}) {
    const range = parseIpv4Range(cidr);
    if (range === undefined) throw new TypeError(`no range of pod addresses: ${cidr}`);
    this.#first = range.first + 1;
    this.#count = range.last - range.first;
    this.#next = Math.floor(startAt * this.#count);
    this.#spare = spare;
  }

  /** @returns the pod's address, the same one in repeated calls @throws Error if all are taken */
  take(uid: string): string {
    const held = this.#byPod.get(uid);
    if (held !== undefined) return held;
    for (let tried = 0; tried < this.#count; tried++) {
      const ip = numberToIpv4(this.#first + this.#next);
      this.#next = (this.#next + 1) % this.#count;
      if (this.#used.has(ip)) continue;
      this.keep(uid, ip);
      return ip;
    }
    if (this.#spare !== undefined) return this.#spare.take(uid);
    throw new Error('no IP addresses available in range set');
  }

  keep(uid: string, ip: string): void {
    this.#byPod.set(uid, ip);
    this.#used.add(ip);
  }

  release(uid: string): void {
    this.#spare?.release(uid);
    const ip = this.#byPod.get(uid);
    if (ip === undefined) return;
    this.#byPod.delete(uid);
    this.#used.delete(ip);
  }
}

import type { Service } from '../../../api/api-types.js';
import type { Backend, Endpoint } from '../service-table.js';
import { backendsOf } from '../service-table.js';
import type { Frontend } from './frontends.js';
import { SessionAffinity } from './session-affinity.js';

export interface Chooser {
  now(): number;
  /** In [0, 1). */
  random(): number;
  /** Node of the pod with this address; undefined if there is no such pod. */
  nodeOf(client: string): string | undefined;
  isLocal(node: string): boolean;
}

/**
 * Chooses the backends for clients of a Service port. `update` replaces its data when the Service or its endpoints
 * change.
 */
export class ServicePort {
  readonly #chooser: Chooser;
  readonly #affinity = new SessionAffinity();
  readonly #name: string;
  #endpoints: readonly Endpoint[] = [];
  /** Timeout of the session affinity; 0 for none. */
  #affinityMs = 0;

  /** @param name of the Service port */
  constructor(name: string, chooser: Chooser) {
    this.#name = name;
    this.#chooser = chooser;
  }

  update({ spec }: Service, endpoints: readonly Endpoint[]): void {
    this.#endpoints = endpoints;
    const hasAffinity = spec.sessionAffinity === 'ClientIP';
    this.#affinityMs = hasAffinity ? (spec.sessionAffinityConfig?.clientIP?.timeoutSeconds ?? 10_800) * 1000 : 0;
  }

  /** Backends in the order in which they are tried: at random, but first the one that the client had before. */
  backends(frontend: Frontend, client: string): Backend[] {
    const { now, random } = this.#chooser;
    const able = this.#able(frontend, this.#nearTo(frontend, client));
    for (let i = able.length - 1; i > 0; i--) swap(able, i, Math.floor(random() * (i + 1)));
    const before = this.#affinityMs === 0 ? undefined : this.#affinity.recall(client, now(), this.#affinityMs);
    const known = before === undefined ? -1 : able.findIndex((one) => addressOf(one) === before);
    if (known > 0) swap(able, 0, known);
    return able;
  }

  chose(client: string, backend: Backend): void {
    if (this.#affinityMs > 0) this.#affinity.remember(client, addressOf(backend), this.#chooser.now());
  }

  isServed(frontend: Frontend): boolean {
    return this.#able(frontend, this.#nearTo(frontend, '')).length > 0;
  }

  isAt(ip: string, port: number): boolean {
    return this.#endpoints.some((one) => one.ip === ip && one.ports.get(this.#name) === port);
  }

  #able(frontend: Frontend, isNear: ((node: string) => boolean) | undefined): Backend[] {
    // An endpoint at the frontend's own address would forward to itself for ever.
    return backendsOf(this.#endpoints, this.#name, isNear).filter(
      ({ ip, port }) => ip !== frontend.ip || port !== frontend.port,
    );
  }

  #nearTo({ scope }: Frontend, client: string): ((node: string) => boolean) | undefined {
    if (scope === 'cluster') return undefined;
    if (scope !== 'client') return (node) => scope.includes(node);
    const own = this.#chooser.nodeOf(client);
    // A client that is not a pod counts as being on all nodes of the machine.
    return own === undefined ? (node) => this.#chooser.isLocal(node) : (node) => node === own;
  }
}

function addressOf({ ip, port }: Backend): string {
  return `${ip}:${port}`;
}

function swap(list: Backend[], a: number, b: number): void {
  [list[a], list[b]] = [list[b] as Backend, list[a] as Backend];
}

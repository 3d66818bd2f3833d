/** Enforces NetworkPolicies on connections to Services. */

import type { Pod } from '../../../api/api-types.js';
import type { ControllerContext, EventRecorder, Informer, PolicyWorld, Verdict } from '../../../kit/index.js';
import { judgeConnection, keyOf, NAMESPACES, NETWORK_POLICIES } from '../../../kit/index.js';
import type { PodAddresses } from '../pod-addresses.js';
import type { Backend } from '../service-table.js';

/** Limit of refusals that are remembered as reported. At this size the set is cleared. */
const REPORTED_MAX = 1000;

export class PolicyGate {
  readonly #policies: Informer;
  readonly #namespaces: Informer;
  readonly #addresses: PodAddresses;
  readonly #log: ControllerContext['log'];
  readonly #events: EventRecorder;
  readonly #world: PolicyWorld;
  readonly #reported = new Set<string>();

  constructor({ informers, log, recorder }: ControllerContext, addresses: PodAddresses) {
    this.#policies = informers.of(NETWORK_POLICIES);
    this.#namespaces = informers.of(NAMESPACES);
    this.#addresses = addresses;
    this.#log = log;
    this.#events = recorder('network-policy');
    this.#world = {
      policies: (namespace) => this.#policies.list(namespace),
      namespaceLabels: (name) => this.#namespaces.get('', name)?.metadata.labels,
    };
  }

  async whenSynced(): Promise<void> {
    await Promise.all([this.#policies.whenSynced(), this.#namespaces.whenSynced()]);
  }

  /** Clients without a pod's address are the machine itself, which may reach all of its pods. */
  allows(client: string, { ip, port }: Backend, protocol: string): boolean {
    const from = this.#addresses.find(client);
    if (from === undefined) return true;
    const to = this.#addresses.find(ip) ?? ip;
    const verdict = judgeConnection({ from, to, port, protocol }, this.#world);
    if (!verdict.allowed) this.#report(from, typeof to === 'string' ? to : `pod ${keyOf(to)}`, port, verdict);
    return verdict.allowed;
  }

  /** Reports a refusal once for each client pod, target, port and reason. */
  #report(from: Pod, to: string, port: number, { egress, ingress }: Verdict): void {
    const [direction, { by }] = egress.allowed ? (['ingress', ingress] as const) : (['egress', egress] as const);
    const message = `no ${direction} rule of NetworkPolicy ${by.join(', ')} allows connections to ${to}, port ${port}`;
    const key = `${from.metadata.uid} ${message}`;
    if (this.#reported.has(key)) return;
    if (this.#reported.size >= REPORTED_MAX) this.#reported.clear();
    this.#reported.add(key);
    this.#log.warn('a connection was refused', { pod: keyOf(from), reason: message });
    this.#events.event(from, 'Warning', 'ConnectionRefused', message);
  }
}

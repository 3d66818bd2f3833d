/** Services and their endpoints, from the informers. Sources: core/v1 Service, discovery/v1 EndpointSlice. */

import type { EndpointSlice, Service } from '../../api/api-types.js';
import { canonicalIp } from '../../apiserver/kinds/index.js';
import type { Informer, Informers } from '../../kit/index.js';
import { ENDPOINT_SLICES, keyOf, SERVICES, splitKey } from '../../kit/index.js';

export interface Endpoint {
  readonly ip: string;
  readonly ready: boolean;
  /** Still answers, even if its pod is terminating. */
  readonly serving: boolean;
  /** Host name of a pod below a headless Service; '' if it has none. */
  readonly hostname: string;
  readonly node: string;
  /** `namespace/name` of the pod; '' if the endpoint is not a pod. */
  readonly pod: string;
  /** Port numbers by the name of the Service's port, '' for a port without a name. */
  readonly ports: ReadonlyMap<string, number>;
}

export interface Backend {
  readonly ip: string;
  readonly port: number;
  readonly pod: string;
}

/**
 * Ready backends, or if there are none, terminating ones that still answer.
 * @param port name of the Service port
 * @param isNear restricts the backends to some nodes
 */
export function backendsOf(
  endpoints: readonly Endpoint[],
  port: string,
  isNear?: (node: string) => boolean,
): readonly Backend[] {
  const able = endpoints.filter((one) => one.ports.has(port) && (isNear === undefined || isNear(one.node)));
  const ready = able.filter((one) => one.ready);
  const chosen = ready.length > 0 ? ready : able.filter((one) => one.serving);
  return chosen.map(({ ip, ports, pod }) => ({ ip, port: ports.get(port) as number, pod }));
}

const BY_SERVICE = 'service';

export class ServiceTable {
  readonly services: Informer<Service>;
  readonly #slices: Informer<EndpointSlice>;

  constructor(informers: Informers) {
    this.services = informers.of(SERVICES);
    this.#slices = informers.of(ENDPOINT_SLICES);
    this.#slices.addIndex(BY_SERVICE, servicesOf);
  }

  async whenSynced(): Promise<void> {
    await Promise.all([this.services.whenSynced(), this.#slices.whenSynced()]);
  }

  /** @param key `namespace/name` */
  service(key: string): Service | undefined {
    const { namespace, name } = splitKey(key);
    return this.services.get(namespace, name);
  }

  /** All endpoints, ready or not; each address once. @param key `namespace/name` of the Service */
  endpoints(key: string): readonly Endpoint[] {
    const found = new Map<string, Endpoint>();
    for (const slice of this.#slices.byIndex(BY_SERVICE, key)) {
      if (slice.addressType === 'FQDN') continue;
      const ports = new Map<string, number>();
      // The API accepts any number. Connecting to an invalid port would throw instead of being refused.
      for (const { name, port = 0 } of slice.ports ?? []) if (port > 0 && port < 65536) ports.set(name ?? '', port);
      for (const one of slice.endpoints) {
        // Terminating endpoints are not ready, unless the Service publishes addresses that are not ready.
        const { ready = true, serving = ready } = one.conditions;
        // The system would read the leading zeros that the API allows as octal, and so reach other addresses.
        for (const ip of one.addresses.flatMap((text) => canonicalIp(text) ?? [])) {
          const before = found.get(ip);
          found.set(ip, {
            ip,
            ready,
            serving,
            hostname: one.hostname ?? '',
            node: one.nodeName ?? '',
            pod: one.targetRef?.kind === 'Pod' ? `${one.targetRef.namespace}/${one.targetRef.name}` : '',
            // An address may be in several slices, with different ports.
            ports: before === undefined ? ports : new Map([...before.ports, ...ports]),
          });
        }
      }
    }
    return [...found.values()];
  }

  /** Backends for a new connection. @param port name of the Service port */
  backends(key: string, port: string): readonly Backend[] {
    return backendsOf(this.endpoints(key), port);
  }

  /**
   * Calls when a Service or its endpoints change.
   * @param onKey receives `namespace/name`
   * @returns a function that ends it
   */
  onChange(onKey: (key: string) => void): () => void {
    const ofService = (service: Service): void => onKey(keyOf(service));
    const ofSlice = (slice: EndpointSlice): void => servicesOf(slice).forEach(onKey);
    const ends = [
      this.services.onChange({ add: ofService, update: (_, next) => ofService(next), delete: ofService }),
      this.#slices.onChange({ add: ofSlice, update: (_, next) => ofSlice(next), delete: ofSlice }),
    ];
    return () => ends.forEach((end) => void end());
  }
}

/** `namespace/name` of the Service that an EndpointSlice belongs to, if any. */
export function servicesOf({ metadata }: EndpointSlice): string[] {
  const name = metadata.labels?.['kubernetes.io/service-name'];
  return name === undefined ? [] : [`${metadata.namespace}/${name}`];
}

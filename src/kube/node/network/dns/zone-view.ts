import type { EndpointSlice } from '../../../api/api-types.js';
import type { Informer, Informers } from '../../../kit/index.js';
import { ENDPOINT_SLICES, keyOf, NAMESPACES } from '../../../kit/index.js';
import { ServiceTable, servicesOf } from '../service-table.js';
import type { ZoneView } from './cluster-zone.js';

const BY_CLUSTER_IP = 'cluster-ip';
const BY_ADDRESS = 'address';

export class InformedZone extends ServiceTable implements ZoneView {
  readonly #namespaces: Informer;
  readonly #slices: Informer<EndpointSlice>;

  constructor(informers: Informers) {
    super(informers);
    this.#namespaces = informers.of(NAMESPACES);
    this.#slices = informers.of(ENDPOINT_SLICES);
    this.services.addIndex(BY_CLUSTER_IP, ({ spec }) => spec.clusterIPs ?? (spec.clusterIP ? [spec.clusterIP] : []));
    this.#slices.addIndex(BY_ADDRESS, ({ endpoints }) => endpoints.flatMap((one) => one.addresses));
  }

  override async whenSynced(): Promise<void> {
    await Promise.all([super.whenSynced(), this.#namespaces.whenSynced()]);
  }

  hasNamespace(name: string): boolean {
    return this.#namespaces.get('', name) !== undefined;
  }

  servicesAt(ip: string): readonly string[] {
    return this.services.byIndex(BY_CLUSTER_IP, ip).map(keyOf);
  }

  servicesBehind(ip: string): readonly string[] {
    return [...new Set(this.#slices.byIndex(BY_ADDRESS, ip).flatMap(servicesOf))];
  }
}

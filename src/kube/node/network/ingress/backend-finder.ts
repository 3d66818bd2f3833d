/** Finds the addresses behind the Service of a rule. */
import { isIP } from 'node:net';
import type { Pod, ServicePort } from '../../../api/api-types.js';
import { outsideOnly } from '../../../apiserver/http/index.js';
import type { Informer } from '../../../kit/index.js';
import { splitKey } from '../../../kit/index.js';
import type { ServiceTable } from '../service-table.js';
import type { Target } from './route-table.js';

export interface BackendAddress {
  readonly host: string;
  readonly port: number;
  /** The Service's port has the appProtocol https. */
  readonly secure: boolean;
  /** `namespace/name` of the pod at this address; absent if it is not a pod. */
  readonly pod?: string;
}

/** Backends for a request, empty if none is ready; or the problem of the rule. */
export type BackendResult = readonly BackendAddress[] | { readonly reason: string; readonly message: string };

export class BackendFinder {
  readonly #table: ServiceTable;
  readonly #pods: Informer<Pod>;
  /** Results by `namespace/name` and port, until the Service changes. */
  readonly #found = new Map<string, Map<string | number, BackendResult>>();
  readonly #end: () => void;

  constructor(table: ServiceTable, pods: Informer<Pod>) {
    this.#table = table;
    this.#pods = pods;
    this.#end = table.onChange((key) => void this.#found.delete(key));
  }

  find({ namespace, service, port }: Target): BackendResult {
    const key = `${namespace}/${service}`;
    let ports = this.#found.get(key);
    if (ports === undefined) {
      ports = new Map();
      this.#found.set(key, ports);
    }
    let found = ports.get(port);
    if (found === undefined) {
      found = this.#resolve(key, port);
      ports.set(port, found);
    }
    if ('reason' in found || found.every((place) => this.#mayReach(place))) return found;
    const allowed = found.filter((place) => this.#mayReach(place));
    if (allowed.length > 0) return allowed;
    return { reason: 'AddressNotAllowed', message: `Service "${key}" leads to this machine, and to no pod on it` };
  }

  /**
   * Prevents Services and endpoints from exposing other listeners of this machine: a local address must belong to its
   * pod. Host names are checked when they are dialled.
   */
  #mayReach({ host, pod }: BackendAddress): boolean {
    if (isIP(host) === 0 || outsideOnly(host) === undefined) return true;
    if (pod === undefined) return false;
    const { namespace, name } = splitKey(pod);
    return this.#pods.get(namespace, name)?.status.podIP === host;
  }

  stop(): void {
    this.#end();
  }

  #resolve(key: string, wanted: string | number): BackendResult {
    const service = this.#table.service(key);
    if (service === undefined) return { reason: 'ServiceNotFound', message: `Service "${key}" not found` };
    const { type, externalName, ports = [] } = service.spec;
    const port = ports.find((one) => (typeof wanted === 'number' ? one.port === wanted : one.name === wanted));
    if (type === 'ExternalName' && typeof wanted === 'number') {
      return [{ host: String(externalName), port: wanted, secure: isSecure(port) }];
    }
    if (port === undefined) {
      return { reason: 'PortNotFound', message: `Service "${key}" has no port ${JSON.stringify(wanted)}` };
    }
    const secure = isSecure(port);
    return this.#table
      .backends(key, port.name ?? '')
      .map(({ ip, port: number, pod }) => ({ host: ip, port: number, secure, ...(pod === '' ? {} : { pod }) }));
  }
}

function isSecure(port: ServicePort | undefined): boolean {
  return port?.appProtocol?.toLowerCase() === 'https';
}

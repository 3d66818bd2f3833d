/** Finds an address of a Service: one of its ready endpoints. */
import type { Duplex } from 'node:stream';
import { ApiError, notFound } from '../../../api/api-error.js';
import type {
  EndpointSlice,
  Endpoints,
  Node,
  ObjectReference,
  Pod,
  Service,
  ServicePort,
} from '../../../api/api-types.js';
import type { ObjectReader } from '../../kinds/kind.js';
import type { TargetDialer } from './target-dialer.js';
import { isSimulated } from './target-dialer.js';

export interface Address {
  readonly host: string;
  readonly port: number;
  /** Whether the Service's port uses TLS. */
  readonly secure: boolean;
  /** @throws Error on failure, or if the address is not allowed */
  readonly dial: () => Promise<Duplex>;
}

interface Backend {
  readonly ip: string;
  readonly port: number;
  readonly isReady: boolean;
  /** Pod that the endpoint claims to be. */
  readonly pod?: ObjectReference;
}

const SERVICES = { group: '', plural: 'services' };

export class ServiceAddresses {
  readonly #objects: ObjectReader;
  readonly #dialer: TargetDialer;

  constructor(objects: ObjectReader, dialer: TargetDialer) {
    this.#objects = objects;
    this.#dialer = dialer;
  }

  /**
   * Address for users of a Service's proxy. They may have written the Service, so it leads only to pods of its
   * namespace.
   * @param port name or number; empty for the only one
   * @throws ApiError 404, 503
   */
  async pod(namespace: string, name: string, port: string): Promise<Address> {
    const service = await this.#service(namespace, name);
    const wanted = mustHavePort(service, port);
    if (service.spec.type !== 'ExternalName') {
      for (const endpoint of await this.#ready(namespace, name, wanted)) {
        const found = await this.#podAt(namespace, endpoint);
        if (found !== undefined) return { ...found, secure: isSecure(wanted) };
      }
    }
    throw unavailable(`no endpoints available for service ${JSON.stringify(name)}`);
  }

  /** Address for targets that an administrator has set: webhooks and aggregated APIs. @throws ApiError 404, 503 */
  async any(namespace: string, name: string, port: string): Promise<Address> {
    const service = await this.#service(namespace, name);
    // Such a Service is only an alias of a host, so it need not list the port.
    if (service.spec.type === 'ExternalName') {
      const host = service.spec.externalName ?? '';
      return { host, port: Number(port), secure: true, dial: () => this.#dialer.externalName(host, Number(port)) };
    }
    const wanted = mustHavePort(service, port);
    const secure = isSecure(wanted);
    const [first] = await this.#ready(namespace, name, wanted);
    if (first === undefined) throw unavailable(`no endpoints available for service ${JSON.stringify(name)}`);
    return { ...((await this.#podAt(namespace, first)) ?? this.#outside(first.ip, first.port)), secure };
  }

  /** Whether the Service has a ready endpoint, and all its endpoints are simulated pods. @throws ApiError 404, 503 */
  async isSimulated(namespace: string, name: string, port: string): Promise<boolean> {
    const service = await this.#service(namespace, name);
    if (service.spec.type === 'ExternalName') return false;
    const endpoints = await this.#endpoints(namespace, name, mustHavePort(service, port));
    for (const endpoint of endpoints) {
      const nodeName = (await this.#podBehind(namespace, endpoint))?.spec.nodeName;
      const node = nodeName ? ((await this.#objects.get('', 'nodes', '', nodeName)) as Node | null) : null;
      if (node === null || !isSimulated(node)) return false;
    }
    return endpoints.some(({ isReady }) => isReady);
  }

  async #service(namespace: string, name: string): Promise<Service> {
    const service = (await this.#objects.get('', 'services', namespace, name)) as Service | null;
    if (service === null) throw notFound(SERVICES, name);
    return service;
  }

  /** Undefined if the endpoint names no pod of the namespace, or one with another address. */
  async #podBehind(namespace: string, { ip, pod: named }: Backend): Promise<Pod | undefined> {
    if (named?.name === undefined || named.namespace !== namespace) return undefined;
    const pod = (await this.#objects.get('', 'pods', namespace, named.name)) as Pod | null;
    const { podIP, podIPs = [] } = pod?.status ?? {};
    if (pod === null || (podIP !== ip && !podIPs.some((one) => one.ip === ip))) return undefined;
    return pod;
  }

  async #podAt(namespace: string, endpoint: Backend): Promise<Omit<Address, 'secure'> | undefined> {
    const { ip, port } = endpoint;
    const pod = await this.#podBehind(namespace, endpoint);
    return pod && { host: ip, port, dial: () => this.#dialer.pod(pod, port) };
  }

  #outside(host: string, port: number): Omit<Address, 'secure'> {
    return { host, port, dial: () => this.#dialer.address(host, port) };
  }

  /** Ready endpoints, starting at a random one. */
  async #ready(namespace: string, name: string, wanted: ServicePort): Promise<Backend[]> {
    const all = (await this.#endpoints(namespace, name, wanted)).filter(({ isReady }) => isReady);
    const first = Math.floor(Math.random() * all.length);
    return [...all.slice(first), ...all.slice(0, first)];
  }

  /** Lists the endpoints, ready or not. The older Endpoints object counts only while no slice has a ready one. */
  async #endpoints(namespace: string, name: string, wanted: ServicePort): Promise<Backend[]> {
    const found = await this.#fromSlices(namespace, name, wanted);
    if (found.some(({ isReady }) => isReady)) return found;
    return [...found, ...(await this.#fromEndpoints(namespace, name, wanted))];
  }

  async #fromSlices(namespace: string, name: string, wanted: ServicePort): Promise<Backend[]> {
    const slices = (await this.#objects.list('discovery.k8s.io', 'endpointslices', namespace)) as EndpointSlice[];
    const all: Backend[] = [];
    for (const slice of slices) {
      if (slice.metadata.labels?.['kubernetes.io/service-name'] !== name) continue;
      const port = numberOf(slice.ports, wanted);
      if (port === undefined) continue;
      for (const endpoint of slice.endpoints ?? []) {
        const isReady = endpoint.conditions.ready !== false;
        for (const ip of endpoint.addresses ?? []) all.push({ ip, port, isReady, ...podOf(endpoint.targetRef) });
      }
    }
    return all;
  }

  async #fromEndpoints(namespace: string, name: string, wanted: ServicePort): Promise<Backend[]> {
    const endpoints = (await this.#objects.get('', 'endpoints', namespace, name)) as Endpoints | null;
    const all: Backend[] = [];
    for (const subset of endpoints?.subsets ?? []) {
      const port = numberOf(subset.ports, wanted);
      if (port === undefined) continue;
      for (const { ip, targetRef } of subset.addresses ?? [])
        all.push({ ip, port, isReady: true, ...podOf(targetRef) });
      for (const { ip, targetRef } of subset.notReadyAddresses ?? []) {
        all.push({ ip, port, isReady: false, ...podOf(targetRef) });
      }
    }
    return all;
  }
}

function mustHavePort(service: Service, port: string): ServicePort {
  const wanted = portOf(service, port);
  if (wanted !== undefined) return wanted;
  throw unavailable(
    `no service port ${JSON.stringify(port)} found for service ${JSON.stringify(service.metadata.name)}`,
  );
}

function portOf(service: Service, port: string): ServicePort | undefined {
  const { ports = [] } = service.spec;
  if (port === '') return ports.length === 1 ? ports[0] : undefined;
  return ports.find((one) => one.name === port) ?? ports.find((one) => String(one.port) === port);
}

function isSecure({ appProtocol = '', port, name }: ServicePort): boolean {
  return /https/i.test(appProtocol) || port === 443 || name === 'https';
}

function numberOf(ports: readonly { name?: string; port?: number }[] = [], wanted: ServicePort): number | undefined {
  return ports.find((one) => (one.name ?? '') === (wanted.name ?? ''))?.port;
}

function podOf(target: ObjectReference | undefined): Pick<Backend, 'pod'> | undefined {
  return target?.kind === 'Pod' ? { pod: target } : undefined;
}

function unavailable(message: string): ApiError {
  return new ApiError(503, 'ServiceUnavailable', message, {});
}

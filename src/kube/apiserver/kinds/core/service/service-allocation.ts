/** Allocates addresses and node ports for Services, and releases them. */

import { isIPv4 } from 'node:net';
import { internalError } from '../../../../api/api-error.js';
import type { Service } from '../../../../api/api-types.js';
import type { FieldError } from '../../../../api/field-error.js';
import { invalid, invalidObject } from '../../../../api/field-error.js';
import { attemptAll } from '../../../../util/attempt-all.js';
import { errorsOf } from '../../field.js';
import type { IpRange } from '../../ip.js';
import { ipv4ToNumber, numberToIpv4 } from '../../ip.js';
import type { KindHooks, ObjectReader, Undo } from '../../kind.js';
import type { Allocator, Holder, ServiceAllocators } from './allocations.js';
import { isExternal, needsAddress, needsHealthPort, needsNodePorts } from './service-defaults.js';
import { validateAddresses } from './service-validation.js';

export interface PortRange {
  readonly first: number;
  readonly last: number;
}

export interface ServiceRanges {
  readonly addresses: IpRange;
  readonly nodePorts: PortRange;
}

const RANDOM_TRIES = 16;
/** The lower part of a range is kept for explicit requests as long as the upper part is not exhausted. */
const STATIC_MIN = 16;
const STATIC_ADDRESSES_MAX = 256;
const STATIC_PORTS_MAX = 128;

export function holderOf(service: Service): Holder {
  const { namespace = '', name = '', uid = '' } = service.metadata;
  return { namespace, name, uid };
}

/** Addresses in the range that the Service has or requests. */
export function addressesOf({ spec }: Service, range: IpRange): string[] {
  if (!needsAddress(spec)) return [];
  const { clusterIP = '', clusterIPs = [] } = spec;
  return (clusterIPs.length > 0 ? clusterIPs : [clusterIP]).filter((ip) => isIPv4(ip) && contains(range, ip));
}

export function nodePortsOf({ spec }: Service): number[] {
  const { ports = [], healthCheckNodePort = 0 } = spec;
  if (!isExternal(spec)) return [];
  const numbers = [...ports.map(({ nodePort = 0 }) => nodePort), healthCheckNodePort];
  return [...new Set(numbers.filter((port) => port > 0))];
}

function contains(range: IpRange, ip: string): boolean {
  const value = ipv4ToNumber(ip);
  return value >= range.first && value <= range.last;
}

/** Claims of one write, to release them if it fails. */
class Claims {
  readonly #allocators: ServiceAllocators;
  readonly #holder: Holder;
  readonly dryRun: boolean;
  /** A dry run stores nothing, and must not draw an item twice. */
  readonly #claimed = new Set<string>();
  readonly #done: (() => Promise<void>)[] = [];

  constructor(allocators: ServiceAllocators, holder: Holder, dryRun: boolean) {
    this.#allocators = allocators;
    this.#holder = holder;
    this.dryRun = dryRun;
  }

  async #claim(allocator: Allocator, item: string): Promise<boolean> {
    if (this.#claimed.has(item) || !(await allocator.claim(item, this.#holder, this.dryRun))) return false;
    this.#claimed.add(item);
    if (!this.dryRun) this.#done.push(() => allocator.release(item, this.#holder));
    return true;
  }

  address(ip: string): Promise<boolean> {
    return this.#claim(this.#allocators.addresses, ip);
  }

  port(port: number): Promise<boolean> {
    return this.#claim(this.#allocators.ports, String(port));
  }

  /** Claims a free item: random attempts first, then in order. Undefined if the range is exhausted. */
  async any(
    space: 'addresses' | 'ports',
    range: PortRange,
    staticMax: number,
    random: () => number,
  ): Promise<number | undefined> {
    const allocator = this.#allocators[space];
    const text = space === 'addresses' ? numberToIpv4 : String;
    const size = range.last - range.first + 1;
    const reserved = size <= STATIC_MIN ? 0 : Math.min(Math.max(STATIC_MIN, Math.floor(size / 16)), staticMax);
    const start = range.first + reserved;
    for (let i = 0; i < RANDOM_TRIES; i++) {
      const value = start + Math.floor(random() * (size - reserved));
      if (await this.#claim(allocator, text(value))) return value;
    }
    const held = new Set((await allocator.list()).map((allocation) => allocation.item));
    for (let i = 0; i < size; i++) {
      const value = range.first + ((reserved + i) % size);
      if (!held.has(text(value)) && (await this.#claim(allocator, text(value)))) return value;
    }
    return undefined;
  }

  async undo(): Promise<void> {
    await attemptAll(this.#done.reverse(), (release) => release(), 1);
  }
}

/** Error for a requested address or port that cannot be allocated. */
function refused(service: Service, ...errors: FieldError[]): Error {
  return invalidObject('', 'Service', service.metadata.name ?? '', errors);
}

export class ServiceAllocation implements KindHooks<Service> {
  readonly #allocators: ServiceAllocators;
  readonly #ranges: ServiceRanges;
  readonly #random: () => number;

  constructor(allocators: ServiceAllocators, ranges: ServiceRanges, random: () => number = Math.random) {
    this.#allocators = allocators;
    this.#ranges = ranges;
    this.#random = random;
  }

  beforeCreate(object: Service, _objects: ObjectReader, dryRun: boolean): Promise<Undo | undefined> {
    return this.#allocate(object, null, dryRun);
  }

  beforeUpdate(object: Service, old: Service, _objects: ObjectReader, dryRun: boolean): Promise<Undo | undefined> {
    return this.#allocate(object, old, dryRun);
  }

  async afterUpdate(object: Service, old: Service): Promise<void> {
    const addresses = new Set(addressesOf(object, this.#ranges.addresses));
    const ports = new Set(nodePortsOf(object));
    await this.#release(
      old,
      addressesOf(old, this.#ranges.addresses).filter((ip) => !addresses.has(ip)),
      nodePortsOf(old).filter((port) => !ports.has(port)),
    );
  }

  afterDelete(object: Service): Promise<void> {
    return this.#release(object, addressesOf(object, this.#ranges.addresses), nodePortsOf(object));
  }

  async #release(service: Service, addresses: readonly string[], ports: readonly number[]): Promise<void> {
    const holder = holderOf(service);
    const releases = [
      ...addresses.map((ip) => () => this.#allocators.addresses.release(ip, holder)),
      ...ports.map((port) => () => this.#allocators.ports.release(String(port), holder)),
    ];
    await attemptAll(releases, (release) => release(), 1);
  }

  async #allocate(service: Service, old: Service | null, dryRun: boolean): Promise<Undo | undefined> {
    const errors = errorsOf(service, (field) => validateAddresses(field.at('spec')), old ?? undefined);
    if (errors.length > 0) throw refused(service, ...errors);
    const claims = new Claims(this.#allocators, holderOf(service), dryRun);
    try {
      await this.#allocateAddress(service, old, claims);
      await this.#allocatePorts(service, old, claims);
    } catch (error) {
      await claims.undo();
      throw error;
    }
    return () => claims.undo();
  }

  async #allocateAddress(service: Service, old: Service | null, claims: Claims): Promise<void> {
    const { spec } = service;
    const { clusterIPs: wanted = [] } = spec;
    const range = this.#ranges.addresses;
    // An address that is set may not change, as validation will say.
    if (!needsAddress(spec) || old?.spec.clusterIP) return;
    if (!spec.clusterIP) {
      const value = await claims.any('addresses', range, STATIC_ADDRESSES_MAX, this.#random);
      if (value === undefined) throw internalError('failed to allocate a serviceIP: range is full');
      spec.clusterIP = numberToIpv4(value);
      spec.clusterIPs = [spec.clusterIP];
      return;
    }
    for (const ip of wanted.length > 0 ? wanted : [spec.clusterIP]) {
      const fail = (why: string) =>
        refused(service, invalid('spec.clusterIPs', wanted, `failed to allocate IP ${ip}: ${why}`));
      if (!contains(range, ip)) {
        throw fail(`the provided IP (${ip}) is not in the valid range. The range of valid IPs is ${range.cidr}`);
      }
      if (!(await claims.address(ip))) throw fail('provided IP is already allocated');
    }
  }

  async #allocatePorts(service: Service, old: Service | null, claims: Claims): Promise<void> {
    const { spec } = service;
    const { ports = [] } = spec;
    if (!isExternal(spec)) return;
    /** Node ports of the Service, each with the port that it was claimed for. */
    const mine = new Map(old === null ? [] : nodePortsOf(old).map((nodePort) => [nodePort, 0]));
    for (const [i, { port, nodePort }] of ports.entries()) {
      // Ports of a new Service share a node port only if their numbers are equal.
      if (
        !nodePort ||
        mine.get(nodePort) === port ||
        (old !== null && mine.has(nodePort) && nodePort !== old.spec.healthCheckNodePort)
      )
        continue;
      const why = await this.#claimPort(nodePort, mine, claims);
      if (why) throw refused(service, invalid(`spec.ports[${i}].nodePort`, nodePort, why));
      mine.set(nodePort, port);
    }
    const needsHealth = needsHealthPort(spec) && !(old !== null && needsHealthPort(old.spec));
    const health = spec.healthCheckNodePort;
    const why = needsHealth && health && (await this.#claimPort(health, mine, claims));
    if (why) throw internalError(`failed to allocate requested HealthCheck NodePort ${health}: ${why}`);
    // Requested ports came first, or a random one could have taken them.
    for (const port of needsNodePorts(spec) ? ports : []) {
      port.nodePort ||=
        ports.find((twin) => twin.port === port.port && twin.protocol !== port.protocol && twin.nodePort)?.nodePort ??
        (await this.#anyPort(claims));
    }
    if (!needsHealth || spec.healthCheckNodePort) return;
    // A dry run of Kubernetes counts on from the requested ports, and so may end beyond the valid ones.
    const isGuessed = claims.dryRun && old === null && mine.size > 0;
    spec.healthCheckNodePort = isGuessed
      ? [...mine.keys()].reduce((a, b) => Math.max(a, b), 0) + 1
      : await this.#anyPort(claims);
  }

  async #anyPort(claims: Claims): Promise<number> {
    const port = await claims.any('ports', this.#ranges.nodePorts, STATIC_PORTS_MAX, this.#random);
    if (port === undefined) throw internalError('failed to allocate a nodePort: range is full');
    return port;
  }

  /** @returns why the port cannot be had. As in Kubernetes, a dry run does not look at the range. */
  async #claimPort(port: number, mine: ReadonlyMap<number, number>, claims: Claims): Promise<string | undefined> {
    const { first, last } = this.#ranges.nodePorts;
    if (!claims.dryRun && (port < first || port > last)) {
      return `provided port is not in the valid range. The range of valid ports is ${first}-${last}`;
    }
    return !mine.has(port) && (await claims.port(port)) ? undefined : 'provided port is already allocated';
  }
}

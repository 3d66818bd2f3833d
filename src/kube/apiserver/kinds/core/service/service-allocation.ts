/** Allocates addresses and node ports for Services, and releases them. */
import { isIPv4 } from 'node:net';
import { internalError } from '../../../../api/api-error.js';
import type { Service } from '../../../../api/api-types.js';
import type { FieldError } from '../../../../api/field-error.js';
import { invalid, invalidObject } from '../../../../api/field-error.js';
import type { IpRange } from '../../ip.js';
import { ipv4ToNumber, numberToIpv4 } from '../../ip.js';
import type { KindHooks, ObjectReader, Undo } from '../../kind.js';
import type { Allocator, Holder, ServiceAllocators } from './allocations.js';
import { needsAddress, needsHealthPort, needsNodePorts } from './service-defaults.js';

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

export function nodePortsOf({ spec: { ports = [], healthCheckNodePort = 0 } }: Service): number[] {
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
  readonly #dryRun: boolean;
  readonly #done: (() => Promise<void>)[] = [];

  constructor(allocators: ServiceAllocators, holder: Holder, dryRun: boolean) {
    this.#allocators = allocators;
    this.#holder = holder;
    this.#dryRun = dryRun;
  }

  async #claim(allocator: Allocator, item: string): Promise<boolean> {
    if (!(await allocator.claim(item, this.#holder, this.#dryRun))) return false;
    if (!this.#dryRun) this.#done.push(() => allocator.release(item, this.#holder));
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
    for (const release of this.#done.reverse()) await release();
  }
}

/** Error for a requested address or port that cannot be allocated. */
function refused(service: Service, error: FieldError): Error {
  return invalidObject('', 'Service', service.metadata.name ?? '', [error]);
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
    for (const ip of addresses) await this.#allocators.addresses.release(ip, holder);
    for (const port of ports) await this.#allocators.ports.release(String(port), holder);
  }

  async #allocate(service: Service, old: Service | null, dryRun: boolean): Promise<Undo | undefined> {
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
    if (!needsAddress(spec)) return;
    if (!spec.clusterIP) {
      // clusterIPs without clusterIP is invalid, and validation will refuse it.
      if (wanted.length > 0) return;
      const value = await claims.any('addresses', range, STATIC_ADDRESSES_MAX, this.#random);
      if (value === undefined) throw internalError('failed to allocate a serviceIP: range is full');
      spec.clusterIP = numberToIpv4(value);
      spec.clusterIPs = [spec.clusterIP];
      return;
    }
    const held = new Set(old === null ? [] : addressesOf(old, range));
    for (const ip of wanted.length > 0 ? wanted : [spec.clusterIP]) {
      // Validation, which follows, refuses invalid addresses.
      if (!isIPv4(ip) || held.has(ip)) continue;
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
    const mine = new Set(old === null ? [] : nodePortsOf(old));
    /** Claims the port that is asked for, or any. @returns undefined if none is needed */
    const allocate = async (asked: number | undefined, field: string, isNeeded: boolean) => {
      if (asked && mine.has(asked)) return asked;
      if (asked) await this.#claimPort(service, asked, field, claims);
      else if (!isNeeded) return undefined;
      const port = asked || (await claims.any('ports', this.#ranges.nodePorts, STATIC_PORTS_MAX, this.#random));
      if (port === undefined) throw internalError('failed to allocate a nodePort: range is full');
      mine.add(port);
      return port;
    };
    const isNeeded = needsNodePorts(spec);
    // Explicitly requested ports first, or a random one could take them.
    for (const isAsked of [true, false]) {
      for (const [i, port] of ports.entries()) {
        if (Boolean(port.nodePort) !== isAsked) continue;
        const twin = ports.find((other) => other !== port && other.port === port.port && other.nodePort);
        const isShared = !isAsked && isNeeded && twin !== undefined && twin.protocol !== port.protocol;
        const given = isShared ? twin.nodePort : await allocate(port.nodePort, `spec.ports[${i}].nodePort`, isNeeded);
        if (given !== undefined) port.nodePort = given;
      }
    }
    const health = await allocate(spec.healthCheckNodePort, 'spec.healthCheckNodePort', needsHealthPort(spec));
    if (health !== undefined) spec.healthCheckNodePort = health;
  }

  async #claimPort(service: Service, port: number, field: string, claims: Claims): Promise<void> {
    const { first, last } = this.#ranges.nodePorts;
    if (port < first || port > last) {
      const why = `provided port is not in the valid range. The range of valid ports is ${first}-${last}`;
      throw refused(service, invalid(field, port, why));
    }
    if (!(await claims.port(port))) throw refused(service, invalid(field, port, 'provided port is already allocated'));
  }
}

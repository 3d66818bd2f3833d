/** Built-in kinds, and the registry that serves them. */
import { assert } from '../../../base/util/assert.js';
import { compareGroups, compareVersions } from '../../api/discovery/served-kind.js';
import { betaPolicyKinds } from './admissionregistration/mutating-policy.js';
import * as builtin from './builtin.js';
import type { ServiceAllocators } from './core/service/allocations.js';
import type { PortRange, ServiceRanges } from './core/service/service-allocation.js';
import { ServiceAllocation } from './core/service/service-allocation.js';
import type { IpRange } from './ip.js';
import { ipv4ToNumber, parseIpv4Range } from './ip.js';
import type { Kind, KindSettings } from './kind.js';
import { KindRegistry } from './kind-registry.js';

export { persistentVolumeSources } from './core/persistent-volume.js';
export { volumeSources } from './core/pod/pod-defaults.js';
export { storedAllocators } from './core/service/allocations.js';
export { type RepairOptions, repairAllocations } from './core/service/repair-allocations.js';
export type { PortRange, ServiceRanges } from './core/service/service-allocation.js';
export { canonicalIp, numberToIpv4, parseIpv4Range } from './ip.js';
export type * from './kind.js';
export { ALL_VERBS } from './kind.js';
export { KindRegistry } from './kind-registry.js';

/** Default of kubeadm: room for a million Services. The first address is the API server's. */
export const SERVICE_CIDR = '10.96.0.0/12';
export const NODE_PORTS: PortRange = { first: 30000, last: 32767 };

export interface KindOptions {
  /** Default `10.96.0.0/12`. IPv4, at least four addresses. */
  readonly serviceCidr?: string;
  /** Default 30000-32767. */
  readonly nodePorts?: PortRange;
  /** `storedAllocators(registry)`. Without it Services get neither addresses nor ports. */
  readonly allocators?: ServiceAllocators;
  /** Random number, 0 <= n < 1, to choose addresses and ports. Default Math.random. */
  readonly random?: () => number;
  /** Replacements for built-in kinds with hooks that this module cannot import (`extensionKinds` of kube/crd). */
  readonly extensions?: readonly Kind[];
  /** Serves MutatingAdmissionPolicies and their bindings as v1beta1 too. Default false. */
  readonly mutatingPolicies?: boolean;
}

/** @throws Error if a range is invalid */
export function serviceRanges(options: KindOptions = {}): ServiceRanges {
  const cidr = options.serviceCidr ?? SERVICE_CIDR;
  const addresses = parseIpv4Range(cidr);
  if (addresses === undefined) throw new Error(`${cidr} is not a range of IPv4 addresses for Services`);
  const nodePorts = options.nodePorts ?? NODE_PORTS;
  assert(nodePorts.first > 0 && nodePorts.first <= nodePorts.last && nodePorts.last < 65536, () => 'node port range');
  return { addresses, nodePorts };
}

export function builtinKindList(options: KindOptions = {}): readonly Kind[] {
  const ranges = serviceRanges(options);
  const { allocators } = options;
  const settings: KindSettings = {
    serviceHooks: allocators && new ServiceAllocation(allocators, ranges, options.random ?? Math.random),
    loopback: isLoopback(ranges.addresses),
  };
  const { extensions = [], mutatingPolicies = false } = options;
  return [...Object.values(builtin), ...(mutatingPolicies ? betaPolicyKinds : [])]
    .map((kind): Kind => (typeof kind === 'function' ? kind(settings) : kind))
    .map((kind) => extensions.find((other) => compareKinds(kind, other) === 0) ?? kind)
    .sort(compareKinds);
}

/** Order of discovery, which decides the group of an ambiguous name and the order of `get all`. */
function compareKinds(a: Kind, b: Kind): number {
  if (a.group !== b.group) return compareGroups(a.group, b.group);
  if (a.plural !== b.plural) return a.plural < b.plural ? -1 : 1;
  return compareVersions(a.version, b.version);
}

/**
 * Services with loopback addresses lead to processes of this machine, so their endpoints may have such addresses too.
 */
export function isLoopback({ first, last }: IpRange): boolean {
  return first >= ipv4ToNumber('127.0.0.0') && last <= ipv4ToNumber('127.255.255.255');
}

/** Registry of the built-in kinds, to which custom resources are added. */
export function builtinKinds(options: KindOptions = {}): KindRegistry {
  return new KindRegistry(builtinKindList(options));
}

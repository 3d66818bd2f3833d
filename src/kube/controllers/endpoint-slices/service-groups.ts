/** Groups the endpoints of a Service's pods, or of manually created Endpoints, for slices. */
import { given } from '../../../base/util/objects/given.js';
import type {
  Endpoint,
  EndpointAddress,
  EndpointHints,
  EndpointPort,
  Endpoints,
  Pod,
  Service,
} from '../../api/api-types.js';
import { compare, hostnameIn, isReachable, podReference, portsAt } from '../endpoints/service-pods.js';
import { ADDRESSES_MAX } from '../endpoints/subsets.js';
import { isReady, isTerminating } from '../pods.js';
import type { SliceGroup } from './slice-plan.js';

/** @param zoneOf returns the zone of a node */
export function groupsOf(
  service: Service,
  pods: readonly Pod[],
  zoneOf: (node: string) => string | undefined,
): SliceGroup[] {
  const families = service.spec.ipFamilies ?? ['IPv4'];
  const groups = new Map<string, SliceGroup>();
  for (const pod of pods) {
    if (!isReachable(pod)) continue;
    const ports = portsAt(service, pod);
    const { podIP = '', podIPs = [{ ip: podIP }] } = pod.status;
    for (const addressType of families) {
      const address = podIPs.find(({ ip }) => familyOf(ip) === addressType);
      if (address === undefined) continue;
      enter(groups, addressType, ports).push(endpointOf(service, pod, [address.ip], zoneOf));
    }
  }
  // Each address family always has a slice, so that clients can see that there are no endpoints.
  for (const addressType of families) {
    if (![...groups.values()].some((group) => group.addressType === addressType)) enter(groups, addressType, []);
  }
  return sorted(groups);
}

function endpointOf(
  service: Service,
  pod: Pod,
  addresses: string[],
  zoneOf: (node: string) => string | undefined,
): Endpoint {
  const serving = isReady(pod);
  const terminating = isTerminating(pod);
  const ready = service.spec.publishNotReadyAddresses === true || (serving && !terminating);
  const hostname = hostnameIn(service, pod);
  const nodeName = pod.spec.nodeName || undefined;
  const zone = nodeName === undefined ? undefined : zoneOf(nodeName);
  return {
    addresses,
    conditions: { ready, serving, terminating },
    ...given({ hostname, nodeName, zone, hints: ready ? hintsOf(service, zone, nodeName) : undefined }),
    targetRef: podReference(pod),
  };
}

/** Returns the hints by which kube-proxy keeps traffic in a zone or on a node. */
function hintsOf({ metadata, spec }: Service, zone?: string, node?: string): EndpointHints | undefined {
  const { annotations = {} } = metadata;
  // These annotations override the field, and ask for hints in proportion to the zones' CPUs, which Keel does not write.
  const mode =
    annotations['service.kubernetes.io/topology-aware-hints'] ?? annotations['service.kubernetes.io/topology-mode'];
  if (!spec.trafficDistribution || mode === 'Auto' || mode === 'auto') return undefined;
  const forZones = zone === undefined ? undefined : [{ name: zone }];
  const forNodes = node !== undefined && spec.trafficDistribution === 'PreferSameNode' ? [{ name: node }] : undefined;
  return (forZones ?? forNodes) && given({ forZones, forNodes });
}

/** Groups manually created Endpoints. */
export function mirrorGroups(endpoints: Endpoints): SliceGroup[] {
  const groups = new Map<string, SliceGroup>();
  for (const subset of endpoints.subsets ?? []) {
    let room = ADDRESSES_MAX;
    for (const [list, ready] of [['addresses', true] as const, ['notReadyAddresses', false] as const]) {
      for (const address of (subset[list] ?? []).slice(0, room)) {
        const family = familyOf(address.ip);
        enter(groups, family, subset.ports ?? []).push(mirrored(address, ready));
        room--;
      }
    }
  }
  return sorted(groups);
}

function mirrored({ ip, hostname, nodeName, targetRef }: EndpointAddress, ready: boolean): Endpoint {
  return { addresses: [ip], conditions: { ready }, ...given({ hostname, nodeName, targetRef }) };
}

function enter(groups: Map<string, SliceGroup>, addressType: string, ports: readonly EndpointPort[]): Endpoint[] {
  // Stored slices have '' for a missing port name. Otherwise the group would never match its slice, and each sync would
  // create another.
  const named = ports.map((port) => ({ ...port, name: port.name ?? '' }));
  const key = `${addressType} ${JSON.stringify(named)}`;
  let group = groups.get(key);
  if (group === undefined) groups.set(key, (group = { addressType, ports: named, endpoints: [] }));
  return group.endpoints;
}

function sorted(groups: Map<string, SliceGroup>): SliceGroup[] {
  for (const { endpoints } of groups.values()) {
    endpoints.sort((a, b) => compare(a.addresses[0] ?? '', b.addresses[0] ?? ''));
  }
  return [...groups].sort(([a], [b]) => compare(a, b)).map(([, group]) => group);
}

function familyOf(ip: string): string {
  return ip.includes(':') ? 'IPv6' : 'IPv4';
}

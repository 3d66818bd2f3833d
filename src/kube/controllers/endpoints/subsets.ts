/** Builds the subsets of a Service's Endpoints from its pods. Source: Kubernetes Endpoints. */
import { given } from '../../../base/util/objects/given.js';
import type { EndpointAddress, EndpointPort, EndpointSubset, Pod, Service } from '../../api/api-types.js';
import { isReady, isTerminating } from '../pods.js';
import { compare, hostnameIn, isReachable, podReference, portsAt } from './service-pods.js';

/** Limit for one Endpoints object; EndpointSlices have all addresses. */
export const ADDRESSES_MAX = 1000;

/** Groups addresses by their ports. Everything is sorted, so that the same pods give the same result. */
export function subsetsOf(service: Service, pods: readonly Pod[]): EndpointSubset[] {
  const unready = service.spec.publishNotReadyAddresses === true;
  const byPorts = new Map<string, { ports: EndpointPort[]; ready: EndpointAddress[]; notReady: EndpointAddress[] }>();
  for (const pod of pods) {
    if (!isReachable(pod) || (isTerminating(pod) && !unready)) continue;
    const ports = portsAt(service, pod);
    const portless = (service.spec.ports ?? []).length === 0;
    // Pods of a headless Service without ports are listed. Otherwise skip a pod that has none of the Service's ports.
    if (ports.length === 0 && !portless) continue;
    const key = JSON.stringify(ports);
    let group = byPorts.get(key);
    if (group === undefined) byPorts.set(key, (group = { ports, ready: [], notReady: [] }));
    const hostname = hostnameIn(service, pod);
    const address: EndpointAddress = {
      ip: pod.status.podIP ?? '',
      ...given({ hostname, nodeName: pod.spec.nodeName || undefined }),
      targetRef: podReference(pod),
    };
    (unready || isReady(pod) ? group.ready : group.notReady).push(address);
  }
  const sorted = (addresses: EndpointAddress[]) =>
    addresses.sort((a, b) => compare(a.ip, b.ip) || compare(a.targetRef?.uid ?? '', b.targetRef?.uid ?? ''));
  return [...byPorts]
    .sort(([a], [b]) => compare(a, b))
    .map(([, { ports, ready, notReady }]) => ({
      ...(ready.length === 0 ? {} : { addresses: sorted(ready) }),
      ...(notReady.length === 0 ? {} : { notReadyAddresses: sorted(notReady) }),
      ...(ports.length === 0 ? {} : { ports }),
    }));
}

/** Keeps at most `max` addresses, ready ones first. @returns whether some were removed */
export function truncate(subsets: EndpointSubset[], max = ADDRESSES_MAX): boolean {
  const count = subsets.reduce((sum, s) => sum + (s.addresses?.length ?? 0) + (s.notReadyAddresses?.length ?? 0), 0);
  if (count <= max) return false;
  let room = max;
  for (const list of ['addresses', 'notReadyAddresses'] as const) {
    for (const subset of subsets) {
      const kept = (subset[list] ?? []).slice(0, room);
      room -= kept.length;
      if (kept.length === 0) delete subset[list];
      else subset[list] = kept;
    }
  }
  return true;
}

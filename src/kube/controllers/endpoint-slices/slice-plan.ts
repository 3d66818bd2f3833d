/** Assigns endpoints to slices of limited size, with few writes. Source: Kubernetes EndpointSlices. */
import type { Endpoint, EndpointPort, EndpointSlice } from '../../api/api-types.js';
import { equalJson } from '../../api/json-value.js';

export const SLICE_ENDPOINTS_MAX = 100;
export const SERVICE_NAME = 'kubernetes.io/service-name';
export const MANAGED_BY = 'endpointslice.kubernetes.io/managed-by';

/** Endpoints with the same address family and ports. */
export interface SliceGroup {
  readonly addressType: string;
  readonly ports: readonly EndpointPort[];
  readonly endpoints: Endpoint[];
}

export interface SlicePlan {
  readonly create: { addressType: string; ports: readonly EndpointPort[]; endpoints: Endpoint[] }[];
  /** Slices to update, with their new endpoints. */
  readonly update: { slice: EndpointSlice; endpoints: Endpoint[] }[];
  readonly remove: EndpointSlice[];
  /** Slices whose endpoints stay the same. */
  readonly keep: EndpointSlice[];
}

/** Plans the slices. Endpoints stay in their slice where possible. */
export function planSlices(
  slices: readonly EndpointSlice[],
  groups: readonly SliceGroup[],
  max = SLICE_ENDPOINTS_MAX,
): SlicePlan {
  const plan: SlicePlan = { create: [], update: [], remove: [], keep: [] };
  const left = new Set(slices);
  for (const group of groups) {
    const mine = [...left].filter(
      (slice) => slice.addressType === group.addressType && equalJson(slice.ports ?? [], group.ports),
    );
    for (const slice of mine) left.delete(slice);
    planGroup(plan, mine, group, max);
  }
  plan.remove.push(...left);
  // Reuse slices instead of replacing them: that takes one write, and a terminating Service gets no new slices.
  for (const wanted of plan.create.splice(0)) {
    const at = plan.remove.findIndex((slice) => slice.addressType === wanted.addressType);
    const [spare] = at < 0 ? [] : plan.remove.splice(at, 1);
    if (spare === undefined) plan.create.push(wanted);
    else plan.update.push({ slice: { ...spare, ports: [...wanted.ports] }, endpoints: wanted.endpoints });
  }
  return plan;
}

function planGroup(plan: SlicePlan, slices: readonly EndpointSlice[], group: SliceGroup, max: number): void {
  const wanted = new Map(group.endpoints.map((endpoint) => [identityOf(endpoint), endpoint]));
  const filled: { slice: EndpointSlice; endpoints: Endpoint[]; changed: boolean }[] = [];
  for (const slice of slices) {
    const endpoints: Endpoint[] = [];
    let changed = false;
    for (const endpoint of slice.endpoints ?? []) {
      const id = identityOf(endpoint);
      const now = wanted.get(id);
      if (now === undefined || endpoints.length >= max) {
        changed = true;
        continue;
      }
      wanted.delete(id);
      endpoints.push(now);
      changed ||= !equalJson(endpoint, now);
    }
    filled.push({ slice, endpoints, changed });
  }
  const rest = [...wanted.values()];
  // New endpoints go first into slices that change anyway, then into the fullest slices with room.
  const hosts = filled
    .filter((each) => each.endpoints.length < max)
    .sort((a, b) => Number(b.changed) - Number(a.changed) || b.endpoints.length - a.endpoints.length);
  for (const host of hosts) {
    if (rest.length === 0) break;
    host.endpoints.push(...rest.splice(0, max - host.endpoints.length));
    host.changed = true;
  }
  const isEmpty = group.endpoints.length === 0;
  for (const [i, { slice, endpoints, changed }] of filled.entries()) {
    // A Service without endpoints keeps one empty slice.
    if (endpoints.length === 0 && !(isEmpty && i === 0)) plan.remove.push(slice);
    else if (changed) plan.update.push({ slice, endpoints });
    else plan.keep.push(slice);
  }
  const { addressType, ports } = group;
  while (rest.length > 0) plan.create.push({ addressType, ports, endpoints: rest.splice(0, max) });
  if (isEmpty && filled.length === 0) plan.create.push({ addressType, ports, endpoints: [] });
}

function identityOf({ targetRef, addresses, hostname }: Endpoint): string {
  return `${targetRef?.uid ?? ''}|${addresses.join()}|${hostname ?? ''}`;
}

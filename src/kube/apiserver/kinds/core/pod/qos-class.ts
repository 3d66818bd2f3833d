/** Quality-of-service class, from requests and limits. It decides which pods are evicted first. */

import type { ResourceRequirements } from '../../../../api/api-types.js';
import { isPodLevel } from '../../../../api/pod-resources.js';
import { nanosOf } from '../../quantities.js';

const COUNTED = ['cpu', 'memory'];

function addAll(sums: Map<string, bigint>, amounts: Readonly<Record<string, string>> = {}): void {
  for (const name of COUNTED) {
    const nanos = nanosOf(amounts[name]);
    if (nanos > 0n) sums.set(name, (sums.get(name) ?? 0n) + nanos);
  }
}

/** Part of a PodSpec that decides. */
interface Containers {
  readonly resources?: ResourceRequirements;
  readonly containers?: readonly { readonly resources?: ResourceRequirements }[];
  readonly initContainers?: readonly { readonly resources?: ResourceRequirements }[];
}

export function qosClassOf(pod: Containers): 'Guaranteed' | 'Burstable' | 'BestEffort' {
  const requests = new Map<string, bigint>();
  const limits = new Map<string, bigint>();
  let allLimited = true;
  const own = { ...pod.resources?.requests, ...pod.resources?.limits };
  const holders = Object.keys(own).some(isPodLevel)
    ? [pod]
    : [...(pod.containers ?? []), ...(pod.initContainers ?? [])];
  for (const { resources = {} } of holders) {
    addAll(requests, resources.requests);
    addAll(limits, resources.limits);
    if (COUNTED.some((name) => nanosOf(resources.limits?.[name]) <= 0n)) allLimited = false;
    // A request of zero is below its limit, while an absent one defaults to it.
    if (COUNTED.some((name) => resources.requests?.[name] === '0')) allLimited = false;
  }
  if (requests.size === 0 && limits.size === 0) return 'BestEffort';
  const equal = [...limits].every(([name, nanos]) => (requests.get(name) ?? nanos) === nanos);
  return allLimited && equal && requests.size <= limits.size ? 'Guaranteed' : 'Burstable';
}

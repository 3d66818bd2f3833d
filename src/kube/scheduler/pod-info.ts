import type { Pod, PodAffinity, PodAffinityTerm, PodSpec } from '../api/api-types.js';
import { claimsOf } from '../api/pod-claims.js';
import { podRequests } from '../api/pod-resources.js';
import type { Quantity } from '../api/quantity.js';
import { quantityMillis, quantityValue } from '../api/quantity.js';
import type { Amounts } from '../api/resource-amounts.js';
import { amountsOf } from '../api/resource-amounts.js';
import { labelSelectorOf } from '../api/selectors/selectors.js';

/** Amounts by resource: cpu in thousandths, all others in whole units (bytes, counts). */
export type Requests = ReadonlyMap<string, number>;
export type HostPort = ReturnType<typeof hostPortsOf>[number];
export type AffinityTerm = ReturnType<typeof termOf>;
export type PodInfo = ReturnType<typeof podInfo>;

/** Requests that containers without their own count with when nodes are scored. */
const SCORED_REQUESTS = { cpu: '100m', memory: '200Mi' };

/** A pod as the scheduler needs it, computed once per version of the object. */
export function podInfo(pod: Pod) {
  const { namespace = '', name = '', uid = '', labels = {} } = pod.metadata;
  const { spec } = pod;
  const affinity = termsOf(spec.affinity?.podAffinity, namespace);
  const antiAffinity = termsOf(spec.affinity?.podAntiAffinity, namespace);
  return {
    pod,
    /** `namespace/name` */
    key: `${namespace}/${name}`,
    uid,
    namespace,
    labels,
    priority: spec.priority ?? 0,
    requests: numbersOf(podRequests(pod)),
    nonZeroRequests: numbersOf(
      podRequests(pod, ({ resources }) => amountsOf({ ...SCORED_REQUESTS, ...resources?.requests })),
    ),
    hostPorts: hostPortsOf(spec),
    claims: claimsOf(pod),
    affinity,
    antiAffinity,
    hasAffinity: [affinity, antiAffinity].some(({ required, preferred }) => required.length + preferred.length > 0),
  };
}

export function numbersOf(amounts: Amounts): Requests {
  const read = (name: string, amount: Quantity) => (name === 'cpu' ? quantityMillis(amount) : quantityValue(amount));
  return new Map([...amounts].map(([name, amount]) => [name, Number(read(name, amount))]));
}

function hostPortsOf({ containers, initContainers = [] }: PodSpec) {
  const sidecars = initContainers.filter((one) => one.restartPolicy === 'Always');
  return [...containers, ...sidecars]
    .flatMap((one) => one.ports ?? [])
    .map(({ hostPort = 0, hostIP, protocol = 'TCP' }) => ({ port: hostPort, ip: hostIP || '0.0.0.0', protocol }))
    .filter(({ port }) => port > 0);
}

function termsOf(affinity: PodAffinity | undefined, namespace: string) {
  const required = affinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
  const preferred = affinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [];
  return {
    required: required.map((term) => termOf(term, namespace, 1)),
    preferred: preferred.map((one) => termOf(one.podAffinityTerm, namespace, one.weight)),
  };
}

/** @param weight 1 to 100 */
function termOf(term: PodAffinityTerm, namespace: string, weight: number) {
  const named = term.namespaces ?? [];
  const own = named.length === 0 && term.namespaceSelector === undefined;
  return {
    selector: labelSelectorOf(term.labelSelector),
    topologyKey: term.topologyKey,
    /** Namespaces by name, beside those that namespaceSelector selects. */
    namespaces: new Set(own ? [namespace] : named),
    namespaceSelector: labelSelectorOf(term.namespaceSelector),
    weight,
  };
}

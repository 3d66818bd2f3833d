/** Ports and hosts of a Service's pods, for both Endpoints and EndpointSlices. */
import { given } from '../../../base/util/objects/given.js';
import type { EndpointPort, Pod, Service } from '../../api/api-types.js';
import { conditionOf } from '../../api/conditions.js';
import { labelSelectorOfMap, matchesLabels } from '../../api/selectors/label-selector.js';
import type { Informer, Source } from '../../kit/index.js';
import { keyOf, namedPort, on } from '../../kit/index.js';
import { isFinished } from '../pods.js';

export const TRIGGER_TIME = 'endpoints.kubernetes.io/last-change-trigger-time';
const HEADLESS = 'service.kubernetes.io/headless';
export const LEADER = 'control-plane.alpha.kubernetes.io/leader';

/** Whether these controllers manage the Service's endpoints. Without a selector, others do. */
export function hasPods(service: Service): boolean {
  const { selector, type } = service.spec;
  return type !== 'ExternalName' && selector !== undefined && Object.keys(selector).length > 0;
}

export function selects(service: Service, pod: Pod): boolean {
  return hasPods(service) && matchesLabels(labelSelectorOfMap(service.spec.selector), pod.metadata.labels);
}

/** Queues the Services that select a changed pod, or did before. */
export function podsOfServices(services: Informer<Service>, pods: Informer<Pod>): Source {
  const servicesOf = (pod: Pod) => services.list(pod.metadata.namespace).filter((each) => selects(each, pod));
  return on(pods, (pod, { old }) => {
    if (old === undefined) return servicesOf(pod).map(keyOf);
    return endpointFacts(old) === endpointFacts(pod) ? [] : [...servicesOf(old), ...servicesOf(pod)].map(keyOf);
  });
}

/** Returns the labels for what is made of a Service: its own, and whether it is headless. */
export function labelsFor({ metadata, spec }: Service): Record<string, string> {
  const { [HEADLESS]: _, ...labels } = metadata.labels ?? {};
  return spec.clusterIP === 'None' ? { ...labels, [HEADLESS]: '' } : labels;
}

/** Whether the pod has an address and has not ended. */
export function isReachable(pod: Pod): boolean {
  return (pod.status.podIP ?? '') !== '' && !isFinished(pod);
}

/** Returns the Service's ports on this pod, sorted. Named ports that no container has are left out. */
export function portsAt(service: Service, pod: Pod): EndpointPort[] {
  const ports: EndpointPort[] = [];
  for (const { name, port, protocol = 'TCP', targetPort, appProtocol } of service.spec.ports ?? []) {
    const number = typeof targetPort === 'string' ? namedPort(pod, targetPort, protocol) : targetPort || port;
    if (number === undefined) continue;
    ports.push({ port: number, protocol, ...given({ name, appProtocol }) });
  }
  return ports.sort(
    (a, b) => compare(a.name ?? '', b.name ?? '') || a.port - b.port || compare(a.protocol ?? '', b.protocol ?? ''),
  );
}

export function hostnameIn(service: Service, pod: Pod): string | undefined {
  const { hostname, subdomain } = pod.spec;
  return hostname && subdomain === service.metadata.name ? hostname : undefined;
}

export function podReference(pod: Pod) {
  const { namespace = '', name = '', uid = '' } = pod.metadata;
  return { kind: 'Pod', namespace, name, uid };
}

/** Returns when the endpoints last changed: the latest readiness change of a pod, or the creation of the Service. */
export function triggerTime(service: Service, pods: readonly Pod[]): string {
  let last = service.metadata.creationTimestamp ?? '';
  for (const pod of pods) {
    const changed = conditionOf(pod, 'Ready')?.lastTransitionTime ?? '';
    if (changed > last) last = changed;
  }
  return last;
}

/** Returns everything about a pod that affects its endpoints, as text to compare. */
function endpointFacts(pod: Pod): string {
  const { labels, deletionTimestamp } = pod.metadata;
  const { phase, podIP, podIPs } = pod.status;
  const { nodeName, hostname, subdomain } = pod.spec;
  const ready = conditionOf(pod, 'Ready')?.status;
  return JSON.stringify([
    labels,
    deletionTimestamp !== undefined,
    phase,
    podIP,
    podIPs,
    nodeName,
    hostname,
    subdomain,
    ready,
  ]);
}

export function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

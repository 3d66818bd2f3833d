/** Generated fields of new Services, and those that an update keeps. */
import type { Service, ServiceSpec } from '../../../../api/api-types.js';
import { equalJson } from '../../../../api/json-value.js';

const AFFINITY_SECONDS = 10800;
export const HEADLESS = 'None';
export const TRAFFIC_POLICIES = ['Cluster', 'Local'];

export function isExternalName({ type }: ServiceSpec): boolean {
  return type === 'ExternalName';
}

/** Whether every node forwards a port to the Service. */
export function isExternal({ type }: ServiceSpec): boolean {
  return type === 'NodePort' || type === 'LoadBalancer';
}

/** Whether the Service can be reached from outside the cluster, also by externalIPs. */
export function isReachable(spec: ServiceSpec): boolean {
  return isExternal(spec) || (spec.type === 'ClusterIP' && (spec.externalIPs?.length ?? 0) > 0);
}

/** A headless Service without selector may have endpoints of both families, whatever the cluster supports. */
export function isFreeOfFamilies({ clusterIP, selector = {} }: ServiceSpec): boolean {
  return clusterIP === HEADLESS && Object.keys(selector).length === 0;
}

/** Whether the Service needs a cluster IP. */
export function needsAddress(spec: ServiceSpec): boolean {
  return !isExternalName(spec) && spec.clusterIP !== HEADLESS;
}

/** Whether each port needs a node port. */
export function needsNodePorts({ type, allocateLoadBalancerNodePorts: allocate }: ServiceSpec): boolean {
  return type === 'NodePort' || (type === 'LoadBalancer' && allocate !== false);
}

/** The external load balancer checks each node for local endpoints. */
export function needsHealthPort({ type, externalTrafficPolicy }: ServiceSpec): boolean {
  return type === 'LoadBalancer' && externalTrafficPolicy === 'Local';
}

export function setServiceDefaults({ spec, status }: Service): void {
  if (spec.sessionAffinity === 'None') delete spec.sessionAffinityConfig;
  else if (spec.sessionAffinity === 'ClientIP') {
    spec.sessionAffinityConfig ??= {};
    spec.sessionAffinityConfig.clientIP ??= {};
    spec.sessionAffinityConfig.clientIP.timeoutSeconds ??= AFFINITY_SECONDS;
  }
  for (const port of spec.ports ?? []) port.targetPort ||= port.port;
  if (isReachable(spec)) spec.externalTrafficPolicy ||= 'Cluster';
  if (spec.type === 'LoadBalancer') spec.allocateLoadBalancerNodePorts ??= true;
  if (!isExternalName(spec)) spec.internalTrafficPolicy ??= 'Cluster';
  else if (TRAFFIC_POLICIES.includes(spec.internalTrafficPolicy ?? '')) delete spec.internalTrafficPolicy;
  for (const entry of status.loadBalancer.ingress ?? []) if (entry.ip) entry.ipMode ??= 'VIP';
}

/** Sets fields of a new Service that the client left out. */
export function complete({ spec }: Service): void {
  if (spec.clusterIP && !spec.clusterIPs?.length) spec.clusterIPs = [spec.clusterIP];
  setFamilies(spec, {});
}

function setFamilies(spec: ServiceSpec, was: ServiceSpec): void {
  if (isExternalName(spec)) return;
  const free = isFreeOfFamilies(spec);
  spec.ipFamilyPolicy ??= was.ipFamilyPolicy ?? (free ? 'RequireDualStack' : 'SingleStack');
  if (spec.ipFamilyPolicy === 'SingleStack' && spec.ipFamilies && equalJson(spec.ipFamilies, was.ipFamilies)) {
    spec.ipFamilies = spec.ipFamilies.slice(0, 1);
  }
  // Validation refuses an update that takes the second family away.
  const isReduced = spec.ipFamilies?.length === 1 && was.ipFamilies?.length === 2;
  if (!spec.ipFamilies?.length) spec.ipFamilies = ['IPv4'];
  if (!free || isReduced || spec.ipFamilyPolicy === 'SingleStack' || spec.ipFamilies.length > 1) return;
  spec.ipFamilies = [...spec.ipFamilies, spec.ipFamilies[0] === 'IPv4' ? 'IPv6' : 'IPv4'];
}

/**
 * Keeps generated fields that a replacing client left out. Fields that only the former type had are removed unless
 * they were changed.
 */
export function carryOver({ spec, status }: Service, { spec: was }: Service): void {
  spec.type ||= 'ClusterIP';
  carryAddress(spec, was);
  if (needsNodePorts(was) && needsNodePorts(spec)) carryPorts(spec, was);
  if (needsHealthPort(was) && needsHealthPort(spec) && !spec.healthCheckNodePort && was.healthCheckNodePort) {
    spec.healthCheckNodePort = was.healthCheckNodePort;
  }
  dropFormer(spec, was);
  setFamilies(spec, was);
  if (spec.type !== 'LoadBalancer') status.loadBalancer = {};
}

/** Clients that change `clusterIP` may omit `clusterIPs` or send its old value. */
function carryAddress(spec: ServiceSpec, was: ServiceSpec): void {
  if (!spec.clusterIPs?.length || equalJson(spec.clusterIPs, was.clusterIPs)) {
    if (!spec.clusterIP) delete spec.clusterIPs;
    else spec.clusterIPs = spec.clusterIP === was.clusterIP && was.clusterIPs ? [...was.clusterIPs] : [spec.clusterIP];
  }
  if (isExternalName(was) || isExternalName(spec) || spec.clusterIP) return;
  if (was.clusterIP !== undefined) spec.clusterIP = was.clusterIP;
  if (was.clusterIPs !== undefined) spec.clusterIPs ??= [...was.clusterIPs];
}

/** A node port belongs to the port's name: all else about the port may change. */
function carryPorts({ ports = [] }: ServiceSpec, was: ServiceSpec): void {
  const taken = new Set(ports.map((port) => port.nodePort));
  for (const port of ports) {
    if (port.nodePort) continue;
    const former = was.ports?.find(({ name }) => (name ?? '') === (port.name ?? ''));
    if (!former?.nodePort || taken.has(former.nodePort)) continue;
    port.nodePort = former.nodePort;
    taken.add(former.nodePort);
  }
}

function dropFormer(spec: ServiceSpec, was: ServiceSpec): void {
  const drop = (...fields: (keyof ServiceSpec)[]) => {
    for (const field of fields) if (equalJson(spec[field], was[field])) delete spec[field];
  };
  if (isExternalName(spec) && !isExternalName(was)) {
    drop('clusterIP', 'clusterIPs', 'ipFamilies', 'ipFamilyPolicy');
  }
  const { ports = [] } = spec;
  const former = new Set(was.ports?.map((port) => port.nodePort));
  if (isExternal(was) && !isExternal(spec) && ports.every(({ nodePort }) => !nodePort || former.has(nodePort))) {
    for (const port of ports) delete port.nodePort;
  }
  if (isReachable(was) && !isReachable(spec)) drop('externalTrafficPolicy');
  if (needsHealthPort(was) && !needsHealthPort(spec)) drop('healthCheckNodePort');
  if (was.type === 'LoadBalancer' && spec.type !== 'LoadBalancer') {
    drop('allocateLoadBalancerNodePorts', 'loadBalancerClass');
  }
}

/** Validates Services. Whether an address or port is free is only known when it is claimed. */
import { isIP } from 'node:net';
import type { Service, ServiceSpec } from '../../../../api/api-types.js';
import { checkDnsLabel, checkDnsSubdomain, checkQualifiedName, validateLabels } from '../../../../api/names.js';
import { endpointIpCheck, validateBalancerAddresses } from '../../address-rules.js';
import type { Field } from '../../field.js';
import { ifSet, matches, PROTOCOLS, validateIntOrName, validatePort } from '../../field-rules.js';
import { checkCanonicalIp, checkCidr, cidrWarnings, ipWarnings, isSix } from '../../ip.js';
import {
  HEADLESS,
  isExternal,
  isExternalName,
  isFreeOfFamilies,
  isReachable,
  needsAddress,
  needsHealthPort,
  TRAFFIC_POLICIES,
} from './service-defaults.js';

const TYPES = ['ClusterIP', 'ExternalName', 'LoadBalancer', 'NodePort'];
const HINTS = 'service.kubernetes.io/topology-aware-hints';
const TOPOLOGY_MODE = 'service.kubernetes.io/topology-mode';
const validateName = ifSet<string>(matches(checkQualifiedName));
const DAY_SECONDS = 86400;
const ONLY_BALANCERS = "may only be used when `type` is 'LoadBalancer'";

export function validateService(service: Field<Service>): void {
  const spec = service.at('spec');
  spec.at('type').mandatoryOneOf(TYPES);
  validatePorts(spec);
  spec.at('selector').run(validateLabels);
  spec.at('sessionAffinity').mandatoryOneOf(['ClientIP', 'None']);
  if (spec.value.sessionAffinity === 'ClientIP') validateAffinity(spec);
  validateAddresses(spec);
  if (spec.value.clusterIP === HEADLESS && isExternal(spec.value)) {
    spec.as('spec.clusterIPs[0]').invalid(`may not be set to 'None' for ${spec.value.type} services`, HEADLESS);
  }
  if (isExternalName(spec.value)) {
    spec.at('externalName').with(spec.value.externalName?.replace(/\.$/, '')).mandatory(checkDnsSubdomain);
    for (const property of ['clusterIPs', 'ipFamilies', 'ipFamilyPolicy'] as const) {
      if (spec.value[property] !== undefined) spec.at(property).forbidden('may not be set for ExternalName services');
    }
  }
  for (const ip of spec.at('externalIPs').items()) ip.matches(endpointIpCheck(false));
  validatePolicies(spec);
  validateBalancer(spec);
  validateSourceAnnotation(service);
  const annotations = service.at('metadata').at('annotations');
  const [hints, mode] = [annotations.entry(HINTS), annotations.entry(TOPOLOGY_MODE)];
  if (hints.value !== undefined && mode.value !== undefined && hints.value !== mode.value) {
    mode.invalid(`must match annotations[${HINTS}] when both are specified`);
  }
}

function validatePorts(spec: Field<ServiceSpec>): void {
  const ports = spec.at('ports').items();
  if (ports.length === 0 && needsAddress(spec.value)) return spec.at('ports').required();
  const names = new Set();
  const pairs = new Set<string>();
  const nodePorts = new Set<string>();
  for (const field of ports) {
    const { name, protocol, port, nodePort } = field.value;
    if (name) {
      field.at('name').matches(checkDnsLabel);
      field.at('name').once(names);
    } else if (ports.length > 1) field.at('name').required();
    validatePort(field.at('port'));
    field.at('protocol').mandatoryOneOf(PROTOCOLS);
    validateIntOrName(field.at('targetPort'));
    validateName(field.at('appProtocol'));
    if (nodePort && spec.value.type === 'ClusterIP') {
      field.at('nodePort').forbidden(`may not be used when \`type\` is '${spec.value.type}'`);
    }
    if (pairs.has(`${protocol}/${port}`)) field.duplicate({ protocol, port });
    pairs.add(`${protocol}/${port}`);
    if (!nodePort) continue;
    if (nodePorts.has(`${protocol}/${nodePort}`)) field.at('nodePort').duplicate();
    nodePorts.add(`${protocol}/${nodePort}`);
  }
}

function validateAffinity(spec: Field<ServiceSpec>): void {
  const seconds = spec.at('sessionAffinityConfig').at('clientIP').at('timeoutSeconds');
  const { value } = seconds;
  if (value === undefined) seconds.required('must be set when session affinity is ClientIP');
  else if (value <= 0 || value > DAY_SECONDS) {
    seconds.invalid(`must be greater than 0 and less than ${DAY_SECONDS}`);
  }
}

/** Validates cluster IPs and their families, which must be right before anything is allocated. */
export function validateAddresses(spec: Field<ServiceSpec>): void {
  const { clusterIP, clusterIPs: addresses = [], ipFamilies = [] } = spec.value;
  if (isExternalName(spec.value)) return;
  const { errorCount } = spec;
  const field = spec.at('clusterIPs');
  const [first] = addresses;
  if (!clusterIP) {
    if (addresses.length > 0) field.invalid('must be empty when `clusterIP` is not specified');
  } else if (addresses.length === 0) field.required();
  else if (first !== clusterIP) field.invalid('first value must match `clusterIP`');
  if (first === HEADLESS && addresses.length > 1) field.invalid("'None' must be the first and only value");
  if (addresses.length > 2) field.invalid('may only hold up to 2 values');
  field.items().forEach((address, i) => {
    if (i > 0 || address.value !== HEADLESS) address.matches(checkCanonicalIp);
    const family = isIP(address.value) && `IPv${isIP(address.value)}`;
    if (family === 'IPv6') address.invalid('IPv6 is not configured on this cluster', addresses);
    else if (family && ipFamilies[i] === 'IPv6')
      address.invalid(`expected an IPv6 value as indicated by \`ipFamilies[${i}]\``);
  });
  if (addresses.length > 1 && addresses.every((each) => isIP(each)) && new Set(addresses.map(isSix)).size === 1) {
    field.invalid('may specify no more than one IP for each IP family');
  }
  spec.at('ipFamilyPolicy').oneOf(['PreferDualStack', 'RequireDualStack', 'SingleStack']);
  const families = new Set();
  for (const family of spec.at('ipFamilies').items()) {
    family.oneOf(['IPv4', 'IPv6']);
    family.once(families);
  }
  if (spec.errorCount === errorCount) validateStack(spec);
}

/** This cluster supports IPv4 only. */
function validateStack(spec: Field<ServiceSpec>): void {
  const { clusterIPs: addresses = [], ipFamilies: families = [], ipFamilyPolicy } = spec.value;
  const { errorCount } = spec;
  const policy = spec.at('ipFamilyPolicy');
  if (ipFamilyPolicy === 'SingleStack') {
    const why = "must be 'RequireDualStack' or 'PreferDualStack' when multiple";
    if (addresses.length > 1) policy.invalid(`${why} cluster IPs are specified`);
    if (families.length > 1) policy.invalid(`${why} IP families are specified`);
  }
  if (spec.errorCount > errorCount || isFreeOfFamilies(spec.value)) return;
  if (ipFamilyPolicy === 'RequireDualStack') {
    policy.invalid('this cluster is not configured for dual-stack services');
  }
  for (const family of spec.at('ipFamilies').items()) {
    if (family.value === 'IPv6') family.invalid('not configured on this cluster');
  }
}

function validatePolicies(spec: Field<ServiceSpec>): void {
  const outside = spec.at('externalTrafficPolicy');
  const health = spec.at('healthCheckNodePort');
  if (isReachable(spec.value)) outside.mandatoryOneOf(TRAFFIC_POLICIES);
  else if (outside.value) outside.invalid('may only be set for externally-accessible services');
  spec.at('internalTrafficPolicy').oneOf(TRAFFIC_POLICIES);
  spec.at('trafficDistribution').oneOf(['PreferClose', 'PreferSameZone', 'PreferSameNode']);
  if (!health.value) return;
  if (needsHealthPort(spec.value)) validatePort(health);
  else health.invalid("may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'");
}

function validateBalancer(spec: Field<ServiceSpec>): void {
  const { type, loadBalancerSourceRanges: ranges = [], loadBalancerClass } = spec.value;
  // Kubernetes spells this field so.
  const field = spec.at('loadBalancerSourceRanges').as('spec.LoadBalancerSourceRanges');
  for (const range of field.items()) range.matches((text) => checkCidr(text.trim()));
  if (type === 'LoadBalancer') return validateName(spec.at('loadBalancerClass'));
  if (ranges.length > 0) field.forbidden(ONLY_BALANCERS);
  if (loadBalancerClass !== undefined) spec.at('loadBalancerClass').forbidden(ONLY_BALANCERS);
  const allocate = spec.at('allocateLoadBalancerNodePorts');
  if (allocate.value !== undefined) allocate.forbidden(ONLY_BALANCERS);
}

/** Annotation that preceded spec.loadBalancerSourceRanges, which takes precedence. */
function validateSourceAnnotation(service: Field<Service>): void {
  const { type, loadBalancerSourceRanges } = service.value.spec;
  const name = 'service.beta.kubernetes.io/load-balancer-source-ranges';
  const field = service.at('metadata').at('annotations').entry(name);
  if (field.value === undefined || loadBalancerSourceRanges?.length) return;
  if (type !== 'LoadBalancer') field.forbidden(ONLY_BALANCERS);
  const ranges = field.value.trim() === '' ? [] : field.value.split(',');
  for (const range of ranges) field.with(range.trim()).matches(checkCidr);
}

/**
 * Validates an update: the cluster IP is immutable until the type becomes ExternalName, and the load balancer class
 * while the type is LoadBalancer.
 */
export function validateServiceUpdate(spec: Field<ServiceSpec>, then: ServiceSpec): void {
  const now = spec.value;
  const fixed = 'may not change once set';
  if (then.ipFamilies?.length === 2 && now.ipFamilies?.length === 1 && now.ipFamilyPolicy !== 'SingleStack') {
    spec.at('ipFamilyPolicy').invalid("must be 'SingleStack' to release the secondary IP family");
  }
  if (now.type === 'LoadBalancer' && then.type === 'LoadBalancer') {
    spec.at('loadBalancerClass').unchanged(then.loadBalancerClass, fixed);
  }
  if (needsHealthPort(now) && needsHealthPort(then) && now.healthCheckNodePort !== then.healthCheckNodePort) {
    spec.at('healthCheckNodePort').forbidden('field is immutable');
  }
  if (isExternalName(now) || isExternalName(then) || !then.clusterIP || now.clusterIP === then.clusterIP) return;
  const why = now.clusterIP ? fixed : 'primary clusterIP can not be unset';
  spec.as('spec.clusterIPs[0]').invalid(why, now.clusterIPs ?? []);
}

export function validateServiceStatus(service: Field<Service>): void {
  const ingress = service.at('status').at('loadBalancer').at('ingress');
  if (ingress.value?.length && service.value.spec.type !== 'LoadBalancer') {
    return ingress.forbidden("may only be used when `spec.type` is 'LoadBalancer'");
  }
  validateBalancerAddresses(ingress);
  for (const entry of ingress.items()) {
    const mode = entry.at('ipMode');
    if (mode.value !== undefined && !entry.value.ip) mode.forbidden('may not be specified when `ip` is not set');
    else mode.oneOf(['Proxy', 'VIP']);
  }
}

export function warnOfService({ metadata, spec }: Service): string[] {
  const { externalIPs = [], externalName, loadBalancerIP, loadBalancerSourceRanges = [] } = spec;
  const isHeadless = spec.type === 'ClusterIP' && spec.clusterIP === HEADLESS;
  return [
    metadata.annotations?.[HINTS] !== undefined &&
      `annotation ${HINTS} is deprecated, please use ${TOPOLOGY_MODE} instead`,
    isHeadless && loadBalancerIP && 'spec.loadBalancerIP is ignored for headless services',
    isHeadless && externalIPs.length > 0 && 'spec.externalIPs is ignored for headless services',
    isHeadless && spec.sessionAffinity !== 'None' && 'spec.SessionAffinity is ignored for headless services',
    ...externalIPs.flatMap((ip, i) => ipWarnings(`spec.externalIPs[${i}]`, ip)),
    !isHeadless &&
      !isExternalName(spec) &&
      externalIPs.length > 0 &&
      'spec.externalIPs is deprecated and may no longer be implemented in some clusters',
    spec.trafficDistribution === 'PreferClose' &&
      'spec.trafficDistribution: "PreferClose" is deprecated; use "PreferSameZone"',
    ...ipWarnings('spec.loadBalancerIP', loadBalancerIP),
    ...loadBalancerSourceRanges.flatMap((range, i) => cidrWarnings(`spec.loadBalancerSourceRanges[${i}]`, range)),
    isExternalName(spec) && externalIPs.length > 0 && 'spec.externalIPs is ignored when spec.type is "ExternalName"',
    !isExternalName(spec) && externalName && 'spec.externalName is ignored when spec.type is not "ExternalName"',
  ].filter((text): text is string => Boolean(text));
}

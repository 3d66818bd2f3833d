/** Validates Services. Whether an address or port is free is only known when it is claimed. */
import type { Service, ServiceSpec } from '../../../../api/api-types.js';
import { checkDnsLabel, checkDnsSubdomain, checkQualifiedName, validateLabels } from '../../../../api/names.js';
import { endpointIpCheck, validateBalancerAddresses } from '../../address-rules.js';
import type { Field } from '../../field.js';
import { PROTOCOLS, validateIntOrName, validatePort } from '../../field-rules.js';
import { checkCidr, checkIp } from '../../ip.js';
import {
  HEADLESS,
  isExternal,
  isExternalName,
  isFreeOfFamilies,
  isReachable,
  needsAddress,
  needsHealthPort,
} from './service-defaults.js';

const TYPES = ['ClusterIP', 'ExternalName', 'LoadBalancer', 'NodePort'];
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
  if (isExternalName(spec.value)) {
    spec.at('externalName').mandatory((name) => checkDnsSubdomain(name.replace(/\.$/, '')));
  }
  for (const ip of spec.at('externalIPs').items()) ip.matches(endpointIpCheck(false));
  validatePolicies(spec);
  validateBalancer(spec);
  validateSourceAnnotation(service);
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
    field.at('appProtocol').optional(checkQualifiedName);
    if (nodePort && !isExternal(spec.value)) {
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

function validateAddresses(spec: Field<ServiceSpec>): void {
  const { clusterIP, clusterIPs: addresses = [], type } = spec.value;
  if (isExternalName(spec.value)) {
    for (const property of ['clusterIPs', 'ipFamilies', 'ipFamilyPolicy'] as const) {
      if (spec.value[property]?.length) spec.at(property).forbidden('may not be set for ExternalName services');
    }
    return;
  }
  const { errorCount } = spec;
  const field = spec.at('clusterIPs');
  const [first] = addresses;
  if (!clusterIP) {
    if (addresses.length > 0) field.invalid('must be empty when `clusterIP` is not specified');
  } else if (addresses.length === 0) field.required();
  else if (first !== clusterIP) field.invalid('first value must match `clusterIP`');
  if (first === HEADLESS && isExternal(spec.value)) {
    field.items()[0]!.invalid(`may not be set to 'None' for ${type} services`);
  }
  if (first === HEADLESS && addresses.length > 1) field.invalid("'None' must be the first and only value");
  if (addresses.length > 2) field.invalid('may only hold up to 2 values');
  field.items().forEach((address, i) => {
    if (i > 0 || address.value !== HEADLESS) address.matches(checkIp);
  });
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
  const isSix = (address: string | undefined) => address?.includes(':');
  if (addresses.length > 1 && isSix(addresses[0]) === isSix(addresses[1])) {
    spec.at('clusterIPs').invalid('may specify no more than one IP for each IP family');
  }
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
  for (const address of spec.at('clusterIPs').items()) {
    if (isSix(address.value)) address.invalid('IPv6 is not configured on this cluster', addresses);
  }
}

function validatePolicies(spec: Field<ServiceSpec>): void {
  const policies = ['Cluster', 'Local'];
  const outside = spec.at('externalTrafficPolicy');
  const health = spec.at('healthCheckNodePort');
  if (isReachable(spec.value)) outside.mandatoryOneOf(policies);
  else if (outside.value) outside.invalid('may only be set for externally-accessible services');
  spec.at('internalTrafficPolicy').oneOf(policies);
  spec.at('trafficDistribution').oneOf(['PreferClose']);
  if (!health.value) return;
  if (needsHealthPort(spec.value)) validatePort(health);
  else health.invalid("may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'");
}

function validateBalancer(spec: Field<ServiceSpec>): void {
  const { type, loadBalancerSourceRanges: ranges = [], loadBalancerClass } = spec.value;
  // Kubernetes spells this field so.
  const field = spec.at('loadBalancerSourceRanges').as('spec.LoadBalancerSourceRanges');
  if (type === 'LoadBalancer') {
    spec.at('loadBalancerClass').optional(checkQualifiedName);
    for (const range of field.items()) range.matches((text) => checkCidr(text.trim()));
    return;
  }
  if (ranges.length > 0) field.forbidden(ONLY_BALANCERS);
  if (loadBalancerClass) spec.at('loadBalancerClass').forbidden(ONLY_BALANCERS);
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
    ingress.forbidden("may only be used when `spec.type` is 'LoadBalancer'");
  } else validateBalancerAddresses(ingress);
}

export function warnOfService({ spec }: Service): string[] {
  const { externalIPs = [], externalName } = spec;
  if (isExternalName(spec)) {
    return externalIPs.length > 0 ? ['spec.externalIPs is ignored when spec.type is "ExternalName"'] : [];
  }
  return externalName ? ['spec.externalName is ignored when spec.type is not "ExternalName"'] : [];
}

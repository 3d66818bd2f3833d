/** Validates a pod's spec, in a pod or in a template. */
import type { PodOS, PodSpec, PodTemplateSpec } from '../../../../api/api-types.js';
import {
  checkDnsLabel,
  checkDnsSubdomain,
  checkQualifiedName,
  checkSearchDomain,
  validateAnnotations,
  validateLabels,
} from '../../../../api/names.js';
import type { Field } from '../../field.js';
import { checkIp } from '../../ip.js';
import { validateNotNegative } from '../../quantities.js';
import type { Volumes } from './container-validation.js';
import { validateContainer } from './container-validation.js';
import { validateAffinity, validateTolerations, validateTopologySpread } from './scheduling-validation.js';
import { validatePodSecurityContext } from './security-validation.js';
import { validateVolumes } from './volume-validation.js';

export function validatePodSpec(spec: Field<PodSpec>): void {
  validateContainers(spec, validateVolumes(spec.at('volumes')));
  spec.at('restartPolicy').mandatoryOneOf(['Always', 'OnFailure', 'Never']);
  validateDns(spec);
  validatePodSecurityContext(spec.at('securityContext'));
  if (spec.value.shareProcessNamespace && spec.value.hostPID) {
    spec.at('shareProcessNamespace').invalid('ShareProcessNamespace and HostPID cannot both be enabled');
  }
  spec.at('serviceAccountName').optional(checkDnsSubdomain);
  spec.at('nodeName').optional(checkDnsSubdomain);
  spec.at('hostname').optional(checkDnsLabel);
  spec.at('subdomain').optional(checkDnsLabel);
  spec.at('priorityClassName').optional(checkDnsSubdomain);
  spec.at('runtimeClassName').optional(checkDnsSubdomain);
  spec.at('activeDeadlineSeconds').inRange(1);
  spec.at('preemptionPolicy').oneOf(['Never', 'PreemptLowerPriority']);
  if (spec.value.os) validateOs(spec.at('os').with(spec.value.os));
  spec.at('nodeSelector').run(validateLabels);
  validateTolerations(spec.at('tolerations'));
  validateAffinity(spec.at('affinity'));
  validateTopologySpread(spec.at('topologySpreadConstraints'));
  for (const gate of spec.at('readinessGates').items()) gate.at('conditionType').matches(checkQualifiedName);
  const gates = new Set();
  for (const gate of spec.at('schedulingGates').items()) {
    gate.with(gate.value.name).matches(checkQualifiedName);
    gate.once(gates, gate.value.name);
  }
  for (const [, amount] of spec.at('overhead').entries()) validateNotNegative(amount);
}

function validateOs(os: Field<PodOS>): void {
  if (os.value.name) os.with(os.value.name).oneOf(['linux', 'windows']);
  else os.at('name').required();
}

const ROLES = [
  ['containers', 'container'],
  ['initContainers', 'init'],
  ['ephemeralContainers', 'ephemeral'],
] as const;

function validateContainers(spec: Field<PodSpec>, volumes: Volumes): void {
  const names = new Set();
  spec.at('containers').notEmpty();
  for (const [field, role] of ROLES) {
    for (const container of spec.at(field).items()) {
      validateContainer(container, role, volumes);
      if (container.value.name) container.at('name').once(names);
    }
  }
  for (const container of spec.at('ephemeralContainers').items()) {
    const target = container.at('targetContainerName');
    if (target.value && !spec.value.containers?.some((c) => c.name === target.value)) target.notFound();
  }
  validateHostPorts(spec);
}

/** Host ports must be unique. With hostNetwork they must equal the container's port. */
function validateHostPorts(spec: Field<PodSpec>): void {
  for (const field of ['containers', 'initContainers'] as const) {
    const taken = new Set();
    const containers = spec.at(field).items();
    for (const port of containers.flatMap((container) => container.at('ports').items())) {
      const { hostPort, containerPort, protocol, hostIP = '' } = port.value;
      if (!hostPort) continue;
      if (spec.value.hostNetwork && hostPort !== containerPort) {
        port.at('containerPort').invalid('must match `hostPort` when `hostNetwork` is true');
      }
      if (field === 'containers') port.at('hostPort').once(taken, `${protocol}/${hostIP}/${hostPort}`);
    }
  }
}

const DNS_POLICIES = ['ClusterFirstWithHostNet', 'ClusterFirst', 'Default', 'None'];
const NAMESERVERS_MAX = 3;

function validateDns(spec: Field<PodSpec>): void {
  const config = spec.at('dnsConfig');
  const servers = config.at('nameservers');
  spec.at('dnsPolicy').mandatoryOneOf(DNS_POLICIES);
  if (spec.value.dnsPolicy === 'None') {
    if (config.value) servers.notEmpty('must provide at least one DNS nameserver when `dnsPolicy` is None');
    else config.required('must provide `dnsConfig` when `dnsPolicy` is None');
  }
  if ((servers.value?.length ?? 0) > NAMESERVERS_MAX) {
    servers.invalid(`must not have more than ${NAMESERVERS_MAX} nameservers`);
  }
  for (const ip of servers.items()) ip.matches(checkIp);
  for (const name of config.at('searches').items()) {
    // A trailing dot marks a fully qualified name for resolvers.
    if (name.value !== '.') name.matches((text) => checkSearchDomain(text.replace(/\.$/, '')));
  }
  for (const option of config.at('options').items()) if (!option.value.name) option.required('must not be empty');
  for (const alias of spec.at('hostAliases').items()) {
    alias.at('ip').matches(checkIp);
    for (const name of alias.at('hostnames').items()) name.matches(checkDnsSubdomain);
  }
}

/** Refuses fields of new pods that only an update or a subresource may set. */
export function validateNewPodSpec(spec: Field<PodSpec>): void {
  const { ephemeralContainers, nodeName, schedulingGates } = spec.value;
  if (ephemeralContainers?.length) spec.at('ephemeralContainers').forbidden('cannot be set on create');
  else if (nodeName && schedulingGates?.length) {
    spec.at('nodeName').forbidden('cannot be set until all schedulingGates have been cleared');
  }
}

export function validatePodTemplate(template: Field<PodTemplateSpec>): void {
  const { metadata, spec } = template.value;
  // Kubernetes reports these without `metadata`.
  template.as(`${template.path}.labels`).with(metadata.labels).run(validateLabels);
  template.as(`${template.path}.annotations`).with(metadata.annotations).run(validateAnnotations);
  validatePodSpec(template.at('spec'));
  if (spec.ephemeralContainers?.length) {
    template.at('spec').at('ephemeralContainers').forbidden('ephemeral containers not allowed in pod template');
  }
}

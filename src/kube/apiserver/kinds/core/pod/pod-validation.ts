/** Validates pods and pod templates. */
import type { Pod, PodDNSConfig, PodSpec, PodTemplateSpec } from '../../../../api/api-types.js';
import {
  checkDnsLabel,
  checkDnsSubdomain,
  checkQualifiedName,
  checkSearchDomain,
  validateAnnotations,
  validateLabels,
} from '../../../../api/names.js';
import type { Field } from '../../field.js';
import { each, ifSet, inRange, mandatoryOneOf, matches, optional, struct } from '../../field-rules.js';
import { checkIp } from '../../ip.js';
import { validateContainers } from './container-validation.js';
import { validateOs } from './os-validation.js';
import { MIRROR, validatePodAnnotations, validateProfilesMatch } from './pod-annotations.js';
import { validatePodClaims, validatePodResources, validateResources } from './resource-validation.js';
import { validateAffinity, validateTolerations, validateTopologySpread } from './scheduling-validation.js';
import { validatePodSecurity } from './security-validation.js';
import { validateVolumes } from './volume-validation.js';

const SPEC = struct<PodSpec>({
  restartPolicy: mandatoryOneOf('Always', 'OnFailure', 'Never'),
  dnsPolicy: mandatoryOneOf('ClusterFirstWithHostNet', 'ClusterFirst', 'Default', 'None'),
  nodeSelector: ifSet((selector) => selector.run(validateLabels)),
  affinity: ifSet(validateAffinity),
  readinessGates: each(struct({ conditionType: matches(checkQualifiedName) })),
  schedulingGates(gates) {
    const seen = new Set();
    for (const gate of gates.items()) {
      gate.with(gate.value.name).matches(checkQualifiedName);
      gate.once(seen, gate.value.name);
    }
  },
  topologySpreadConstraints: validateTopologySpread,
  serviceAccountName: optional(checkDnsSubdomain),
  nodeName: optional(checkDnsSubdomain),
  activeDeadlineSeconds: inRange(1),
  hostname: optional(checkDnsLabel),
  subdomain: optional(checkDnsLabel),
  tolerations: validateTolerations,
  hostAliases: each(struct({ ip: matches(checkIp), hostnames: each(matches(checkDnsSubdomain)) })),
  priorityClassName: optional(checkDnsSubdomain),
  runtimeClassName: ifSet(matches(checkDnsSubdomain)),
  preemptionPolicy: ifSet(mandatoryOneOf('PreemptLowerPriority', 'Never')),
  overhead: ifSet((overhead) => validateResources(overhead.with({ limits: overhead.value }))),
});

/** @param pod absent for a template */
function validatePodSpec(spec: Field<PodSpec>, pod?: Pod): void {
  const volumes = validateVolumes(spec.at('volumes'), pod?.metadata.name);
  if (pod?.metadata.annotations?.[MIRROR] === undefined) validatePodClaims(spec.at('resourceClaims'));
  else if (spec.value.resourceClaims) spec.as('[]').forbidden('static pods do not support resource claims');
  validateContainers(spec, volumes, pod !== undefined);
  validatePodResources(spec);
  validatePodSecurity(spec);
  validateDns(spec.at('dnsConfig'), spec.value.dnsPolicy === 'None');
  SPEC(spec);
  validateHostnameOverride(spec);
  validateOs(spec);
}

const HOSTNAME_BYTES_MAX = 64;

function validateHostnameOverride(spec: Field<PodSpec>): void {
  const name = spec.at('hostnameOverride');
  if (name.value === undefined) return;
  for (const other of ['setHostnameAsFQDN', 'hostNetwork'] as const) {
    if (spec.value[other]) name.forbidden(`may not be specified when ${other} is true`);
  }
  if (name.value.length > HOSTNAME_BYTES_MAX) name.tooLong(HOSTNAME_BYTES_MAX);
  name.matches(checkDnsSubdomain);
}

const NAMESERVERS_MAX = 3;
const SEARCHES_MAX = 32;
const SEARCH_BYTES_MAX = 2048;

const DNS_CONFIG = struct<PodDNSConfig>({
  nameservers: ifSet((servers) => {
    if (servers.value.length > NAMESERVERS_MAX)
      servers.invalid(`must not have more than ${NAMESERVERS_MAX} nameservers`);
    for (const ip of servers.items()) ip.matches(checkIp);
  }),
  searches: ifSet((searches) => {
    if (searches.value.length > SEARCHES_MAX) searches.invalid(`must not have more than ${SEARCHES_MAX} search paths`);
    if (Buffer.byteLength(searches.value.join(' ')) > SEARCH_BYTES_MAX) {
      searches.invalid(`must not have more than ${SEARCH_BYTES_MAX} characters (including spaces) in the search list`);
    }
    for (const name of searches.items()) {
      // A trailing dot marks a fully qualified name for resolvers.
      if (name.value !== '.') name.with(name.value.replace(/\.$/, '')).matches(checkSearchDomain);
    }
  }),
  options: each((option) => option.with(option.value.name).mandatory(undefined, 'must not be empty')),
});

/** @param isAll the pod has no other settings of DNS */
function validateDns(config: Field<PodDNSConfig | undefined>, isAll: boolean): void {
  if (!isAll || config.value?.nameservers?.length) DNS_CONFIG(config);
  else if (!config.value) config.required('must provide `dnsConfig` when `dnsPolicy` is None');
  else config.at('nameservers').required('must provide at least one DNS nameserver when `dnsPolicy` is None');
}

export function validatePod(pod: Field<Pod>): void {
  const spec = pod.at('spec');
  validatePodAnnotations(pod.at('metadata').at('annotations'), pod.value);
  validatePodSpec(spec, pod.value);
  if (spec.value.serviceAccountName) return;
  for (const volume of spec.at('volumes').items()) {
    for (const source of volume.at('projected').at('sources').items()) {
      const token = source.at('serviceAccountToken');
      if (token.value) token.forbidden('must not be specified when serviceAccountName is not set');
    }
  }
}

/** Refuses fields of new pods that only an update or a subresource may set. */
export function validateNewPod(pod: Field<Pod>): void {
  const spec = pod.at('spec');
  const { ephemeralContainers, nodeName, schedulingGates } = spec.value;
  if (ephemeralContainers?.length) spec.at('ephemeralContainers').forbidden('cannot be set on create');
  if (nodeName && schedulingGates?.length) {
    spec.at('nodeName').forbidden('cannot be set until all schedulingGates have been cleared');
  }
  validateProfilesMatch(pod);
}

export function validatePodTemplate(template: Field<PodTemplateSpec>): void {
  const { metadata, spec } = template.value;
  // Kubernetes reports these without `metadata`.
  const annotations = template.below('annotations', metadata.annotations);
  template.below('labels', metadata.labels).run(validateLabels);
  annotations.run(validateAnnotations);
  validatePodAnnotations(annotations, template.value);
  validatePodSpec(template.at('spec'));
  validateProfilesMatch(template);
  if (spec.ephemeralContainers?.length) {
    template.at('spec').at('ephemeralContainers').forbidden('ephemeral containers not allowed in pod template');
  }
}

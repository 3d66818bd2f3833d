/** Validates requests, limits and resource claims, of containers and of a whole pod. */

import { getOwn } from '../../../../../base/util/objects/own.js';
import type {
  ContainerResizePolicy,
  PodResourceClaim,
  PodSpec,
  ResourceClaim,
  ResourceRequirements,
} from '../../../../api/api-types.js';
import { checkDnsLabel, checkDnsSubdomain } from '../../../../api/names.js';
import { containersTotal, isPodLevel } from '../../../../api/pod-resources.js';
import { listOf } from '../../../../api/resource-amounts.js';
import type { Field } from '../../field.js';
import type { Rule } from '../../field-rules.js';
import { ifSet, matches, struct } from '../../field-rules.js';
import { compareQuantities, isWhole, nanosOf, validateNotNegative } from '../../quantities.js';
import {
  checkContainerResourceName,
  checkResourceName,
  isExtended,
  isHugePages,
  isNative,
} from '../../resource-names.js';

/** Resources that are counted in whole numbers. */
const WHOLE = [
  'pods',
  'services',
  'services.loadbalancers',
  'services.nodeports',
  'secrets',
  'configmaps',
  'persistentvolumeclaims',
  'replicationcontrollers',
  'resourcequotas',
];

/** Validates which resources may change without a restart of the container. */
export function validateResizePolicy(policies: Field<ContainerResizePolicy[] | undefined>, podPolicy?: string): void {
  const seen = new Set();
  for (const policy of policies.items()) {
    const { resourceName, restartPolicy } = policy.value;
    policy.once(seen, resourceName);
    policies.with(resourceName).mandatoryOneOf(['cpu', 'memory']);
    policies.with(restartPolicy).mandatoryOneOf(['NotRequired', 'RestartContainer']);
    if (podPolicy === 'Never' && restartPolicy !== 'NotRequired') {
      policies.invalid("must be 'NotRequired' when `restartPolicy` is 'Never'", restartPolicy);
    }
  }
}

/** Validates the quantity of any resource. */
export function validateAmount(name: string, quantity: Field<string>): void {
  validateNotNegative(quantity);
  if (!isWhole(quantity.value) && (isExtended(name) || WHOLE.includes(name))) quantity.invalid('must be an integer');
}

function validateHugePages(name: string, quantity: Field<string>): void {
  const page = name.slice('hugepages-'.length);
  if (nanosOf(page) > 0n && isWhole(page) && nanosOf(quantity.value) % nanosOf(page) === 0n) return;
  quantity.invalid(`${quantity.value} is not positive integer multiple of ${name}`);
}

const CONTAINER_NAME = matches(checkContainerResourceName);
const POD_NAME: Rule<string> = (name) => {
  name.matches(checkResourceName);
  if (checkResourceName(name.value).length > 0 || isPodLevel(name.value)) return;
  name.notSupported(['cpu', 'hugepages-', 'memory']);
};

/** Validates resources: requests may not exceed limits. @param claims names of the pod's resource claims */
export function validateResources(
  resources: Field<ResourceRequirements>,
  claims: ReadonlySet<string> = new Set(),
  validateName: Rule<string> = CONTAINER_NAME,
): void {
  const names: string[] = [];
  for (const property of ['limits', 'requests'] as const) {
    for (const [name, quantity] of resources.at(property).entries()) {
      validateName(quantity.with(name));
      validateAmount(name, quantity);
      if (isHugePages(name)) validateHugePages(name, quantity);
      names.push(name);
    }
  }
  const { limits = {}, requests = {} } = resources.value;
  for (const [name, request] of Object.entries(requests)) {
    const limit = getOwn(limits, name);
    const field = resources.at('requests');
    const isExact = !isNative(name) || isHugePages(name);
    if (limit === undefined) {
      if (isExact) resources.at('limits').required('Limit must be set for non overcommitable resources');
    } else if (isExact && compareQuantities(request, limit) !== 0) {
      field.invalid(`must be equal to ${name} limit of ${limit}`, request);
    } else if (compareQuantities(request, limit) > 0) {
      field.invalid(`must be less than or equal to ${name} limit of ${limit}`, request);
    }
  }
  if (names.some(isHugePages) && !names.includes('cpu') && !names.includes('memory')) {
    resources.forbidden('HugePages require cpu or memory');
  }
  if (resources.value.claims) validateUsedClaims(resources.at('claims'), claims);
}

/** A container uses a claim once as a whole, or each of its requests once. */
function validateUsedClaims(used: Field<ResourceClaim[] | undefined>, known: ReadonlySet<string>): void {
  const requests = new Map<string, Set<string>>();
  for (const claim of used.items()) {
    const { name, request = '' } = claim.value;
    if (!name) {
      claim.required();
      continue;
    }
    const before = requests.get(name) ?? new Set();
    if (!before.has('')) claim.at('request').optional(checkDnsLabel);
    if (before.has('') || (request === '' && before.size > 0)) claim.duplicate(name);
    else if (before.has(request)) claim.duplicate(`${name}/${request}`);
    requests.set(name, before.add(request));
    if (known.has(name)) continue;
    const list = known.size === 0 ? ' which is empty' : `: ${[...known].sort().join(', ')}`;
    claim.notFound(name, `must be one of the names in pod.spec.resourceClaims${list}`);
  }
}

const CLAIM_SOURCE = struct<PodResourceClaim>(
  {
    resourceClaimName: ifSet(matches(checkDnsSubdomain)),
    resourceClaimTemplateName: ifSet(matches(checkDnsSubdomain)),
  },
  (claim) => {
    const isNamed = claim.value.resourceClaimName !== undefined;
    if (isNamed !== (claim.value.resourceClaimTemplateName !== undefined)) return;
    if (isNamed) claim.invalid('at most one of `resourceClaimName` or `resourceClaimTemplateName` may be specified');
    else claim.invalid('must specify one of: `resourceClaimName`, `resourceClaimTemplateName`');
  },
);

export function validatePodClaims(claims: Field<PodResourceClaim[] | undefined>): void {
  const names = new Set();
  for (const claim of claims.items()) {
    const name = claim.at('name');
    if (!names.has(name.value)) name.mandatory(checkDnsLabel);
    if (name.value) name.once(names);
    CLAIM_SOURCE(claim);
  }
}

/** Validates `spec.resources`, which must cover the containers. */
export function validatePodResources(spec: Field<PodSpec>): void {
  const { resources: own, resourceClaims = [], os, containers } = spec.value;
  if (!own) return;
  const resources = spec.at('resources').with(own);
  if (os?.name === 'windows') return resources.forbidden('may not be set for a windows pod');
  if (own.claims) resources.at('claims').forbidden('claims may not be set for Resources at pod-level');
  validateResources(resources, new Set(resourceClaims.map(({ name }) => name)), POD_NAME);
  for (const part of ['requests', 'limits'] as const) {
    for (const [name, sum] of Object.entries(listOf(containersTotal(spec.value, part)))) {
      const amount = resources.at(part).entry(name);
      if (amount.value === undefined || (part === 'limits' && !isHugePages(name))) continue;
      if (compareQuantities(sum, amount.value) <= 0) continue;
      amount.invalid(`must be greater than or equal to aggregate container ${part} of ${sum}`);
    }
  }
  for (const container of resources.below('containers', containers).items()) {
    for (const [name, limit] of container.with(container.value.resources.limits).entries()) {
      const most = getOwn(own.limits, name);
      if (most === undefined || compareQuantities(limit.value, most) <= 0) continue;
      limit.below('limits', limit.value).invalid(`must be less than or equal to pod limits of ${most}`);
    }
  }
}

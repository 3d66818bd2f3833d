/** Validates a container's requests and limits. */
import type { ContainerResizePolicy, ResourceRequirements } from '../../../../api/api-types.js';
import { getOwn } from '../../../../api/json-value.js';
import type { Field } from '../../field.js';
import { compareQuantities, isWhole, validateNotNegative } from '../../quantities.js';
import { checkContainerResourceName, isExtended, isHugePages } from '../../resource-names.js';

/** Resources that are counted in whole numbers. */
const WHOLE = [
  'pods',
  'services',
  'secrets',
  'configmaps',
  'persistentvolumeclaims',
  'replicationcontrollers',
  'resourcequotas',
];

/** Validates which resources may change without a restart of the container. */
export function validateResizePolicy(policies: Field<ContainerResizePolicy[] | undefined>): void {
  const seen = new Set();
  for (const policy of policies.items()) {
    const { resourceName, restartPolicy } = policy.value;
    policy.once(seen, resourceName);
    policies.with(resourceName).mandatoryOneOf(['cpu', 'memory']);
    policies.with(restartPolicy).mandatoryOneOf(['NotRequired', 'RestartContainer']);
  }
}

/** Validates the quantity of any resource. */
export function validateAmount(name: string, quantity: Field<string>): void {
  validateNotNegative(quantity);
  if ((isExtended(name) || WHOLE.includes(name)) && !isWhole(quantity.value)) quantity.invalid('must be an integer');
}

/** Validates a container's resources: requests may not exceed limits. */
export function validateResources(resources: Field<ResourceRequirements>): void {
  const names: string[] = [];
  for (const property of ['limits', 'requests'] as const) {
    for (const [name, quantity] of resources.at(property).entries()) {
      quantity.with(name).matches(checkContainerResourceName);
      validateAmount(name, quantity);
      names.push(name);
    }
  }
  const { limits = {}, requests = {} } = resources.value;
  for (const [name, request] of Object.entries(requests)) {
    const limit = getOwn(limits, name);
    const field = resources.at('requests');
    if (limit === undefined) {
      if (isExtended(name)) resources.at('limits').forbidden('Limit must be set for non overcommitable resources');
    } else if (isExtended(name) && compareQuantities(request, limit) !== 0) {
      field.invalid(`must be equal to ${name} limit of ${limit}`, request);
    } else if (compareQuantities(request, limit) > 0) {
      field.invalid(`must be less than or equal to ${name} limit of ${limit}`, request);
    }
  }
  if (names.some(isHugePages) && !names.includes('cpu') && !names.includes('memory')) {
    resources.forbidden('HugePages require cpu or memory');
  }
}

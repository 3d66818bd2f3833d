/** Requests for devices, as claims and their templates have them. */
import type {
  DeviceClaim,
  DeviceClaimConfiguration,
  DeviceConstraint,
  DeviceRequest,
  DeviceSubRequest,
  DeviceToleration,
  ExactDeviceRequest,
  ResourceClaimSpec,
} from '../../../api/api-types.js';
import { checkDnsSubdomain, checkLabelValue, checkQualifiedName } from '../../../api/names.js';
import type { Field } from '../field.js';
import type { Rule, Rules } from '../field-rules.js';
import { all, each, mandatory, mandatoryOneOf, optional, struct } from '../field-rules.js';
import {
  byName,
  drop,
  ITEMS_MAX,
  LABEL,
  list,
  OPAQUE,
  set,
  TAINT_EFFECTS,
  validateAttributeName,
} from './device-rules.js';
import { SELECTORS } from './device-selector.js';

const ALTERNATIVES_MAX = 8;

type Wish = ExactDeviceRequest | DeviceSubRequest;

function wishesOf({ devices }: ResourceClaimSpec): Wish[] {
  return (devices.requests ?? []).flatMap(({ exactly, firstAvailable = [] }) =>
    exactly === undefined ? firstAvailable : [exactly, ...firstAvailable],
  );
}

export function setClaimDefaults(spec: ResourceClaimSpec): void {
  for (const wish of wishesOf(spec)) {
    wish.allocationMode ||= 'ExactCount';
    if (wish.allocationMode === 'ExactCount') wish.count ||= 1;
  }
}

export const prepareClaim = (spec: ResourceClaimSpec): void => drop(wishesOf(spec), 'derivedAttributes');

export const TOLERATION = struct<DeviceToleration>(
  {
    key: optional(checkQualifiedName),
    operator: mandatoryOneOf('Equal', 'Exists'),
    effect: (effect) => effect.oneOf(TAINT_EFFECTS),
  },
  (toleration) => {
    const { operator, value } = toleration.value;
    if (operator === 'Equal') toleration.at('value').matches(checkLabelValue);
    if (operator === 'Exists' && value) toleration.at('value').invalid('must be empty for operator `Exists`');
  },
);

const WISH_FIELDS: Rules<ExactDeviceRequest> = {
  deviceClassName: mandatory(checkDnsSubdomain),
  selectors: SELECTORS,
  allocationMode: (mode) => mode.oneOf(['All', 'ExactCount']),
  tolerations: each(TOLERATION),
};

const WISH = struct<ExactDeviceRequest>(WISH_FIELDS, (wish) => {
  const { allocationMode: mode, count = 0 } = wish.value;
  if (mode === 'All' && count) wish.at('count').invalid("must not be specified when allocationMode is 'All'");
  if (mode === 'ExactCount' && count <= 0) wish.at('count').invalid('must be greater than zero');
});

const ALTERNATIVES = set(ALTERNATIVES_MAX, all<DeviceSubRequest>(struct({ name: LABEL }), WISH), byName);

const REQUEST = struct<DeviceRequest>({ name: LABEL }, (request) => {
  const { exactly, firstAvailable } = request.value;
  const why = 'exactly one of `exactly` or `firstAvailable` is required';
  if (exactly && firstAvailable?.length) request.invalid(`${why}, but multiple fields are set`, null);
  else if (exactly) WISH(request.at('exactly'));
  else if (firstAvailable?.length) ALTERNATIVES(request.at('firstAvailable'));
  else request.required(why);
});

/** Makes the rule of references to the requests of a claim: `gpu`, `gpu/large`. */
export function requestReference({ requests = [] }: DeviceClaim): Rule<string> {
  const known = new Set<string>();
  for (const { name, firstAvailable = [] } of requests ?? []) {
    known.add(name);
    for (const alternative of firstAvailable) known.add(`${name}/${alternative.name}`);
  }
  return (reference) => {
    const parts = reference.value.split('/');
    if (parts.length <= 2) for (const part of parts) LABEL(reference.with(part));
    if (parts.length <= 2 && known.has(reference.value)) return;
    reference.invalid(
      "must be the name of a request in the claim or the name of a request and a subrequest separated by '/'",
    );
  };
}

function validateConstraint(constraint: Field<DeviceConstraint>): void {
  const given = [constraint.at('matchAttribute'), constraint.at('distinctAttribute')].filter(
    ({ value }) => value !== undefined,
  );
  if (given.length === 0) constraint.required('exactly one of `matchAttribute` or `distinctAttribute` is required');
  for (const attribute of given as Field<string>[]) {
    validateAttributeName(attribute);
    if (attribute.value.includes('/')) continue;
    attribute.invalid('a fully qualified name must be a domain and a name separated by a slash');
  }
}

export function validateClaimSpec(spec: Field<ResourceClaimSpec>): void {
  const requests = set(ITEMS_MAX, requestReference(spec.value.devices));
  struct<DeviceClaim>({
    requests: set<DeviceRequest>(ITEMS_MAX, REQUEST, byName),
    constraints: list<DeviceConstraint>(ITEMS_MAX, struct({ requests }, validateConstraint)),
    config: list(ITEMS_MAX, struct<DeviceClaimConfiguration>({ requests, opaque: OPAQUE })),
  })(spec.at('devices'));
}

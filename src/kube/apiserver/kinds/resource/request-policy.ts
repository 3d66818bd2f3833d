/** Validates the amounts in which claims may take a share of a device's capacity. */
import type { CapacityRequestPolicyRange, DeviceCapacity } from '../../../api/api-types.js';
import type { Field } from '../field.js';
import { nanosOf } from '../quantities.js';
import { set } from './device-rules.js';

const VALUES_MAX = 10;
const UNIT = 1_000_000_000n;

/** Shares are counted in whole units, to which an amount is rounded up. */
const unitsOf = (text: string | undefined): bigint => (nanosOf(text) + UNIT - 1n) / UNIT;

export function validateRequestPolicy(capacity: Field<DeviceCapacity>): void {
  const policy = capacity.at('requestPolicy');
  const { default: usual, validValues, validRange } = policy.value ?? {};
  if (validValues && validRange) policy.forbidden('cannot specify "validValues" and "validRange" at the same time');
  else if (!validValues && !validRange) return;
  else if (usual === undefined)
    policy.at('default').required(`required when ${validValues ? 'validValues' : 'validRange'} is defined`);
  else if (validRange) validateRange(policy.at('validRange').with(validRange), usual, capacity.value.value);
  else validateValues(policy.at('validValues'), usual, capacity.value.value);
}

function validateValues(values: Field<string[] | undefined>, usual: string, capacity: string): void {
  const amounts = values.value!.map((text) => nanosOf(text));
  for (const [i, value] of values.items().entries()) {
    if (i > 0 && amounts[i - 1]! > amounts[i]!) value.invalid('values must be sorted in ascending order');
  }
  const fits = (value: Field<string>) =>
    nanosOf(value.value) > nanosOf(capacity) && value.invalid(`option is larger than capacity value: ${capacity}`);
  set<string>(VALUES_MAX, fits, (text) => String(unitsOf(text)))(values);
  if (amounts.length <= VALUES_MAX && amounts.includes(nanosOf(usual))) return;
  values.invalid('default value is not valid according to the requestPolicy', usual);
}

function validateRange(range: Field<CapacityRequestPolicyRange>, usualText: string, capacityText: string): void {
  const [min, max, step, usual] = [
    range.at('min'),
    range.at('max'),
    range.at('step'),
    range.below('default', usualText),
  ];
  if (!min.value) return min.required('required when validRange is defined');
  const of = ({ value }: Field<string | undefined>) => nanosOf(value);
  const capacity = nanosOf(capacityText);
  const given = [usual, min, max, step].filter(({ value }) => value !== undefined);
  if (of(min) > capacity) min.invalid(`min is larger than capacity value: ${capacityText}`);
  if (of(usual) < of(min)) usual.invalid(`default is less than min: ${min.value}`);
  if (max.value !== undefined) {
    if (of(min) > of(max)) max.invalid(`min is larger than max: ${max.value}`, min.value);
    if (of(max) > capacity) max.invalid(`max is larger than capacity value: ${capacityText}`);
    if (of(usual) > of(max)) usual.invalid(`default is more than max: ${max.value}`);
  }
  if (step.value === undefined) return;
  if (of(step) <= 0n) return step.invalid('must be greater than zero');
  if (of(min) + of(step) > capacity) step.invalid(`one step is larger than capacity value: ${capacityText}`);
  const negative = given.filter((amount) => of(amount) < 0n);
  for (const amount of negative) amount.invalid('must be greater than or equal to 0');
  for (const amount of negative.length > 0 ? [] : [usual, max]) {
    if (amount.value === undefined || (unitsOf(amount.value) - unitsOf(min.value)) % unitsOf(step.value) === 0n)
      continue;
    step.invalid(`value is not a multiple of a given step (${step.value}) from (${min.value})`, amount.value);
  }
}

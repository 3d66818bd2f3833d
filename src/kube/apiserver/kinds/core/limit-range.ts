import { randomUUID } from 'node:crypto';
import { getOwn } from '../../../../base/util/objects/own.js';
import type { LimitRange, LimitRangeItem } from '../../../api/api-types.js';
import { checkQualifiedName } from '../../../api/names.js';
import { CREATED_AT, NAME } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { compareQuantities, nanosOf } from '../quantities.js';
import { checkContainerResourceName, checkResourceName, isExtended, isHugePages } from '../resource-names.js';

/**
 * Sets the missing defaults of a container's limits from `max`, and of its requests from the limits, then from `min`.
 */
function setItemDefaults(item: LimitRangeItem): void {
  const fill = (field: 'default' | 'defaultRequest', amounts: Readonly<Record<string, string>> = {}) => {
    if (Object.keys(amounts).length > 0) item[field] = { ...amounts, ...item[field] };
  };
  if (item.type !== 'Container') return;
  fill('default', item.max);
  fill('defaultRequest', item.default);
  fill('defaultRequest', item.min);
}

/**
 * Pairs of which the first may not be larger: fields, their names in the error, and the one whose path and value
 * it reports.
 */
const ORDER = [
  ['min', 'max', 'min value', 'max value', 'min', 'min'],
  ['min', 'defaultRequest', 'min value', 'default request value', 'defaultRequest', 'defaultRequest'],
  ['defaultRequest', 'max', 'default request value', 'max value', 'defaultRequest', 'defaultRequest'],
  ['defaultRequest', 'default', 'default request value', 'default limit value', 'defaultRequest', 'defaultRequest'],
  ['min', 'default', 'min value', 'default value', 'default', 'min'],
  ['default', 'max', 'default value', 'max value', 'default', 'max'],
] as const;
const FIELDS = ['max', 'min', 'default', 'defaultRequest', 'maxLimitRequestRatio'] as const;

function validateOrder(item: Field<LimitRangeItem>, name: string): void {
  const { value } = item;
  for (const [lower, higher, less, more, at, told] of ORDER) {
    const [a, b] = [getOwn(value[lower], name), getOwn(value[higher], name)];
    if (a === undefined || b === undefined || compareQuantities(a, b) <= 0) continue;
    item.at(at).entry(name).invalid(`${less} ${a} is greater than ${more} ${b}`, value[told]?.[name]);
  }
}

function validateRatio({ min, max }: LimitRangeItem, name: string, ratio: Field<string | undefined>): void {
  if (ratio.value === undefined) return;
  if (compareQuantities(ratio.value, '1') < 0) return ratio.invalid(`ratio ${ratio.value} is less than 1`);
  const least = Number(nanosOf(getOwn(min, name)));
  if (getOwn(min, name) === undefined || getOwn(max, name) === undefined) return;
  const most = Number(nanosOf(getOwn(max, name))) / least;
  if (!(Number(nanosOf(ratio.value)) / 1e9 > most)) return;
  ratio.invalid(`ratio ${ratio.value} is greater than max/min = ${most.toFixed(6)}`);
}

function checkType(type: string): string[] {
  const wrong = checkQualifiedName(type);
  if (wrong.length > 0 || type.includes('/') || ['Container', 'PersistentVolumeClaim', 'Pod'].includes(type))
    return wrong;
  return ['must be a standard limit type or fully qualified'];
}

function validateItem(item: Field<LimitRangeItem>): void {
  const { type, min, max } = item.value;
  const names = new Set<string>();
  item.at('type').matches(checkType);
  const checkName = type === 'Pod' || type === 'Container' ? checkContainerResourceName : checkResourceName;
  const { default: _, defaultRequest: __, ...withoutDefaults } = item.value;
  const counted = item.with<LimitRangeItem>(type === 'Pod' ? withoutDefaults : item.value);
  for (const field of FIELDS) {
    if (item.value[field] !== counted.value[field])
      item.at(field).forbidden("may not be specified when `type` is 'Pod'");
    for (const [name, amount] of counted.at(field).entries()) {
      names.add(name);
      amount.with(name).matches(checkName);
    }
  }
  if (type === 'PersistentVolumeClaim' && !min?.storage && !max?.storage) {
    const why = 'either minimum or maximum storage value is required, but neither was provided';
    item.as(`${item.path}.limits`).required(why);
  }
  for (const name of names) {
    validateOrder(counted, name);
    const [limit, request] = [counted.at('default').entry(name), counted.at('defaultRequest').entry(name)];
    if (
      (isExtended(name) || isHugePages(name)) &&
      limit.value &&
      request.value &&
      compareQuantities(limit.value, request.value) !== 0
    ) {
      request.invalid(`default value ${limit.value} must equal to defaultRequest value ${request.value} in ${name}`);
    }
    validateRatio(item.value, name, item.at('maxLimitRequestRatio').entry(name));
  }
}

export const limitRangeKind = defineKind<LimitRange>({
  kind: 'LimitRange',
  shortNames: ['limits'],
  allowCreateOnUpdate: true,
  setDefaults({ spec }) {
    for (const item of spec.limits ?? []) setItemDefaults(item);
  },
  prepareForCreate({ metadata }) {
    metadata.name ||= randomUUID();
  },
  validate(object) {
    const types = new Set();
    for (const item of object.at('spec').at('limits').items()) {
      item.at('type').once(types);
      validateItem(item);
    }
  },
  columns: [NAME, CREATED_AT],
});

import { getOwn } from '../../../../base/util/objects/own.js';
import type { ConfigMap, Secret } from '../../../api/api-types.js';
import { equalJson } from '../../../api/json-value.js';
import { AGE, NAME, text } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { checkConfigKey } from '../field-rules.js';

/** Limit of all values together, since the store's limit is little more. */
export const DATA_BYTES_MAX = 1024 * 1024;

const sizeOf = (data: object = {}) => Object.keys(data).length;

export const configMapKind = defineKind<ConfigMap>({
  kind: 'ConfigMap',
  shortNames: ['cm'],
  validate(object) {
    const { binaryData = {} } = object.value;
    let bytes = 0;
    for (const [key, text] of object.at('data').entries()) {
      text.with(key).matches(checkConfigKey);
      if (getOwn(binaryData, key) !== undefined) text.invalid('duplicate of key present in binaryData', key);
      bytes += Buffer.byteLength(text.value);
    }
    for (const [key, data] of object.at('binaryData').entries()) {
      data.with(key).matches(checkConfigKey);
      bytes += Buffer.byteLength(data.value, 'base64');
    }
    if (bytes > DATA_BYTES_MAX) object.as('[]').tooLong(DATA_BYTES_MAX);
  },
  validateUpdate: (object, old) => validateFrozen(object, old, ['data', 'binaryData']),
  columns: [
    NAME,
    text('Data', 'How many entries it has.', ({ data, binaryData }) => String(sizeOf(data) + sizeOf(binaryData))),
    AGE,
  ],
});

/** Refuses changes of a ConfigMap or Secret with `immutable: true`. */
export function validateFrozen<T extends ConfigMap | Secret>(
  object: Field<T>,
  old: T,
  fields: readonly (keyof T & string)[],
): void {
  if (!old.immutable) return;
  const why = 'field is immutable when `immutable` is set';
  if (!object.value.immutable) object.as('immutable').forbidden(why);
  for (const field of fields) {
    if (!equalJson(object.value[field] ?? {}, old[field] ?? {})) object.as(field).forbidden(why);
  }
}

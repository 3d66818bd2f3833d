/** Paths by which rules and selectable fields name a field: `.spec.size`, `.labels['a.b']`. */

import { getOwn } from '../../../base/util/objects/own.js';
import type { JSONSchemaProps } from '../../api/api-types.js';
import { isJsonObject } from '../../api/json-value.js';

const STEP = /\.([^.[\]'][^.[\]]*)|\['((?:[^'\\]|\\[abfnrtv'\\])*)'\]/gy;

export interface FoundField {
  /** As errors show it: `spec.size`, `labels[a.b]`. */
  readonly path: string;
  readonly schema: JSONSchemaProps;
}

/** @returns what is wrong if the schema has no such field */
export function fieldAt(root: JSONSchemaProps, text: string): FoundField | string {
  let [schema, path, length] = [root, '', 0];
  for (const [step, plain, quoted = ''] of text.matchAll(STEP)) {
    const name = plain ?? quoted.replace(/\\(['\\])/g, '$1');
    const { properties, additionalProperties: values } = schema;
    const inner = properties ? getOwn(properties, name) : values === true ? {} : values;
    if (!isJsonObject(inner)) return 'does not refer to a valid field';
    path += properties ? `.${name}` : `[${name}]`;
    schema = inner;
    length += step.length;
  }
  if (length === text.length) return { path: path.replace(/^\./, ''), schema };
  return text[length] === '.' ? 'unexpected end of JSON path' : `expected [ or . but got: ${text.slice(length)}`;
}

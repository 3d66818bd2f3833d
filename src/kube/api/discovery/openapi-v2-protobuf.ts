/** Encodes an OpenAPI v2 document as protobuf, which kubectl asks for. Field numbers: openapi.v2 of Google's gnostic. */

import { varints } from '../../../base/util/bytes/varint.js';
import { getOwn } from '../../../base/util/objects/own.js';
import { jsonText } from '../encoding/whole-json.js';
import type { JsonObject, JsonValue } from '../object.js';

/** Encodes the content of a length-delimited field. */
type Encode = (value: JsonValue) => Buffer;
type Scalar = 'bool' | 'int' | 'double';
/** An array is a repeated field. */
type Field = readonly [number: number, type: Encode | Scalar];
type Fields = Readonly<Record<string, Field>>;

const delimited = (number: number, content: Buffer): Buffer[] => [varints(number * 8 + 2, content.length), content];

function encodeField([number, type]: Field, value: JsonValue): Buffer[] {
  if (typeof type === 'function') return delimited(number, type(value));
  if (type === 'double') {
    const double = Buffer.alloc(8);
    double.writeDoubleLE(Number(value));
    return [varints(number * 8 + 1), double];
  }
  return [varints(number * 8, Math.max(0, Number(value)))];
}

/** @param extensions number of the protobuf field that holds the `x-` properties, 0 for none */
function message(fields: () => Fields, extensions = 0): Encode {
  return (value) => {
    const parts: Buffer[] = [];
    for (const [name, property] of Object.entries(value as JsonObject)) {
      const field =
        getOwn(fields(), name) ??
        (name.startsWith('x-') && extensions > 0 ? ([extensions, named(any)] as const) : null);
      if (field === null || property === undefined || property === false) continue;
      const values =
        getOwn(fields(), name) === undefined ? [[name, property]] : Array.isArray(property) ? property : [property];
      for (const one of values) parts.push(...encodeField(field, one));
    }
    return Buffer.concat(parts);
  };
}

const text: Encode = (value) => Buffer.from(String(value));
/** A value that the schema does not bound is sent as YAML, which JSON is. */
const any: Encode = (value) => Buffer.concat(delimited(2, Buffer.from(jsonText(value))));
/** A pair of a name and a value. */
const named =
  (encode: Encode): Encode =>
  (pair) => {
    const [name, value] = pair as [string, JsonValue];
    return Buffer.concat([...delimited(1, text(name)), ...delimited(2, encode(value))]);
  };
/** An object whose fields are pairs in a repeated field. */
const pairs =
  (number: number, encode: Encode): Encode =>
  (value) =>
    Buffer.concat(
      Object.entries(value as JsonObject).flatMap((pair) => delimited(number, named(encode)(pair as JsonValue[]))),
    );
/** A message with one field. */
const within =
  (number: number, encode: Encode): Encode =>
  (value) =>
    Buffer.concat(delimited(number, encode(value)));
/** Texts in the repeated field 1. */
const texts: Encode = (value) => Buffer.concat([value].flat().flatMap((one) => delimited(1, text(one!))));

const schema: Encode = message(() => SCHEMA, 31);
const SCHEMA: Fields = {
  $ref: [1, text],
  format: [2, text],
  title: [3, text],
  description: [4, text],
  default: [5, any],
  multipleOf: [6, 'double'],
  maximum: [7, 'double'],
  exclusiveMaximum: [8, 'bool'],
  minimum: [9, 'double'],
  exclusiveMinimum: [10, 'bool'],
  maxLength: [11, 'int'],
  minLength: [12, 'int'],
  pattern: [13, text],
  maxItems: [14, 'int'],
  minItems: [15, 'int'],
  uniqueItems: [16, 'bool'],
  maxProperties: [17, 'int'],
  minProperties: [18, 'int'],
  required: [19, text],
  enum: [20, any],
  additionalProperties: [21, (value) => (value === true ? Buffer.from([16, 1]) : within(1, schema)(value))],
  type: [22, texts],
  items: [23, within(1, schema)],
  properties: [25, pairs(1, schema)],
};

const BODY: Fields = {
  description: [1, text],
  name: [2, text],
  in: [3, text],
  required: [4, 'bool'],
  schema: [5, schema],
};
const IN_PATH: Fields = {
  required: [1, 'bool'],
  in: [2, text],
  description: [3, text],
  name: [4, text],
  type: [5, text],
  uniqueItems: [19, 'bool'],
};
const IN_QUERY: Fields = { ...IN_PATH, type: [6, text], uniqueItems: [20, 'bool'] };

const body = message(() => BODY);
const inPath = message(() => IN_PATH);
const inQuery = message(() => IN_QUERY);

/** ParametersItem 1, Parameter 1 (body) or 2 (others), and there 3 (query) or 4 (path). */
const parameter: Encode = (value) => {
  const { in: place } = value as JsonObject;
  if (place === 'body') return within(1, within(1, body))(value);
  return within(1, within(2, place === 'path' ? within(4, inPath) : within(3, inQuery)))(value);
};

const response = message(() => ({ description: [1, text], schema: [2, within(1, schema)] }));
const operation = message(
  () => ({
    tags: [1, text],
    description: [3, text],
    operationId: [5, text],
    produces: [6, text],
    consumes: [7, text],
    parameters: [8, parameter],
    responses: [9, pairs(1, within(1, response))],
  }),
  13,
);
const pathItem = message(() => ({
  get: [2, operation],
  put: [3, operation],
  post: [4, operation],
  delete: [5, operation],
  patch: [8, operation],
  parameters: [9, parameter],
}));

export const encodeV2: Encode = message(() => ({
  swagger: [1, text],
  info: [2, message(() => ({ title: [1, text], version: [2, text] }))],
  paths: [8, pairs(2, pathItem)],
  definitions: [9, pairs(1, schema)],
}));

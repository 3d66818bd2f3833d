/** The value `self` of the expressions in this folder's tables, and its schema. */
import { readFileSync } from 'node:fs';
import type { JSONSchemaProps } from '../../../../src/kube/api/api-types.js';
import type { JsonObject } from '../../../../src/kube/api/object.js';

const array = (items: JsonObject, more: JsonObject = {}): JsonObject => ({
  type: 'array',
  maxItems: 17,
  items,
  ...more,
});
const text = { type: 'string', maxLength: 33 };
const integer = { type: 'integer' };
export const SCHEMA: JSONSchemaProps = {
  type: 'object',
  properties: {
    i: integer,
    n: { type: 'number' },
    s: text,
    b: { type: 'boolean' },
    list: array(integer),
    names: array(text),
    set: array(text, { 'x-kubernetes-list-type': 'set' }),
    items: array(
      {
        type: 'object',
        required: ['name'],
        properties: { name: text, port: integer, tags: array(text, { maxItems: 5 }) },
      },
      { 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['name'] },
    ),
    map: { type: 'object', maxProperties: 9, additionalProperties: text },
    obj: { type: 'object', properties: { x: integer, 'y-z': text, namespace: text, in: integer } },
    port: { 'x-kubernetes-int-or-string': true },
    date: { type: 'string', format: 'date' },
    time: { type: 'string', format: 'date-time' },
    dur: { type: 'string', format: 'duration' },
    bytes: { type: 'string', format: 'byte' },
    maybe: { type: 'string', nullable: true },
    gone: text,
    long: { type: 'string' },
    color: { type: 'string', enum: ['red', 'a color with a long name'] },
    many: {
      type: 'array',
      items: { type: 'object', required: ['name', 'on'], properties: { name: text, on: { type: 'boolean' } } },
    },
    table: { type: 'object', additionalProperties: integer },
    deep: { type: 'object', properties: { map: { type: 'object', maxProperties: 7, additionalProperties: text } } },
    other: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
    free: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  },
};
export const SELF: JsonObject = {
  i: 5,
  n: 2.5,
  s: 'héllo wörld',
  b: true,
  list: [3, 1, 2, 3],
  names: ['a', 'b', 'c'],
  set: ['x', 'y'],
  items: [
    { name: 'http', port: 80 },
    { name: 'https', port: 443 },
  ],
  map: { k: 'v', 'long-key': 'w' },
  obj: { x: 1, 'y-z': 'q', namespace: 'ns', in: 4 },
  port: 'http',
  date: '2024-02-29',
  time: '2024-02-29T10:11:12.5Z',
  dur: '1h30m',
  bytes: 'aGVsbG8=',
  maybe: null,
  free: { a: 1 },
  other: { a: 2 },
};

/** Lines of a table, without the answers after their arrows. */
export function tableOf(file: URL | string): { text: string; questions: string[] } {
  const text = readFileSync(file, 'utf8').trimEnd();
  return { text, questions: text.split('\n').map((line) => line.slice(0, line.lastIndexOf(' => '))) };
}

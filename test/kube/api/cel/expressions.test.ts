import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import {
  CompileError,
  compile,
  declaredType,
  evaluate,
  Failure,
  fromJson,
} from '../../../../src/kube/api/cel/index.js';
import type { JsonObject } from '../../../../src/kube/api/object.js';
import { customSchema } from '../../../../src/kube/apiserver/crd/custom-schema.js';
import { shown } from './shown.js';

const array = (items: JsonObject, more: JsonObject = {}): JsonObject => ({ type: 'array', items, ...more });
const text = { type: 'string' };
const integer = { type: 'integer' };
const schema = customSchema({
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
      { type: 'object', required: ['name'], properties: { name: text, port: integer } },
      { 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['name'] },
    ),
    map: { type: 'object', additionalProperties: text },
    obj: { type: 'object', properties: { x: integer, 'y-z': text, namespace: text, in: integer } },
    port: { 'x-kubernetes-int-or-string': true },
    date: { type: 'string', format: 'date' },
    time: { type: 'string', format: 'date-time' },
    dur: { type: 'string', format: 'duration' },
    bytes: { type: 'string', format: 'byte' },
    maybe: { type: 'string', nullable: true },
    gone: text,
    free: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  },
});
const type = declaredType(schema, 'selfType')!;
const self = fromJson(
  {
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
  },
  type,
);

/** Result as expressions.txt has it: errors of the text begin with their line and column. */
async function resultOf(expression: string): Promise<string> {
  try {
    const { value } = await evaluate(compile(expression, new Map([['self', type]])), () => self);
    return value instanceof Failure ? `error ${value.message}` : shown(value);
  } catch (error) {
    if (!(error instanceof CompileError)) throw error;
    return `error ${error.message.split('\n')[0]!.replace('ERROR: <input>:', '')}`;
  }
}

test('CEL expressions have the same results as in kube-apiserver 1.33', async () => {
  const lines = readFileSync(new URL('expressions.txt', import.meta.url), 'utf8')
    .trim()
    .split('\n');
  const seen = lines.map(async (line) => {
    const expression = line.slice(0, line.lastIndexOf(' => '));
    return `${expression} => ${await resultOf(expression.trimEnd())}`;
  });
  expect((await Promise.all(seen)).join('\n')).toBe(lines.join('\n'));
});

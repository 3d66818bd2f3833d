import { expect, test } from 'vitest';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { Form } from '../../../../src/kube/apiserver/registry/encoded-object.js';
import { EncodedObject, jsonOf } from '../../../../src/kube/apiserver/registry/encoded-object.js';

function read(object: EncodedObject, form: Form): unknown {
  const target = Buffer.alloc(object.bytesMax);
  return JSON.parse(target.toString('utf8', 0, object.copyTo(target, 0, form)));
}

test.each<[string, KubeObject]>([
  ['an object', { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a' }, spec: { containers: [] } }],
  [
    'text that looks like the start of an object',
    {
      apiVersion: 'v1',
      kind: 'X',
      metadata: { annotations: { a: '{"metadata":{"name":"ü"', b: '}\\"}\\' } },
      data: { metadata: {} },
    },
  ],
  ['a type that needs escapes', { apiVersion: 'é/"v1"', kind: '"metadata":{', metadata: { name: '\u2028€' } }],
  ['no metadata', { apiVersion: 'v1', kind: 'X', metadata: {} }],
])('%s is sent as it was written, with its resourceVersion', (_, object) => {
  const whole = { ...object, metadata: { ...object.metadata, resourceVersion: '9007199254740991' } };
  const encoded = EncodedObject.of(whole);
  const { apiVersion: _a, kind: _k, ...untyped } = whole;
  expect(JSON.parse(encoded.json.toString())).toEqual(whole);
  expect(read(encoded, 'untyped')).toEqual(untyped);
  const partial = { kind: 'PartialObjectMetadata', apiVersion: 'meta.k8s.io/v1', metadata: whole.metadata };
  expect(read(encoded, 'metadata')).toEqual(partial);
  expect(String(jsonOf(whole))).toBe(encoded.json.toString());
  expect(encoded.object).toBe(whole);
  const deleted = encoded.at(7);
  expect(deleted.object).toEqual({ ...whole, metadata: { ...whole.metadata, resourceVersion: '7' } });
  expect(JSON.parse(deleted.json.toString())).toEqual(deleted.object);
});

test('selectors see the fields of the readers that ask', () => {
  const object = { apiVersion: 'v1', kind: 'X', metadata: { name: 'a', labels: { b: 'c' } }, spec: { size: 3 } };
  const encoded = EncodedObject.of(object);
  expect(encoded.labels).toEqual({ b: 'c' });
  expect(encoded.fields(undefined)).toEqual({ 'metadata.name': 'a', 'metadata.namespace': '' });
  expect(encoded.fields({ 'spec.size': ({ spec }) => String(spec.size) })).toMatchObject({ 'spec.size': '3' });
});

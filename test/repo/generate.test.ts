/** The generator of the Kubernetes type tables, on Go text of our own. CI runs it on the real modules. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root } from './house.js';

const { parseGoFile } = await import(join(root, 'scripts/generate/go-types.mjs'));
const { readMessages } = await import(join(root, 'scripts/generate/kube-tables.mjs'));

const PACKAGE = 'example.test/toys/v1';

/** Struct tags are written in single quotes here. */
function messagesOf(go: string): Record<string, unknown> {
  return Object.fromEntries(readMessages([PACKAGE], () => parseGoFile(go.replaceAll("'", '`'))));
}

test('Go struct tags and markers become the marks of a type table', () => {
  const go = `
import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

type Color string

// +structType=atomic
type Wheel struct{}

type Toy struct {
	metav1.TypeMeta 'json:",inline"'
	// A sentence that must not be copied.
	// +optional
	Color Color 'json:"color" protobuf:"bytes,1,opt,name=color"'
	// +listType=map
	// +listMapKey=axle
	// +listMapKey=side
	Wheels []Wheel 'json:"wheels,omitempty" patchStrategy:"merge,retainKeys" patchMergeKey:"axle" protobuf:"bytes,3,rep,name=wheels"'
	// +listType=set
	Tags []string 'json:"tags" patchStrategy:"merge" protobuf:"bytes,4,rep,name=tags"'
	// +mapType=atomic
	Parts map[Color][]byte 'json:"parts,omitempty" protobuf:"bytes,5,rep,name=parts"'
	Sold *metav1.Time 'json:"sold,omitempty" protobuf:"bytes,6,opt,name=sold"'
	Wheel 'json:",inline" protobuf:"bytes,7,req"'
}

type ToyList struct {
	Items []Toy 'json:"items" protobuf:"bytes,2,rep,name=items"'
}
`;
  const fields = [
    '1 color s!~',
    '3 wheels Wheel*@axle@rk#axle+side',
    '4 tags s*!@=#set',
    '5 parts {s,y}#atomic',
    '6 sold meta.v1/Time?',
    '7 wheel Wheel^',
  ];
  expect(messagesOf(go)).toEqual({
    'toys.v1/Wheel': { atomic: true, fields: [] },
    'toys.v1/Toy': { atomic: false, fields },
  });
});

test.each([
  [`Size int32 'json:"size"'`, 'toys.v1/Toy: a field int32 lacks its struct tags'],
  [`Size int8 'json:"size" protobuf:"varint,1,opt,name=size"'`, 'the Go type int8'],
])('the generator of type tables refuses the Go field %s', (field, message) => {
  expect(() => messagesOf(`type Toy struct {\n\t${field}\n}\n`)).toThrow(message);
});

test('npm run generate says that the Kubernetes tables need Go where it is missing', () => {
  const args = [join(root, 'scripts/generate.mjs'), '--check', 'kube-tables'];
  const { status, stderr } = spawnSync(process.execPath, args, { env: { PATH: '' }, encoding: 'utf8' });
  expect(stderr).toContain('"go" is not on PATH');
  expect(status).toBe(1);
});

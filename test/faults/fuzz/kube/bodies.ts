/** Bodies of requests in JSON, YAML and protobuf, from their bytes to the object that would be stored. */
import assert from 'node:assert';
import { stringify } from 'yaml';
import { ApiError } from '../../../../src/kube/api/api-error.js';
import { acceptObject, decodeBody } from '../../../../src/kube/api/encoding/accept.js';
import { parseJsonText, TextError } from '../../../../src/kube/api/encoding/json-text.js';
import { jsonText } from '../../../../src/kube/api/encoding/whole-json.js';
import { invalidObject } from '../../../../src/kube/api/field-error.js';
import { equalJson } from '../../../../src/kube/api/json-value.js';
import { validateMetadata } from '../../../../src/kube/api/metadata-validation.js';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import { trackUpdate } from '../../../../src/kube/api/patch/apply/managed-fields.js';
import type { Kind } from '../../../../src/kube/apiserver/kinds/kind.js';
import { metadataRules } from '../../../../src/kube/apiserver/rest/metadata-rules.js';
import { runSync } from '../../../../src/kube/util/turn.js';
import { encodeBody } from '../../../kube/api/encoding/protobuf-encoder.js';
import type { FuzzTarget } from '../target.js';
import type { Draw } from './draw.js';
import { declared, drawn } from './draw.js';
import { kindFor, kindNamedBy, objectFor } from './objects.js';

export const NOW = '2026-07-01T12:00:00Z';
export const JSON_WORDS = [
  ...['null', '{}', '[]', '1e999', '-0', '9223372036854775807', '1234567890123456789', '"\\ud800"'],
  ...['"__proto__":{},', '"constructor":1,', '{"toString":1}', '"a":1,"a":2,'],
];

/** Checks that a value can be stored, and sent back as it is. */
export function mustRoundTrip(value: unknown): void {
  let again: unknown;
  try {
    again = parseJsonText(jsonText(value)).value;
  } catch (err) {
    if (err instanceof ApiError && err.code === 413) return;
    assert.fail(`the value would be refused in a body: ${err}`);
  }
  assert(equalJson(again, value), 'the value changes when it is stored');
}

/** Does what a create does without a store. @throws ApiError */
export async function create(kind: Kind, object: KubeObject): Promise<void> {
  kind.setDefaults?.(object);
  const write = { manager: 'a', operation: 'Update', subresource: '', apiVersion: 'v1', now: NOW } as const;
  const managedFields = runSync(trackUpdate({ schema: kind.schema, old: null, object, ...write }));
  if (kind.namespaced) object.metadata.namespace = 'default';
  kind.prepareForCreate?.(object);
  const errors = [
    ...validateMetadata(object.metadata, metadataRules(kind)),
    ...(kind.validate?.(object) ?? []),
    ...(kind.validateCreate?.(object) ?? []),
  ];
  const all = errors.concat((await kind.checkRules?.(object, null, errors, () => {})) ?? []);
  if (all.length > 0) throw invalidObject(kind.group, kind.kind, '', all);
  object.metadata.managedFields = managedFields;
  kind.warnings?.(object, null);
  kind.cells?.(object, Date.parse(NOW));
}

function bodyTarget(name: string, type: string, make: (draw: Draw) => string | Buffer, words: string[]): FuzzTarget {
  return {
    name,
    inputs: drawn(make),
    words,
    quickInputs: 100,
    async run(input) {
      try {
        const decoded = decodeBody(input, type);
        mustRoundTrip(decoded.value);
        const kind = kindNamedBy(decoded.value);
        const object = acceptObject(decoded, kind, 'Warn', () => {});
        await create(kind, object);
        return true;
      } catch (err) {
        return declared(err, TextError);
      }
    },
  };
}

function jsonBody(draw: Draw): string {
  const text = jsonText(objectFor(draw, kindFor(draw)));
  if (!draw.oneIn(4)) return text;
  // Repeated and unknown members, below a name that every path of them repeats.
  const members = `${draw.long('"a":1,')}"a":${draw.long('[', 2000)}${jsonText(draw.json())}]`;
  return `{"${draw.long('x')}":{${members}},${text.slice(1)}`;
}

function yamlBody(draw: Draw): string {
  const object = objectFor(draw, kindFor(draw));
  const text = jsonText(object);
  const plain = text.length > 20_000 ? `# JSON\n${text}` : stringify(object);
  const anchors = (count: number) => Array.from({ length: count }, (_, i) => `x${i + 1}: &x${i + 1} `);
  const nested = (inner: string, depth: number) => `${'['.repeat(depth)}${inner}${']'.repeat(depth)}`;
  const more = draw.either(
    () => '',
    () => draw.long('a: 1\n', 100_000),
    () => `x: &x ${draw.long('abc')}\ny: [${'*x, '.repeat(draw.below(120))}]\n`,
    () => anchors(9).reduce((all, line, i) => `${all}${line}[*x${i}, *x${i}]\n`, 'x0: &x0 a\n'),
    () => anchors(9).reduce((all, line, i) => `${all}${line}${nested(`*x${i}`, 200)}\n`, 'x0: &x0 a\n'),
    () => `x: &x 1\ny: [${draw.long('&y 1, *y, ', 100_000)}]\nz: {<<: {a: 1}}\n`,
    () => `x: ${draw.pick(YAML_WORDS)}\n`,
  );
  return plain + more;
}

const YAML_WORDS = [
  '.inf',
  '.nan',
  '0644',
  '0x1F',
  '1e999',
  '!!binary YQ==',
  '!!set {a}',
  '&a [*a]',
  '? a',
  '|\n ',
  '<<: ',
];

function protobufBody(draw: Draw): Buffer {
  const kind = kindFor(draw);
  try {
    return encodeBody(kind.schema.ref!, objectFor(draw, kind, true));
  } catch {
    // The encoder of the tests has no bigints in raw JSON.
    return encodeBody(kind.schema.ref!, { apiVersion: 'v1', kind: kind.kind });
  }
}

export const bodyTargets: readonly FuzzTarget[] = [
  bodyTarget('kube-json', 'application/json', jsonBody, JSON_WORDS),
  // The library takes 2 s for a megabyte, in a thread of its own.
  { ...bodyTarget('kube-yaml', 'application/yaml', yamlBody, [...YAML_WORDS, '*x', '---\n', '- ']), costFactor: 3 },
  bodyTarget('kube-protobuf', 'application/vnd.kubernetes.protobuf', protobufBody, ['k8s\0', '\n\0', '\x12\0']),
];

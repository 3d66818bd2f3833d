/** The YAML that Keel prints means the same to Keel and to kubectl as the JSON that it was made from. */
import { execFileSync } from 'node:child_process';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { jsonText, parseWhole } from '../../../../src/kube/api/encoding/whole-json.js';
import { printYaml } from '../../../../src/kube/api/encoding/yaml-print.js';
import { parseYamlText } from '../../../../src/kube/api/encoding/yaml-text.js';
import { findProgram } from '../../../support/programs/binaries.js';
import { needs } from '../../../support/vitest/tiers.js';

const WORDS =
  `0o17 0O17 017 08 0x1F 0X1f 0b1 0b-1 1_000 1e3 1E+3 .5 1. 12:30 190:20:30.15 .inf -.Inf .NaN 2001-12-14 2001-1-2T3:4:5Z
  true False y N yes No on OFF null Null ~ << = --- ... - ? : # !!str &a *a |- > %YAML @ \` { } [ ] , " ' \\ a é 日 😀`.split(
    /\s+/,
  );
const ODD = [...' \n\t\r\0\x07\x1b\x7f\x85\x9f\xa0\u200d\u2028\u2029\u3000\ufeff\ufffe\uffff\u{10ffff}'];

const joined = (parts: readonly string[], maxLength: number) =>
  fc.string({ unit: fc.constantFrom(...parts), maxLength, size: 'max' });

/** Draws values whose strings have these characters too. */
function values(more: readonly string[]): fc.Arbitrary<unknown> {
  const text = fc.oneof(
    fc.constantFrom(...WORDS),
    joined([...'0123456789_.:+-eExob'], 5),
    joined([...WORDS, ...ODD, ...more], 4),
    joined(['a', 'b c', '\n', '\n', '\n', ' ', '\t', '#', ': ', '- ', '---'], 8),
    fc.tuple(joined(['a', '日 ', '\n', '\0'], 3), fc.nat(600)).map(([part, times]) => part.repeat(times)),
    fc.string({ unit: 'binary', maxLength: 3 }),
  );
  const number = fc.oneof(fc.double({ noNaN: true, noDefaultInfinity: true }), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n));
  const scalar = fc.oneof(text, text, text, number, fc.constantFrom(null, true, false, 0, 1e21, 1e-7));
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      scalar,
      fc.array(tie('value'), { maxLength: 3 }),
      fc.dictionary(text, tie('value'), { maxKeys: 3 }),
    ),
  }));
  return value.map((one) => parseWhole(jsonText(one)));
}

test('any JSON value comes back the same through Keel’s own reader', () => {
  fc.assert(
    fc.property(values(['\ud800', '\udc00']), (value) => {
      expect(parseYamlText(printYaml(value)).value).toEqual(value);
    }),
    { numRuns: 500, examples: WORDS.map((word): [unknown] => [{ [word]: word }]) },
  );
});

test('kubectl reads the same from the YAML as from the JSON', needs('kubectl'), () => {
  const spec = [...WORDS.map((word) => ({ [word]: word })), ...fc.sample(values([]), 1000)];
  const object = { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'drawn' }, spec };
  const read = (input: string): unknown[] => {
    const args = ['label', '--local', '--filename=-', '--output=json', 'read=yes'];
    return JSON.parse(String(execFileSync(findProgram('kubectl')!, args, { input, maxBuffer: 2 ** 26 }))).spec;
  };
  const fromJson = read(jsonText(object));
  expect(fromJson).toHaveLength(spec.length);
  expect(read(printYaml(object))).toEqual(fromJson);
});

test('the style is that of kubectl', () => {
  const container = { name: 'web', args: ['--port=80', 'a\nb\n'], cpu: '100m', ip: '10.0.0.1', env: [], more: {} };
  expect(printYaml({ spec: { containers: [container] }, absent: undefined, kind: 'Pod' })).toBe(`kind: Pod
spec:
  containers:
  - args:
    - --port=80
    - |
      a
      b
    cpu: 100m
    env: []
    ip: 10.0.0.1
    more: {}
    name: web
`);
});

import fc from 'fast-check';
import { expect, test } from 'vitest';
import { INT64_MAX, INT64_MIN } from '../../../../src/base/util/bytes/int64.js';
import { jsonText, narrowed, parseWhole } from '../../../../src/kube/api/encoding/whole-json.js';
import { parseYamlText } from '../../../../src/kube/api/encoding/yaml-text.js';
import { equalJson } from '../../../../src/kube/api/json-value.js';
import { check } from '../../../support/vitest/fc.js';

test('any JSON value with 64-bit integers round-trips', () => {
  const text = fc.oneof(fc.string(), fc.constantFrom(':1234567890123456789', '\\', '",12345678901234567,"'));
  const leaf = fc.oneof(
    fc.bigInt(INT64_MIN, INT64_MAX).map(narrowed),
    text,
    fc.constantFrom(null, 0.1234567890123456, 1e300),
  );
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      leaf,
      fc.array(tie('value')),
      fc.dictionary(text, tie('value'), { noNullPrototype: true }),
    ),
  }));
  check(
    fc.property(
      value,
      fc.constantFrom(0, 2),
      (one, indent) => void expect(parseWhole(jsonText(one, indent))).toEqual(one),
    ),
  );
});

test.each([
  ['9007199254740991', 9007199254740991],
  ['9007199254740993', 9007199254740993n],
  ['-9223372036854775808', INT64_MIN],
  ['9223372036854776000', INT64_MAX],
  ['0.12345678901234566', 0.12345678901234566],
  ['1000000000000000000000000', 1e24],
])('%s is read as %s in JSON and in YAML', (text, value) => {
  expect(parseWhole(`{"a":1234567890123456789,"a": ${text}}`)).toEqual({ a: value });
  expect(parseYamlText(`a: ${text}`).value).toEqual({ a: value });
});

test('a stored number equals itself when read back, and no adjacent number', () => {
  expect(equalJson(1e18, parseWhole(jsonText(1e18)))).toBe(true);
  expect(equalJson(1e18, 10n ** 18n + 1n)).toBe(false);
});

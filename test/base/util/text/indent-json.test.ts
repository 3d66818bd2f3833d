import fc from 'fast-check';
import { expect, test } from 'vitest';
import { indentJson } from '../../../../src/base/util/text/indent-json.js';

test('JSON gets the same indentation whatever white space it had', () => {
  const property = fc.property(fc.jsonValue({ maxDepth: 4 }), fc.constantFrom('', '\t', ' \r'), (value, space) => {
    expect(indentJson(` ${JSON.stringify([value], null, space)}\r\n`)).toBe(JSON.stringify([value], null, 2));
  });
  fc.assert(property);
});

test('long numbers and repeated names stay as they are', () => {
  expect(indentJson('{"a":12345678901234567890,"a":1.10}')).toBe('{\n  "a": 12345678901234567890,\n  "a": 1.10\n}');
});

test('JSON with more than 64 levels is not indented', () => {
  const deep = '['.repeat(65) + ']'.repeat(65);
  expect(indentJson(deep)).toBe(deep);
});

import fc from 'fast-check';
import { test } from 'vitest';
import { canonicalText, semanticallyEqual } from '../../../src/kube/controllers/semantic-equality.js';
import { check } from '../../support/vitest/fc.js';

test('two values are semantically equal exactly if their canonical texts are equal', () => {
  const leaf = fc.constantFrom<unknown>(null, undefined, 0, 1, '', 'a', true);
  const value = fc.letrec((tie) => ({
    any: fc.oneof(
      { maxDepth: 3 },
      leaf,
      fc.array(tie('any'), { maxLength: 2 }),
      fc.dictionary(fc.constantFrom('x', 'y'), tie('any'), { maxKeys: 2 }),
    ),
  })).any;
  check(fc.property(value, value, (a, b) => semanticallyEqual(a, b) === (canonicalText(a) === canonicalText(b))));
});

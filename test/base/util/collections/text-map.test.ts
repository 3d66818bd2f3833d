import fc from 'fast-check';
import { expect, test } from 'vitest';
import { TextMap, TextSet } from '../../../../src/base/util/collections/text-map.js';
import { check } from '../../../support/vitest/fc.js';

/** Lengths around V8's bound, and ends that are the same in Latin-1 or in UTF-8. */
const anyText = fc
  .tuple(fc.constantFrom(0, 16_382, 16_383, 40_000), fc.constantFrom('', 'a', '\u0161', '\ud800', '\ud801'))
  .map(([length, end]) => 'k'.repeat(length) + end);
const anyStep = fc.tuple(fc.boolean(), anyText, fc.constantFrom<unknown>(0, undefined, ['a', 1]));

test('a TextMap and a TextSet hold what a Map holds, in the same order', () => {
  check(
    fc.property(fc.array(anyStep, { maxLength: 40 }), (steps) => {
      const [model, map, set] = [new Map<string, unknown>(), new TextMap<unknown>(), new TextSet()];
      for (const [isDelete, text, value] of steps) {
        const had = model.has(text);
        expect([map.has(text), set.has(text), map.get(text)]).toEqual([had, had, model.get(text)]);
        if (isDelete) {
          expect([model.delete(text), map.delete(text), set.delete(text)]).toEqual([had, had, had]);
        } else {
          model.set(text, value);
          map.set(text, value);
          set.add(text);
        }
      }
      expect([map.size, set.size]).toEqual([model.size, model.size]);
      expect([...new TextMap(map)]).toEqual([...model]);
      expect([...map.values()]).toEqual([...model.values()]);
      expect([...new TextSet(set)]).toEqual([...model.keys()]);
    }),
  );
});
